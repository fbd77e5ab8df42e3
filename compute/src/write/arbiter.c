/*
 * arbiter.c: finds the row with which a new row conflicts.
 */
#include "postgres.h"

#include "access/genam.h"
#include "catalog/index.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "constraints/key_text.h"
#include "read/deparse.h"
#include "table/keys/earlier_key.h"
#include "table/keys/key_form.h"
#include "table/keys/overflow.h"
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
	KlusterType type;
	char *name;

	if (column == 0)
	{
		char *text = kluster_text_of_key(index, linitial(*expressions));

		*expressions = list_delete_first(*expressions);
		return text;
	}
	name = kluster_identifier(kluster_column_name(RelationGetRelid(relation), column));
	if (!kluster_has_digest(index, position))
		return name;
	kluster_require_type(TupleDescAttr(RelationGetDescr(relation), column - 1)->atttypid,
						 TupleDescAttr(RelationGetDescr(relation), column - 1)->atttypmod, name, &type);
	return kluster_text_key(&type, name);
}

/* In the words of the definition, so that MySQL can use the index. */
static KlusterArbiterPart
part_of(Relation relation, Relation index, int position, List **expressions)
{
	AttrNumber column = index->rd_index->indkey.values[position];
	List *conditions = RelationGetIndexPredicate(index);
	char *text = part_text(relation, index, position, expressions);
	KlusterArbiterPart part = {.is_digest = kluster_is_text_key(text)};
	Oid type;
	int32 modifier;

	kluster_index_value_type(relation, index, position, &type, &modifier);
	part.codec = column == 0 ? kluster_codec(type, modifier)
							 : kluster_column_codec(RelationGetRelid(relation), column);
	part.text = conditions == NIL
					? psprintf("(%s)", text)
					: psprintf("(CASE WHEN %s THEN %s END)",
							   kluster_condition_text(RelationGetRelid(relation), conditions), text);
	return part;
}

/* Returns whether MySQL chooses the index by itself. Without it, it would lock all rows to find one by an expression. */
static bool
begin_parts(const KlusterModify *modify, KlusterArbiter *arbiter, Relation index)
{
	List *expressions = RelationGetIndexExpressions(index);
	bool is_plain = expressions == NIL && RelationGetIndexPredicate(index) == NIL &&
					kluster_has_comparable_columns(index);

	arbiter->info = BuildIndexInfo(index);
	arbiter->info->ii_PredicateState = ExecPrepareQual(arbiter->info->ii_Predicate, modify->estate);
	arbiter->parts = palloc(sizeof(KlusterArbiterPart) * index->rd_index->indnkeyatts);
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		arbiter->parts[i] = part_of(modify->relation, index, i, &expressions);
	if (is_plain)
		arbiter->columns = kluster_key_side(RelationGetRelid(modify->relation),
											index->rd_index->indkey.values, index->rd_index->indnkeyatts)
							   .columns;
	return is_plain;
}

KlusterArbiter *
kluster_begin_arbiter(const KlusterModify *modify, Oid index_oid)
{
	KlusterArbiter *arbiter = palloc0(sizeof(KlusterArbiter));
	Relation index = index_open(index_oid, AccessShareLock);
	KlusterEnforcer enforcer = kluster_enforcer(index);
	StringInfoData table;

	initStringInfo(&table);
	kluster_append_table(&table, modify->table);
	arbiter->index = kluster_remote_key_name(index);
	if (enforcer == KLUSTER_BY_COMPUTE_NODE)
		arbiter->check = kluster_begin_conflict_check(RelationGetRelid(modify->relation), index_oid);
	else if (enforcer == KLUSTER_BY_DIGEST)
	{
		arbiter->digest =
			kluster_begin_index_writer(kluster_index_column(index, KLUSTER_DIGEST), modify->estate);
		arbiter->columns = kluster_identifier(arbiter->index);
	}
	else if (!begin_parts(modify, arbiter, index))
		appendStringInfo(&table, " FORCE INDEX (%s)", kluster_identifier(arbiter->index));
	index_close(index, AccessShareLock);
	arbiter->table = table.data;
	initStringInfo(&arbiter->key);
	initStringInfo(&arbiter->values);
	return arbiter;
}

static void
append_value(StringInfo out, const KlusterArbiterPart *part, Datum value)
{
	StringInfoData literal;

	/* Keys are compared by their texts, and -0 equals 0. */
	if (part->codec->mapped.type == FLOAT8OID && DatumGetFloat8(value) == 0)
		value = Float8GetDatum(0);
	if (part->codec->mapped.type == FLOAT4OID && DatumGetFloat4(value) == 0)
		value = Float4GetDatum(0);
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
static bool
make_from_parts(KlusterModify *modify, KlusterArbiter *arbiter, TupleTableSlot *row)
{
	ExprContext *context = GetPerTupleExprContext(modify->estate);
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS];

	context->ecxt_scantuple = row;
	if (!ExecQual(arbiter->info->ii_PredicateState, context))
		return false;
	kluster_index_values(arbiter->info, row, modify->estate, values, nulls);
	for (int i = 0; i < arbiter->info->ii_NumIndexKeyAttrs; i++)
	{
		int start;

		if (nulls[i])
			return false;
		appendStringInfoChar(&arbiter->values, i == 0 ? '(' : ',');
		start = arbiter->values.len;
		append_value(&arbiter->values, &arbiter->parts[i], values[i]);
		appendStringInfo(&arbiter->key, "%s%s = %s", i == 0 ? " WHERE " : " AND ", arbiter->parts[i].text,
						 arbiter->values.data + start);
	}
	appendStringInfoChar(&arbiter->values, ')');
	return true;
}

static bool
make_from_digest(KlusterArbiter *arbiter, TupleTableSlot *row)
{
	appendStringInfoChar(&arbiter->values, '(');
	kluster_append_index_entry(&arbiter->values, arbiter->digest, row);
	appendStringInfoChar(&arbiter->values, ')');
	appendStringInfo(&arbiter->key, " WHERE %s = %s", arbiter->columns, arbiter->values.data);
	return strcmp(arbiter->values.data, "(NULL)") != 0;
}

static bool
make_from_search(KlusterModify *modify, KlusterArbiter *arbiter, TupleTableSlot *row)
{
	const char *found;

	kluster_before_change(modify);
	found = kluster_find_conflict(arbiter->check, row, " FOR UPDATE");
	/* The brackets keep it apart from the keys of stored rows, which are in the same set (changed_rows.h). */
	if (found != NULL)
		appendStringInfo(&arbiter->key, " WHERE (%s)", found);
	return found != NULL;
}

bool
kluster_make_key(KlusterModify *modify, KlusterArbiter *arbiter, TupleTableSlot *row)
{
	resetStringInfo(&arbiter->key);
	resetStringInfo(&arbiter->values);
	if (arbiter->check != NULL)
		return make_from_search(modify, arbiter, row);
	return arbiter->digest != NULL ? make_from_digest(arbiter, row) : make_from_parts(modify, arbiter, row);
}
