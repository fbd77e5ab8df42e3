/*
 * key_form.c: which index columns an index gets, and who enforces a unique one.
 */
#include "postgres.h"

#include <limits.h>

#include "access/hash.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_am.h"
#include "catalog/pg_opfamily.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/typcache.h"

#include "index/index_column.h"
#include "table/keys/key_form.h"
#include "table/layout/key_size.h"
#include "table/keys/shape_key.h"
#include "table/layout/pack.h"
#include "table/layout/row_size.h"
#include "table/shape_foreign_key.h"
#include "table/shape_text.h"

/* The least room for a column without a length in a unique key. A table gains more from a primary key. */
#define LEAST_BYTES 512
#define LEAST_PRIMARY_BYTES 256

/* A row of MySQL has 65,535 bytes for all but its long columns. The rest is left for later columns. */
#define ROW_BYTES 48000

/* The same for the part of a row that must fit into its page. */
#define PAGE_BYTES 7000

/* False for an expression. */
static bool
type_of_part(Relation index, int position, KlusterType *mapped)
{
	AttrNumber column = index->rd_index->indkey.values[position];
	Oid type;
	int32 modifier;
	Oid collation;

	if (column == 0)
		return false;
	get_atttypetypmodcoll(index->rd_index->indrelid, column, &type, &modifier, &collation);
	return kluster_type_of(type, modifier, mapped);
}

static bool
has_usual_equality(Relation index, int position, Oid type)
{
	Oid input = index->rd_opcintype[position];
	int16 strategy = index->rd_rel->relam == HASH_AM_OID ? HTEqualStrategyNumber : BTEqualStrategyNumber;
	Oid collation = index->rd_indcollation[position];

	return get_opfamily_member(index->rd_opfamily[position], input, input, strategy) ==
			   lookup_type_cache(type, TYPECACHE_EQ_OPR)->eq_opr &&
		   (!OidIsValid(collation) || get_collation_isdeterministic(collation));
}

bool
kluster_is_exact_part(Relation index, int position)
{
	KlusterType type;

	return type_of_part(index, position, &type) && kluster_has_equality(&type) &&
		   has_usual_equality(index, position, type.type);
}

static bool
has_exact_parts(Relation index)
{
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (!kluster_is_exact_part(index, i))
			return false;
	return index->rd_index->indnkeyatts <= KLUSTER_KEY_PARTS &&
		   heap_attisnull(index->rd_indextuple, Anum_pg_index_indpred, NULL);
}

static bool
could_be_complete(Relation index)
{
	return index->rd_index->indisunique && !index->rd_index->indnullsnotdistinct && has_exact_parts(index);
}

bool
kluster_has_complete_key(Relation index)
{
	return kluster_index_column(index, index->rd_index->indimmediate ? KLUSTER_DIGEST : KLUSTER_SORT_KEY) ==
			   NULL &&
		   could_be_complete(index);
}

KlusterEnforcer
kluster_enforcer(Relation index)
{
	const KlusterIndexColumn *digest;

	if (index->rd_index->indisexclusion || !index->rd_index->indimmediate)
		return KLUSTER_BY_COMPUTE_NODE;
	if (!index->rd_index->indisunique)
		return KLUSTER_BY_NOBODY;
	if (kluster_is_earlier_index(RelationGetRelid(index)))
		return KLUSTER_BY_SHARD_KEY;
	/* Rows get no digest while it is not current. */
	digest = kluster_index_column(index, KLUSTER_DIGEST);
	if (digest != NULL)
		return digest->is_current ? KLUSTER_BY_DIGEST : KLUSTER_BY_COMPUTE_NODE;
	return could_be_complete(index) ? KLUSTER_BY_SHARD_KEY : KLUSTER_BY_COMPUTE_NODE;
}

