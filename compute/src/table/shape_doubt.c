/*
 * shape_doubt.c: finds rows that would prevent a change of a table from being undone.
 */
#include "postgres.h"

#include "base/quote.h"
#include "table/shape_change.h"
#include "table/shape_doubt.h"
#include "table/shape_foreign_key.h"
#include "table/shape_text.h"

/* Appends the name that a column of the former shape has now. */
static void
append_column(StringInfo out, const KlusterTableShape *before, const KlusterTableShape *after,
			  AttrNumber number)
{
	const KlusterColumnShape *column = kluster_shape_column(after, number);

	appendStringInfoString(out, "t.");
	kluster_append_identifier(out, column != NULL
									   ? column->name
									   : kluster_retired_name(after, kluster_shape_column(before, number)));
}

static void
append_part(StringInfo out, const KlusterTableShape *before, const KlusterTableShape *after,
			const KlusterKeyShape *key, int i)
{
	if (key->expressions[i] != NULL)
		appendStringInfoString(out, key->expressions[i]);
	else
		append_column(out, before, after, key->columns[i]);
}

static char *
unique_doubt(const KlusterTableShape *before, const KlusterTableShape *after, const KlusterKeyShape *key)
{
	StringInfoData out;

	initStringInfo(&out);
	for (int i = 0; i < key->column_count && !key->primary; i++)
	{
		appendStringInfoString(&out, i == 0 ? "WHERE " : " AND ");
		append_part(&out, before, after, key, i);
		appendStringInfoString(&out, " IS NOT NULL");
	}
	if (key->condition != NULL)
		appendStringInfo(&out, " AND %s", key->condition);
	for (int i = 0; i < key->column_count; i++)
	{
		appendStringInfoString(&out, i == 0 ? " GROUP BY " : ", ");
		append_part(&out, before, after, key, i);
	}
	appendStringInfoString(&out, " HAVING COUNT(*) > 1 LIMIT 1");
	return out.data;
}

static char *
foreign_doubt(const KlusterTableShape *before, const KlusterTableShape *after,
			  const KlusterForeignKeyShape *key)
{
	StringInfoData out;

	initStringInfo(&out);
	appendStringInfo(&out, "LEFT JOIN %s AS r ON ", kluster_table_text(key->database, key->table));
	for (int i = 0; i < key->column_count; i++)
	{
		appendStringInfoString(&out, i == 0 ? "r." : " AND r.");
		kluster_append_identifier(&out, key->referenced[i]);
		appendStringInfoString(&out, " = ");
		append_column(&out, before, after, key->columns[i]);
	}
	appendStringInfoString(&out, " WHERE r.");
	kluster_append_identifier(&out, key->referenced[0]);
	appendStringInfoString(&out, " IS NULL");
	for (int i = 0; i < key->column_count; i++)
	{
		appendStringInfoString(&out, " AND ");
		append_column(&out, before, after, key->columns[i]);
		appendStringInfoString(&out, " IS NOT NULL");
	}
	appendStringInfoString(&out, " LIMIT 1");
	return out.data;
}

/* MySQL would replace a NULL by 0 or an empty text, which may refer to nothing. */
static List *
null_doubts(const KlusterTableShape *before, const KlusterTableShape *after,
			const KlusterForeignKeyShape *key)
{
	List *doubts = NIL;

	for (int i = 0; i < key->column_count; i++)
	{
		const KlusterColumnShape *now = kluster_shape_column(after, key->columns[i]);
		StringInfoData out;

		if (!kluster_shape_column(before, key->columns[i])->not_null || (now != NULL && now->not_null))
			continue;
		initStringInfo(&out);
		appendStringInfoString(&out, "WHERE ");
		append_column(&out, before, after, key->columns[i]);
		appendStringInfoString(&out, " IS NULL LIMIT 1");
		doubts = lappend(doubts, out.data);
	}
	return doubts;
}

char *
kluster_orphans_text(const KlusterTableShape *shape, const KlusterForeignKeyShape *key)
{
	return psprintf("SELECT 1 FROM %s AS t %s", kluster_table_text(shape->database, shape->table),
					foreign_doubt(shape, shape, key));
}

static bool
has_key(const KlusterTableShape *shape, Oid index)
{
	for (int i = 0; i < shape->key_count; i++)
		if (shape->keys[i].index == index)
			return true;
	return false;
}

List *
kluster_shape_doubts(const KlusterTableShape *before, const KlusterTableShape *after)
{
	List *doubts = NIL;

	for (int i = 0; i < before->key_count; i++)
		if (before->keys[i].unique && !has_key(after, before->keys[i].index))
			doubts = lappend(doubts, unique_doubt(before, after, &before->keys[i]));
	for (int i = 0; i < before->foreign_key_count; i++)
	{
		const KlusterForeignKeyShape *key = &before->foreign_keys[i];

		if (kluster_shape_foreign_key(after, key->constraint) == NULL)
			doubts = lappend(doubts, foreign_doubt(before, after, key));
		doubts = list_concat(doubts, null_doubts(before, after, key));
	}
	return doubts;
}
