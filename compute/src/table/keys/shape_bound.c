/*
 * shape_bound.c: limits the length of columns, so that they fit into the keys of MySQL.
 */
#include "postgres.h"

#include "utils/rel.h"

#include "index/index_column.h"
#include "table/layout/key_size.h"
#include "table/keys/shape_key.h"

/* MySQL has no index on an expression with longer values: in characters, or in bytes for binary values. */
#define EXPRESSION_LENGTH 512

/* Assumed size of a column with limited length in a key. */
#define SMALL_COLUMN_BYTES 32

static bool
is_unbounded(const char *type)
{
	return strcmp(type, "longtext") == 0 || strcmp(type, "longblob") == 0;
}

/* Maximum bytes in the key for each column without a length limit. */
static int
share_of_key(const KlusterTableShape *shape, const AttrNumber *columns, int count)
{
	int unbounded = 0;
	int rest = KLUSTER_INDEX_BYTES;

	for (int i = 0; i < count; i++)
	{
		const KlusterColumnShape *column = kluster_shape_column(shape, columns[i]);
		int length;

		if (column == NULL)
			continue;
		if (is_unbounded(column->type))
			unbounded++;
		else if (sscanf(column->type, "varchar(%d)", &length) == 1 ||
				 sscanf(column->type, "char(%d)", &length) == 1)
			rest -= length * KLUSTER_CHARACTER_BYTES;
		else
			rest -= SMALL_COLUMN_BYTES;
	}
	return unbounded == 0 ? 0 : rest / unbounded;
}

/* `most`: in characters, or in bytes for binary values; 0: what an index can hold. */
static void
bound_columns(KlusterTableShape *shape, TupleDesc descriptor, const AttrNumber *columns, int count, int most)
{
	int share = share_of_key(shape, columns, count);

	for (int i = 0; i < count; i++)
	{
		KlusterColumnShape *column =
			unconstify(KlusterColumnShape *, kluster_shape_column(shape, columns[i]));

		if (column != NULL && is_unbounded(column->type))
		{
			bool is_text = strcmp(column->type, "longtext") == 0;
			int bytes = most == 0 ? share : Min(share, is_text ? most * KLUSTER_CHARACTER_BYTES : most);

			column->type = kluster_remote_type(TupleDescAttr(descriptor, columns[i] - 1), bytes);
		}
	}
}

/* Shortens text columns that have got more characters for another key than an index on expressions allows. */
static void
shorten_columns(KlusterTableShape *shape, TupleDesc descriptor, const KlusterKeyShape *key)
{
	for (int i = 0; i < key->source_count; i++)
	{
		Form_pg_attribute attribute = TupleDescAttr(descriptor, key->sources[i] - 1);
		KlusterColumnShape *column =
			unconstify(KlusterColumnShape *, kluster_shape_column(shape, key->sources[i]));
		const char *unlimited = kluster_remote_type(attribute, 0);
		int length;

		if (!is_unbounded(unlimited) || (sscanf(column->type, "varchar(%d)", &length) != 1 &&
										 sscanf(column->type, "varbinary(%d)", &length) != 1))
			continue;
		if (length > EXPRESSION_LENGTH)
			column->type = kluster_remote_type(attribute, strcmp(unlimited, "longtext") == 0
															  ? EXPRESSION_LENGTH * KLUSTER_CHARACTER_BYTES
															  : EXPRESSION_LENGTH);
	}
}

/*
 * Unique and foreign keys need complete values. So a text column in such a key becomes a varchar with the
 * maximum length for an InnoDB key (PostgreSQL's own limit is lower).
 */
void
kluster_bound_key_columns(KlusterTableShape *shape, TupleDesc descriptor)
{
	for (int k = 0; k < shape->key_count; k++)
	{
		const KlusterKeyShape *key = &shape->keys[k];

		if (key->unique)
			bound_columns(shape, descriptor, key->sources, key->source_count,
						  kluster_is_computed_key(key) ? EXPRESSION_LENGTH : 0);
	}
	for (int k = 0; k < shape->foreign_key_count; k++)
		bound_columns(shape, descriptor, shape->foreign_keys[k].columns, shape->foreign_keys[k].column_count,
					  0);
	for (int k = 0; k < shape->key_count; k++)
		if (shape->keys[k].unique && kluster_is_computed_key(&shape->keys[k]))
			shorten_columns(shape, descriptor, &shape->keys[k]);
}

/* Shortens the columns without a length of their own to an equal share of the key. */
static void
share_equally(KlusterTableShape *shape, TupleDesc descriptor, const AttrNumber *columns, int count)
{
	List *unbounded = NIL;
	int rest = KLUSTER_INDEX_BYTES;
	ListCell *cell;

	for (int i = 0; i < count; i++)
	{
		const char *type = kluster_remote_type(TupleDescAttr(descriptor, columns[i] - 1), 0);

		if (is_unbounded(type))
			unbounded = lappend_int(unbounded, columns[i]);
		else
			rest -= kluster_type_bytes(kluster_shape_column(shape, columns[i])->type);
	}
	foreach(cell, rest > 0 ? unbounded : NIL)
	{
		KlusterColumnShape *column =
			unconstify(KlusterColumnShape *, kluster_shape_column(shape, (AttrNumber) lfirst_int(cell)));
		int share = rest / list_length(unbounded);

		if (kluster_type_bytes(column->type) > share)
			column->type = kluster_remote_type(TupleDescAttr(descriptor, column->number - 1), share);
	}
}

static bool
has_only_earlier_indexes(Relation relation)
{
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
		if (!kluster_is_earlier_index(lfirst_oid(cell)))
			return false;
	return true;
}

/* The first key of a column decides its length. After that one was dropped, the next one may leave no room for a third. */
void
kluster_refit_key_columns(KlusterTableShape *shape, Relation relation)
{
	if (kluster_keys_fit(shape) || has_only_earlier_indexes(relation))
		return;
	for (int k = 0; k < shape->key_count; k++)
		if (shape->keys[k].unique && !kluster_is_computed_key(&shape->keys[k]))
			share_equally(shape, RelationGetDescr(relation), shape->keys[k].columns,
						  shape->keys[k].column_count);
	for (int k = 0; k < shape->foreign_key_count; k++)
		share_equally(shape, RelationGetDescr(relation), shape->foreign_keys[k].columns,
					  shape->foreign_keys[k].column_count);
}

static void
check_computed_column(const KlusterKeyShape *key, const KlusterColumnShape *column)
{
	int length;

	if (!kluster_is_computed_key(key) || (sscanf(column->type, "varchar(%d)", &length) != 1 &&
										  sscanf(column->type, "varbinary(%d)", &length) != 1))
		return;
	if (length > EXPRESSION_LENGTH)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg(
				 "unique index \"%s\" cannot have a condition or an expression, because column \"%s\" can hold "
				 "more than %d characters",
				 key->name, column->name, EXPRESSION_LENGTH),
			 errhint("Use a shorter column, such as varchar(%d).", EXPRESSION_LENGTH)));
}

void
kluster_check_key_columns(const KlusterTableShape *shape)
{
	for (int k = 0; k < shape->key_count; k++)
		for (int i = 0; i < shape->keys[k].source_count; i++)
		{
			const KlusterColumnShape *column = kluster_shape_column(shape, shape->keys[k].sources[i]);

			if (column != NULL && strcmp(column->type, "json") == 0)
				ereport(
					ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg(
						 "index \"%s\": column \"%s\" is stored as JSON, which cannot be indexed in a shard",
						 shape->keys[k].name, column->name)));
			if (column != NULL)
				check_computed_column(&shape->keys[k], column);
		}
}
