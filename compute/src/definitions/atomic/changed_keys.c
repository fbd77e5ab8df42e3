/*
 * changed_keys.c: finds the primary keys of the rows that a branch has changed.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "base/quote.h"
#include "definitions/atomic/changed_keys.h"
#include "remote/connections/failure.h"
#include "remote/connections/settle.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "table/shape_text.h"

/* Statements are sent together until they have this size. */
#define BATCH_BYTES (64 * 1024)

/* The names of the temporary tables, in the memory of the caller. */
static List *scratch_tables = NIL;

char *
kluster_column_list(const KlusterChangedTable *table, KlusterColumnText form, const char *alias,
					bool only_key)
{
	StringInfoData out;
	ListCell *cell;

	initStringInfo(&out);
	foreach(cell, table->columns)
	{
		const KlusterStoredColumn *column = lfirst(cell);

		if (only_key && !column->is_key)
			continue;
		appendStringInfoString(&out, out.len == 0 ? "" : ", ");
		if (alias != NULL)
			appendStringInfo(&out, "%s.", alias);
		if (form == KLUSTER_OWN_NAMES)
			appendStringInfoString(&out, column->name);
		else
			appendStringInfo(&out, "c%d", foreach_current_index(cell));
		if (form == KLUSTER_DEFINITIONS)
			appendStringInfo(&out, " %s", column->type);
	}
	return out.data;
}

char *
kluster_same_key(const KlusterChangedTable *table, const char *own, const char *other)
{
	return psprintf("(%s) = (%s)", kluster_column_list(table, KLUSTER_OWN_NAMES, own, true),
					kluster_column_list(table, KLUSTER_POSITIONS, other, true));
}

char *
kluster_scratch_table(uint32 shard, const KlusterChangedTable *table, bool only_key)
{
	char *database;
	char *name;

	kluster_split_table_text(table->text, &database, &name);
	name = kluster_table_text(database, psprintf("kluster_scratch_%d", list_length(scratch_tables)));
	scratch_tables = lappend(scratch_tables, name);
	kluster_execute(kluster_ddl_connection(shard),
					psprintf("CREATE TEMPORARY TABLE %s (%s, PRIMARY KEY (%s))", name,
							 kluster_column_list(table, KLUSTER_DEFINITIONS, NULL, only_key),
							 kluster_column_list(table, KLUSTER_POSITIONS, NULL, true)),
					NULL);
	return name;
}

void
kluster_drop_scratch_tables(uint32 shard, bool has_failed)
{
	KlusterConnection *connection = kluster_cached_connection(KLUSTER_DDL, shard);
	List *names = scratch_tables;
	ListCell *cell;

	scratch_tables = NIL;
	/* A failed statement may also have left a transaction or an isolation level. */
	if (has_failed)
	{
		kluster_settle(connection, kluster_cleanup_end());
		kluster_drop(connection);
	}
	foreach(cell, names)
		if (connection->mysql != NULL &&
			!kluster_try_execute(connection, psprintf("DROP TEMPORARY TABLE %s", (char *) lfirst(cell)),
								 kluster_cleanup_end()))
			kluster_drop(connection);
}

/* The condition that the branch has locked the row `t`. Only the primary key has a lock for each changed row. */
static char *
is_locked(const KlusterChangedTable *table)
{
	return psprintf(
		"(SELECT 1 FROM %s AS l FORCE INDEX (PRIMARY) WHERE (%s) = (%s) FOR SHARE SKIP LOCKED) IS NULL",
		table->text, kluster_column_list(table, KLUSTER_OWN_NAMES, "l", true),
		kluster_column_list(table, KLUSTER_OWN_NAMES, "t", true));
}

/* `view`: KLUSTER_IN_BRANCH, or "" for the former rows. */
static void
add_locked_rows(uint32 shard, const KlusterChangedTable *table, const char *view, const char *condition)
{
	kluster_execute(kluster_ddl_connection(shard),
					psprintf("%sINSERT IGNORE INTO %s SELECT %s FROM %s AS t WHERE (%s) AND %s", view,
							 table->keys, kluster_column_list(table, KLUSTER_OWN_NAMES, "t", true),
							 table->text, condition, is_locked(table)),
					NULL);
}