/* The classes for patterns compare bytes. */
static bool
has_order_of_shard(Relation index, int position)
{
	Oid family = index->rd_opfamily[position];
	KlusterType type;

	if (index->rd_rel->relam == HASH_AM_OID || family == TEXT_PATTERN_BTREE_FAM_OID ||
		family == BPCHAR_PATTERN_BTREE_FAM_OID)
		return true;
	return type_of_part(index, position, &type) &&
		   family == lookup_type_cache(type.type, TYPECACHE_BTREE_OPFAMILY)->btree_opf &&
		   kluster_has_order(&type, index->rd_indcollation[position]);
}

/* A sort key has no order for a language of the C library either, so it would only cost. */
static bool
is_unordered_text(Relation index, int position)
{
	Oid family = index->rd_opfamily[position];

	return (family == TEXT_BTREE_FAM_OID || family == BPCHAR_BTREE_FAM_OID) &&
		   !kluster_has_ordered_part(kluster_index_definition(index), position);
}

/* Would an index of MySQL on the complete columns serve every query? */
static bool
suits_shard(Relation index)
{
	if ((index->rd_rel->relam != BTREE_AM_OID && index->rd_rel->relam != HASH_AM_OID) ||
		!has_exact_parts(index))
		return false;
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (!has_order_of_shard(index, i) && !is_unordered_text(index, i))
			return false;
	return true;
}

static KlusterTableShape *
supposed_shape(Relation table, Relation index, bool with_key)
{
	KlusterTableShape *shape = kluster_read_columns(table);

	kluster_read_other_keys(shape, table, RelationGetRelid(index));
	if (with_key)
		kluster_add_complete_key(shape, index);
	kluster_read_foreign_keys(shape);
	kluster_bound_key_columns(shape, RelationGetDescr(table));
	return shape;
}

/* A column that has a length keeps it. */
static bool
has_good_lengths(const KlusterTableShape *before, const KlusterTableShape *after, int least)
{
	int row = 0;
	bool has_changed = false;

	for (int i = 0; i < after->column_count; i++)
	{
		int old = kluster_type_bytes(before->columns[i].type);
		int new = kluster_type_bytes(after->columns[i].type);

		if (new != old && (old != INT_MAX || new < least))
			return false;
		has_changed = has_changed || new != old;
		row += new == INT_MAX ? 0 : new;
	}
	return !has_changed || row <= ROW_BYTES;
}

/* The columns of the shard's keys cannot be packed, so they must leave a part of the row to the others. */
static bool
keys_leave_room(const KlusterTableShape *shape)
{
	const Bitmapset *in_keys = kluster_indexed_columns(shape, true);
	int in_page = 0;
	int in_row = 0;

	for (int i = 0; i < shape->column_count; i++)
	{
		KlusterColumnShape plain = {.type = shape->columns[i].type};

		if (!bms_is_member(shape->columns[i].number, in_keys))
			continue;
		in_page += kluster_column_size(&plain).in_page;
		in_row += kluster_column_size(&plain).in_row;
	}
	return in_page <= PAGE_BYTES && in_row <= ROW_BYTES;
}

static bool
has_room(Relation table, Relation index)
{
	KlusterTableShape *after = supposed_shape(table, index, true);

	return kluster_keys_fit(after) && (index->rd_index->indisprimary || keys_leave_room(after)) &&
		   has_good_lengths(supposed_shape(table, index, false), after,
							index->rd_index->indisprimary ? LEAST_PRIMARY_BYTES : LEAST_BYTES);
}

/* `except`: a foreign key that is left out. */
static KlusterTableShape *
linked_shape(Relation table, Oid except)
{
	KlusterTableShape *shape = kluster_read_columns(table);
	int count = 0;

	kluster_read_shape_keys(shape, table);
	kluster_read_foreign_keys(shape);
	for (int i = 0; i < shape->foreign_key_count; i++)
		if (shape->foreign_keys[i].constraint != except)
			shape->foreign_keys[count++] = shape->foreign_keys[i];
	shape->foreign_key_count = count;
	kluster_bound_key_columns(shape, RelationGetDescr(table));
	return shape;
}

