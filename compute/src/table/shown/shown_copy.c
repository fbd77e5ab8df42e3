/*
 * shown_copy.c: hides the copies of foreign keys and triggers that exist only for the parts of a distributed table.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "utils/fmgroids.h"
#include "utils/typcache.h"

#include "table/shown/shown_copy.h"

bool
kluster_has_copies_for_parts(const RangeTblEntry *entry)
{
	return entry->rtekind == RTE_RELATION &&
		   (entry->relid == ConstraintRelationId || entry->relid == TriggerRelationId);
}

static Expr *
oid_column(int source, AttrNumber number)
{
	return (Expr *) makeVar(source, number, OIDOID, -1, InvalidOid, 0);
}

/* An operator, so that the planner knows how few rows are hidden. */
static Expr *
is_zero(Expr *column)
{
	return make_opclause(lookup_type_cache(OIDOID, TYPECACHE_EQ_OPR)->eq_opr, BOOLOID, false, column,
						 (Expr *) makeConst(OIDOID, -1, InvalidOid, sizeof(Oid), ObjectIdGetDatum(InvalidOid),
											false, true),
						 InvalidOid, InvalidOid);
}

static Expr *
is_listed(Expr *table, const KlusterListWish *wish, Oid function)
{
	Const *ordinary = makeConst(CHAROID, -1, InvalidOid, 1, CharGetDatum(RELKIND_RELATION), false, true);
	FuncExpr *kind = makeFuncExpr(function, CHAROID, list_make2(table, ordinary), InvalidOid, InvalidOid,
								  COERCE_EXPLICIT_CALL);
	FuncExpr *is_no_part = makeFuncExpr(F_CHAREQ, BOOLOID, list_make2(kind, ordinary), InvalidOid, InvalidOid,
										COERCE_EXPLICIT_CALL);

	return make_orclause(list_make2(is_no_part, kluster_wishes_part_with_oid(wish, table)));
}

static Expr *
shows_constraint(int source, const KlusterListWish *wish, Oid function)
{
	Expr *referenced = oid_column(source, Anum_pg_constraint_confrelid);
	Expr *has_listed_tables =
		make_andclause(list_make2(is_listed(oid_column(source, Anum_pg_constraint_conrelid), wish, function),
								  is_listed(referenced, wish, function)));

	return make_orclause(list_make3(is_zero(oid_column(source, Anum_pg_constraint_conparentid)),
									is_zero(referenced), has_listed_tables));
}

static Expr *
shows_trigger(int source, const KlusterListWish *wish, Oid function)
{
	return make_orclause(list_make2(is_zero(oid_column(source, Anum_pg_trigger_tgparentid)),
									is_listed(oid_column(source, Anum_pg_trigger_tgrelid), wish, function)));
}

void
kluster_hide_copies_for_parts(Query *query, const KlusterListWish *wish, Oid function)
{
	ListCell *cell;

	foreach(cell, query->commandType == CMD_SELECT && !wish->all_parts ? query->rtable : NIL)
	{
		RangeTblEntry *entry = lfirst_node(RangeTblEntry, cell);
		int source = foreach_current_index(cell) + 1;

		/* Unlike a condition in WHERE, these apply before outer joins. */
		if (kluster_has_copies_for_parts(entry))
			entry->securityQuals =
				lappend(entry->securityQuals, entry->relid == TriggerRelationId
												  ? shows_trigger(source, wish, function)
												  : shows_constraint(source, wish, function));
	}
}
