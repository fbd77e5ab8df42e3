/*
 * earlier_key.c: the shape of earlier indexes.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/sysattr.h"
#include "catalog/pg_index.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/index_parts.h"
#include "base/quote.h"
#include "index/index_column.h"
#include "table/keys/earlier_key.h"
#include "table/keys/shape_key.h"
#include "types/text_key.h"

char *(*kluster_condition_text)(Oid relid, List *conditions);
char *(*kluster_key_expression_text)(Oid relid, Expr *expression);

static void
refuse(Relation index, const char *what)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("%s is not supported for sharded table \"%s\"", what,
						   get_rel_name(index->rd_index->indrelid)),
					errhint("It works when all compute nodes have the extension 1.4 or later.")));
}

void
kluster_check_earlier_index(Oid oid)
{
	Relation index = index_open(oid, AccessShareLock);
	Form_pg_index form = index->rd_index;

	if (form->indnullsnotdistinct && (!form->indimmediate || kluster_index_expressions(index) != NIL))
		refuse(index, "NULLS NOT DISTINCT together with an expression or DEFERRABLE");
	for (int i = 0; form->indisunique && i < form->indnkeyatts; i++)
		if (OidIsValid(index->rd_indcollation[i]) &&
			!get_collation_isdeterministic(index->rd_indcollation[i]))
			refuse(index, "a unique index with a collation that is not deterministic");
	index_close(index, AccessShareLock);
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

static char *
condition_of(const KlusterTableShape *shape, Relation index)
{
	List *conditions = kluster_index_predicate(index);
	char *text;

	if (conditions == NIL)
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

	if (column == 0 || !index->rd_index->indisunique || !kluster_is_earlier_index(RelationGetRelid(index)))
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

static void
read_sources(KlusterKeyShape *key, Relation index)
{
	Bitmapset *used = NULL;
	int column = -1;

	pull_varattnos((Node *) kluster_index_expressions(index), 1, &used);
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (index->rd_index->indkey.values[i] != 0 && !kluster_has_digest(index, i))
			used =
				bms_add_member(used, index->rd_index->indkey.values[i] - FirstLowInvalidHeapAttributeNumber);
	key->sources = palloc(sizeof(AttrNumber) * bms_num_members(used));
	while ((column = bms_next_member(used, column)) >= 0)
		key->sources[key->source_count++] = (AttrNumber) (column + FirstLowInvalidHeapAttributeNumber);
}

/* In MySQL, NULLs are always distinct. So they are replaced by a value, together with the information that they were NULL. */
static void
add_with_nulls(KlusterKeyShape *key, const KlusterColumnShape *column, char *part, bool descending)
{
	/* The part for an array is a digest. */
	const char *value =
		column->form == KLUSTER_ARRAY ? NULL : kluster_any_literal(column->form, column->base_type);

	kluster_add_key_part(key, 0, psprintf("COALESCE(%s, %s)", part, value == NULL ? "''" : value),
						 descending);
	kluster_add_key_part(key, 0, psprintf("%s IS NULL", kluster_identifier(column->name)), descending);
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
	return kluster_text_key(&type, kluster_identifier(column->name));
}

static void
read_parts(const KlusterTableShape *shape, KlusterKeyShape *key, Relation index)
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
				kluster_add_key_part(key, 0, kluster_text_of_key(index, linitial(expressions)), descending);
			expressions = list_delete_first(expressions);
		}
		else if (form->indnullsnotdistinct)
			add_with_nulls(key, column, digest != NULL ? digest : kluster_identifier(column->name),
						   descending);
		else if (digest != NULL)
			kluster_add_key_part(key, 0, digest, descending);
		else
			kluster_add_key_part(key, number, NULL, descending);
	}
}

void
kluster_read_earlier_key(const KlusterTableShape *shape, KlusterKeyShape *key, Relation index)
{
	key->condition = condition_of(shape, index);
	read_parts(shape, key, index);
	read_sources(key, index);
}
