/*
 * ddl_unique.c: checks the existing rows against a new unique index.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/relation.h"
#include "access/stratnum.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/relation_facts.h"
#include "cluster/locks/table_locks.h"
#include "constraints/conflict_check.h"
#include "constraints/index_guard.h"
#include "constraints/violation.h"
#include "definitions/keys/ddl_exclusion.h"
#include "definitions/keys/ddl_foreign_key_place.h"
#include "definitions/keys/ddl_unique.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_rows.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/tables/owner_query.h"
#include "index/index_column.h"
#include "remote/transactions/commit_wait.h"
#include "table/global_key.h"
#include "table/keys/key_form.h"
#include "table/mirrors.h"
#include "table/part.h"

/* MySQL checks a complete key, also a deferrable one (shape_change.c). */
static bool
is_unchecked(Relation index)
{
	return index->rd_index->indisunique && kluster_is_managed(index->rd_index->indrelid) &&
		   kluster_enforcer(index) == KLUSTER_BY_COMPUTE_NODE &&
		   !kluster_is_earlier_index(RelationGetRelid(index)) && !kluster_has_complete_key(index);
}

/* Sorts the rows by the operators of the index, which may be others than those of GROUP BY, and counts the peers of each. */
static char *
duplicates_text(Relation index)
{
	StringInfoData columns;
	StringInfoData order;
	StringInfoData condition;

	initStringInfo(&columns);
	initStringInfo(&order);
	initStringInfo(&condition);
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		Oid type = index->rd_opcintype[i];
		Oid less = get_opfamily_member(index->rd_opfamily[i], type, type, BTLessStrategyNumber);

		appendStringInfo(&columns, "%sv%d", i == 0 ? "" : ", ", i);
		appendStringInfo(&order, "%sv%d%s USING %s", i == 0 ? "" : ", ", i,
						 kluster_collation_text(index->rd_indcollation[i]), kluster_operator_text(less));
		if (!index->rd_index->indnullsnotdistinct)
			appendStringInfo(&condition, " AND pg_catalog.num_nulls(v%d) OPERATOR(pg_catalog.=) 0", i);
	}
	return psprintf(
		") r) SELECT %s FROM (SELECT *, pg_catalog.count(*) OVER (ORDER BY %s RANGE CURRENT ROW) AS peers"
		" FROM numbered WHERE true%s) counted WHERE peers OPERATOR(pg_catalog.>) 1 LIMIT 1",
		columns.data, order.data, condition.data);
}

/* No shard can keep the writers of all partitions out. So their locks here must do, together with the end of undecided commits. */
bool
kluster_find_in_partitions(Oid relid, const char *sql, LOCKMODE mode, TupleTableSlot *key)
{
	List *shards = NIL;
	ListCell *cell;
	Oid user;
	int context;
	bool found;

	foreach(cell, find_all_inheritors(relid, mode, NULL))
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_PARTITIONED_TABLE)
			continue;
		if (!kluster_is_managed(lfirst_oid(cell)))
			ereport(
				ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("a key of table \"%s\" cannot be checked in partition \"%s\"", get_rel_name(relid),
						get_rel_name(lfirst_oid(cell))),
				 errdetail(
					 "The key lacks the distribution column, and the partition was not made by CREATE TABLE."),
				 errhint("Add the column to the key.")));
		shards = list_append_unique_oid(shards,
										kluster_reading_shard(kluster_read_place(lfirst_oid(cell))->shard));
	}
	kluster_spread_locks();
	foreach(cell, shards)
		kluster_await_prepared(lfirst_oid(cell));

	/* After an error the rollback restores it. */
	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(user, context | SECURITY_NOFORCE_RLS);
	found = kluster_read_as_owner(relid, KLUSTER_FOR_INDEX, sql, NULL, key) > 0;
	SetUserIdAndSecContext(user, context);
	return found;
}

static bool
find_duplicate(Relation table, Relation index, LOCKMODE mode, TupleTableSlot *key)
{
	const char *rows = kluster_numbered_rows_text(index);

	if (table->rd_rel->relkind == RELKIND_PARTITIONED_TABLE)
		return kluster_find_in_partitions(RelationGetRelid(table),
										  psprintf("%s%s", rows, duplicates_text(index)), mode, key);
	return kluster_find_row(RelationGetRelid(table), rows, duplicates_text(index), key);
}

static void
check_rows(Relation index, LOCKMODE mode)
{
	Relation table = table_open(index->rd_index->indrelid, AccessShareLock);
	TupleTableSlot *key = MakeSingleTupleTableSlot(kluster_index_row_type(table, index), &TTSOpsHeapTuple);
	bool found = find_duplicate(table, index, mode, key);

	if (found)
	{
		slot_getallattrs(key);
		kluster_raise_duplicated(table, index,
								 BuildIndexValueDescription(index, key->tts_values, key->tts_isnull));
	}
	ExecDropSingleTupleTableSlot(key);
	table_close(table, AccessShareLock);
}

void
kluster_check_key_now(Oid oid, LOCKMODE mode)
{
	Oid relid = IndexGetRelation(oid, true);
	Relation index;

	/* It may have been dropped again. */
	if (!OidIsValid(relid))
		return;
	LockRelationOid(relid, mode);
	kluster_spread_locks();
	index = try_relation_open(oid, AccessShareLock);
	if (index == NULL)
		return;
	if (index->rd_index->indisexclusion)
		kluster_check_exclusion(relid, oid, mode);
	else
		check_rows(index, mode);
	relation_close(index, AccessShareLock);
}

