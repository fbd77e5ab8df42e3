/*
 * shape_text.c: MySQL statements that create or change a table.
 *
 * Shards have no column defaults, because the compute node evaluates them and sends values for all columns.
 * Only existing rows need a default in MySQL when a column is added.
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "base/quote.h"
#include "table/shape_foreign_key.h"
#include "table/shape_text.h"

/* Maximum part of a long column in an index that is not unique. */
#define PREFIX_CHARACTERS 191
#define PREFIX_BYTES 764

#define ROW_ID_TEXT "`" KLUSTER_ROW_ID "` BIGINT UNSIGNED NOT NULL AUTO_INCREMENT INVISIBLE PRIMARY KEY"
#define NO_COLUMN_TEXT "`" KLUSTER_NO_COLUMN "` TINYINT NULL"

char *
kluster_table_text(const char *database, const char *table)
{
	StringInfoData out;

	initStringInfo(&out);
	kluster_append_identifier(&out, database);
	appendStringInfoChar(&out, '.');
	kluster_append_identifier(&out, table);
	return out.data;
}

char *
kluster_create_database_text(const char *database)
{
	StringInfoData out;

	initStringInfo(&out);
	appendStringInfoString(&out, "CREATE DATABASE IF NOT EXISTS ");
	kluster_append_identifier(&out, database);
	appendStringInfoString(&out, " CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin");
	return out.data;
}

static bool
is_unbounded(const char *type)
{
	size_t length = strlen(type);

	return length >= 4 && (strcmp(type + length - 4, "text") == 0 || strcmp(type + length - 4, "blob") == 0);
}

static void
append_column(StringInfo out, const KlusterColumnShape *column, bool not_null)
{
	kluster_append_identifier(out, column->name);
	appendStringInfo(out, " %s %s", column->type, not_null ? "NOT NULL" : "NULL");
}

/* Adds a new column; existing rows get its default. */
static void
append_added_column(StringInfo out, const KlusterColumnShape *column)
{
	append_column(out, column, column->not_null);
	if (column->initial == NULL)
		return;
	/* As an expression, because MySQL then accepts every literal for every type. */
	appendStringInfo(out, " DEFAULT (%s)", kluster_for_definition(column->initial));
}

int
kluster_key_prefix(const KlusterKeyShape *key, const char *type)
{
	int length;

	if (key->unique)
		return 0;
	if (is_unbounded(type))
		return strcmp(type + strlen(type) - 4, "blob") == 0 ? PREFIX_BYTES : PREFIX_CHARACTERS;
	if (sscanf(type, "varchar(%d)", &length) == 1 && length > PREFIX_CHARACTERS)
		return PREFIX_CHARACTERS;
	return 0;
}

/* A row that does not satisfy the condition has NULLs in the key, and so no duplicates. */
static void
append_key_column(StringInfo out, const KlusterTableShape *shape, const KlusterKeyShape *key, int i)
{
	const KlusterColumnShape *column = kluster_shape_column(shape, key->columns[i]);
	bool is_expression = key->condition != NULL || column == NULL;
	int prefix = column == NULL ? 0 : kluster_key_prefix(key, column->type);

	if (is_expression)
		appendStringInfoChar(out, '(');
	if (key->condition != NULL)
		appendStringInfo(out, "CASE WHEN %s THEN ", key->condition);
	if (column != NULL)
		kluster_append_identifier(out, column->name);
	else
		appendStringInfoString(out, key->expressions[i]);
	if (key->condition != NULL)
		appendStringInfoString(out, " END");
	if (is_expression)
		appendStringInfoChar(out, ')');
	if (prefix > 0)
		appendStringInfo(out, "(%d)", prefix);
}

