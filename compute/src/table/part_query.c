/*
 * part_query.c: queries that name a distributed table with ONLY, or one of its parts.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/plancat.h"
#include "parser/parsetree.h"
#include "rewrite/rowsecurity.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/rls.h"

#include "base/compat.h"
#include "table/part.h"
#include "table/part_query.h"
#include "table/shown/whole_oid.h"

static bool
remove_only(RangeTblEntry *entry)
{
	if (entry->inh || entry->rtekind != RTE_RELATION || entry->relkind != RELKIND_PARTITIONED_TABLE)
		return false;
	entry->inh = kluster_is_distributed(entry->relid);
	return entry->inh;
}

typedef struct Nesting
{
	const Query *query;
	const struct Nesting *outer;
} Nesting;

static bool
depends_on_rows(Node *node, void *unused)
{
	if (node == NULL)
		return false;
	if (IsA(node, Param))
		return castNode(Param, node)->paramkind != PARAM_EXTERN;
	return IsA(node, Var) || IsA(node, SubLink) || expression_tree_walker(node, depends_on_rows, unused);
}

static List *
operands_of(Node *comparison)
{
	return IsA(comparison, OpExpr) ? castNode(OpExpr, comparison)->args
								   : castNode(ScalarArrayOpExpr, comparison)->args;
}

/* InvalidOid for any other expression. */
static Oid
table_of_tableoid(const Node *expression, const Nesting *nesting)
{
	const Var *column = (const Var *) expression;
	const RangeTblEntry *entry;

	if (expression != NULL && IsA(expression, RelabelType))
		return table_of_tableoid((Node *) ((const RelabelType *) expression)->arg, nesting);
	if (expression == NULL || !IsA(expression, Var))
		return InvalidOid;
	for (Index level = 0; level < column->varlevelsup && nesting != NULL; level++)
		nesting = nesting->outer;
	if (nesting == NULL || column->varno < 1 || column->varno > list_length(nesting->query->rtable))
		return InvalidOid;
	entry = rt_fetch(column->varno, nesting->query->rtable);
	if (entry->rtekind != RTE_RELATION)
		return table_of_tableoid(kluster_grouped_expression(entry, column->varattno), nesting);
	return column->varattno == TableOidAttributeNumber ? entry->relid : InvalidOid;
}

/*
 * In a comparison with the OID of a distributed table, tableoid is this OID for all its parts:
 * CASE WHEN tableoid = <part> AND <the other side has its table> THEN <table> ... ELSE tableoid END
 */
static void
cover_parts(Node *comparison, Oid function, int side, const Nesting *nesting)
{
	List *operands = operands_of(comparison);
	Var *column;
	Node *other;
	Oid relid;
	CaseExpr *choice;
	ListCell *cell;

	if (function != F_OIDEQ && function != F_OIDNE)
		return;
	column = list_nth(operands, side);
	other = list_nth(operands, 1 - side);
	while (IsA(column, RelabelType))
		column = (Var *) ((RelabelType *) column)->arg;
	relid = table_of_tableoid((Node *) column, nesting);
	if (!OidIsValid(relid) || depends_on_rows(other, NULL) || contain_volatile_functions(other) ||
		expression_returns_set(other))
		return;
	choice = kluster_whole_oid_choice(column, relid);
	if (choice == NULL)
		return;
	foreach(cell, choice->args)
	{
		CaseWhen *when = lfirst(cell);
		Expr *of_table = (Expr *) copyObject(comparison);

		lfirst(list_nth_cell(operands_of((Node *) of_table), side)) = copyObject(when->result);
		when->expr =
			make_andclause(list_make2(when->expr, function == F_OIDEQ ? of_table : make_notclause(of_table)));
	}
	lfirst(list_nth_cell(operands, side)) = choice;
}

/* Not all entries: those for EXCLUDED and for the target of an INSERT must not get children. */
static bool
visit(Node *node, void *around)
{
	Query *query = (Query *) node;
	Nesting inner = {query, around};

	if (node == NULL)
		return false;
	for (int side = 0; IsA(node, OpExpr) && side < 2; side++)
		cover_parts(node, castNode(OpExpr, node)->opfuncid, side, around);
	if (IsA(node, ScalarArrayOpExpr))
		cover_parts(node, castNode(ScalarArrayOpExpr, node)->opfuncid, 0, around);
	if (IsA(node, RangeTblRef))
		(void) remove_only(rt_fetch(((RangeTblRef *) node)->rtindex, ((Nesting *) around)->query->rtable));
	if (!IsA(node, Query))
		return expression_tree_walker(node, visit, around);
	kluster_give_policies_whole_oids(query);
	if (query->commandType == CMD_MERGE)
	{
		RangeTblEntry *target = rt_fetch(query->resultRelation, query->rtable);

		/* The parser has taken a sharded table for an ordinary one (write/merge/merge_target.h). */
		if (target->relkind == RELKIND_RELATION)
			target->relkind = get_rel_relkind(target->relid);
		(void) remove_only(target);
	}
	return query_tree_walker(query, visit, &inner, 0);
}

