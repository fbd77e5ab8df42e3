/*
 * sequence.c: sequences whose values are unique among all compute nodes.
 *
 * Each compute node has an ordinary sequence. It reserves blocks of values on the metadata server (table
 * kluster_shared_sequences) and uses its own sequence within a block. So nextval() is hardly slower than in
 * PostgreSQL, and currval(), lastval() and SELECT last_value work unchanged. The rest of a block is lost at a
 * restart. This causes gaps, which PostgreSQL has too.
 *
 * When PostgreSQL simplifies expressions, nextval() and setval() are replaced by the functions in this file
 * (sequence_support.c).
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "commands/defrem.h"
#include "commands/sequence.h"
#include "common/int.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/value.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_replay.h"
#include "base/ddl_settings.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/log/ddl_work.h"
#include "cluster/locks/table_locks.h"
#include "base/elevation.h"
#include "definitions/sequences/sequence.h"
#include "definitions/sequences/sequence_block.h"
#include "definitions/sequences/sequence_store.h"
#include "definitions/write_gate/write_gate.h"
#include "table/table_shape.h"

/* First field of a sequence's advisory lock. */
#define LOCK_CLASS 8

PG_FUNCTION_INFO_V1(kluster_nextval);
PG_FUNCTION_INFO_V1(kluster_nextval_identity);
PG_FUNCTION_INFO_V1(kluster_setval);
PG_FUNCTION_INFO_V1(kluster_setval_called);

/*
 * Locks a sequence on this compute node: shared to take a value, exclusive to change the available values. So
 * PostgreSQL's sequence and the block always match. The lock of the relation is taken first, as nextval()
 * does. ALTER SEQUENCE holds it exclusively until the end of its transaction.
 */
static void
lock_sequence(Oid relid, LOCKMODE mode)
{
	LOCKTAG tag;

	LockRelationOid(relid, RowExclusiveLock);
	SET_LOCKTAG_ADVISORY(tag, MyDatabaseId, relid, 0, LOCK_CLASS);
	(void) LockAcquire(&tag, mode, false, false);
}

/* After an error, PostgreSQL releases the lock. */
static void
unlock_sequence(Oid relid, LOCKMODE mode)
{
	LOCKTAG tag;

	SET_LOCKTAG_ADVISORY(tag, MyDatabaseId, relid, 0, LOCK_CLASS);
	LockRelease(&tag, mode, false);
}

/* Sets the local sequence. */
static void
set_local(Oid relid, int64 value, bool called)
{
	(void) DirectFunctionCall3(setval3_oid, ObjectIdGetDatum(relid), Int64GetDatum(value),
							   BoolGetDatum(called));
}

/* The same without a check of the permission for setval(), because nextval() needs it internally. */
static void
move_local(Oid relid, int64 value, bool called)
{
	KlusterElevation elevation = kluster_elevate();

	set_local(relid, value, called);
	kluster_end_elevation(&elevation);
}

/* Takes the next value of the local block; false if there is none. */
static bool
next_in_block(Oid relid, bool check_permissions, int64 *value)
{
	bool taken;

	if (!kluster_has_block(relid))
		return false;
	lock_sequence(relid, ShareLock);
	taken = kluster_take_from_block(relid);
	if (taken)
		*value = nextval_internal(relid, check_permissions);
	unlock_sequence(relid, ShareLock);
	return taken;
}

static int64
next_of_new_block(Oid relid, bool check_permissions)
{
	int64 value;

	lock_sequence(relid, ExclusiveLock);
	/* Another session may have reserved a block meanwhile. */
	if (!kluster_take_from_block(relid))
	{
		KlusterSequence sequence = kluster_read_sequence(relid);
		KlusterBlock block = kluster_reserve_block(&sequence, kluster_sequence_block);

		move_local(relid, block.first, false);
		block.count--;
		kluster_keep_block(relid, &block);
	}
	value = nextval_internal(relid, check_permissions);
	unlock_sequence(relid, ExclusiveLock);
	return value;
}

static int64
next_value(Oid relid, bool check_permissions)
{
	int64 value;

	if (check_permissions && get_rel_relkind(relid) == RELKIND_SEQUENCE &&
		pg_class_aclcheck(relid, GetUserId(), ACL_USAGE | ACL_UPDATE) != ACLCHECK_OK)
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("permission denied for sequence %s", get_rel_name(relid))));
	kluster_gate_rows(relid, "nextval()");
	if (next_in_block(relid, check_permissions, &value))
		return value;
	if (kluster_work_restarts(relid) || !kluster_is_shared_sequence(relid))
		return nextval_internal(relid, check_permissions);
	PreventCommandIfReadOnly("nextval()");
	return next_of_new_block(relid, check_permissions);
}

