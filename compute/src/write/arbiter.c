/*
 * arbiter.c: finds the row with which a new row conflicts.
 */
#include "postgres.h"

#include "access/genam.h"
#include "catalog/index.h"
#include "executor/executor.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/deparse.h"
#include "table/keys/earlier_key.h"
#include "table/table_shape.h"
#include "types/text_key.h"
#include "write/arbiter.h"
#include "index/index_values.h"

struct KlusterArbiterPart
{
	char *text; /* in MySQL */
	KlusterCodec *codec;
	bool is_digest;
};

/* What the index of the shard contains. */
static char *
part_text(Relation relation, Relation index, int position, List **expressions)
{
	AttrNumber column = index->rd_index->indkey.values[position];
	StringInfoData name;
	KlusterType type;

	if (column == 0)
	{
		char *text = kluster_text_of_key(index, linitial(*expressions));

		*expressions = list_delete_first(*expressions);
		return text;
	}
	initStringInfo(&name);
	kluster_append_identifier(&name, kluster_column_name(RelationGetRelid(relation), column));
	if (!kluster_has_digest(index, position))
		return name.data;
	kluster_require_type(TupleDescAttr(RelationGetDescr(relation), column - 1)->atttypid,
						 TupleDescAttr(RelationGetDescr(relation), column - 1)->atttypmod, name.data, &type);
	return kluster_text_key(&type, name.data);
}

/* In the words of the definition, so that MySQL can use the index. */
static KlusterArbiterPart
part_of(Relation relation, Relation index, int position, List **expressions)
{
	List *conditions = RelationGetIndexPredicate(index);
	char *text = part_text(relation, index, position, expressions);
	KlusterArbiterPart part = {.is_digest = kluster_is_text_key(text)};
	Oid type;
	int32 modifier;

	kluster_index_value_type(relation, index, position, &type, &modifier);
	part.codec = kluster_codec(type, modifier);
	part.text = conditions == NIL
					? psprintf("(%s)", text)
					: psprintf("(CASE WHEN %s THEN %s END)",
							   kluster_condition_text(RelationGetRelid(relation), conditions), text);
	return part;
}

/* Without the index, MySQL would lock all rows to find one by an expression. */
static char *
table_text(const KlusterModify *modify, Relation index)
{
	StringInfoData text;

	initStringInfo(&text);
	kluster_append_table(&text, modify->table);
	if (RelationGetIndexExpressions(index) != NIL || RelationGetIndexPredicate(index) != NIL ||
		!kluster_has_comparable_columns(index))
	{
		appendStringInfoString(&text, " FORCE INDEX (");
		kluster_append_identifier(&text, RelationGetRelationName(index));
		appendStringInfoChar(&text, ')');
	}
	return text.data;
}

KlusterArbiter *
kluster_begin_arbiter(const KlusterModify *modify, Oid index_oid)
{
	KlusterArbiter *arbiter = palloc0(sizeof(KlusterArbiter));
	Relation index = index_open(index_oid, AccessShareLock);
	List *expressions = RelationGetIndexExpressions(index);

	arbiter->info = BuildIndexInfo(index);
	arbiter->info->ii_PredicateState = ExecPrepareQual(arbiter->info->ii_Predicate, modify->estate);
	arbiter->parts = palloc(sizeof(KlusterArbiterPart) * index->rd_index->indnkeyatts);
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		arbiter->parts[i] = part_of(modify->relation, index, i, &expressions);
	arbiter->table = table_text(modify, index);
	index_close(index, AccessShareLock);
	initStringInfo(&arbiter->key);
	return arbiter;
}

static void
append_value(StringInfo out, const KlusterArbiterPart *part, Datum value)
{
	StringInfoData literal;

	if (!part->is_digest)
	{
		kluster_append_value(out, part->codec, value);
		return;
	}
	initStringInfo(&literal);
	kluster_append_value(&literal, part->codec, value);
	appendStringInfoString(out, kluster_text_key(&part->codec->mapped, literal.data));
}

/* A row does not conflict if it does not satisfy the condition of the index, or if a value is NULL. */
bool
kluster_make_key(KlusterModify *modify, KlusterArbiter *arbiter, TupleTableSlot *row)
{
	ExprContext *context = GetPerTupleExprContext(modify->estate);
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS];

	resetStringInfo(&arbiter->key);
	context->ecxt_scantuple = row;
	if (!ExecQual(arbiter->info->ii_PredicateState, context))
		return false;
	kluster_index_values(arbiter->info, row, modify->estate, values, nulls);
	for (int i = 0; i < arbiter->info->ii_NumIndexKeyAttrs; i++)
	{
		if (nulls[i])
			return false;
		appendStringInfo(&arbiter->key, "%s%s = ", i == 0 ? " WHERE " : " AND ", arbiter->parts[i].text);
		append_value(&arbiter->key, &arbiter->parts[i], values[i]);
	}
	return true;
}
