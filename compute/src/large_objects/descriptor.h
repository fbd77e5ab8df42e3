/*
 * descriptor.h: large objects as a session uses them: found, checked and opened.
 *
 * A descriptor for reading shows the object as it was when it was opened. In READ COMMITTED the shards keep no such state. So it
 * reads a piece ahead, and the rest before its own transaction changes the object. If it needs bytes that are gone, it fails with 40001.
 */
#ifndef KLUSTER_DESCRIPTOR_H
#define KLUSTER_DESCRIPTOR_H

#include "postgres.h"

#include "large_objects/object_store.h"
#include "nodes/parsenodes.h"

typedef struct KlusterDescriptor
{
	KlusterObject object; /* without rights and comment */
	bool writes;
	int64 position;
	SubTransactionId opened_in;
	char *window; /* bytes of this version */
	int64 window_start;
	int64 window_end;
} KlusterDescriptor;

/* Raises an error if the transaction or the database accepts no writes. */
extern void kluster_permit_object_change(const char *command);

/* NULL if it does not exist. */
extern KlusterObject *kluster_find_object(Oid id);

/* These raise an error then. */
extern KlusterObject *kluster_object_to_read(Oid id);
extern KlusterObject *kluster_lock_object(Oid id, const char *command);

/* For a first check of the rights, because a lock would outlast the rollback to a savepoint. Check them again with the lock. */
extern KlusterObject *kluster_object_before_lock(Oid id, const char *command);

extern void kluster_check_object_access(const KlusterObject *object, bool writes);

/* Reads bytes; false if the object has changed meanwhile. */
extern bool kluster_read_version(const KlusterObject *object, int64 offset, char *bytes, int64 length);

extern int kluster_open_descriptor(Oid id, bool writes);
extern KlusterDescriptor *kluster_descriptor(int number);
extern int64 kluster_descriptor_size(KlusterDescriptor *descriptor);
extern bytea *kluster_read_descriptor(KlusterDescriptor *descriptor, int length);

/* Call it before this transaction changes the contents. */
extern void kluster_keep_for_readers(const KlusterObject *object);

extern void kluster_close_descriptor(int number);
extern void kluster_close_descriptors_of(Oid id);

/* At the rollback of a subtransaction. */
extern void kluster_abort_descriptors(SubTransactionId aborted);

#endif