/* This lock also for CONCURRENTLY, because writers who do not know the index would not check it. */
static void
check_index(Oid oid)
{
	kluster_check_key_now(oid, ShareLock);
}

/* An index without columns must still fail for a row for which its expressions fail. Writers go on meanwhile. */
static void
compute_entries(Oid oid)
{
	Expr *condition = kluster_guard_condition(oid);
	Oid relid = condition == NULL ? InvalidOid : kluster_table_of_index(oid);

	if (condition == NULL || kluster_is_new_and_empty(kluster_read_place(relid)))
		return;
	(void) kluster_read_as_owner(relid, KLUSTER_FOR_INDEX,
								 psprintf("SELECT 1 FROM ONLY %s", kluster_quoted_name(relid)), condition,
								 NULL);
}

void
kluster_note_unique_index(Oid oid)
{
	Relation index = index_open(oid, AccessShareLock);
	Oid relid = index->rd_index->indrelid;
	bool is_noted = is_unchecked(index);

	index_close(index, AccessShareLock);
	if (!is_noted && kluster_shape_at_shards(relid) != NULL)
		kluster_check_when_settled(compute_entries, oid);
	if (!is_noted)
		return;
	/* The actions of a shard could make duplicates. */
	kluster_review_keys(relid);
	/* Entries of the log were checked when they were defined, and a new table is empty. */
	if (kluster_shape_at_shards(relid) != NULL)
		kluster_check_when_settled(check_index, oid);
}

/* The index and those below it whose tables have partitions, as far as they are global keys. */
static List *
global_keys_in(Oid top)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, find_all_inheritors(top, NoLock, NULL))
	{
		Oid global = find_inheritance_children(lfirst_oid(cell), NoLock) == NIL
						 ? InvalidOid
						 : kluster_global_index(lfirst_oid(cell));

		if (OidIsValid(global))
			keys = list_append_unique_oid(keys, global);
	}
	return keys;
}

static bool
excludes(Oid oid)
{
	Relation index = index_open(oid, AccessShareLock);
	bool does = index->rd_index->indisexclusion;

	index_close(index, AccessShareLock);
	return does;
}

void
kluster_note_global_key(Oid index)
{
	ListCell *cell;

	foreach(cell, kluster_replaying() || excludes(index) ? NIL : global_keys_in(index))
		kluster_check_when_settled(check_index, lfirst_oid(cell));
}

void
kluster_recheck_global_key(Oid global)
{
	kluster_check_when_settled(check_index, global);
}

void
kluster_note_retyped_key(Oid oid)
{
	Relation index = index_open(oid, AccessShareLock);
	bool holds = kluster_retypings_keep_values() && kluster_is_plain_index(index);

	for (int i = 0; holds && i < index->rd_index->indnkeyatts; i++)
		holds = !OidIsValid(index->rd_indcollation[i]) ||
				get_collation_isdeterministic(index->rd_indcollation[i]);
	index_close(index, AccessShareLock);
	if (!holds)
		kluster_note_global_key(oid);
}

/* The manager attaches only partitions that it has copied from such a table. */
void
kluster_note_global_keys_of(Oid relid)
{
	Relation table = table_open(relid, NoLock);
	ListCell *cell;

	foreach(cell, kluster_manages_parts() || kluster_replaying() ? NIL : RelationGetIndexList(table))
		if (excludes(lfirst_oid(cell)))
			kluster_check_when_settled(check_index, lfirst_oid(cell));
		else
			kluster_note_global_key(lfirst_oid(cell));
	table_close(table, NoLock);
}

/* PostgreSQL's own function would leave the plans for the table as they are. */
static void
set_validity(Oid index, IndexStateFlagsAction action)
{
	index_set_state_flags(index, action);
	CacheInvalidateRelcacheByRelid(IndexGetRelation(index, false));
	CommandCounterIncrement();
}

/* Of the last CREATE INDEX CONCURRENTLY. */
static Oid put_off_key = InvalidOid;

bool
kluster_put_off_global_key(Oid index)
{
	if (!kluster_follows_new_rule("key is checked later", kluster_global_index(index) == index))
	{
		kluster_note_global_key(index);
		return false;
	}
	set_validity(index, INDEX_DROP_CLEAR_VALID);
	if (!kluster_replaying())
		put_off_key = index;
	return true;
}

Oid
kluster_take_put_off_key(void)
{
	Oid index = put_off_key;

	put_off_key = InvalidOid;
	return kluster_awaits_check(index) ? index : InvalidOid;
}

bool
kluster_awaits_check(Oid index)
{
	Oid table = IndexGetRelation(index, true);

	return kluster_is_distributed(table) && !get_index_isvalid(index) &&
		   kluster_global_index(index) == index &&
		   list_length(find_inheritance_children(index, NoLock)) ==
			   list_length(find_inheritance_children(table, NoLock));
}

bool
kluster_validate_global_key(Oid oid)
{
	if (!kluster_follows_new_rule("key is checked", kluster_awaits_check(oid)))
		return false;
	LockRelationOid(IndexGetRelation(oid, false), ShareUpdateExclusiveLock);
	if (!kluster_replaying())
	{
		Relation index = index_open(oid, AccessShareLock);

		check_rows(index, AccessShareLock);
		index_close(index, NoLock);
	}
	set_validity(oid, INDEX_CREATE_SET_VALID);
	return true;
}