static void
append_key(StringInfo out, const KlusterTableShape *shape, const KlusterKeyShape *key)
{
	if (key->primary)
		appendStringInfoString(out, "PRIMARY KEY (");
	else
	{
		appendStringInfoString(out, key->unique && !key->deferrable ? "UNIQUE KEY " : "KEY ");
		kluster_append_identifier(out, key->name);
		appendStringInfoString(out, " (");
	}
	for (int i = 0; i < key->column_count; i++)
	{
		if (i > 0)
			appendStringInfoString(out, ", ");
		append_key_column(out, shape, key, i);
		if (key->descending[i])
			appendStringInfoString(out, " DESC");
	}
	appendStringInfoChar(out, ')');
}

/* Adds the separate index of a foreign key, if it has one. */
static void
append_own_index(StringInfo out, const KlusterTableShape *shape, const KlusterForeignKeyShape *key)
{
	appendStringInfoString(out, "KEY ");
	kluster_append_identifier(out, key->name);
	appendStringInfoString(out, " (");
	for (int i = 0; i < key->column_count; i++)
	{
		appendStringInfoString(out, i == 0 ? "" : ", ");
		kluster_append_identifier(out, kluster_shape_column(shape, key->columns[i])->name);
	}
	appendStringInfoChar(out, ')');
}

static void
append_foreign_key(StringInfo out, const KlusterTableShape *shape, const KlusterForeignKeyShape *key)
{
	appendStringInfoString(out, "CONSTRAINT ");
	kluster_append_identifier(out, key->name);
	appendStringInfo(out, " %s", kluster_foreign_key_text(shape, key));
}

char *
kluster_create_table_text(const KlusterTableShape *shape, const char *mark)
{
	StringInfoData out;
	const char *separator = "";

	initStringInfo(&out);
	appendStringInfo(&out, "CREATE TABLE %s (", kluster_table_text(shape->database, shape->table));
	if (!shape->has_primary)
	{
		appendStringInfoString(&out, ROW_ID_TEXT);
		separator = ", ";
	}
	for (int i = 0; i < shape->column_count; i++)
	{
		appendStringInfoString(&out, separator);
		append_column(&out, &shape->columns[i], shape->columns[i].not_null);
		separator = ", ";
	}
	if (shape->column_count == 0)
		appendStringInfoString(&out, ", " NO_COLUMN_TEXT);
	for (int i = 0; i < shape->key_count; i++)
	{
		appendStringInfoString(&out, separator);
		append_key(&out, shape, &shape->keys[i]);
		separator = ", ";
	}
	for (int i = 0; i < shape->foreign_key_count; i++)
	{
		appendStringInfoString(&out, separator);
		if (kluster_needs_index(shape, &shape->foreign_keys[i]))
		{
			append_own_index(&out, shape, &shape->foreign_keys[i]);
			appendStringInfoString(&out, ", ");
		}
		append_foreign_key(&out, shape, &shape->foreign_keys[i]);
		separator = ", ";
	}
	appendStringInfoString(&out, ") ENGINE = InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin COMMENT ");
	kluster_append_literal(&out, mark, strlen(mark));
	return out.data;
}

/* The clauses of an ALTER TABLE that is being built. */
typedef struct Clauses
{
	StringInfoData text;
} Clauses;

static StringInfo
next_clause(Clauses *clauses)
{
	if (clauses->text.len > 0)
		appendStringInfoString(&clauses->text, ", ");
	return &clauses->text;
}

static const KlusterKeyShape *
key_of(const KlusterTableShape *shape, Oid index)
{
	for (int i = 0; i < shape->key_count; i++)
		if (shape->keys[i].index == index)
			return &shape->keys[i];
	return NULL;
}

static const KlusterKeyShape *
primary_of(const KlusterTableShape *shape)
{
	for (int i = 0; i < shape->key_count; i++)
		if (shape->keys[i].primary)
			return &shape->keys[i];
	return NULL;
}

