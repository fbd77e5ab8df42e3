/*
 * snapshot_change.c: locks the rows of an UPDATE or DELETE by their keys, and then changes them by their keys.
 *
 * The foreign keys of a shard work on the newest rows. So the rows that their actions will change are compared with the
 * snapshot too, and a referenced row must exist both now and in the snapshot.
 */
#include "postgres.h"

#include "access/xact.h"
#include "nodes/parsenodes.h"
#include "utils/memutils.h"

#include "base/quote.h"
#include "constraints/deferred_key.h"
#include "constraints/key_text.h"
#include "read/snapshot_rows.h"
#include "remote/transactions/isolation.h"
#include "table/compute_key.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "table/table_shape.h"
#include "write/change_text.h"
#include "write/snapshot_change.h"
#include "write/unchecked.h"

/* MySQL follows actions through this many tables. */
#define MOST_LEVELS 15

static void lock_acted_on(const KlusterRows *rows, const KlusterChangeText *text, int level);

bool
kluster_changes_snapshot(const KlusterChange *change)
{
	if (!IsolationUsesXactSnapshot() || change->estate == NULL)
		return false;
	kluster_require_snapshot(kluster_reading_shard(change->shard));
	return kluster_uses_snapshots();
}

/* The foreign keys that shards enforce from and to the table, as KlusterForeignKey. */
static List *
shard_keys_of(Oid relid)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
	{
		KlusterForeignKey *key = kluster_foreign_key(lfirst_oid(cell));

		if (kluster_is_sharded(key->relid) && !kluster_is_compute_key(key->constraint))
			keys = lappend(keys, key);
	}
	return keys;
}

/* The values that the columns get, as "a,b"; NULL if none of them is assigned. */
static char *
new_values(const KlusterChangeText *text, Oid relid, const AttrNumber *columns, int count)
{
	StringInfoData values;
	bool is_assigned = false;

	initStringInfo(&values);
	for (int i = 0; i < count; i++)
	{
		char *name = kluster_column_name(relid, columns[i]);
		const char *value = kluster_assigned_value(text, name);

		if (i > 0)
			appendStringInfoChar(&values, ',');
		if (value == NULL)
			kluster_append_identifier(&values, name);
		else
			appendStringInfoString(&values, value);
		is_assigned = is_assigned || value != NULL;
	}
	return is_assigned ? values.data : NULL;
}

/* Object mappers assign all columns, but a foreign key only cares about other values. */
static KlusterRows
changing_rows(const KlusterRows *rows, const char *columns, const char *values)
{
	KlusterRows changing = *rows;

	changing.condition = psprintf("%s AND NOT ((%s) <=> (%s))", rows->condition, columns, values);
	return changing;
}

/* What the action does to the referencing rows. Its values are not known, so all count as different. */
static KlusterChangeText
effect_of(const KlusterForeignKey *key, bool deletes)
{
	KlusterChangeText effect = {.deletes = deletes && key->on_delete == FKCONSTR_ACTION_CASCADE};

	for (int i = 0; !effect.deletes && i < key->count; i++)
	{
		effect.targets = lappend(effect.targets, kluster_key_side(key->relid, &key->columns[i], 1).columns);
		effect.values = lappend(effect.values, "NULL");
	}
	return effect;
}

/* `referenced`: locked rows, so nobody can add a row that refers to them. */
static void
lock_referencing(const KlusterForeignKey *key, const KlusterRows *referenced, bool deletes, int level)
{
	const char *columns = kluster_key_side(key->referenced, key->referenced_columns, key->count).columns;
	const char *own = kluster_key_side(key->relid, key->columns, key->count).columns;
	KlusterValueReader *reader =
		kluster_read_values(referenced, columns, key->referenced_columns, key->count);
	KlusterChangeText effect = effect_of(key, deletes);
	List *values;

	while ((values = kluster_next_values(reader)) != NIL)
	{
		KlusterRows rows = kluster_rows_of(key->relid, kluster_has_values(own, values));
		KlusterValueReader *keys = kluster_read_keys(&rows, true);

		while ((rows.condition = kluster_next_keys(keys)) != NULL)
			if (kluster_lock_unchanged(&rows, KLUSTER_LOCK_FOR_CHANGE, " FOR UPDATE"))
				lock_acted_on(&rows, &effect, level + 1);
	}
}

