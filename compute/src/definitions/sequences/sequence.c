/*
 * sequence.c: sequences whose values are unique among all compute nodes.
 *
 * The position of a sequence is on the metadata server (sequence_row.h). PostgreSQL's own sequence only shows it to queries, and
 * serves a transaction that has restarted or altered the sequence.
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
#include "commands/defrem.h"
#include "commands/extension.h"
#include "commands/sequence.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/value.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "tcop/pquery.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/resowner.h"

#include "base/compat.h"
#include "base/execute_privilege.h"
#include "cluster/members/members.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_replay.h"
#include "base/ddl_settings.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/log/ddl_work.h"
#include "cluster/locks/table_locks.h"
#include "definitions/sequences/sequence.h"
#include "definitions/sequences/sequence_block.h"
#include "definitions/sequences/sequence_session.h"
#include "definitions/sequences/sequence_store.h"
#include "definitions/sequences/sequence_support.h"
#include "definitions/write_gate/write_gate.h"
#include "table/table_shape.h"

PG_FUNCTION_INFO_V1(kluster_nextval);
PG_FUNCTION_INFO_V1(kluster_nextval_identity);
PG_FUNCTION_INFO_V1(kluster_setval);
PG_FUNCTION_INFO_V1(kluster_setval_called);
PG_FUNCTION_INFO_V1(kluster_sequence_last_value);

/* While TRUNCATE ... RESTART IDENTITY runs: the files of the sequences that were locked before it. */
static List **files_before_truncate = NULL;

/* Is the position in a file that only this transaction sees? The triggers of TRUNCATE run before its restarts are recorded. */
static bool
has_own_position(Oid relid)
{
	Relation relation;
	bool is_restarted;

	if (kluster_work_restarts(relid))
		return true;
	if (files_before_truncate == NULL ||
		list_member_oid(*files_before_truncate, kluster_sequence_file(relid)))
		return false;
	relation = relation_open(relid, AccessShareLock);
	is_restarted =
		kluster_has_new_file(relation) && CheckRelationLockedByMe(relation, AccessExclusiveLock, false);
	relation_close(relation, AccessShareLock);
	return is_restarted;
}

/* NULL if it is not shared. ALTER SEQUENCE keeps this lock out until the end of its transaction. */
static const KlusterSequence *
open_sequence(Oid relid, const char *command)
{
	ResourceOwner owner = CurrentResourceOwner;

	kluster_gate_rows(relid, command);
	CurrentResourceOwner = TopTransactionResourceOwner;
	LockRelationOid(relid, RowExclusiveLock);
	CurrentResourceOwner = owner;
	return kluster_known_sequence(relid);
}

static int64
next_value(Oid relid, bool check_permissions)
{
	const KlusterSequence *sequence = open_sequence(relid, "nextval()");
	int64 value;

	if (sequence == NULL || has_own_position(relid))
	{
		value = nextval_internal(relid, check_permissions);
		if (sequence != NULL && sequence->cache > 1)
			kluster_keep_local_cache(sequence, value);
	}
	else
	{
		if (check_permissions)
			kluster_check_sequence_right(relid, ACL_USAGE | ACL_UPDATE);
		PreventCommandIfReadOnly("nextval()");
		PreventCommandIfParallelMode("nextval()");
		value = kluster_next_in_session(sequence);
	}
	kluster_note_next_value(sequence, value);
	return value;
}

Datum
kluster_nextval(PG_FUNCTION_ARGS)
{
	kluster_require_execute(F_NEXTVAL);
	PG_RETURN_INT64(next_value(PG_GETARG_OID(0), true));
}

/* For columns GENERATED ... AS IDENTITY: INSERT, and UPDATE with DEFAULT, need no permission for their sequence. */
Datum
kluster_nextval_identity(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);
	Oid table;
	int32 column;

	if (kluster_is_identity_call(fcinfo->flinfo->fn_expr))
		PG_RETURN_INT64(next_value(relid, false));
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

static bool
expects_blocks(Oid relid)
{
	return !XactReadOnly && !kluster_replaying() && !has_own_position(relid) &&
		   kluster_is_shared_sequence(relid) &&
		   pg_class_aclcheck(relid, GetUserId(), ACL_UPDATE) == ACLCHECK_OK &&
		   (kluster_sequence_block > 1 || kluster_store_has_nodes_before(9));
}

