/*
 * ddl_exclusion.c: definitions of exclusion constraints.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/pg_operator.h"
#include "parser/parse_oper.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/regproc.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "base/relation_facts.h"
#include "definitions/keys/ddl_exclusion.h"
#include "definitions/keys/ddl_unique.h"
#include "definitions/tables/ddl_rows.h"
#include "definitions/tables/owner_query.h"

static void
prepare(IndexInfo *info)
{
	if (info->ii_ExclusionOps != NULL)
		return;
	info->ii_ExclusionOps = palloc0(sizeof(Oid) * info->ii_NumIndexKeyAttrs);
	info->ii_ExclusionProcs = palloc0(sizeof(Oid) * info->ii_NumIndexKeyAttrs);
	info->ii_ExclusionStrats = palloc0(sizeof(uint16) * info->ii_NumIndexKeyAttrs);
}

void
kluster_read_exclusion(List *name, Oid type, Oid class, IndexInfo *info, int position)
{
	Oid operator= compatible_oper_opid(name, type, type, false);
	Oid family = get_opclass_family(class);
	int strategy = get_op_opfamily_strategy(operator, family);

	if (get_commutator(operator) != operator)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("operator %s is not commutative", format_operator(operator)),
						errdetail("Only commutative operators can be used in exclusion constraints.")));
	if (strategy == 0)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("operator %s is not a member of the operator family of its index",
							   format_operator(operator)),
						errdetail("The exclusion operator must be related to the index operator class.")));
	prepare(info);
	info->ii_ExclusionOps[position] = operator;
	info->ii_ExclusionProcs[position] = get_opcode(operator);
	info->ii_ExclusionStrats[position] = (uint16) strategy;
}

IndexStmt *
kluster_index_for_exclusion(const Constraint *constraint)
{
	IndexStmt *index = makeNode(IndexStmt);
	ListCell *cell;

	index->idxname = constraint->conname;
	index->isconstraint = true;
	index->deferrable = constraint->deferrable;
	index->initdeferred = constraint->initdeferred;
	index->tableSpace = constraint->indexspace;
	index->options = constraint->options;
	index->accessMethod = constraint->access_method;
	index->whereClause = constraint->where_clause;
	foreach(cell, constraint->exclusions)
	{
		index->indexParams = lappend(index->indexParams, linitial(lfirst_node(List, cell)));
		index->excludeOpNames = lappend(index->excludeOpNames, lsecond(lfirst_node(List, cell)));
	}
	foreach(cell, constraint->including)
	{
		IndexElem *element = makeNode(IndexElem);

		element->name = strVal(lfirst(cell));
		index->indexIncludingParams = lappend(index->indexIncludingParams, element);
	}
	return index;
}

/* A column or expression of the index, without its operator class. */
static char *
part_text(Relation index, int position)
{
	Form_pg_index form = index->rd_index;
	int earlier = 0;
	bool is_null;
	Datum expressions = SysCacheGetAttr(INDEXRELID, index->rd_indextuple, Anum_pg_index_indexprs, &is_null);

	if (form->indkey.values[position] != 0)
		return pstrdup(quote_identifier(get_attname(form->indrelid, form->indkey.values[position], false)));
	for (int i = 0; i < position; i++)
		earlier += form->indkey.values[i] == 0;
	return kluster_expression_text(form->indrelid,
								   list_nth(stringToNode(TextDatumGetCString(expressions)), earlier));
}

char *
kluster_operator_text(Oid operator)
{
	HeapTuple tuple = SearchSysCache1(OPEROID, ObjectIdGetDatum(operator));
	Form_pg_operator form = (Form_pg_operator) GETSTRUCT(tuple);
	char *text = psprintf("OPERATOR(%s.%s)", quote_identifier(get_namespace_name(form->oprnamespace)),
						  NameStr(form->oprname));

	ReleaseSysCache(tuple);
	return text;
}

char *
kluster_collation_text(Oid collation)
{
	return OidIsValid(collation) ? psprintf(" COLLATE %s", generate_collation_name(collation)) : "";
}

static char *
condition_text(Relation index)
{
	bool is_null;
	Datum condition = SysCacheGetAttr(INDEXRELID, index->rd_indextuple, Anum_pg_index_indpred, &is_null);

	return is_null ? "true"
				   : kluster_expression_text(index->rd_index->indrelid,
											 stringToNode(TextDatumGetCString(condition)));
}

char *
kluster_numbered_rows_text(Relation index)
{
	StringInfoData rows;

	initStringInfo(&rows);
	appendStringInfoString(&rows, "WITH numbered AS (SELECT row_number() OVER () AS n, r.* FROM (SELECT ");
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		appendStringInfo(&rows, "%s%s AS v%d", i == 0 ? "" : ", ", part_text(index, i), i);
	appendStringInfo(&rows, " FROM %s%s WHERE %s",
					 get_rel_relkind(index->rd_index->indrelid) == RELKIND_PARTITIONED_TABLE ? "" : "ONLY ",
					 kluster_quoted_name(index->rd_index->indrelid), condition_text(index));
	return rows.data;
}

/* Numbers the rows, and compares each with all later ones. */
void
kluster_check_exclusion(Oid relid, Oid index_oid, LOCKMODE mode)
{
	Relation relation = table_open(relid, AccessShareLock);
	Relation index = index_open(index_oid, AccessShareLock);
	StringInfoData search;
	Oid *operators;
	Oid *functions;
	uint16 *strategies;

	RelationGetExclusionInfo(index, &operators, &functions, &strategies);
	initStringInfo(&search);
	appendStringInfoString(&search, ") r) SELECT 1 FROM numbered a JOIN numbered b ON a.n < b.n");
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		appendStringInfo(&search, " AND a.v%d %s b.v%d%s", i, kluster_operator_text(operators[i]), i,
						 kluster_collation_text(index->rd_indcollation[i]));
	appendStringInfoString(&search, " LIMIT 1");
	if (relation->rd_rel->relkind == RELKIND_PARTITIONED_TABLE
			? kluster_find_in_partitions(relid,
										 psprintf("%s%s", kluster_numbered_rows_text(index), search.data),
										 mode, NULL)
			: kluster_finds_rows(relid, kluster_numbered_rows_text(index), search.data))
		ereport(ERROR,
				(errcode(ERRCODE_EXCLUSION_VIOLATION),
				 errmsg("could not create exclusion constraint \"%s\"", RelationGetRelationName(index)),
				 errdetail("Rows of the table conflict with each other."),
				 errtableconstraint(relation, RelationGetRelationName(index))));
	index_close(index, AccessShareLock);
	table_close(relation, AccessShareLock);
}
