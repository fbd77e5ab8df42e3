/*
 * index_definition.c: all that is needed to compute the entries of an index.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_am.h"
#include "catalog/pg_index.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/index_parts.h"
#include "index/index_codec.h"
#include "index/index_definition.h"

static Expr *
column_of(TupleDesc row, AttrNumber number)
{
	Form_pg_attribute column = TupleDescAttr(row, number - 1);

	return (Expr *) makeVar(1, number, column->atttypid, column->atttypmod, column->attcollation, 0);
}

static Bitmapset *
sources_of(const KlusterIndexDefinition *definition, TupleDesc row)
{
	Bitmapset *used = NULL;
	Bitmapset *sources = NULL;

	pull_varattnos((Node *) definition->predicate, 1, &used);
	for (int i = 0; i < definition->count; i++)
		pull_varattnos((Node *) definition->parts[i].value, 1, &used);
	for (int number = 1; number <= row->natts; number++)
		if (!TupleDescAttr(row, number - 1)->attisdropped &&
			(bms_is_member(number - FirstLowInvalidHeapAttributeNumber, used) ||
			 bms_is_member(InvalidAttrNumber - FirstLowInvalidHeapAttributeNumber, used)))
			sources = bms_add_member(sources, number);
	return sources;
}

KlusterIndexDefinition *
kluster_index_definition(Relation index)
{
	KlusterIndexDefinition *definition = palloc0(sizeof(KlusterIndexDefinition));
	Relation table = table_open(index->rd_index->indrelid, NoLock);
	List *expressions = kluster_index_expressions(index);
	int next = 0;

	definition->method = index->rd_rel->relam;
	definition->count = index->rd_index->indnkeyatts;
	definition->parts = palloc0(sizeof(KlusterIndexPart) * definition->count);
	definition->predicate = kluster_index_predicate(index);
	definition->nulls_not_distinct = index->rd_index->indnullsnotdistinct;
	for (int i = 0; i < definition->count; i++)
	{
		KlusterIndexPart *part = &definition->parts[i];
		AttrNumber number = index->rd_index->indkey.values[i];

		part->value =
			number == 0 ? list_nth(expressions, next++) : column_of(RelationGetDescr(table), number);
		part->type = exprType((Node *) part->value);
		part->modifier = exprTypmod((Node *) part->value);
		part->collation = index->rd_indcollation[i];
		part->class = get_index_column_opclass(RelationGetRelid(index), i + 1);
		part->family = index->rd_opfamily[i];
		part->class_type = index->rd_opcintype[i];
		part->is_descending = (index->rd_indoption[i] & INDOPTION_DESC) != 0;
		part->has_nulls_first = (index->rd_indoption[i] & INDOPTION_NULLS_FIRST) != 0;
	}
	if (definition->method == GIN_AM_OID || definition->method == GIST_AM_OID)
		definition->term_indexes = kluster_count_term_indexes(table);
	definition->sources = sources_of(definition, RelationGetDescr(table));
	table_close(table, NoLock);
	return definition;
}
