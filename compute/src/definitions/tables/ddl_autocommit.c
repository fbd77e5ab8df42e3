/*
 * ddl_autocommit.c: DDL on a shard after other statements in the same transaction.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/ddl_settings.h"
#include "constraints/deferred_key.h"
#include "definitions/atomic/branch_locks.h"
#include "definitions/atomic/saved_rows.h"
#include "definitions/log/ddl_work.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/tables/ddl_shards.h"
#include "remote/statements/branch.h"
#include "remote/transactions/transaction.h"
#include "table/shape_foreign_key.h"
#include "table/shape_text.h"
#include "write/modify.h"

#define ALONE "Change it in a transaction of its own, or before the other statements."
#define OR_COMMIT ALONE " With kluster.autocommit_before_ddl = on, their rows are committed for good instead."

static void
refuse(const char *table, const char *reason, const char *hint)
{
	ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
					errmsg("cannot change table \"%s\" after statements on its shard in the same transaction",
						   table),
					errdetail("%s", reason), errhint("%s", hint)));
}

static void
refuse_within_change(const char *table)
{
	/* Without an undo, a later error would leave a part of that statement. */
	if (kluster_autocommit_before_ddl && kluster_is_changing_rows())
		refuse(table, "A function does this for a statement that changes rows itself.", ALONE);
	if (kluster_changes_need_branches())
		refuse(table, "A function does this for a statement that is still reading and changing rows.",
			   "Use an AFTER trigger, or complete the definition of a new table before you fill it.");
}

/* A trigger would find tables that are changed in the catalogs, but not yet on their shards. `relid`: InvalidOid for all. */
static void
check_deferred(const char *table, Oid relid)
{
	if (kluster_has_pending_trigger(relid))
		refuse(table, "A deferred trigger has not run yet. SET CONSTRAINTS ALL IMMEDIATE runs it.", ALONE);
	if (kluster_has_dropped_unchecked())
		refuse(table, "This transaction has dropped a deferred key before its rows were checked.", ALONE);
	kluster_check_deferred_keys(relid);
}

static void
commit_for_good(const char *table)
{
	if (IsolationUsesXactSnapshot())
		refuse(table, "kluster.autocommit_before_ddl commits their changes only in READ COMMITTED.", ALONE);
	refuse_within_change(table);
	if (kluster_work_cannot_go_back())
		refuse(table,
			   "This transaction has dropped a key that rows violate now, so a rollback would be impossible.",
			   ALONE);
	check_deferred(table, InvalidOid);
	if (kluster_commit_so_far() || GetCurrentTransactionNestLevel() > 1)
		ereport(WARNING,
				(errmsg("the rows that this transaction has changed so far are committed now"),
				 errdetail("MySQL can change table \"%s\" only outside of transactions.", table),
				 errhint("A rollback undoes the DDL, and only later changes of rows. To keep the transaction "
						 "atomic, set kluster.autocommit_before_ddl to off.")));
}

/* The rows would arrive on the other shard, and their undo would not. */
static void
refuse_moving(const char *label, const KlusterBranchChanges *changes)
{
	ListCell *cell;

	foreach(cell, changes->tables)
	{
		KlusterTableShape place = {.label = pstrdup(label)};

		kluster_split_table_text(((KlusterChangedTable *) lfirst(cell))->text, &place.database, &place.table);
		kluster_refuse_if_moving(&place, NULL);
	}
}

static void
commit_with_undo(KlusterConnection *branch, const char *table)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster undo", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	const KlusterBranchChanges *changes;
	const char *without_key;

	refuse_within_change(table);
	if (kluster_footprint(branch)->unknown_level != 0)
		refuse(table, "The changes of kluster.execute_on_shard() could not be undone afterwards.", OR_COMMIT);
	kluster_work_begin();
	kluster_quiet_branch(branch);
	changes = kluster_branch_changes(branch);
	if (kluster_cause_of_actions(changes) != NULL)
		refuse(table,
			   psprintf("The actions of MySQL's foreign keys to %s could not be undone afterwards.",
						kluster_cause_of_actions(changes)),
			   OR_COMMIT);
	without_key = kluster_choose_saved_tables(changes);
	if (without_key != NULL)
		refuse(
			table,
			psprintf(
				"The changes of %s could not be undone afterwards, because it has no primary key in MySQL.",
				without_key),
			OR_COMMIT);
	kluster_lock_for_branch(changes);
	refuse_moving(table, changes);
	kluster_save_and_commit(changes);
	kluster_note_early_commit(changes->shard);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
}

