/*
 * shape_text.c: MySQL statements that create a table, and their parts.
 *
 * Shards have no column defaults, because the compute node evaluates them and sends values for all columns.
 * Only existing rows need a default in MySQL when a column is added.
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "base/quote.h"
#include "index/virtual_key.h"
#include "table/keys/key_formula.h"
#include "table/keys/key_lock.h"
#include "table/layout/key_size.h"
#include "table/keys/overflow.h"
#include "table/layer.h"
#include "table/layout/pack.h"
#include "table/shape_foreign_key.h"
#include "table/shape_text.h"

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

void
kluster_append_column_definition(StringInfo out, const KlusterColumnShape *column, bool not_null)
{
	kluster_append_identifier(out, column->name);
	appendStringInfo(out, " %s %s", column->type, not_null ? "NOT NULL" : "NULL");
}

char *
kluster_overflow_definition(const KlusterColumnShape *column)
{
	return psprintf("`%s` %s NULL INVISIBLE", kluster_overflow_part(column->number),
					column->form == KLUSTER_BYTES ? "longblob" : "longtext");
}

const char *
kluster_stored_type(const KlusterColumnShape *column)
{
	if (!column->has_layer || (column->layout & KLUSTER_WITH_ROOM) != 0)
		return column->type;
	if (column->form == KLUSTER_DECIMAL)
		return psprintf("decimal(65%s", strchr(column->type, ','));
	return column->form == KLUSTER_TEXT	   ? "longtext"
		   : column->form == KLUSTER_BYTES ? "longblob"
										   : column->type;
}

void
kluster_append_layer(StringInfo out, const char *beginning, const KlusterColumnShape *column, const char *old,
					 bool is_set)
{
	const char *type = kluster_stored_type(column);
	const char *old_name = kluster_layer_part(column->number, "old");
	const char *new_name = kluster_layer_part(column->number, "new");
	const char *set_name = kluster_layer_part(column->number, "set");

	appendStringInfo(out, "%s`%s` %s NULL INVISIBLE, ", beginning, new_name, type);
	appendStringInfo(out, "%s`%s` TINYINT NOT NULL DEFAULT %d INVISIBLE, ", beginning, set_name, is_set);
	if (old != NULL)
		appendStringInfo(out, "%s`%s` %s AS (%s) VIRTUAL INVISIBLE, ", beginning, old_name, type, old);
	appendStringInfoString(out, beginning);
	kluster_append_identifier(out, column->name);
	appendStringInfo(out, " %s AS (IF(`%s`, `%s`, `%s`)) VIRTUAL", type, set_name, new_name, old_name);
}

/* A row that does not satisfy the condition has NULLs in the key, and so no duplicates. */
static void
append_key_column(StringInfo out, const KlusterTableShape *shape, const KlusterKeyShape *key, int i)
{
	const KlusterColumnShape *column = kluster_shape_column(shape, key->columns[i]);
	bool is_expression = key->condition != NULL || column == NULL;
	int prefix = column == NULL ? 0 : kluster_key_prefix(key, kluster_stored_type(column));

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

void
kluster_append_key_definition(StringInfo out, const KlusterTableShape *shape, const KlusterKeyShape *key)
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

void
kluster_append_own_index(StringInfo out, const KlusterTableShape *shape, const KlusterForeignKeyShape *key)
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

void
kluster_append_foreign_key(StringInfo out, const KlusterTableShape *shape, const KlusterForeignKeyShape *key)
{
	appendStringInfoString(out, "CONSTRAINT ");
	kluster_append_identifier(out, key->name);
	appendStringInfo(out, " %s", kluster_foreign_key_text(shape, key));
}

void
kluster_append_index_column(StringInfo out, const KlusterIndexColumn *column)
{
	appendStringInfo(out, "`%s` %s", column->name, kluster_index_column_type(column->kind));
}

void
kluster_append_index_column_key(StringInfo out, const KlusterIndexColumn *column)
{
	appendStringInfo(out, "%s `%s` (%s)", column->kind == KLUSTER_DIGEST ? "UNIQUE KEY" : "KEY", column->name,
					 kluster_index_column_key(column->kind, psprintf("`%s`", column->name)));
}

/* `describe`: one of the two functions above. */
static void
append_for_index_columns(StringInfo out, const List *columns,
						 void (*describe)(StringInfo, const KlusterIndexColumn *))
{
	const ListCell *cell;

	foreach(cell, columns)
	{
		appendStringInfoString(out, ", ");
		describe(out, lfirst(cell));
	}
}

char *
kluster_create_table_text(const KlusterTableShape *shape, const char *mark)
{
	StringInfoData out;
	const char *separator = "";
	List *stored = kluster_without_virtual(shape->index_columns);
	List *computed = kluster_virtual_keys(shape->index_columns);
	ListCell *cell;

	initStringInfo(&out);
	appendStringInfo(&out, "CREATE TABLE %s (", kluster_table_text(shape->database, shape->table));
	if (!shape->has_primary)
	{
		appendStringInfoString(&out, KLUSTER_ROW_ID_TEXT);
		separator = ", ";
	}
	for (int i = 0; i < shape->column_count; i++)
	{
		appendStringInfoString(&out, separator);
		if (shape->columns[i].has_layer)
			kluster_append_layer(&out, "", &shape->columns[i], "NULL", true);
		else if (kluster_is_packed(&shape->columns[i]))
			appendStringInfoString(&out, kluster_packed_column_text(&shape->columns[i]));
		else
			kluster_append_column_definition(&out, &shape->columns[i], shape->columns[i].not_null);
		separator = ", ";
	}
	for (int i = 0; i < shape->column_count; i++)
		if (shape->columns[i].longest > 0)
			appendStringInfo(&out, ", %s", kluster_overflow_definition(&shape->columns[i]));
	if (kluster_has_pack(shape))
		appendStringInfoString(&out, ", " KLUSTER_PACK_TEXT);
	if (shape->column_count == 0)
		appendStringInfoString(&out, ", " KLUSTER_NO_COLUMN_TEXT);
	append_for_index_columns(&out, stored, kluster_append_index_column);
	foreach(cell, computed)
		appendStringInfo(&out, ", %s", kluster_virtual_key_text("", shape, lfirst(cell)));
	if (shape->stamps != KLUSTER_NO_STAMPS)
		appendStringInfoString(&out, ", " KLUSTER_BIRTH_TEXT ", " KLUSTER_ROW_VERSION_TEXT);
	for (int i = 0; i < shape->key_count; i++)
	{
		appendStringInfoString(&out, separator);
		kluster_append_key_definition(&out, shape, &shape->keys[i]);
		separator = ", ";
	}
	append_for_index_columns(&out, list_concat(stored, computed), kluster_append_index_column_key);
	if (shape->stamps == KLUSTER_INDEXED_STAMPS)
		appendStringInfo(&out, ", %s", kluster_key_lock_text(shape));
	for (int i = 0; i < shape->foreign_key_count; i++)
	{
		appendStringInfoString(&out, separator);
		if (kluster_needs_index(shape, &shape->foreign_keys[i]))
		{
			kluster_append_own_index(&out, shape, &shape->foreign_keys[i]);
			appendStringInfoString(&out, ", ");
		}
		kluster_append_foreign_key(&out, shape, &shape->foreign_keys[i]);
		separator = ", ";
	}
	appendStringInfoString(&out, ") ENGINE = InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin COMMENT ");
	kluster_append_literal(&out, mark, strlen(mark));
	return out.data;
}