static void
change_column(Clauses *clauses, const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	StringInfo out;
	bool renamed = strcmp(from->name, to->name) != 0;

	if (!renamed && strcmp(from->type, to->type) == 0 && from->not_null == to->not_null)
		return;
	out = next_clause(clauses);
	if (renamed)
	{
		appendStringInfoString(out, "CHANGE COLUMN ");
		kluster_append_identifier(out, from->name);
		appendStringInfoChar(out, ' ');
	}
	else
		appendStringInfoString(out, "MODIFY COLUMN ");
	append_column(out, to, to->not_null);
}

/* `kind`: COLUMN, INDEX or FOREIGN KEY. */
static void
drop_named(Clauses *clauses, const char *kind, const char *name)
{
	StringInfo out = next_clause(clauses);

	appendStringInfo(out, "DROP %s ", kind);
	kluster_append_identifier(out, name);
}

static void
drop_key(Clauses *clauses, const KlusterKeyShape *key)
{
	if (key->primary)
		appendStringInfoString(next_clause(clauses), "DROP PRIMARY KEY");
	else
		drop_named(clauses, "INDEX", key->name);
}

static void
add_key(Clauses *clauses, const KlusterTableShape *shape, const KlusterKeyShape *key)
{
	StringInfo out = next_clause(clauses);

	appendStringInfoString(out, "ADD ");
	append_key(out, shape, key);
}

static const KlusterColumnShape *
column_named(const KlusterTableShape *shape, const char *name)
{
	for (int i = 0; i < shape->column_count; i++)
		if (pg_strcasecmp(shape->columns[i].name, name) == 0)
			return &shape->columns[i];
	return NULL;
}

char *
kluster_retired_name(const KlusterTableShape *after, const KlusterColumnShape *column)
{
	return column_named(after, column->name) == NULL ? column->name
													 : psprintf("kluster_dropped_%d", column->number);
}

/*
 * A dropped column is removed at the commit. Until then it must not affect rows without it, or a new column
 * with the same name.
 */
static void
retire_column(const KlusterTableShape *after, const KlusterColumnShape *column, Clauses *now, Clauses *back,
			  Clauses *at_commit)
{
	KlusterColumnShape retired = *column;

	retired.name = kluster_retired_name(after, column);
	retired.not_null = false;
	change_column(now, column, &retired);
	change_column(back, &retired, column);
	drop_named(at_commit, "COLUMN", retired.name);
}

/* Adds or drops the column of a table without columns. */
static void
compare_emptiness(const KlusterTableShape *before, const KlusterTableShape *after, Clauses *now,
				  Clauses *back)
{
	if ((before->column_count == 0) == (after->column_count == 0))
		return;
	drop_named(before->column_count == 0 ? now : back, "COLUMN", KLUSTER_NO_COLUMN);
	appendStringInfoString(next_clause(before->column_count == 0 ? back : now), "ADD COLUMN " NO_COLUMN_TEXT);
}

/*
 * The default is only for the rows that are there. Until all compute nodes know the column, MySQL refuses new rows without
 * a value.
 */
static void
drop_default(Clauses *then, const KlusterColumnShape *column)
{
	StringInfo out = next_clause(then);

	appendStringInfoString(out, "ALTER COLUMN ");
	kluster_append_identifier(out, column->name);
	appendStringInfoString(out, " DROP DEFAULT");
}

static void
compare_columns(const KlusterTableShape *before, const KlusterTableShape *after, Clauses *now, Clauses *then,
				Clauses *back, Clauses *at_commit)
{
	for (int i = 0; i < before->column_count; i++)
	{
		const KlusterColumnShape *old = &before->columns[i];
		const KlusterColumnShape *new = kluster_shape_column(after, old->number);

		if (new == NULL || new->is_replaced)
		{
			retire_column(after, old, now, back, at_commit);
			continue;
		}
		change_column(now, old, new);
		change_column(back, new, old);
	}
	for (int i = 0; i < after->column_count; i++)
	{
		StringInfo out;

		if (kluster_shape_column(before, after->columns[i].number) != NULL && !after->columns[i].is_replaced)
			continue;
		out = next_clause(now);
		appendStringInfoString(out, "ADD COLUMN ");
		append_added_column(out, &after->columns[i]);
		if (after->columns[i].is_filled && after->columns[i].initial != NULL)
			drop_default(then, &after->columns[i]);
		drop_named(back, "COLUMN", after->columns[i].name);
	}
}

