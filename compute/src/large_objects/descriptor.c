/*
 * descriptor.c: large objects as a session uses them (see descriptor.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/large_object.h"
#include "utils/memutils.h"

#include "base/compat.h"
#include "definitions/write_gate/write_gate.h"
#include "large_objects/descriptor.h"
#include "large_objects/local_object.h"
#include "large_objects/object_changes.h"
#include "large_objects/object_rights.h"
#include "large_objects/takeover.h"
#include "remote/transactions/isolation.h"

/* In bytes; a larger object is not kept in memory for a reader. */
#define MOST_KEPT (64 * KLUSTER_OBJECT_PIECE)

/* By their numbers; NULL: closed. In the memory of the transaction. */
static List *descriptors = NIL;

void
kluster_permit_object_change(const char *command)
{
	PreventCommandIfReadOnly(command);
	kluster_gate_write(command);
}

static KlusterObject *
object_or_note(Oid id)
{
	KlusterObject *local = kluster_is_stand_in(id) ? NULL : kluster_local_object(id);

	return local != NULL && !kluster_has_receipt(id) ? local : kluster_stored_object(id, false);
}

KlusterObject *
kluster_find_object(Oid id)
{
	KlusterObject *object = object_or_note(id);

	return object != NULL && object->rights != NULL ? object : NULL;
}

static KlusterObject *
existing(Oid id, KlusterObject *object)
{
	if (object == NULL || object->rights == NULL)
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_OBJECT), errmsg("large object %u does not exist", id),
						object == NULL ? 0 : errdetail_internal("%s", object->comment)));
	return object;
}

static void
raise_changed(Oid id)
{
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("could not serialize access, because large object %u was changed", id),
					errhint("Run the transaction again, or open the object only for reading.")));
}

/* What a writer reads: all commits, also those after the snapshot of the transaction. */
static KlusterObject *
newest_object(Oid id, bool needs_rights)
{
	KlusterObject *object = object_or_note(id);
	const KlusterObject *committed;

	if (!kluster_uses_snapshots() || kluster_has_changed_object(id) ||
		(object != NULL && (object->is_local || object->rights == NULL)))
		return existing(id, object);
	committed = kluster_committed_object(id);
	if (committed != NULL && (object == NULL || object->version != committed->version))
		raise_changed(id);
	if (object == NULL || (committed != NULL && committed->rights != NULL &&
						   (!needs_rights || strcmp(object->rights, committed->rights) == 0)))
		return existing(id, object);
	/* The difference may come from a GRANT or a takeover of this transaction. Only then does the lock succeed. */
	if (XactReadOnly || kluster_stored_object(id, true) == NULL)
		raise_changed(id);
	return object;
}

/* PostgreSQL would read the state from before the statement, which the shards no longer have. */
KlusterObject *
kluster_object_to_read(Oid id)
{
	const KlusterObjectChange *change = kluster_unseen_object_change(id);

	if (change == NULL)
		return existing(id, object_or_note(id));
	if (change->unlinked != NULL)
		return change->unlinked;
	if (!change->creates)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot read large object %u, because it was changed after this statement began",
						id)));
	return existing(id, NULL);
}

KlusterObject *
kluster_object_before_lock(Oid id, const char *command)
{
	kluster_permit_object_change(command);
	return newest_object(id, true);
}

KlusterObject *
kluster_lock_object(Oid id, const char *command)
{
	kluster_permit_object_change(command);
	kluster_take_object_over(id);
	return existing(id, kluster_stored_object(id, true));
}

void
kluster_check_object_access(const KlusterObject *object, bool writes)
{
	if (!lo_compat_privileges && (!kluster_rights_allow(object->rights, GetUserId(), ACL_SELECT) ||
								  (writes && !kluster_rights_allow(object->rights, GetUserId(), ACL_UPDATE))))
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("permission denied for large object %u", object->id)));
}

static bool
is_same_version(const KlusterObject *one, const KlusterObject *other)
{
	return other != NULL && one->id == other->id && one->version == other->version &&
		   one->size == other->size;
}

bool
kluster_read_version(const KlusterObject *object, int64 offset, char *bytes, int64 length)
{
	const KlusterObject *after;

	if (length == 0)
		return true;
	if (object->contents != NULL)
	{
		memcpy(bytes, object->contents + offset, length);
		return true;
	}
	kluster_read_object(object, offset, bytes, length);
	after = kluster_find_object(object->id);
	return is_same_version(object, after) &&
		   (after->is_local == object->is_local || kluster_read_version(after, offset, bytes, length));
}

static bool
fill_window(KlusterDescriptor *descriptor, int64 start, int64 length)
{
	length = Min(length, descriptor->object.size - start);
	descriptor->window_start = descriptor->window_end = start;
	descriptor->window = repalloc(descriptor->window, length + 1);
	if (!kluster_read_version(&descriptor->object, start, descriptor->window, length))
		return false;
	descriptor->window_end = start + length;
	return true;
}

