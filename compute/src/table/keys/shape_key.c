/*
 * shape_key.c: the keys and indexes that a table has in MySQL.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/sysattr.h"
#include "catalog/pg_am.h"
#include "catalog/pg_index.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "base/index_parts.h"
#include "base/quote.h"
#include "table/exclusion.h"
#include "table/keys/shape_key.h"
#include "types/text_key.h"

char *(*kluster_condition_text)(Oid relid, List *conditions);
char *(*kluster_key_expression_text)(Oid relid, Expr *expression);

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

/* A unique index must be there, so something that the shard cannot compare or compute is an error later. */
bool
kluster_has_index_at_shard(Relation index)
{
	if (index->rd_index->indisexclusion)
		return kluster_has_equal_columns(index);
	return index->rd_rel->relam == BTREE_AM_OID &&
		   (index->rd_index->indisunique ||
			(kluster_index_expressions(index) == NIL && kluster_has_comparable_columns(index)));
}

Oid
kluster_remote_primary_key(Relation relation)
{
	Oid primary = kluster_primary_key_index(relation);
	Relation index;
	bool comparable;

	if (!OidIsValid(primary))
		return InvalidOid;
	index = index_open(primary, AccessShareLock);
	comparable = kluster_has_comparable_columns(index);
	index_close(index, AccessShareLock);
	return comparable ? primary : InvalidOid;
}

bool
kluster_is_plain_index(Relation index)
{
	return kluster_has_index_at_shard(index) && kluster_index_predicate(index) == NIL &&
		   kluster_index_expressions(index) == NIL && !index->rd_index->indnullsnotdistinct;
}

char *
kluster_text_of_key(Relation index, Expr *expression)
{
	char *text = kluster_key_expression_text(index->rd_index->indrelid, expression);

	if (text == NULL)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("unique index \"%s\" is not supported: the shard cannot compute its expression",
					RelationGetRelationName(index)),
			 errhint(
				 "Shards can compute lower(), coalesce() and || of text, and +, -, * and abs() of integers. For other expressions, add a generated "
				 "column and a unique index on it.")));
	return text;
}

/* An index that is not unique is simply created for all rows. */
static char *
condition_of(const KlusterTableShape *shape, Relation index)
{
	List *conditions = kluster_index_predicate(index);
	char *text;

	if (conditions == NIL || !index->rd_index->indisunique)
		return NULL;
	text = kluster_condition_text(shape->relid, conditions);
	if (text == NULL)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("unique index \"%s\" is not supported: the shard cannot compute its condition",
							   RelationGetRelationName(index))));
	return text;
}

bool
kluster_has_digest(Relation index, int position)
{
	AttrNumber column = index->rd_index->indkey.values[position];
	Oid type;
	int32 modifier;
	Oid collation;

	if (column == 0 || !index->rd_index->indisunique)
		return false;
	get_atttypetypmodcoll(index->rd_index->indrelid, column, &type, &modifier, &collation);
	return kluster_has_text_key(type, modifier, collation);
}

/* A constant among other parts makes no difference. */
static bool
is_constant(const Node *expression)
{
	return IsA(expression, Const) && !((const Const *) expression)->constisnull;
}

bool
kluster_has_digests(Relation index)
{
	ListCell *cell;

	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (kluster_has_digest(index, i))
			return true;
	foreach(cell, kluster_index_expressions(index))
		if (!is_constant(lfirst(cell)) && kluster_is_text_key(kluster_text_of_key(index, lfirst(cell))))
			return true;
	return false;
}

static bool
has_column(const KlusterKeyShape *key, AttrNumber column)
{
	for (int i = 0; i < key->column_count; i++)
		if (key->columns[i] == column)
			return true;
	return false;
}

/* Does the index contain the column itself at the shard? */
static bool
has_column_at_shard(Relation index, int position)
{
	return index->rd_index->indkey.values[position] != 0 && !kluster_has_digest(index, position) &&
		   (!index->rd_index->indisexclusion || kluster_must_be_equal(index, position));
}

static void
read_sources(KlusterKeyShape *key, Relation index)
{
	Bitmapset *used = NULL;
	int column = -1;

	if (!index->rd_index->indisexclusion)
		pull_varattnos((Node *) kluster_index_expressions(index), 1, &used);
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (has_column_at_shard(index, i))
			used =
				bms_add_member(used, index->rd_index->indkey.values[i] - FirstLowInvalidHeapAttributeNumber);
	key->sources = palloc(sizeof(AttrNumber) * bms_num_members(used));
	while ((column = bms_next_member(used, column)) >= 0)
		key->sources[key->source_count++] = (AttrNumber) (column + FirstLowInvalidHeapAttributeNumber);
}

