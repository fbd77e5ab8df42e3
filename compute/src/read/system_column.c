/*
 * system_column.c: PostgreSQL's system columns, for tables on shards.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "catalog/heap.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/prep.h"
#include "parser/parse_coerce.h"
#include "parser/parsetree.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "read/system_column.h"
#include "table/options.h"
#include "table/part.h"

void
kluster_refuse_system_column(Oid relid, AttrNumber column)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("system column \"%s\" of sharded table \"%s\" cannot be used here",
						   NameStr(SystemAttributeDefinition(column)->attname), get_rel_name(relid)),
					column == SelfItemPointerAttributeNumber ? errhint("Use the primary key instead.") : 0,
					column == MinTransactionIdAttributeNumber
						? errhint("It can only be read, and compared with a value that was read.")
						: 0));
}

static bool
is_named(PlannerInfo *root, Index table, AttrNumber column)
{
	return bms_is_member(column - FirstLowInvalidHeapAttributeNumber, kluster_named_columns(root, table));
}

bool
kluster_names_ctid(PlannerInfo *root, Index table)
{
	return is_named(root, table, SelfItemPointerAttributeNumber);
}

KlusterCtidSpacing
kluster_ctid_spacing(Oid relid)
{
	const PartitionBoundSpec *bound =
		kluster_table(relid)->row_column != NULL && OidIsValid(kluster_table_of_part(relid))
			? kluster_bound_of(relid)
			: NULL;

	return bound == NULL ? (KlusterCtidSpacing){1, 0}
						 : (KlusterCtidSpacing){bound->modulus, bound->remainder};
}

/* The plan has the ctid of a table anyway if it changes or locks its rows (candidates.h). Returns the table that the query names, or 0. */
static Index
locked_table(const PlannerInfo *root, Index table)
{
	const PlanRowMark *mark = get_plan_rowmark(root->rowMarks, table);

	if (bms_is_member(table, root->all_result_relids))
		return root->parse->resultRelation;
	return mark != NULL && mark->strength != LCS_NONE ? mark->prti : 0;
}

static bool
reads_ctid(const Query *query, Index table)
{
	Bitmapset *used = NULL;
	ListCell *cell;

	foreach(cell, query->targetList)
		if (!lfirst_node(TargetEntry, cell)->resjunk || lfirst_node(TargetEntry, cell)->ressortgroupref != 0)
			pull_varattnos(lfirst(cell), table, &used);
	pull_varattnos((Node *) query->jointree, table, &used);
	return bms_is_member(SelfItemPointerAttributeNumber - FirstLowInvalidHeapAttributeNumber, used);
}

/* A view can name a column that the query does not read. A policy can read one that the query does not name. */
static Bitmapset *
read_columns(PlannerInfo *root, RelOptInfo *rel)
{
	Index locked = locked_table(root, rel->relid);
	Bitmapset *used = NULL;
	ListCell *cell;

	pull_varattnos((Node *) rel->reltarget->exprs, rel->relid, &used);
	used = bms_int_members(used, kluster_named_columns(root, rel->relid));
	if (locked != 0 && kluster_names_ctid(root, rel->relid) && !root->hasLateralRTEs &&
		!reads_ctid(root->parse, locked))
		used = bms_del_member(used, SelfItemPointerAttributeNumber - FirstLowInvalidHeapAttributeNumber);
	foreach(cell, rel->baserestrictinfo)
		pull_varattnos((Node *) lfirst_node(RestrictInfo, cell)->clause, rel->relid, &used);
	return used;
}

static bool
has_version(Node *node, void *context)
{
	if (node != NULL && IsA(node, Var))
		return ((Var *) node)->varattno == MinTransactionIdAttributeNumber;
	return expression_tree_walker(node, has_version, NULL);
}

bool
kluster_shows_version(const ForeignScan *plan)
{
	return plan->fsSystemCol && (has_version((Node *) plan->scan.plan.targetlist, NULL) ||
								 has_version((Node *) plan->scan.plan.qual, NULL));
}

static bool
is_about_transactions(Oid function, void *context)
{
	return function == F_AGE_XID || function == F_TXID_CURRENT || function == F_TXID_CURRENT_IF_ASSIGNED ||
		   function == F_PG_XACT_COMMIT_TIMESTAMP || function == F_PG_XACT_COMMIT_TIMESTAMP_ORIGIN ||
		   get_func_rettype(function) == XID8OID;
}

