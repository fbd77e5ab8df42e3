/*
 * whole_oid.h: in the checks, generated columns, policies and conditions of triggers of a distributed table, tableoid is the table and not its part.
 *
 * Otherwise a change of the distribution would change which rows are valid or visible.
 */
#ifndef KLUSTER_WHOLE_OID_H
#define KLUSTER_WHOLE_OID_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "utils/relcache.h"
#include "utils/reltrigger.h"

/* CASE WHEN tableoid = <part> THEN <its table> ... ELSE tableoid END, for the parts in and below `relid`; NULL if there are none. */
extern CaseExpr *kluster_whole_oid_choice(Var *column, Oid relid);

/* For an expression of the catalogs about the rows of `relid`. */
extern Expr *kluster_with_whole_oid(Expr *expression, Oid relid);

/* For the policies of the tables of this query, without those of its subqueries. */
extern void kluster_give_policies_whole_oids(Query *query);

/* The table of a part whose checks or generated columns read tableoid; otherwise InvalidOid. */
extern Oid kluster_whole_oid_for(Relation relation);

/* For the conditions in a statement's copy of the triggers of a table; may be NULL. */
extern void kluster_give_triggers_whole_oids(TriggerDesc *triggers, Oid relid);

#endif