/* Splits "(a, b)" at `at`, and moves `at` behind it. NIL if something else is there. */
static List *
read_items(const char **at)
{
	const char *start = *at + strspn(*at, " ");
	List *items = NIL;
	int depth = 0;

	if (*start++ != '(')
		return NIL;
	for (const char *end = start; *end != '\0';
		 end = *end == '\'' || *end == '`' ? kluster_skip_quoted(end) : end + 1)
	{
		if (depth > 0 || (*end != ',' && *end != ')'))
		{
			depth += (*end == '(') - (*end == ')');
			continue;
		}
		start += strspn(start, " ");
		items = lappend(items, pnstrdup(start, end - start));
		start = end + 1;
		if (*end == ')')
		{
			*at = start;
			return items;
		}
	}
	return NIL;
}

/* Where the columns of the key are among those of an INSERT; NIL if one is missing. */
static List *
key_positions(const KlusterChangedTable *table, const List *names)
{
	List *positions = NIL;
	ListCell *cell;

	foreach(cell, table->columns)
	{
		const KlusterStoredColumn *column = lfirst(cell);
		int at = 0;

		if (!column->is_key)
			continue;
		while (at < list_length(names) && strcmp(list_nth(names, at), column->name) != 0)
			at++;
		if (at == list_length(names))
			return NIL;
		positions = lappend_int(positions, at);
	}
	return positions;
}

/* The statement that stores the keys of an INSERT; NULL if its text does not have them. */
static char *
inserted_keys(const KlusterChangedTable *table, const KlusterSentChange *change)
{
	const char *at = change->rest;
	List *names = at == NULL ? NIL : read_items(&at);
	List *positions = key_positions(table, names);
	StringInfoData sql;
	ListCell *cell;

	if (positions == NIL || strncmp(at, " VALUES", 7) != 0)
		return NULL;
	initStringInfo(&sql);
	appendStringInfo(&sql, "INSERT IGNORE INTO %s VALUES ", table->keys);
	for (at += 7;; at++)
	{
		List *values = read_items(&at);

		if (list_length(values) != list_length(names))
			return NULL;
		foreach(cell, positions)
		{
			const char *value = list_nth(values, lfirst_int(cell));

			if (strcmp(value, "NULL") == 0 || strcmp(value, "DEFAULT") == 0)
				return NULL;
			appendStringInfo(&sql, "%c%s", foreach_current_index(cell) == 0 ? '(' : ',', value);
		}
		appendStringInfoString(&sql, *at == ',' ? ")," : ")");
		if (*at != ',')
			return sql.data;
	}
}

/* For an INSERT whose text does not have the keys. */
static char *
generated_keys(const KlusterChangedTable *table, uint64 first_id)
{
	ListCell *cell;

	foreach(cell, table->columns)
	{
		const KlusterStoredColumn *column = lfirst(cell);

		if (column->is_key && column->counts)
			return psprintf("%s >= " UINT64_FORMAT, column->name, first_id);
	}
	return "TRUE";
}

/* The condition for the rows to which an UPDATE has given other keys; NULL if there are none. */
static char *
assigned_keys(const KlusterChangedTable *table, const KlusterChangeText *parts)
{
	char *condition = NULL;
	ListCell *cell;
	ListCell *target;
	ListCell *value;

	foreach(cell, table->columns)
	{
		const KlusterStoredColumn *column = lfirst(cell);

		forboth(target, parts->targets, value, parts->values)
		{
			if (!column->is_key || strcmp(kluster_target_column(lfirst(target)), column->name) != 0)
				continue;
			if (strchr(lfirst(value), '`') != NULL)
				return "TRUE";
			condition = psprintf("%s AND %s = %s", condition == NULL ? "TRUE" : condition, column->name,
								 (char *) lfirst(value));
		}
	}
	return condition;
}