static List *
add_tables(List *tables, const KlusterTableShape *shape)
{
	if (shape == NULL)
		return tables;
	for (int i = 0; i < shape->foreign_key_count; i++)
		tables = lappend(tables,
						 kluster_table_text(shape->foreign_keys[i].database, shape->foreign_keys[i].table));
	return lappend(tables, kluster_table_text(shape->database, shape->table));
}

static bool
is_in_way(KlusterConnection *branch, const KlusterTableShape *before, const KlusterTableShape *after)
{
	/* A snapshot cannot read a table that is newer. */
	if (branch->has_snapshot && IsolationUsesXactSnapshot())
		return true;
	if (before == NULL && after->foreign_key_count == 0)
		return false;
	/* If it goes on to use the table, it must end before a rollback to the savepoint can undo the DDL. */
	return kluster_has_work_below(branch, GetCurrentTransactionNestLevel()) ||
		   (IsolationUsesXactSnapshot() && GetCurrentTransactionNestLevel() > 1) ||
		   kluster_branch_blocks(branch, add_tables(add_tables(NIL, before), after));
}

/* A rollback adds a dropped foreign key again without a check. */
static void
keep_referenced_rows(uint32 shard, const KlusterTableShape *before, const KlusterTableShape *after)
{
	List *referenced = NIL;

	for (int i = 0; before != NULL && i < before->foreign_key_count; i++)
	{
		const KlusterForeignKeyShape *key = &before->foreign_keys[i];

		if (kluster_shape_foreign_key(after, key->constraint) == NULL)
			referenced = lappend(referenced, kluster_table_text(key->database, key->table));
	}
	if (referenced != NIL)
		kluster_keep_unchanged(shard, referenced);
}

void
kluster_free_for_ddl(uint32 shard, const KlusterTableShape *before, const KlusterTableShape *after)
{
	KlusterConnection *branch = kluster_cached_connection(KLUSTER_DATA, shard);

	kluster_require_complete();
	/* PostgreSQL lets a trigger rename its own table and columns, but the statement would keep their old names. */
	if (before != NULL && kluster_is_being_changed(before->relid))
		refuse(before->label, "A running statement is still changing its rows.", ALONE);
	/* These checks name the table and its columns as the shard has them now. */
	if (before != NULL && !kluster_autocommit_before_ddl)
		check_deferred(after->label, before->relid);
	keep_referenced_rows(shard, before, after);
	if (branch->begun && is_in_way(branch, before, after))
	{
		if (kluster_autocommit_before_ddl)
			commit_for_good(after->label);
		else
			commit_with_undo(branch, after->label);
	}
	if (before != NULL && !before->has_primary && after->has_primary)
		kluster_save_row_numbers(shard, kluster_table_text(before->database, before->table));
}

bool
kluster_can_free_for_ddl(const KlusterTableShape *place)
{
	ListCell *cell;

	foreach(cell, kluster_shards_of(place))
	{
		KlusterConnection *branch = kluster_cached_connection(KLUSTER_DATA, (uint32) lfirst_int(cell));

		if (branch->begun &&
			(kluster_autocommit_before_ddl || kluster_is_changing_rows() ||
			 kluster_footprint(branch)->unknown_level != 0 || kluster_has_dropped_unchecked()))
			return false;
	}
	return true;
}

bool
kluster_is_held_by_branch(const KlusterTableShape *place)
{
	List *tables = list_make1(kluster_table_text(place->database, place->table));
	ListCell *cell;

	foreach(cell, kluster_shards_of(place))
	{
		KlusterConnection *branch = kluster_cached_connection(KLUSTER_DATA, (uint32) lfirst_int(cell));

		if (branch->begun && kluster_branch_blocks(branch, tables))
			return true;
	}
	return false;
}

bool
kluster_is_new_and_unused(const KlusterTableShape *place)
{
	Relation table = table_open(place->relid, AccessShareLock);
	bool is_new = table->rd_createSubid != InvalidSubTransactionId;

	table_close(table, NoLock);
	return is_new && !kluster_is_changing_rows() && !kluster_is_held_by_branch(place);
}

bool
kluster_is_new_and_empty(const KlusterTableShape *place)
{
	return kluster_is_new_and_unused(place) && !kluster_has_rows(place);
}

static void
add_branch(KlusterConnection *connection, void *branches)
{
	if (connection->begun)
		*(List **) branches = lappend(*(List **) branches, connection);
}

void
kluster_commit_before_ddl(const char *table)
{
	List *branches = NIL;
	ListCell *cell;

	if (kluster_autocommit_before_ddl)
	{
		commit_for_good(table);
		return;
	}
	kluster_each_connection(add_branch, &branches);
	foreach(cell, branches)
		commit_with_undo(lfirst(cell), table);
}
