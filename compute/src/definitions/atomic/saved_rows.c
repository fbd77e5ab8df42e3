/*
 * saved_rows.c: commits a branch before the end of its transaction, so that a rollback can still undo it.
 */
#include "postgres.h"

#include "base/fault.h"
#include "definitions/atomic/changed_keys.h"
#include "definitions/atomic/saved_rows.h"
#include "definitions/log/ddl_step.h"
#include "definitions/log/ddl_undo.h"
#include "remote/statements/branch.h"
#include "remote/transactions/transaction.h"
#include "table/shape_text.h"

/* The changed rows of a table, as they were at the begin of a subtransaction. */
typedef struct Image
{
	const KlusterChangedTable *table;
	int level;	/* AT_THE_END: after all changes */
	char *rows; /* a temporary table */
} Image;

#define AT_THE_END PG_INT32_MAX

static bool
spans_savepoints(const KlusterBranchChanges *changes)
{
	ListCell *cell;

	foreach(cell, changes->tables)
		if (bms_membership(((KlusterChangedTable *) lfirst(cell))->levels) == BMS_MULTIPLE)
			return true;
	return false;
}

static const KlusterStep *
creation_of(uint32 shard, const KlusterChangedTable *table)
{
	char *database;
	char *name;

	kluster_split_table_text(table->text, &database, &name);
	return kluster_steps_creation(kluster_work_steps(), shard, database, name);
}

static bool
has_key(const KlusterChangedTable *table)
{
	ListCell *cell;

	foreach(cell, table->columns)
		if (((KlusterStoredColumn *) lfirst(cell))->is_key)
			return true;
	return false;
}

const char *
kluster_choose_saved_tables(const KlusterBranchChanges *changes)
{
	bool is_stepwise = spans_savepoints(changes);
	ListCell *cell;

	foreach(cell, changes->tables)
	{
		KlusterChangedTable *table = lfirst(cell);
		const KlusterStep *creation = creation_of(changes->shard, table);

		/* Each rollback of these rows drops the table. */
		if (creation != NULL && !is_stepwise && creation->level == bms_singleton_member(table->levels))
			continue;
		table->columns = kluster_stored_columns(changes->shard, table->text);
		if (!has_key(table))
			return table->text;
	}
	return NULL;
}

/* The rows that have one of the keys; the table is `t`. */
static char *
rows_text(const KlusterChangedTable *table)
{
	return psprintf("SELECT %s FROM %s AS k STRAIGHT_JOIN %s AS t ON %s",
					kluster_column_list(table, KLUSTER_OWN_NAMES, "t", false), table->keys, table->text,
					kluster_same_key(table, "t", "k"));
}

static Image *
take_image(uint32 shard, const KlusterChangedTable *table, int level)
{
	Image *image = palloc(sizeof(Image));

	*image = (Image){.table = table, .level = level, .rows = kluster_scratch_table(shard, table, false)};
	kluster_execute(kluster_ddl_connection(shard),
					psprintf(KLUSTER_IN_BRANCH "INSERT INTO %s %s", image->rows, rows_text(table)), NULL);
	return image;
}

/* Rolls the branch back to its outermost changes. Returns the Images that the connection cannot read later. */
static List *
step_back(const KlusterBranchChanges *changes)
{
	int outermost = bms_next_member(changes->levels, -1);
	List *images = NIL;
	ListCell *cell;

	foreach(cell, changes->tables)
		if (bms_prev_member(((KlusterChangedTable *) lfirst(cell))->levels, -1) > outermost)
			images = lappend(images, take_image(changes->shard, lfirst(cell), AT_THE_END));
	kluster_set_incomplete(true);
	for (int level = bms_prev_member(changes->levels, -1); level > outermost;
		 level = bms_prev_member(changes->levels, level))
	{
		kluster_roll_branch_back_to(changes->branch, level);
		kluster_find_new_keys(changes);
		foreach(cell, changes->tables)
		{
			const KlusterChangedTable *table = lfirst(cell);

			if (bms_is_member(level, table->levels) && bms_next_member(table->levels, -1) < level)
				images = lappend(images, take_image(changes->shard, table, level));
		}
	}
	return images;
}