/* What the statements for one table have told so far. */
typedef struct Search
{
	uint32 shard;
	KlusterChangedTable *table;
	StringInfoData batch;
	bool needs_all_former; /* rows */
	bool needs_all_new;
	uint64 first_id;
	List *conditions; /* for the rows of the branch */
} Search;

/* A condition can fail for a row that its statement did not see, for example by an overflow. */
static void
send_batch(Search *search)
{
	KlusterConnection *connection = kluster_ddl_connection(search->shard);

	if (search->batch.len > 0 && !kluster_try_execute(connection, search->batch.data, 0))
	{
		if (kluster_is_connection_failure(kluster_error_code(connection)))
			kluster_fail(connection, search->batch.data);
		search->needs_all_former = search->needs_all_new = true;
	}
	resetStringInfo(&search->batch);
}

static void
add_to_batch(Search *search, const char *sql)
{
	appendStringInfo(&search->batch, "%s%s", search->batch.len == 0 ? "" : "; ", sql);
	if (search->batch.len >= BATCH_BYTES)
		send_batch(search);
}

/* Returns a condition for rows of the branch that have new keys; NULL: none. */
static char *
search_change(Search *search, const KlusterSentChange *change)
{
	const KlusterChangedTable *table = search->table;
	const KlusterChangeText *parts;

	if (change->operation == CMD_INSERT)
	{
		char *sql = inserted_keys(table, change);

		if (sql != NULL)
			add_to_batch(search, sql);
		else
			search->first_id = Min(search->first_id, change->rest == NULL ? 0 : change->first_id);
		return NULL;
	}
	parts = kluster_parts_of(change);
	if (parts == NULL)
	{
		search->needs_all_former = true;
		return change->operation == CMD_UPDATE ? "TRUE" : NULL;
	}
	add_to_batch(search, psprintf("INSERT IGNORE INTO %s SELECT %s FROM %s", table->keys,
								  kluster_column_list(table, KLUSTER_OWN_NAMES, NULL, true), parts->rows));
	return assigned_keys(table, parts);
}

static void
search_table(uint32 shard, KlusterChangedTable *table)
{
	Search search = {.shard = shard, .table = table, .first_id = PG_UINT64_MAX};
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext scratch = AllocSetContextCreate(caller, "kluster change", ALLOCSET_DEFAULT_SIZES);
	ListCell *cell;

	initStringInfo(&search.batch);
	foreach(cell, table->changes)
	{
		char *condition;

		CHECK_FOR_INTERRUPTS();
		MemoryContextSwitchTo(scratch);
		condition = search_change(&search, lfirst(cell));
		MemoryContextSwitchTo(caller);
		if (condition != NULL && strcmp(condition, "TRUE") == 0)
			search.needs_all_new = true;
		else if (condition != NULL)
			search.conditions = lappend(search.conditions, pstrdup(condition));
		MemoryContextReset(scratch);
	}
	send_batch(&search);
	MemoryContextDelete(scratch);
	if (search.needs_all_former)
		add_locked_rows(shard, table, "", "TRUE");
	if (search.first_id != PG_UINT64_MAX)
		search.conditions = lappend(search.conditions, generated_keys(table, search.first_id));
	table->new_keys = search.needs_all_new ? list_make1("TRUE") : search.conditions;
}

void
kluster_find_changed_keys(const KlusterBranchChanges *changes)
{
	ListCell *cell;

	foreach(cell, changes->tables)
	{
		KlusterChangedTable *table = lfirst(cell);

		if (table->columns == NIL)
			continue;
		table->keys = kluster_scratch_table(changes->shard, table, true);
		search_table(changes->shard, table);
	}
	kluster_find_new_keys(changes);
}

void
kluster_find_new_keys(const KlusterBranchChanges *changes)
{
	ListCell *cell;
	ListCell *condition;

	foreach(cell, changes->tables)
	{
		const KlusterChangedTable *table = lfirst(cell);

		foreach(condition, table->new_keys)
			add_locked_rows(changes->shard, table, KLUSTER_IN_BRANCH, lfirst(condition));
	}
}