/* Replaces the primary key or the hidden key by the new one. */
static void
compare_primary(const KlusterTableShape *before, const KlusterTableShape *after, Clauses *now, Clauses *back)
{
	const KlusterKeyShape *old = primary_of(before);
	const KlusterKeyShape *new = primary_of(after);

	if (old != NULL && new != NULL && old->index == new->index)
		return;
	if (old == NULL && new == NULL)
		return;
	if (old != NULL)
	{
		drop_key(now, old);
		add_key(back, before, old);
	}
	else
	{
		drop_named(now, "COLUMN", KLUSTER_ROW_ID);
		appendStringInfoString(next_clause(back), "ADD COLUMN " ROW_ID_TEXT);
	}
	if (new != NULL)
	{
		add_key(now, after, new);
		drop_key(back, new);
	}
	else
	{
		appendStringInfoString(next_clause(now), "ADD COLUMN " ROW_ID_TEXT);
		drop_named(back, "COLUMN", KLUSTER_ROW_ID);
	}
}

static void
rename_key(Clauses *clauses, const char *from, const char *to)
{
	StringInfo out = next_clause(clauses);

	appendStringInfoString(out, "RENAME INDEX ");
	kluster_append_identifier(out, from);
	appendStringInfoString(out, " TO ");
	kluster_append_identifier(out, to);
}

/*
 * Adds a deferrable key. It is unique at first, so that MySQL checks the existing rows. Then it becomes an ordinary
 * index.
 */
static void
add_deferrable_key(Clauses *now, Clauses *then, const KlusterTableShape *shape, const KlusterKeyShape *key)
{
	KlusterKeyShape checked = *key;

	checked.deferrable = false;
	add_key(now, shape, &checked);
	drop_key(then, key);
	add_key(then, shape, key);
}

static bool
same_text(const char *one, const char *other)
{
	return one == NULL || other == NULL ? one == other : strcmp(one, other) == 0;
}

/* MySQL does not rename the columns in the expressions of an index. */
static bool
same_expressions(const KlusterKeyShape *old, const KlusterKeyShape *new)
{
	for (int i = 0; i < old->column_count; i++)
		if (!same_text(old->expressions[i], new->expressions[i]))
			return false;
	return same_text(old->condition, new->condition);
}

static void
compare_keys(const KlusterTableShape *before, const KlusterTableShape *after, Clauses *now, Clauses *then,
			 Clauses *back)
{
	for (int i = 0; i < before->key_count; i++)
	{
		const KlusterKeyShape *old = &before->keys[i];
		const KlusterKeyShape *new = key_of(after, old->index);

		if (old->primary)
			continue;
		if (new == NULL)
		{
			drop_key(now, old);
			add_key(back, before, old);
		}
		else if (!same_expressions(old, new))
		{
			drop_key(now, old);
			add_key(now, after, new);
			drop_key(back, new);
			add_key(back, before, old);
		}
		else if (strcmp(old->name, new->name) != 0)
		{
			rename_key(now, old->name, new->name);
			rename_key(back, new->name, old->name);
		}
	}
	for (int i = 0; i < after->key_count; i++)
	{
		const KlusterKeyShape *new = &after->keys[i];

		if (new->primary || key_of(before, new->index) != NULL)
			continue;
		if (new->deferrable)
			add_deferrable_key(now, then, after, new);
		else
			add_key(now, after, new);
		drop_key(back, new);
	}
}

static void
add_own_index(Clauses *clauses, const KlusterTableShape *shape, const KlusterForeignKeyShape *key)
{
	StringInfo out = next_clause(clauses);

	appendStringInfoString(out, "ADD ");
	append_own_index(out, shape, key);
}