/* SET LOGGED and SET UNLOGGED give it a new file, so a rollback undoes setval(). */
static bool
is_rewritten(Oid relid)
{
	Relation relation = relation_open(relid, NoLock);
	bool is = kluster_has_new_file(relation) && relation->rd_createSubid == InvalidSubTransactionId &&
			  CheckRelationLockedByMe(relation, AccessExclusiveLock, false);

	relation_close(relation, NoLock);
	return is;
}

/* A step forward from the block of this compute node would be a step back for a node with a later block. */
static bool
is_within_other_blocks(const KlusterSequence *sequence, int64 value)
{
	bool rises = sequence->increment > 0;
	KlusterBlock block;
	int64 position;
	bool given;

	if (sequence->cycles || !kluster_find_block(sequence, &block) || block.keeping != KLUSTER_KEEPS_BLOCK ||
		(rises ? value < kluster_value_before(&block.unused) : value > kluster_value_before(&block.unused)))
		return false;
	kluster_read_position(sequence, &position, &given);
	return position != block.unused.last && (rises ? value <= position : value >= position);
}

static void
set_value(Oid relid, int64 value, bool called)
{
	const KlusterSequence *sequence;
	bool has_blocks = false;

	/* Before the lock of the relation, which the entries of others need. */
	kluster_gate_rows(relid, "setval()");
	if (expects_blocks(relid))
		claim_sequence(relid);
	sequence = open_sequence(relid, "setval()");

	/* It checks the privilege and the bounds. */
	(void) DirectFunctionCall3(setval3_oid, ObjectIdGetDatum(relid), Int64GetDatum(value),
							   BoolGetDatum(called));
	if (sequence == NULL)
		return;
	if (!has_own_position(relid) && !kluster_replaying() && is_rewritten(relid))
	{
		/* A rollback to the savepoint would take the restart back, but PostgreSQL keeps the value. */
		if (IsSubTransaction())
			ereport(
				ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(
					 "setval() in a subtransaction cannot follow SET LOGGED or SET UNLOGGED of its sequence"),
				 errhint("Commit before setval().")));
		kluster_work_restart(relid, kluster_sequence_position);
	}
	if (!has_own_position(relid))
	{
		kluster_lock_sequence(relid);
		has_blocks = is_within_other_blocks(sequence, value);
		(void) kluster_close_block(relid, true);
		has_blocks = has_blocks || kluster_store_position(sequence, value, called);
		kluster_unlock_sequence(relid);
	}
	kluster_note_set_value(sequence, value, called);
	if (!has_blocks || kluster_replaying())
		return;
	claim_sequence(relid);
	log_restart(relid, psprintf(" WITH " INT64_FORMAT, value));
}

Datum
kluster_setval(PG_FUNCTION_ARGS)
{
	kluster_require_execute(F_SETVAL_REGCLASS_INT8);
	set_value(PG_GETARG_OID(0), PG_GETARG_INT64(1), true);
	PG_RETURN_INT64(PG_GETARG_INT64(1));
}

Datum
kluster_setval_called(PG_FUNCTION_ARGS)
{
	kluster_require_execute(F_SETVAL_REGCLASS_INT8_BOOL);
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

void
kluster_show_position(Oid relid)
{
	const KlusterSequence *sequence;
	KlusterBlock block = {0};
	int64 value = 0;
	bool given = true;

	if (kluster_replaying() || has_own_position(relid) || IsInParallelMode() ||
		!OidIsValid(get_extension_oid("kluster", true)))
		return;
	LockRelationOid(relid, AccessShareLock);
	if ((sequence = kluster_known_sequence(relid)) == NULL)
		return;
	kluster_lock_sequence(relid);
	if (!kluster_find_block(sequence, &block))
		(void) kluster_close_block(relid, false);
	if (block.keeping != KLUSTER_KEEPS_HELD || !kluster_is_alone())
		kluster_read_position(sequence, &value, &given);
	else
		value = block.unused.last;
	if (block.keeping != KLUSTER_KEEPS_NONE && given && value == block.unused.last)
		value = kluster_value_before(&block.unused);
	kluster_set_local_position(relid, value, given);
	kluster_unlock_sequence(relid);
	kluster_note_shown(sequence);
}

Datum
kluster_sequence_last_value(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);

	kluster_require_execute(F_PG_SEQUENCE_LAST_VALUE);
	if (get_rel_relkind(relid) == RELKIND_SEQUENCE &&
		pg_class_aclcheck(relid, GetUserId(), ACL_SELECT | ACL_USAGE) == ACLCHECK_OK)
		kluster_show_position(relid);
	return pg_sequence_last_value(fcinfo);
}