static void
follow(KlusterDescriptor *descriptor, const KlusterObject *object)
{
	if (!is_same_version(&descriptor->object, object))
		descriptor->window_end = descriptor->window_start;
	descriptor->object = *object;
	descriptor->object.rights = descriptor->object.comment = NULL;
}

static void
forget_descriptors(void *argument)
{
	descriptors = NIL;
}

static int
free_number(void)
{
	int number = 0;

	while (number < list_length(descriptors) && list_nth(descriptors, number) != NULL)
		number++;
	return number;
}

static int
number_for(KlusterDescriptor *descriptor)
{
	static MemoryContextCallback end = {forget_descriptors};
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);
	int number = free_number();

	if (number == list_length(descriptors))
	{
		descriptors = lappend(descriptors, NULL);
		if (number == 0)
			MemoryContextRegisterResetCallback(TopTransactionContext, &end);
	}
	lfirst(list_nth_cell(descriptors, number)) = descriptor;
	MemoryContextSwitchTo(caller);
	return number;
}

int
kluster_open_descriptor(Oid id, bool writes)
{
	KlusterDescriptor *descriptor = MemoryContextAllocZero(TopTransactionContext, sizeof(KlusterDescriptor));

	descriptor->writes = writes;
	descriptor->opened_in = GetCurrentSubTransactionId();
	descriptor->window = MemoryContextAlloc(TopTransactionContext, 1);
	for (;;)
	{
		const KlusterObject *object = writes ? newest_object(id, true) : kluster_object_to_read(id);

		kluster_check_object_access(object, writes);
		follow(descriptor, object);

		/* A query for the sizes of all objects opens each of them, and closes none. */
		if (writes || free_number() >= MOST_KEPT / KLUSTER_OBJECT_PIECE ||
			fill_window(descriptor, 0, KLUSTER_OBJECT_PIECE))
			return number_for(descriptor);
	}
}

KlusterDescriptor *
kluster_descriptor(int number)
{
	if (number < 0 || number >= list_length(descriptors) || list_nth(descriptors, number) == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT), errmsg("invalid large-object descriptor: %d", number)));
	return list_nth(descriptors, number);
}

int64
kluster_descriptor_size(KlusterDescriptor *descriptor)
{
	if (descriptor->writes)
		follow(descriptor, newest_object(descriptor->object.id, false));
	return descriptor->object.size;
}

bytea *
kluster_read_descriptor(KlusterDescriptor *descriptor, int length)
{
	int64 start = descriptor->position;
	int64 count;
	bytea *bytes;

	for (;;)
	{
		int64 rest = kluster_descriptor_size(descriptor) - start;

		count = Max(Min(rest, length), 0);
		if (count == 0 || (start >= descriptor->window_start && start + count <= descriptor->window_end) ||
			fill_window(descriptor, start, Max(count, KLUSTER_OBJECT_PIECE)))
			break;
		if (!descriptor->writes)
			ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
							errmsg("large object %u was changed after it was opened", descriptor->object.id),
							errhint("Run the transaction again, or use REPEATABLE READ.")));
	}
	bytes = palloc(VARHDRSZ + count);
	SET_VARSIZE(bytes, VARHDRSZ + count);
	if (count > 0)
		memcpy(VARDATA(bytes), descriptor->window + (start - descriptor->window_start), count);
	descriptor->position += count;
	return bytes;
}

void
kluster_keep_for_readers(const KlusterObject *object)
{
	ListCell *cell;

	kluster_note_object_change(object->id, false);
	foreach(cell, object->size <= MOST_KEPT ? descriptors : NIL)
	{
		KlusterDescriptor *descriptor = lfirst(cell);

		if (descriptor != NULL && !descriptor->writes && is_same_version(&descriptor->object, object) &&
			descriptor->window_end - descriptor->window_start < object->size)
			(void) fill_window(descriptor, 0, object->size);
	}
}

void
kluster_close_descriptor(int number)
{
	KlusterDescriptor *descriptor = kluster_descriptor(number);

	lfirst(list_nth_cell(descriptors, number)) = NULL;
	pfree(descriptor->window);
	pfree(descriptor);
}

void
kluster_close_descriptors_of(Oid id)
{
	for (int i = 0; i < list_length(descriptors); i++)
		if (list_nth(descriptors, i) != NULL && kluster_descriptor(i)->object.id == id)
			kluster_close_descriptor(i);
}

void
kluster_abort_descriptors(SubTransactionId aborted)
{
	kluster_abort_object_changes(aborted);
	for (int i = 0; i < list_length(descriptors); i++)
		if (list_nth(descriptors, i) != NULL && kluster_descriptor(i)->opened_in >= aborted)
			kluster_close_descriptor(i);
}