/* Adds a foreign key with its own index, if it needs one. */
static void
add_foreign_key(Clauses *clauses, const KlusterTableShape *shape, const KlusterForeignKeyShape *key)
{
	StringInfo out;

	if (kluster_needs_index(shape, key))
		add_own_index(clauses, shape, key);
	out = next_clause(clauses);
	appendStringInfoString(out, "ADD ");
	append_foreign_key(out, shape, key);
}

static void
drop_foreign_key(Clauses *clauses, const KlusterTableShape *shape, const KlusterForeignKeyShape *key)
{
	drop_named(clauses, "FOREIGN KEY", key->name);
	if (kluster_needs_index(shape, key))
		drop_named(clauses, "INDEX", key->name);
}

/*
 * An unchanged foreign key needs its own index when the last other suitable one is dropped. It no longer
 * needs it when there is another one.
 */
static void
compare_own_index(const KlusterTableShape *before, const KlusterTableShape *after,
				  const KlusterForeignKeyShape *key, Clauses *now, Clauses *back)
{
	bool had = kluster_needs_index(before, key);

	if (had == kluster_needs_index(after, key) || key->name == NULL)
		return;
	if (had)
	{
		drop_named(now, "INDEX", key->name);
		add_own_index(back, before, key);
	}
	else
	{
		add_own_index(now, after, key);
		drop_named(back, "INDEX", key->name);
	}
}

static void
compare_foreign_keys(const KlusterTableShape *before, const KlusterTableShape *after, Clauses *now,
					 Clauses *back)
{
	for (int i = 0; i < before->foreign_key_count; i++)
	{
		const KlusterForeignKeyShape *old = &before->foreign_keys[i];

		/* If the foreign key has no name, somebody has dropped it in MySQL, and there is nothing to do. */
		if (kluster_shape_foreign_key(after, old->constraint) != NULL)
			compare_own_index(before, after, old, now, back);
		else if (old->name != NULL)
		{
			drop_foreign_key(now, before, old);
			add_foreign_key(back, before, old);
		}
	}
	for (int i = 0; i < after->foreign_key_count; i++)
	{
		const KlusterForeignKeyShape *new = &after->foreign_keys[i];

		if (kluster_shape_foreign_key(before, new->constraint) != NULL)
			continue;
		add_foreign_key(now, after, new);
		drop_foreign_key(back, after, new);
	}
}

static void
compare_names(const KlusterTableShape *before, const KlusterTableShape *after, Clauses *now, Clauses *back)
{
	if (strcmp(before->database, after->database) == 0 && strcmp(before->table, after->table) == 0)
		return;
	appendStringInfo(next_clause(now), "RENAME TO %s", kluster_table_text(after->database, after->table));
	appendStringInfo(next_clause(back), "RENAME TO %s", kluster_table_text(before->database, before->table));
}

static char *
text_or_null(const Clauses *clauses)
{
	return clauses->text.len > 0 ? clauses->text.data : NULL;
}

KlusterShapeChange
kluster_shape_change(const KlusterTableShape *before, const KlusterTableShape *after)
{
	Clauses now;
	Clauses then;
	Clauses back;
	Clauses at_commit;
	KlusterShapeChange change;

	initStringInfo(&now.text);
	initStringInfo(&then.text);
	initStringInfo(&back.text);
	initStringInfo(&at_commit.text);
	compare_keys(before, after, &now, &then, &back);
	compare_foreign_keys(before, after, &now, &back);
	compare_primary(before, after, &now, &back);
	compare_columns(before, after, &now, &then, &back, &at_commit);
	compare_emptiness(before, after, &now, &back);
	compare_names(before, after, &now, &back);
	change.now = text_or_null(&now);
	change.then = text_or_null(&then);
	change.back = text_or_null(&back);
	change.at_commit = text_or_null(&at_commit);
	return change;
}