#define WITHOUT_CHECKS " /*+ SET_VAR(foreign_key_checks = 0) */"

/* Deletes the rows with the keys that another table has, whose alias must not be the name of the table. Without checks, foreign keys run no actions. */
static char *
deletion_text(const KlusterChangedTable *table, const char *keys)
{
	return psprintf("DELETE" WITHOUT_CHECKS " %s FROM %s AS kluster$keys STRAIGHT_JOIN %s ON %s", table->text,
					keys, table->text, kluster_same_key(table, table->text, "kluster$keys"));
}

static char *
insertion_text(const KlusterChangedTable *table, const char *rows)
{
	return psprintf("INSERT" WITHOUT_CHECKS " INTO %s (%s) SELECT %s FROM %s", table->text,
					kluster_column_list(table, KLUSTER_OWN_NAMES, NULL, false),
					kluster_column_list(table, KLUSTER_POSITIONS, NULL, false), rows);
}

/* A step that creates a table beside this one; the caller adds the statements. */
static KlusterWork
step_beside(uint32 shard, const KlusterChangedTable *table, int level)
{
	KlusterWork step = {.shard = shard,
						.level = level,
						.mark = kluster_work_mark(),
						.put_off = KLUSTER_DROP_TABLE};
	char *database;
	char *name;

	kluster_split_table_text(table->text, &database, &name);
	name = psprintf("kluster_undo_%s", strchr(step.mark, ' ') + 1);
	*strchr(name, '.') = '_';
	step.database = database;
	step.table = name;
	return step;
}

/* All keys with their rows in the image, or else with their former rows. The first column tells whether there is one. */
static char *
versions_text(const KlusterChangedTable *table, const Image *image)
{
	StringInfoData sql;
	const char *exists = NULL;
	ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, table->columns)
	{
		const KlusterStoredColumn *column = lfirst(cell);
		char *position = psprintf("c%d", foreach_current_index(cell));
		char *value = psprintf("t.%s", image != NULL ? position : column->name);

		appendStringInfo(&sql, ", %s", column->is_key ? psprintf("k.%s", position) : value);
		exists = column->is_key ? value : exists;
	}
	return psprintf("SELECT %s IS NOT NULL%s FROM %s AS k LEFT JOIN %s AS t ON (%s) = (%s)", exists, sql.data,
					table->keys, image != NULL ? image->rows : table->text,
					kluster_column_list(table, image != NULL ? KLUSTER_POSITIONS : KLUSTER_OWN_NAMES, "t",
										true),
					kluster_column_list(table, KLUSTER_POSITIONS, "k", true));
}

/*
 * Saves the result of a query. `are_all`: it has all rows of the table. The undo changes nothing while the saved table is empty,
 * and empties it in the same transaction, so it can be repeated.
 */
static void
save_rows(uint32 shard, const KlusterChangedTable *table, int level, const char *query, bool are_all)
{
	KlusterWork step = step_beside(shard, table, level);
	char *saved = kluster_table_text(step.database, step.table);
	char *deletion = are_all ? psprintf("DELETE" WITHOUT_CHECKS " FROM %s WHERE EXISTS (SELECT 1 FROM %s)",
										table->text, saved)
							 : deletion_text(table, saved);

	step.sql = psprintf("CREATE TABLE %s (existed boolean NOT NULL, %s, PRIMARY KEY (%s)) COMMENT '%s'",
						saved, kluster_column_list(table, KLUSTER_DEFINITIONS, NULL, false),
						kluster_column_list(table, KLUSTER_POSITIONS, NULL, true), step.mark);
	step.undo = psprintf(KLUSTER_UNDO_ROWS "%s; %s WHERE existed; DELETE FROM %s; COMMIT; DROP TABLE %s",
						 deletion, insertion_text(table, saved), saved, saved);
	kluster_work_do(&step);
	/* By the mark, others find the statement if this backend dies. */
	kluster_execute(kluster_ddl_connection(shard),
					psprintf("INSERT /* %s */ INTO %s %s", step.mark, saved, query), NULL);
}