bool
kluster_has_room_for_foreign_key(Relation table, Oid constraint)
{
	KlusterTableShape *after = linked_shape(table, InvalidOid);

	return kluster_keys_fit(after) && keys_leave_room(after) &&
		   has_good_lengths(linked_shape(table, constraint), after, LEAST_PRIMARY_BYTES);
}

/* Another primary key copies the table anyway. */
static bool
would_copy(Relation index, const KlusterTableShape *stored)
{
	for (int i = 0; i < index->rd_index->indnkeyatts && !index->rd_index->indisprimary; i++)
	{
		const KlusterColumnShape *column = kluster_shape_column(stored, index->rd_index->indkey.values[i]);

		if (column != NULL &&
			(column->has_layer || kluster_is_packed(column) || kluster_type_bytes(column->type) == INT_MAX))
			return true;
	}
	return false;
}

static const KlusterKeyShape *
stored_key(const KlusterTableShape *stored, Relation index)
{
	for (int i = 0; stored != NULL && i < stored->key_count; i++)
		if (stored->keys[i].index == RelationGetRelid(index))
			return &stored->keys[i];
	return NULL;
}

static bool
gets_complete_key(Relation table, Relation index, const KlusterTableShape *stored, bool is_large)
{
	const KlusterKeyShape *key = stored_key(stored, index);

	if (!could_be_complete(index))
		return false;
	if (key != NULL)
		return key->unique;
	return (index->rd_index->indimmediate || suits_shard(index)) &&
		   !(is_large && stored != NULL && would_copy(index, stored)) && has_room(table, index);
}

/* An index with prefixes keeps them, because queries would have to do without it while it is built again. */
static bool
gets_complete_index(Relation table, Relation index, const KlusterTableShape *stored)
{
	const KlusterKeyShape *key = stored_key(stored, index);

	for (int i = 0; key != NULL && i < key->column_count; i++)
		if (key->columns[i] != 0 &&
			kluster_key_prefix(key, kluster_stored_type(kluster_shape_column(stored, key->columns[i]))) > 0)
			return false;
	for (int i = 0; stored != NULL && i < index->rd_index->indnkeyatts; i++)
	{
		const KlusterColumnShape *column = kluster_shape_column(stored, index->rd_index->indkey.values[i]);

		if (column != NULL && column->layout != 0 && kluster_type_bytes(column->type) == INT_MAX)
			return false;
	}
	return kluster_columns_fit(kluster_read_columns(table), index->rd_index->indkey.values,
							   index->rd_index->indnkeyatts);
}

static List *
searched_kinds(const KlusterIndexDefinition *definition)
{
	for (int kind = KLUSTER_SORT_KEY; kind <= KLUSTER_TERMS; kind++)
		if (kluster_can_encode(definition, (KlusterIndexKind) kind))
			return list_make1_int(kind);
	return NIL;
}

static List *
kinds_of(Relation table, Relation index, const KlusterTableShape *stored, bool is_large)
{
	const KlusterIndexDefinition *definition = kluster_index_definition(index);
	bool is_immediate = index->rd_index->indimmediate;
	List *kinds = NIL;

	if (gets_complete_key(table, index, stored, is_large))
		return suits_shard(index) || !is_immediate ? NIL : searched_kinds(definition);
	/* kluster_has_complete_key() knows a deferrable key by its sort key. */
	if (!suits_shard(index) || (index->rd_index->indisunique && !is_immediate) ||
		!gets_complete_index(table, index, stored))
		kinds = searched_kinds(definition);
	if (index->rd_index->indisunique && is_immediate && kluster_can_encode(definition, KLUSTER_DIGEST))
		kinds = lappend_int(kinds, KLUSTER_DIGEST);
	return kinds;
}

List *
kluster_wanted_kinds(Relation index, const KlusterTableShape *stored, bool is_large)
{
	Relation table;
	List *kinds;

	if (!kluster_is_managed(index->rd_index->indrelid))
		return NIL;
	table = table_open(index->rd_index->indrelid, NoLock);
	kinds = kinds_of(table, index, stored, is_large);
	table_close(table, NoLock);
	return kinds;
}
