/*
 * whole_oid.c: tableoid in the definition of a distributed table.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/parsetree.h"
#include "rewrite/rewriteManip.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "table/part.h"
#include "table/shown/whole_oid.h"

/* In the stored text of an expression. Every write looks for it, and parsing would take longer. */
#define TABLE_OID ":varattno -6 "
StaticAssertDecl(TableOidAttributeNumber == -6, "TABLE_OID has this number");

static Expr *
oid_value(Oid value)
{
	return (Expr *) makeConst(OIDOID, -1, InvalidOid, sizeof(Oid), ObjectIdGetDatum(value), false, true);
}

CaseExpr *
kluster_whole_oid_choice(Var *column, Oid relid)
{
	CaseExpr *choice = makeNode(CaseExpr);
	ListCell *cell;

	choice->casetype = OIDOID;
	choice->defresult = (Expr *) copyObject(column);
	foreach(cell, find_all_inheritors(relid, NoLock, NULL))
	{
		Oid table = kluster_table_of_part(lfirst_oid(cell));
		CaseWhen *when;

		if (!OidIsValid(table))
			continue;
		when = makeNode(CaseWhen);
		when->expr = (Expr *) makeFuncExpr(F_OIDEQ, BOOLOID,
										   list_make2(copyObject(column), oid_value(lfirst_oid(cell))),
										   InvalidOid, InvalidOid, COERCE_EXPLICIT_CALL);
		when->result = oid_value(table);
		choice->args = lappend(choice->args, when);
	}
	return choice->args == NIL ? NULL : choice;
}

static Node *
replace_column(Var *column, replace_rte_variables_context *context)
{
	CaseExpr *choice = column->varattno == TableOidAttributeNumber
						   ? kluster_whole_oid_choice(column, *(Oid *) context->callback_arg)
						   : NULL;

	return choice != NULL ? (Node *) choice : (Node *) copyObject(column);
}

static Node *
replace_in(Node *expression, int source, Oid relid)
{
	return replace_rte_variables(expression, source, 0, replace_column, &relid, NULL);
}

Expr *
kluster_with_whole_oid(Expr *expression, Oid relid)
{
	return (Expr *) replace_in((Node *) expression, 1, relid);
}

void
kluster_give_policies_whole_oids(Query *query)
{
	ListCell *cell;

	foreach(cell, query->rtable)
	{
		RangeTblEntry *entry = lfirst(cell);

		if (entry->relkind == RELKIND_PARTITIONED_TABLE)
			entry->securityQuals = (List *) replace_in((Node *) entry->securityQuals,
													   foreach_current_index(cell) + 1, entry->relid);
	}
	foreach(cell, query->withCheckOptions)
	{
		WithCheckOption *check = lfirst(cell);

		if (check->kind != WCO_VIEW_CHECK && check->kind != KLUSTER_VIEW_CONFLICT_CHECK)
			check->qual = replace_in(check->qual, query->resultRelation,
									 rt_fetch(query->resultRelation, query->rtable)->relid);
	}
}

void
kluster_give_triggers_whole_oids(TriggerDesc *triggers, Oid relid)
{
	for (int i = 0; triggers != NULL && i < triggers->numtriggers; i++)
	{
		Trigger *trigger = &triggers->triggers[i];

		if (trigger->tgqual != NULL && strstr(trigger->tgqual, TABLE_OID) != NULL)
			trigger->tgqual =
				nodeToString(replace_in(replace_in(stringToNode(trigger->tgqual), PRS2_OLD_VARNO, relid),
										PRS2_NEW_VARNO, relid));
	}
}

Oid
kluster_whole_oid_for(Relation relation)
{
	const TupleConstr *rules = RelationGetDescr(relation)->constr;
	bool is_read = false;

	if (rules == NULL || !relation->rd_rel->relispartition)
		return InvalidOid;
	for (int i = 0; i < rules->num_check; i++)
		is_read |= strstr(rules->check[i].ccbin, TABLE_OID) != NULL;
	for (int i = 0; rules->has_generated_stored && i < rules->num_defval; i++)
		is_read |= strstr(rules->defval[i].adbin, TABLE_OID) != NULL;
	return is_read ? kluster_table_of_part(RelationGetRelid(relation)) : InvalidOid;
}