void
kluster_read_whole_tables(Query *query)
{
	(void) visit((Node *) query, NULL);
}

bool
kluster_open_whole_table(PlannerInfo *root, RelOptInfo *rel)
{
	RangeTblEntry *entry = planner_rt_fetch(rel->relid, root);

	if (!remove_only(entry))
		return false;
	get_relation_info(root, entry->relid, true, rel);
	return true;
}

static Bitmapset *
columns_in_table(const Bitmapset *columns, Oid part, Oid table)
{
	Bitmapset *found = NULL;

	for (int bit = -1; (bit = bms_next_member(columns, bit)) >= 0;)
	{
		AttrNumber number = (AttrNumber) (bit + FirstLowInvalidHeapAttributeNumber);

		if (number > 0)
			number = get_attnum(table, get_attname(part, number, false));
		found = bms_add_member(found, number - FirstLowInvalidHeapAttributeNumber);
	}
	return found;
}

static bool
shows_no_rows(Oid relid, Oid user)
{
	Relation part = table_open(relid, AccessShareLock);
	bool has_policies = part->rd_rsdesc != NULL && part->rd_rsdesc->policies != NIL;

	table_close(part, AccessShareLock);
	return !has_policies && check_enable_rls(relid, user, true) == RLS_ENABLED;
}

/* The privileges for the statements that fire a statement trigger or a rule of the table. */
static AclMode
watched_changes(Oid relid)
{
	Relation table = table_open(relid, AccessShareLock);
	AclMode changes = ACL_NO_RIGHTS;

	for (int i = 0; table->trigdesc != NULL && i < table->trigdesc->numtriggers; i++)
	{
		int16 type = table->trigdesc->triggers[i].tgtype;

		if (!TRIGGER_FOR_ROW(type) && table->trigdesc->triggers[i].tgenabled != TRIGGER_DISABLED)
			changes |=
				(TRIGGER_FOR_INSERT(type) ? ACL_INSERT : 0) | (TRIGGER_FOR_UPDATE(type) ? ACL_UPDATE : 0) |
				(TRIGGER_FOR_DELETE(type) ? ACL_DELETE : 0) | (TRIGGER_FOR_TRUNCATE(type) ? ACL_TRUNCATE : 0);
	}
	for (int i = 0; table->rd_rules != NULL && i < table->rd_rules->numLocks; i++)
	{
		CmdType event = table->rd_rules->rules[i]->event;

		changes |= event == CMD_INSERT ? ACL_INSERT : event == CMD_UPDATE ? ACL_UPDATE : ACL_DELETE;
	}
	table_close(table, AccessShareLock);
	return changes;
}

void
kluster_check_change_of_part(Oid table, AclMode changes, Oid user)
{
	if (changes != ACL_NO_RIGHTS && !object_ownercheck(RelationRelationId, table, user) &&
		(watched_changes(table) & changes) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied for a partition of table %s", get_rel_name(table)),
				 errdetail("The statement would get around a statement trigger or a rule of the table."),
				 errhint("Name the table in the statement.")));
}

static bool
permits(const KlusterPermission *part, Oid table, bool raises)
{
	KlusterPermission whole = *part;

	whole.relid = table;
	whole.selectedCols = columns_in_table(part->selectedCols, part->relid, table);
	whole.insertedCols = columns_in_table(part->insertedCols, part->relid, table);
	whole.updatedCols = columns_in_table(part->updatedCols, part->relid, table);
	if (!kluster_has_permission(&whole, raises))
		return false;
	/* FOR UPDATE needs the privilege too, but has no columns. */
	if (raises)
		kluster_check_change_of_part(table,
									 part->requiredPerms &
										 (ACL_INSERT | ACL_DELETE |
										  (bms_is_empty(part->updatedCols) ? 0 : ACL_UPDATE)),
									 OidIsValid(part->checkAsUser) ? part->checkAsUser : GetUserId());
	if (check_enable_rls(table, part->checkAsUser, true) != RLS_ENABLED ||
		shows_no_rows(part->relid, part->checkAsUser))
		return true;
	if (raises)
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("permission denied for partition %s", get_rel_name(part->relid)),
						errdetail("It is a part of table \"%s\", which has row level security.",
								  get_rel_name(table))));
	return false;
}

bool
kluster_permits_parts(const List *permissions, bool raises)
{
	const ListCell *cell;

	/* Constraints are checked as the owner of each part. */
	foreach(cell, InNoForceRLSOperation() ? NIL : permissions)
	{
		const KlusterPermission *permission = lfirst(cell);
		Oid table = permission->requiredPerms == 0 ? InvalidOid : kluster_table_of_part(permission->relid);

		if (OidIsValid(table) && !permits(permission, table, raises))
			return false;
	}
	return true;
}