static void
lock_acted_on(const KlusterRows *rows, const KlusterChangeText *text, int level)
{
	ListCell *cell;

	foreach(cell, level < MOST_LEVELS ? shard_keys_of(rows->relid) : NIL)
	{
		const KlusterForeignKey *key = lfirst(cell);
		char action = text->deletes ? key->on_delete : key->on_update;
		const char *values;
		KlusterRows changing = *rows;

		if (key->referenced != rows->relid || action == FKCONSTR_ACTION_NOACTION ||
			action == FKCONSTR_ACTION_RESTRICT || !kluster_has_row_keys(key->relid))
			continue;
		values = new_values(text, rows->relid, key->referenced_columns, key->count);
		if (values != NULL)
			changing =
				changing_rows(rows,
							  kluster_key_side(rows->relid, key->referenced_columns, key->count).columns,
							  values);
		if (text->deletes || values != NULL)
			lock_referencing(key, &changing, text->deletes, level);
	}
}

/* The new values of the table's own foreign keys, as KlusterKeyValues. */
static List *
new_references(const KlusterRows *rows, const KlusterChangeText *text)
{
	List *references = NIL;
	ListCell *cell;

	foreach(cell, text->deletes ? NIL : shard_keys_of(rows->relid))
	{
		KlusterForeignKey *key = lfirst(cell);
		const char *assigned =
			key->relid == rows->relid ? new_values(text, key->relid, key->columns, key->count) : NULL;
		KlusterRows changing;
		KlusterValueReader *reader;
		KlusterKeyValues *values;
		List *portion;
		ListCell *value;

		if (assigned == NULL)
			continue;
		changing =
			changing_rows(rows, kluster_key_side(key->relid, key->columns, key->count).columns, assigned);
		reader = kluster_read_values(&changing, assigned, key->columns, key->count);
		values = palloc0(sizeof(KlusterKeyValues));
		values->key = key;
		initStringInfo(&values->text);
		while ((portion = kluster_next_values(reader)) != NIL)
		{
			foreach(value, portion)
				appendBinaryStringInfo(&values->text, lfirst(value), (int) strlen(lfirst(value)) + 1);
			values->count += list_length(portion);
		}
		references = lappend(references, values);
	}
	return references;
}

/* The shard would accept a referenced row that is too new, and would report one that was deleted since as a violation. */
static uint64
execute_with_references(const KlusterChange *change, const List *references,
						uint64 (*execute)(const KlusterChange *))
{
	List *doubtful = NIL;
	uint64 affected;
	const ListCell *cell;

	foreach(cell, references)
	{
		KlusterKeyValues *values = lfirst(cell);
		const KlusterForeignKey *key = values->key;

		if ((key->deferrable && kluster_is_deferred_now(key->constraint, key->deferred)) ||
			!kluster_lock_referenced_in_snapshot(values))
			doubtful = lappend(doubtful, values);
	}
	affected = execute(change);
	foreach(cell, doubtful)
		kluster_check_values(lfirst(cell), change->estate);
	return affected;
}

/* ON CONFLICT DO NOTHING must not skip a row because of one that the snapshot does not have as it is now. */
static void
check_conflicts(const KlusterChange *change)
{
	ListCell *row;
	ListCell *cell;

	foreach(row, change->conflicts->conditions)
	{
		bool found = false;

		foreach(cell, (List *) lfirst(row))
		{
			KlusterRows rows = kluster_rows_in(change->relation, lfirst(cell));

			found = found || kluster_lock_all_unchanged(&rows, KLUSTER_LOCK_ROW, " FOR SHARE");
		}
		if (!found && lfirst(row) != NIL)
			kluster_raise_concurrent_update();
	}
}

