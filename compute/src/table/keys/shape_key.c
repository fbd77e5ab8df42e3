/*
 * shape_key.c: the keys and indexes that a table has on its own columns in MySQL.
 */
#include "postgres.h"

#include "access/genam.h"
#include "catalog/pg_am.h"
#include "catalog/pg_index.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "base/index_parts.h"
#include "index/index_column.h"
#include "table/exclusion.h"
#include "table/keys/earlier_key.h"
#include "table/keys/key_form.h"
#include "table/layout/key_size.h"
#include "table/keys/shape_key.h"
#include "table/shape_text.h"

/* Types such as jsonb are stored as text, whose order and equality are others. */
bool
kluster_has_comparable_columns(Relation index)
{
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		Oid type;
		int32 modifier;
		Oid collation;
		KlusterType mapped;

		if (index->rd_index->indkey.values[i] == 0)
			continue;
		get_atttypetypmodcoll(index->rd_index->indrelid, index->rd_index->indkey.values[i], &type, &modifier,
							  &collation);
		if (kluster_type_of(type, modifier, &mapped) && !kluster_has_equality(&mapped))
			return false;
	}
	return true;
}

static bool
is_earlier(Relation index)
{
	return kluster_is_earlier_index(RelationGetRelid(index));
}

/* An earlier unique index must be there, so something that the shard cannot compare or compute is an error later. */
bool
kluster_has_index_at_shard(Relation index)
{
	Oid method = index->rd_rel->relam;

	if (index->rd_index->indisexclusion)
		return kluster_has_equal_columns(index);
	if (index->rd_index->indisunique && is_earlier(index))
		return true;
	return (method == BTREE_AM_OID || method == HASH_AM_OID) && kluster_index_expressions(index) == NIL &&
		   kluster_has_comparable_columns(index);
}

static bool
is_primary_at_shard(Relation index)
{
	return index->rd_index->indisprimary && index->rd_index->indimmediate &&
		   (is_earlier(index) ? kluster_has_comparable_columns(index) : kluster_has_complete_key(index));
}

Oid
kluster_remote_primary_key(Relation relation)
{
	Oid primary = kluster_primary_key_index(relation);
	Relation index;
	bool is_primary;

	if (!OidIsValid(primary))
		return InvalidOid;
	index = index_open(primary, AccessShareLock);
	is_primary = is_primary_at_shard(index);
	index_close(index, AccessShareLock);
	return is_primary ? primary : InvalidOid;
}

char *
kluster_remote_key_name(Relation index)
{
	const KlusterIndexColumn *digest = kluster_index_column(index, KLUSTER_DIGEST);

	if (digest != NULL)
		return digest->name;
	return pstrdup(is_primary_at_shard(index) ? "PRIMARY" : RelationGetRelationName(index));
}

bool
kluster_is_plain_index(Relation index)
{
	return kluster_index_predicate(index) == NIL && kluster_index_expressions(index) == NIL &&
		   !(index->rd_index->indnullsnotdistinct && is_earlier(index));
}

void
kluster_add_key_part(KlusterKeyShape *key, AttrNumber column, char *expression, bool descending)
{
	for (int i = 0; column != 0 && i < key->column_count; i++)
		if (key->columns[i] == column)
			return;
	key->columns[key->column_count] = column;
	key->expressions[key->column_count] = expression;
	key->descending[key->column_count++] = descending;
}

/* Of an exclusion constraint: those by which its check finds rows. */
static void
read_columns(KlusterKeyShape *key, Relation index)
{
	Form_pg_index form = index->rd_index;

	for (int i = 0; i < form->indnkeyatts; i++)
		if (!form->indisexclusion || kluster_must_be_equal(index, i))
			kluster_add_key_part(key, form->indkey.values[i], NULL,
								 !form->indisexclusion && (index->rd_indoption[i] & INDOPTION_DESC) != 0);
	key->sources = key->columns;
	key->source_count = key->column_count;
}

static KlusterKeyShape *
begin_key(KlusterTableShape *shape, Relation index, bool is_unique)
{
	KlusterKeyShape *key = &shape->keys[shape->key_count++];
	int most_parts = index->rd_index->indnkeyatts * 2;

	key->index = RelationGetRelid(index);
	key->name = pstrdup(RelationGetRelationName(index));
	key->unique = is_unique;
	key->deferrable = is_unique && !index->rd_index->indimmediate;
	key->columns = palloc(sizeof(AttrNumber) * most_parts);
	key->expressions = palloc0(sizeof(char *) * most_parts);
	key->descending = palloc(sizeof(bool) * most_parts);
	return key;
}

void
kluster_add_complete_key(KlusterTableShape *shape, Relation index)
{
	read_columns(begin_key(shape, index, true), index);
}

static void
read_key(KlusterTableShape *shape, Relation index)
{
	bool earlier = is_earlier(index);
	KlusterKeyShape *key =
		begin_key(shape, index, earlier ? index->rd_index->indisunique : kluster_has_complete_key(index));

	key->primary = is_primary_at_shard(index);
	shape->has_primary = shape->has_primary || key->primary;
	if (earlier && key->unique)
		kluster_read_earlier_key(shape, key, index);
	else
		read_columns(key, index);
	if (!earlier && !key->unique)
		kluster_fit_key(shape, key,
						!index->rd_index->indisexclusion &&
							kluster_index_column(index, KLUSTER_SORT_KEY) == NULL);
}

void
kluster_read_other_keys(KlusterTableShape *shape, Relation relation, Oid except)
{
	List *indexes = RelationGetIndexList(relation);
	ListCell *cell;

	shape->keys = palloc0(sizeof(KlusterKeyShape) * (list_length(indexes) + 1));
	foreach(cell, indexes)
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (lfirst_oid(cell) != except && kluster_has_index_at_shard(index))
			read_key(shape, index);
		index_close(index, AccessShareLock);
	}
}

void
kluster_read_shape_keys(KlusterTableShape *shape, Relation relation)
{
	kluster_read_other_keys(shape, relation, InvalidOid);
}

static bool
same_text(const char *one, const char *other)
{
	return one == NULL || other == NULL ? one == other : strcmp(one, other) == 0;
}

static int
prefix_of(const KlusterTableShape *shape, const KlusterKeyShape *key, int position)
{
	const KlusterColumnShape *column = kluster_shape_column(shape, key->columns[position]);

	return column == NULL ? 0 : kluster_key_prefix(key, kluster_stored_type(column));
}

/* MySQL does not rename the columns in the expressions of an index. An earlier index keeps the prefixes that it has. */
bool
kluster_is_same_key(const KlusterTableShape *before, const KlusterKeyShape *old,
					const KlusterTableShape *after, const KlusterKeyShape *new)
{
	if (old->primary != new->primary || old->unique != new->unique || old->deferrable != new->deferrable ||
		old->column_count != new->column_count)
		return false;
	for (int i = 0; i < old->column_count; i++)
		if (old->columns[i] != new->columns[i] || old->descending[i] != new->descending[i] ||
			!same_text(old->expressions[i], new->expressions[i]) ||
			(new->part_bytes > 0 && prefix_of(before, old, i) != prefix_of(after, new, i)))
			return false;
	return same_text(old->condition, new->condition);
}
