/*
 * object_store.h: reads and changes large objects on the shards. Nothing here checks privileges.
 */
#ifndef KLUSTER_OBJECT_STORE_H
#define KLUSTER_OBJECT_STORE_H

#include "postgres.h"

/* In bytes; one statement reads or writes no more. */
#define KLUSTER_OBJECT_PIECE (1024 * 1024)

typedef struct KlusterObject
{
	Oid id;
	char *rights; /* object_rights.h; NULL: it is no object, but a note about an ambiguous OID (takeover.h) */
	char *comment;
	int64 size;
	int64 version;
	bool is_local;		  /* it is in the catalogs of this compute node */
	const char *contents; /* NULL unless they are kept in memory */
} KlusterObject;

/* The row on the shards; NULL: none. */
extern KlusterObject *kluster_stored_object(Oid id, bool locks);

/* The same as last committed, whatever the snapshot is, and without the comment. Takes no lock. */
extern KlusterObject *kluster_committed_object(Oid id);

/* Adds the row. Without an OID it gets a new one. False if the OID is taken. */
extern bool kluster_add_object(KlusterObject *object);

/* Holes are read as zeros. The caller checks afterwards that the version is still the same. */
extern void kluster_read_object(const KlusterObject *object, int64 offset, char *bytes, int64 length);

/* The others need the lock of the row. */
extern void kluster_write_object(KlusterObject *object, int64 offset, const char *bytes, int64 length);
extern void kluster_truncate_object(KlusterObject *object, int64 size);

/* Stores the rights and the comment. */
extern void kluster_describe_object(const KlusterObject *object);
extern void kluster_delete_object(Oid id);

/* For FROM: the pages of the object, with the columns id, page and bytes. */
extern const char *kluster_pages_of(const KlusterObject *object);

#endif