static uint64
insert_rows(const KlusterChange *change, uint64 (*execute)(const KlusterChange *))
{
	uint64 affected;

	/* With ON CONFLICT DO NOTHING, the compute node checks the foreign keys anyway. */
	if (change->conflicts == NULL)
		return execute_with_references(change, change->key_values, execute);
	affected = execute(change);
	if (affected < change->rows)
		check_conflicts(change);
	return affected;
}

static bool
keeps_keys(Oid relid, const KlusterChangeText *text)
{
	Bitmapset *unique = text->deletes ? NULL : kluster_unique_columns(relid);

	for (int column = -1; (column = bms_next_member(unique, column)) >= 0;)
		if (kluster_assigned_value(text, kluster_column_name(relid, (AttrNumber) column)) != NULL)
			return false;
	return true;
}

/* An UPDATE or DELETE, in its parts. */
typedef struct Statement
{
	const KlusterChange *change;
	uint64 (*execute)(const KlusterChange *);
	KlusterChangeText *text;
	KlusterRows rows;
	const char *assignments; /* " SET ..."; empty for a DELETE */
	bool is_unchecked;		 /* the compute node enforces its foreign keys */
} Statement;

static uint64
change_rows(const Statement *statement, KlusterChange *change, const KlusterRows *rows)
{
	List *references = NIL;

	if (!kluster_lock_unchanged(rows, KLUSTER_LOCK_FOR_CHANGE, " FOR UPDATE"))
		return 0;
	if (!statement->is_unchecked)
	{
		lock_acted_on(rows, statement->text, 0);
		references = new_references(rows, statement->text);
	}
	change->keeps_keys = keeps_keys(change->relation, statement->text);
	return execute_with_references(change, references, statement->execute);
}

/* With its own condition too: this transaction may have changed rows whose newest committed version matches. */
static uint64
change_portion(const Statement *statement, const char *keys)
{
	KlusterChange change = *statement->change;
	KlusterRows rows = statement->rows;

	rows.condition = keys;
	change.sql = psprintf("%s%s%s WHERE %s AND (%s)", statement->text->deletes ? "DELETE FROM " : "UPDATE ",
						  rows.table, statement->assignments, keys, statement->rows.condition);
	if (statement->is_unchecked)
		change.sql = kluster_unchecked_text(change.sql);
	change.hint = kluster_key_hint(&rows);
	return change_rows(statement, &change, &rows);
}

static uint64
change_portions(const Statement *statement)
{
	KlusterValueReader *reader =
		kluster_read_keys(&statement->rows, kluster_needs_newest_rows(statement->change->estate));
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster portion", ALLOCSET_DEFAULT_SIZES);
	uint64 affected = 0;
	const char *keys;

	while ((keys = kluster_next_keys(reader)) != NULL)
	{
		MemoryContext caller = MemoryContextSwitchTo(scratch);

		affected += change_portion(statement, keys);
		MemoryContextSwitchTo(caller);
		MemoryContextReset(scratch);
	}
	return affected;
}

static uint64
update_or_delete(const KlusterChange *change, uint64 (*execute)(const KlusterChange *))
{
	Statement statement = {.change = change, .execute = execute};
	const char *sql = kluster_checked_text(change->sql);
	const char *set = kluster_find_outside(sql, " SET ");
	KlusterChange whole = *change;

	statement.is_unchecked = sql != change->sql;
	statement.text = kluster_read_change(sql);
	statement.rows = kluster_rows_in(change->relation, statement.text->rows);
	statement.assignments = pnstrdup(set, kluster_find_outside(set, " WHERE ") - set);
	if (!change->names_key && kluster_has_row_keys(change->relation))
		return change_portions(&statement);
	return change_rows(&statement, &whole, &statement.rows);
}

uint64
kluster_change_snapshot(const KlusterChange *change, uint64 (*execute)(const KlusterChange *))
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster change", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	uint64 affected =
		change->operation == CMD_INSERT ? insert_rows(change, execute) : update_or_delete(change, execute);

	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
	return affected;
}