static void
add_part(KlusterKeyShape *key, AttrNumber column, char *expression, bool descending)
{
	key->columns[key->column_count] = column;
	key->expressions[key->column_count] = expression;
	key->descending[key->column_count++] = descending;
}

static char *
quoted(const char *name)
{
	StringInfoData text;

	initStringInfo(&text);
	kluster_append_identifier(&text, name);
	return text.data;
}

/* In MySQL, NULLs are always distinct. So they are replaced by a value, together with the information that they were NULL. */
static void
add_with_nulls(KlusterKeyShape *key, const KlusterColumnShape *column, char *part, bool descending)
{
	/* The part for an array is a digest. */
	const char *value =
		column->form == KLUSTER_ARRAY ? NULL : kluster_any_literal(column->form, column->base_type);

	add_part(key, 0, psprintf("COALESCE(%s, %s)", part, value == NULL ? "''" : value), descending);
	add_part(key, 0, psprintf("%s IS NULL", quoted(column->name)), descending);
}

/* The check of a deferrable key compares complete values. */
static char *
digest_of(Relation index, const KlusterColumnShape *column)
{
	KlusterType type = {.type = column->base_type, .form = column->form};

	if (!index->rd_index->indimmediate)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("constraint \"%s\" cannot be DEFERRABLE, because shards store column \"%s\" as text",
						RelationGetRelationName(index), column->name)));
	return kluster_text_key(&type, quoted(column->name));
}

static void
read_parts(KlusterTableShape *shape, KlusterKeyShape *key, Relation index)
{
	Form_pg_index form = index->rd_index;
	List *expressions = kluster_index_expressions(index);

	for (int i = 0; i < form->indnkeyatts; i++)
	{
		AttrNumber number = form->indkey.values[i];
		const KlusterColumnShape *column = kluster_shape_column(shape, number);
		bool descending = (index->rd_indoption[i] & INDOPTION_DESC) != 0;
		char *digest = kluster_has_digest(index, i) ? digest_of(index, column) : NULL;

		if (number == 0)
		{
			if (form->indnkeyatts == 1 || !is_constant(linitial(expressions)))
				add_part(key, 0, kluster_text_of_key(index, linitial(expressions)), descending);
			expressions = list_delete_first(expressions);
		}
		else if (form->indnullsnotdistinct)
			add_with_nulls(key, column, digest != NULL ? digest : quoted(column->name), descending);
		else if (digest != NULL)
			add_part(key, 0, digest, descending);
		else if (!has_column(key, number))
			add_part(key, number, NULL, descending);
	}
}

/* The columns of an exclusion constraint by which its check finds rows. */
static void
read_equal_columns(KlusterKeyShape *key, Relation index)
{
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (kluster_must_be_equal(index, i) && !has_column(key, index->rd_index->indkey.values[i]))
			add_part(key, index->rd_index->indkey.values[i], NULL, false);
}

static void
read_key(KlusterTableShape *shape, Relation index)
{
	KlusterKeyShape *key = &shape->keys[shape->key_count];
	Form_pg_index form = index->rd_index;
	int most_parts = form->indnkeyatts * 2;

	key->index = RelationGetRelid(index);
	key->name = pstrdup(RelationGetRelationName(index));
	key->primary = form->indisprimary && form->indimmediate && kluster_has_comparable_columns(index);
	key->unique = form->indisunique;
	key->deferrable = form->indisunique && !form->indimmediate;
	key->condition = condition_of(shape, index);
	key->columns = palloc(sizeof(AttrNumber) * most_parts);
	key->expressions = palloc0(sizeof(char *) * most_parts);
	key->descending = palloc(sizeof(bool) * most_parts);
	if (form->indisexclusion)
		read_equal_columns(key, index);
	else
		read_parts(shape, key, index);
	read_sources(key, index);
	shape->has_primary = shape->has_primary || key->primary;
	shape->key_count++;
}

void
kluster_read_shape_keys(KlusterTableShape *shape, Relation relation)
{
	List *indexes = RelationGetIndexList(relation);
	ListCell *cell;

	shape->keys = palloc0(sizeof(KlusterKeyShape) * (list_length(indexes) + 1));
	foreach(cell, indexes)
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (kluster_has_index_at_shard(index))
			read_key(shape, index);
		index_close(index, AccessShareLock);
	}
}

bool
kluster_is_computed_key(const KlusterKeyShape *key)
{
	for (int i = 0; i < key->column_count; i++)
		if (key->expressions[i] != NULL)
			return true;
	return key->condition != NULL;
}
