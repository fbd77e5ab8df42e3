/*
 * index_values.c: the values of a row in a unique index.
 */
#include "postgres.h"

#include "catalog/index.h"
#include "executor/executor.h"
#include "nodes/nodeFuncs.h"
#include "utils/rel.h"

#include "index/index_values.h"

void
kluster_index_values(IndexInfo *info, TupleTableSlot *row, EState *estate, Datum *values, bool *nulls)
{
	GetPerTupleExprContext(estate)->ecxt_scantuple = row;
	FormIndexDatum(info, row, estate, values, nulls);
}

void
kluster_values_for_error(Relation index, TupleTableSlot *row, Datum *values, bool *nulls)
{
	/* Not released, because the error ends the statement. */
	kluster_index_values(BuildIndexInfo(index), row, CreateExecutorState(), values, nulls);
}

void
kluster_index_value_type(Relation relation, Relation index, int position, Oid *type, int32 *modifier)
{
	AttrNumber column = index->rd_index->indkey.values[position];
	int before = 0;
	Node *expression;

	if (column != 0)
	{
		*type = TupleDescAttr(RelationGetDescr(relation), column - 1)->atttypid;
		*modifier = TupleDescAttr(RelationGetDescr(relation), column - 1)->atttypmod;
		return;
	}
	for (int i = 0; i < position; i++)
		if (index->rd_index->indkey.values[i] == 0)
			before++;
	expression = list_nth(RelationGetIndexExpressions(index), before);
	*type = exprType(expression);
	*modifier = exprTypmod(expression);
}