void
kluster_save_row_numbers(uint32 shard, char *text)
{
	KlusterChangedTable table = {.text = text};
	ListCell *cell;

	foreach(cell, kluster_work_steps())
	{
		const KlusterIntent *intent = &((KlusterStep *) lfirst(cell))->intent;

		/* Any such table counts, because this one may have had another name. */
		if (intent->shard != shard || !kluster_undoes_rows(intent->undo) ||
			strstr(intent->undo, KLUSTER_ROW_ID) == NULL)
			continue;
		table.columns = kluster_stored_columns(shard, text);
		save_rows(shard, &table, 0,
				  psprintf("SELECT TRUE, %s FROM %s",
						   kluster_column_list(&table, KLUSTER_OWN_NAMES, NULL, false), text),
				  true);
		return;
	}
}

/*
 * Before a new table is dropped, its changes are undone, and its rows may not fit its former columns. The step's own table only
 * has the mark.
 */
static void
empty_at_rollback(uint32 shard, const KlusterChangedTable *table, int level)
{
	KlusterWork step = step_beside(shard, table, level);
	char *marked = kluster_table_text(step.database, step.table);

	step.sql = psprintf("CREATE TABLE %s (c0 int PRIMARY KEY) COMMENT '%s'", marked, step.mark);
	step.undo =
		psprintf("SET SESSION foreign_key_checks = 0; TRUNCATE TABLE %s; DROP TABLE %s", table->text, marked);
	kluster_work_do(&step);
}

static const Image *
find_image(const List *images, const KlusterChangedTable *table, int level)
{
	const ListCell *cell;

	foreach(cell, images)
		if (((const Image *) lfirst(cell))->table == table && ((const Image *) lfirst(cell))->level == level)
			return lfirst(cell);
	return NULL;
}

static void
save_level(const KlusterBranchChanges *changes, int level, const List *images)
{
	uint32 shard = changes->shard;
	ListCell *cell;

	foreach(cell, changes->tables)
	{
		const KlusterChangedTable *table = lfirst(cell);

		if (!bms_is_member(level, table->levels))
			continue;
		if (table->columns == NIL)
		{
			if (kluster_steps_alter(kluster_work_steps(), creation_of(shard, table)))
				empty_at_rollback(shard, table, level);
		}
		else if (kluster_has_row(kluster_ddl_connection(shard),
								 psprintf("SELECT 1 FROM %s LIMIT 1", table->keys)))
			save_rows(shard, table, level, versions_text(table, find_image(images, table, level)), false);
	}
}

/* COMMIT is sent on its own, so the rows of a backend that dies cannot follow their undo. */
static void
write_again(uint32 shard, const List *images)
{
	KlusterConnection *connection = kluster_ddl_connection(shard);
	StringInfoData sql;
	const ListCell *cell;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "START TRANSACTION");
	foreach(cell, images)
	{
		const Image *image = lfirst(cell);

		if (image->level == AT_THE_END)
			appendStringInfo(&sql, "; %s; %s", deletion_text(image->table, image->table->keys),
							 insertion_text(image->table, image->rows));
	}
	kluster_execute(connection, sql.data, NULL);
	kluster_execute(connection, "COMMIT", NULL);
}

static void
save_and_commit(const KlusterBranchChanges *changes)
{
	List *images = NIL;
	int level = -1;

	kluster_find_changed_keys(changes);
	if (spans_savepoints(changes))
		images = step_back(changes);
	/* If the transaction went on, it would later undo rows that it has never committed. */
	kluster_set_incomplete(true);
	while ((level = bms_next_member(changes->levels, level)) >= 0)
		save_level(changes, level, images);
	kluster_fault("rows_saved");
	kluster_commit_branch(changes->branch);
	kluster_fault("rows_committed");
	if (images != NIL)
		write_again(changes->shard, images);
	kluster_set_incomplete(false);
}

void
kluster_save_and_commit(const KlusterBranchChanges *changes)
{
	PG_TRY();
	{
		save_and_commit(changes);
	}
	PG_CATCH();
	{
		kluster_drop_scratch_tables(changes->shard, true);
		PG_RE_THROW();
	}
	PG_END_TRY();
	kluster_drop_scratch_tables(changes->shard, false);
}
