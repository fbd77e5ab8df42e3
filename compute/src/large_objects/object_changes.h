/*
 * object_changes.h: which large objects this transaction has changed, and when. A statement must not read its own changes.
 */
#ifndef KLUSTER_OBJECT_CHANGES_H
#define KLUSTER_OBJECT_CHANGES_H

#include "postgres.h"

#include "large_objects/object_store.h"

typedef struct KlusterObjectChange
{
	Oid id;
	CommandId command;
	SubTransactionId made_in;
	bool creates;
	KlusterObject *unlinked;			 /* with its contents; NULL if they are not kept */
	struct KlusterObjectChange *earlier; /* of this object */
} KlusterObjectChange;

extern void kluster_note_object_change(Oid id, bool creates);

/* Call it while the contents are still stored. */
extern void kluster_note_object_unlink(const KlusterObject *object);

/* The first change since the running statement began; NULL if there is none. */
extern const KlusterObjectChange *kluster_unseen_object_change(Oid id);

/* At the rollback of a subtransaction. */
extern void kluster_abort_object_changes(SubTransactionId aborted);

extern bool kluster_has_changed_object(Oid id);

#endif