/*
 * Refuses a change of the direction beside compute nodes before 1.9. Reserving values then changes the cluster's position at once, even if the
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
			(defGetInt64(option) > 0) != (sequence.increment > 0) && IsTransactionBlock() &&
			kluster_store_has_nodes_before(9))
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("the direction of sequence \"%s\" cannot be changed in a transaction block",
							get_rel_name(relid)),
					 errhint("Execute it outside of a transaction block, or with RESTART.")));
	}
}

static bool
keeps_file(const AlterSeqStmt *statement)
{
	return has_option(statement, "owned_by") && list_length(statement->options) == 1;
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
		keeps_file(statement))
		return;
	if (kluster_replaying())
		statement->options = lappend(statement->options, makeDefElem("restart", NULL, -1));
	else if (object_ownercheck(RelationRelationId, relid, GetUserId()))
	{
		refuse_turning(statement, relid);
		if (has_option(statement, "start"))
			keep_beginning(relid);
		kluster_show_position(relid);
	}
}

static bool
may_statements_follow(void)
{
	return IsTransactionBlock() ||
		   (ActivePortal != NULL && ActivePortal->commandTag != CMDTAG_ALTER_SEQUENCE &&
			ActivePortal->commandTag != CMDTAG_ALTER_TABLE);
}

/* As in PostgreSQL, a rollback of the statement also undoes the later calls of nextval() and setval(). */
void
kluster_sequence_altered(const AlterSeqStmt *statement)
{
	Oid relid = RangeVarGetRelid(statement->sequence, NoLock, true);

	if (!OidIsValid(relid) || !kluster_is_shared_sequence(relid))
		return;
	CommandCounterIncrement();
	if (has_option(statement, "cache"))
		kluster_settle_cache(relid);
	if (kluster_replaying() || keeps_file(statement))
		return;
	if (!has_option(statement, "restart"))
	{
		if (!may_statements_follow() || kluster_store_has_nodes_before(9))
			return;

		/* Others can take values until all compute nodes have the lock. */
		kluster_spread_locks();
		kluster_show_position(relid);
	}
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
	kluster_set_local_position(relid, last, true);
	kluster_work_restart(relid, kluster_sequence_position);
}

/* TRUNCATE locks the sequences that it restarts, also those of children and of the tables that CASCADE adds. */
static List *
locked_sequences(void)
{
	List *sequences = NIL;
	ListCell *cell;

	foreach(cell, kluster_strong_locks())
	{
		const KlusterHeld *held = lfirst(cell);

		if (held->mode == AccessExclusiveLock && kluster_is_shared_sequence(held->relid))
			sequences = lappend_oid(sequences, held->relid);
	}
	return sequences;
}

static List *
locked_files(void)
{
	List *files = NIL;
	ListCell *cell;

	foreach(cell, locked_sequences())
		files = lappend_oid(files, kluster_sequence_file(lfirst_oid(cell)));
	return files;
}

void
kluster_restart_identities(void (*run)(void *argument), void *argument)
{
	List **outer = files_before_truncate;
	List *before = locked_files();
	ListCell *cell;

	files_before_truncate = outer != NULL ? outer : &before;
	PG_TRY();
	{
		run(argument);
	}
	PG_FINALLY();
	{
		files_before_truncate = outer;
	}
	PG_END_TRY();
	CommandCounterIncrement();
	foreach(cell, locked_sequences())
	{
		if (list_member_oid(before, kluster_sequence_file(lfirst_oid(cell))))
			continue;
		kluster_work_restart(lfirst_oid(cell), kluster_sequence_position);
		log_restart(lfirst_oid(cell), "");
	}
	kluster_spread_locks();
}