Datum
kluster_nextval(PG_FUNCTION_ARGS)
{
	PG_RETURN_INT64(next_value(PG_GETARG_OID(0), true));
}

/* For columns GENERATED ... AS IDENTITY: INSERT, and UPDATE with DEFAULT, need no permission for their sequence. */
Datum
kluster_nextval_identity(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);
	Oid table;
	int32 column;

	if (!sequenceIsOwned(relid, DEPENDENCY_INTERNAL, &table, &column))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("not the sequence of an identity column")));
	if (pg_class_aclcheck(table, GetUserId(), ACL_INSERT | ACL_UPDATE) != ACLCHECK_OK &&
		pg_attribute_aclcheck_all(table, GetUserId(), ACL_INSERT | ACL_UPDATE, ACLMASK_ANY) != ACLCHECK_OK)
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_TABLE, get_rel_name(table));
	PG_RETURN_INT64(next_value(relid, false));
}

/* Logs the restart as a definition, because the other compute nodes must discard their blocks. */
static void
log_restart(Oid relid, const char *clause)
{
	KlusterLogEntry entry = {.object_name = get_rel_name(relid), .object_type = "seq", .operation = "alter"};

	entry.schema = get_namespace_name(get_rel_namespace(relid));
	entry.source = psprintf("ALTER SEQUENCE %s RESTART%s",
							quote_qualified_identifier(entry.schema, entry.object_name), clause);
	kluster_work_log(&entry);
}

/* Another compute node could not apply the restart while a transaction there has one of its own. */
static void
claim_sequence(Oid relid)
{
	kluster_work_begin();
	if (kluster_take_locks(
			list_make1(kluster_relation_name_lock(get_rel_namespace(relid), get_rel_name(relid))), false))
		(void) kluster_catch_up();
}

static void
set_value(Oid relid, int64 value, bool called)
{
	KlusterSequence sequence;

	kluster_gate_rows(relid, "setval()");
	if (kluster_work_restarts(relid) || !kluster_is_shared_sequence(relid))
	{
		set_local(relid, value, called);
		return;
	}
	if (pg_class_aclcheck(relid, GetUserId(), ACL_UPDATE) != ACLCHECK_OK)
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("permission denied for sequence %s", get_rel_name(relid))));
	PreventCommandIfReadOnly("setval()");
	claim_sequence(relid);
	lock_sequence(relid, ExclusiveLock);
	sequence = kluster_read_sequence(relid);
	/* The block is discarded first, so that no value can be used twice after an error below. */
	kluster_forget_block(relid);
	set_local(relid, value, called);
	kluster_store_position(&sequence, value, called);
	unlock_sequence(relid, ExclusiveLock);
	log_restart(relid, psprintf(" WITH " INT64_FORMAT, value));
}

Datum
kluster_setval(PG_FUNCTION_ARGS)
{
	set_value(PG_GETARG_OID(0), PG_GETARG_INT64(1), true);
	PG_RETURN_INT64(PG_GETARG_INT64(1));
}

Datum
kluster_setval_called(PG_FUNCTION_ARGS)
{
	set_value(PG_GETARG_OID(0), PG_GETARG_INT64(1), PG_GETARG_BOOL(2));
	PG_RETURN_INT64(PG_GETARG_INT64(1));
}

static bool
has_option(const AlterSeqStmt *statement, const char *name)
{
	ListCell *cell;

	foreach(cell, statement->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, name) == 0)
			return true;
	return false;
}

/* Sets the local sequence to the position of the cluster. */
static void
catch_up_with_cluster(Oid relid)
{
	KlusterSequence sequence;
	int64 value;
	bool given;

	lock_sequence(relid, ExclusiveLock);
	sequence = kluster_read_sequence(relid);
	kluster_forget_block(relid);
	if (kluster_read_position(&sequence, &value, &given))
		move_local(relid, value, given);
	unlock_sequence(relid, ExclusiveLock);
}

void
kluster_sequence_dumped(Oid relid)
{
	bool read_only = XactReadOnly;

	if (pg_class_aclcheck(relid, GetUserId(), ACL_SELECT) != ACLCHECK_OK ||
		!kluster_is_shared_sequence(relid))
		return;
	/*
	 * A dump runs in a read-only transaction. This change is allowed, because it affects only the local
	 * position.
	 */
	XactReadOnly = false;
	PG_TRY();
	{
		catch_up_with_cluster(relid);
	}
	PG_FINALLY();
	{
		XactReadOnly = read_only;
	}
	PG_END_TRY();
}