/* An xid has no order, so those who want one make a number of its text. */
typedef struct Casts
{
	bool from_xid;
	bool to_number;
} Casts;

static bool
needs_real_ids(Node *node, void *context)
{
	Casts *casts = context;

	if (node == NULL)
		return false;
	if (IsA(node, CoerceViaIO))
	{
		casts->from_xid |= exprType((Node *) ((CoerceViaIO *) node)->arg) == XIDOID;
		casts->to_number |= TypeCategory(exprType(node)) == TYPCATEGORY_NUMERIC;
	}
	if (check_functions_in_node(node, is_about_transactions, NULL) || (casts->from_xid && casts->to_number))
		return true;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, needs_real_ids, context, 0);
	return expression_tree_walker(node, needs_real_ids, context);
}

static bool
has_column(const PlannerInfo *root, Oid relid, AttrNumber column)
{
	const ListCell *cell;

	if (column != MinTransactionIdAttributeNumber)
		return column == TableOidAttributeNumber ||
			   (column == SelfItemPointerAttributeNumber && kluster_table(relid)->row_column != NULL);
	/* The subqueries of expressions have left their queries by now. */
	foreach(cell, root->glob->subroots)
		if (lfirst(cell) != NULL &&
			needs_real_ids((Node *) lfirst_node(PlannerInfo, cell)->parse, &(Casts){0}))
			return false;
	for (; root != NULL; root = root->parent_root)
		if (needs_real_ids((Node *) root->parse, &(Casts){0}))
			return false;
	return kluster_table(relid)->has_stamps;
}

void
kluster_check_system_columns(PlannerInfo *root, RelOptInfo *rel)
{
	Oid relid = planner_rt_fetch(rel->relid, root)->relid;
	const Bitmapset *read = read_columns(root, rel);

	for (AttrNumber column = FirstLowInvalidHeapAttributeNumber + 1; column < 0; column++)
		if (bms_is_member(column - FirstLowInvalidHeapAttributeNumber, read) &&
			!has_column(root, relid, column))
			kluster_refuse_system_column(relid, column);
}

/* In a finished plan, the columns of other tables have the special number OUTER_VAR. */
static bool
find_returned(Node *node, void *columns)
{
	if (node == NULL)
		return false;
	if (IsA(node, Var) && !IS_SPECIAL_VARNO(((Var *) node)->varno) && ((Var *) node)->varattno < 0)
		*(List **) columns = lappend_int(*(List **) columns, ((Var *) node)->varattno);
	return expression_tree_walker(node, find_returned, columns);
}

static List *
returned_system_columns(const ModifyTable *plan)
{
	List *columns = NIL;

	if (plan != NULL && plan->returningLists != NIL)
		(void) find_returned(linitial(plan->returningLists), &columns);
	return columns;
}

bool
kluster_returns_header(const ModifyTable *plan)
{
	const List *columns = returned_system_columns(plan);

	return list_member_int(columns, MaxTransactionIdAttributeNumber) ||
		   list_member_int(columns, MinTransactionIdAttributeNumber);
}

static bool
has_old_version(Node *node, void *context)
{
	if (node != NULL && IsA(node, Var))
		return KLUSTER_IS_OLD((Var *) node) && has_version(node, NULL);
	return expression_tree_walker(node, has_old_version, NULL);
}

void
kluster_check_returning(const ModifyTable *plan, Oid relid)
{
	ListCell *cell;

	if (plan != NULL &&
		(has_version((Node *) plan->onConflictSet, NULL) || has_version(plan->onConflictWhere, NULL) ||
		 (plan->operation == CMD_UPDATE && has_old_version((Node *) plan->returningLists, NULL))))
		kluster_refuse_system_column(relid, MinTransactionIdAttributeNumber);
	foreach(cell, returned_system_columns(plan))
		if (lfirst_int(cell) != TableOidAttributeNumber &&
			(lfirst_int(cell) != MinTransactionIdAttributeNumber || !kluster_table(relid)->has_stamps ||
			 needs_real_ids(linitial(plan->returningLists), &(Casts){0})) &&
			(lfirst_int(cell) != MaxTransactionIdAttributeNumber || plan->operation != CMD_INSERT))
			kluster_refuse_system_column(relid, (AttrNumber) lfirst_int(cell));
}

void
kluster_refuse_currtid(Oid function)
{
	if (function == F_CURRTID2)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("currtid2() is not supported on a compute node"),
						errhint("Find the row by its primary key.")));
}
