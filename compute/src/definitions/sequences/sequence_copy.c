/*
 * sequence_copy.c: COPY FROM into a table with identity columns.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/namespace.h"
#include "commands/copy.h"
#include "commands/copyfrom_internal.h"
#include "optimizer/optimizer.h"
#include "parser/parse_coerce.h"
#include "parser/parse_collate.h"
#include "parser/parse_expr.h"
#include "tcop/utility.h"
#include "utils/lsyscache.h"
#include "utils/rls.h"

#include "base/compat.h"
#include "definitions/sequences/sequence_copy.h"
#include "definitions/sequences/sequence_support.h"

bool
kluster_copies_identities(const CopyStmt *statement)
{
	Oid relid =
		statement->is_from ? RangeVarGetRelid(statement->relation, RowExclusiveLock, true) : InvalidOid;
	Relation relation;
	bool found = false;

	if (!OidIsValid(relid) || get_rel_persistence(relid) == RELPERSISTENCE_TEMP ||
		(get_rel_relkind(relid) != RELKIND_FOREIGN_TABLE &&
		 get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE))
		return false;
	relation = table_open(relid, NoLock);
	for (int i = 0; i < RelationGetDescr(relation)->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), i);

		found = found || (column->attidentity != '\0' && !column->attisdropped);
	}
	table_close(relation, NoLock);
	return found;
}

/* Only superusers get here with a file or a program (server_access.h). */
static void
check_allowed(ParseState *state, ParseNamespaceItem *table, Relation relation, List *names)
{
	Bitmapset *columns = NULL;
	ListCell *cell;

	foreach(cell, CopyGetAttnums(RelationGetDescr(relation), relation, names))
		columns = bms_add_member(columns, lfirst_int(cell) - FirstLowInvalidHeapAttributeNumber);
	kluster_check_insert(state, table, columns);
	if (check_enable_rls(RelationGetRelid(relation), InvalidOid, false) == RLS_ENABLED)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("COPY FROM not supported with row-level security"),
						errhint("Use INSERT statements instead.")));
	PreventCommandIfReadOnly("COPY FROM");
	PreventCommandIfParallelMode("COPY FROM");
}

/* Generated columns have no value yet when the condition is checked. */
static void
refuse_generated_columns(Relation relation, Node *condition)
{
	Bitmapset *used = NULL;

	pull_varattnos(condition, 1, &used);
	for (int i = 0; i < RelationGetDescr(relation)->natts; i++)
		if (TupleDescAttr(RelationGetDescr(relation), i)->attgenerated != '\0' &&
			(bms_is_member(i + 1 - FirstLowInvalidHeapAttributeNumber, used) ||
			 bms_is_member(0 - FirstLowInvalidHeapAttributeNumber, used)))
			ereport(ERROR, (errcode(ERRCODE_INVALID_COLUMN_REFERENCE),
							errmsg("generated columns are not supported in COPY FROM WHERE conditions")));
}

/* The analysed WHERE, as the list that COPY expects; NULL without one. */
static Node *
condition_of(ParseState *state, ParseNamespaceItem *table, Relation relation, Node *where)
{
	Node *condition;

	if (where == NULL)
		return NULL;
	addNSItemToQuery(state, table, false, true, true);
	condition =
		coerce_to_boolean(state, transformExpr(state, copyObject(where), EXPR_KIND_COPY_WHERE), "WHERE");
	assign_expr_collations(state, condition);
	refuse_generated_columns(relation, condition);
	return (Node *) list_make1(expression_planner((Expr *) condition));
}

static void
replace_identities(CopyFromState copy)
{
	for (int i = 0; i < kluster_copy_default_count(copy->rel, copy->num_defaults); i++)
		if (copy->defexprs[i] != NULL && IsA(copy->defexprs[i]->expr, NextValueExpr))
			copy->defexprs[i] =
				ExecInitExpr(kluster_identity_call(castNode(NextValueExpr, copy->defexprs[i]->expr)), NULL);
}

uint64
kluster_copy_with_identities(const CopyStmt *statement, const char *source)
{
	ParseState *state = make_parsestate(NULL);
	Relation relation = table_openrv(statement->relation, RowExclusiveLock);
	ParseNamespaceItem *table =
		addRangeTableEntryForRelation(state, relation, RowExclusiveLock, NULL, false, false);
	CopyFromState copy;
	uint64 rows;

	state->p_sourcetext = source;
	check_allowed(state, table, relation, statement->attlist);
	copy = BeginCopyFrom(state, relation, condition_of(state, table, relation, statement->whereClause),
						 statement->filename, statement->is_program, NULL, statement->attlist,
						 statement->options);
	replace_identities(copy);
	rows = CopyFrom(copy);
	EndCopyFrom(copy);
	table_close(relation, NoLock);
	free_parsestate(state);
	return rows;
}