/* The position of the cluster is less than a block ahead of the compute node that has reserved the last block. */
static bool
is_overtaken(Oid relid)
{
	KlusterSequence sequence = kluster_read_sequence(relid);
	int64 own;
	int64 shared;
	int64 distance;
	bool called;
	bool given;

	kluster_local_position(relid, &own, &called);
	if (!kluster_read_position(&sequence, &shared, &given))
		return false;
	if (pg_sub_s64_overflow(shared, own, &distance))
		return true;
	return (double) distance / (double) sequence.increment + given - called >=
		   (called ? kluster_sequence_block : 1);
}

void
kluster_sequence_read(Oid relid)
{
	if (pg_class_aclcheck(relid, GetUserId(), ACL_SELECT) == ACLCHECK_OK && !kluster_replaying() &&
		!kluster_work_restarts(relid) && kluster_is_shared_sequence(relid) && is_overtaken(relid))
		kluster_sequence_dumped(relid);
}

/*
 * Refuses a change of the direction. Reserving values changes the cluster's position at once, even if the
 * transaction is rolled back. So in the other direction, used values would be returned again.
 */
static void
refuse_turning(const AlterSeqStmt *statement, Oid relid)
{
	KlusterSequence sequence = kluster_read_sequence(relid);
	ListCell *cell;

	foreach(cell, statement->options)
	{
		DefElem *option = lfirst_node(DefElem, cell);

		if (strcmp(option->defname, "increment") == 0 &&
			(defGetInt64(option) > 0) != (sequence.increment > 0) && IsTransactionBlock())
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("the direction of sequence \"%s\" cannot be changed in a transaction block",
							sequence.label),
					 errhint("Execute it outside of a transaction block, or with RESTART.")));
	}
}

/* START alone only sets the value for a later RESTART; it does not move the sequence. */
static void
keep_beginning(Oid relid)
{
	KlusterSequence sequence = kluster_read_sequence(relid);

	kluster_store_beginning(&sequence);
}

/*
 * PostgreSQL requires that the last value is within the new bounds. For entries of the log this was checked
 * already, and the local position does not matter.
 */
void
kluster_adapt_sequence_change(AlterSeqStmt *statement)
{
	Oid relid = RangeVarGetRelid(statement->sequence, NoLock, true);

	if (!OidIsValid(relid) || !kluster_is_shared_sequence(relid) || has_option(statement, "restart") ||
		has_option(statement, "owned_by"))
		return;
	if (kluster_replaying())
		statement->options = lappend(statement->options, makeDefElem("restart", NULL, -1));
	else if (object_ownercheck(RelationRelationId, relid, GetUserId()))
	{
		refuse_turning(statement, relid);
		if (has_option(statement, "start"))
			keep_beginning(relid);
		if (has_option(statement, "minvalue") || has_option(statement, "maxvalue"))
			catch_up_with_cluster(relid);
	}
}

void
kluster_sequence_altered(const AlterSeqStmt *statement)
{
	Oid relid = RangeVarGetRelid(statement->sequence, NoLock, true);

	if (!OidIsValid(relid) || !kluster_is_shared_sequence(relid))
		return;
	kluster_forget_block(relid);
	CommandCounterIncrement();
	kluster_forbid_cache(relid);
	if (!kluster_replaying() && has_option(statement, "restart"))
		kluster_work_restart(relid, kluster_sequence_position);
}

char *
kluster_sequence_position(Oid relid)
{
	KlusterSequence sequence;
	int64 value;
	bool called;

	if (!kluster_is_shared_sequence(relid))
		return NULL;
	sequence = kluster_read_sequence(relid);
	kluster_local_position(relid, &value, &called);
	return kluster_position_text(&sequence, value, called);
}

void
kluster_sequence_used_up_to(Oid relid, int64 last)
{
	move_local(relid, last, true);
	kluster_work_restart(relid, kluster_sequence_position);
}

static void
restart_of_table(Oid table)
{
	ListCell *cell;

	foreach(cell, getOwnedSequences(table))
	{
		Oid relid = lfirst_oid(cell);

		if (!kluster_is_shared_sequence(relid))
			continue;
		kluster_work_restart(relid, kluster_sequence_position);
		kluster_forget_block(relid);
		log_restart(relid, "");
	}
}

void
kluster_identities_restarted(List *relations)
{
	ListCell *cell;

	foreach(cell, relations)
		restart_of_table(RangeVarGetRelid(lfirst_node(RangeVar, cell), NoLock, false));
}
