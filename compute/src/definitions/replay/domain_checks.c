/*
 * domain_checks.c: suspends the checks of domains (see domain_checks.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/namespace.h"
#include "catalog/pg_constraint.h"
#include "nodes/makefuncs.h"
#include "utils/builtins.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "definitions/replay/domain_checks.h"

typedef struct Check
{
	Oid constraint;
	char *expression;
} Check;

/* Swaps the expression with that of the catalog. */
static void
swap(Check *check)
{
	Relation catalog = table_open(ConstraintRelationId, RowExclusiveLock);
	HeapTuple row = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(check->constraint));
	int column = Anum_pg_constraint_conbin;
	Datum value = CStringGetTextDatum(check->expression);
	bool is_null;

	if (!HeapTupleIsValid(row))
		elog(ERROR, "the suspended check %u of a domain was dropped", check->constraint);
	check->expression = TextDatumGetCString(SysCacheGetAttr(CONSTROID, row, column, &is_null));
	CatalogTupleUpdate(catalog, &row->t_self,
					   heap_modify_tuple_by_cols(row, RelationGetDescr(catalog), 1, &column, &value,
												 &is_null));
	table_close(catalog, RowExclusiveLock);
}

static void
swap_all(const List *checks)
{
	const ListCell *cell;

	foreach(cell, checks)
		swap(lfirst(cell));
	CommandCounterIncrement();
}

List *
kluster_suspend_domain_checks(void)
{
	Relation catalog = table_open(ConstraintRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *checks = NIL;
	HeapTuple row;

	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Form_pg_constraint constraint = (Form_pg_constraint) GETSTRUCT(row);
		Check *check;

		if (constraint->contypid < FirstNormalObjectId || constraint->contype != CONSTRAINT_CHECK ||
			isAnyTempNamespace(constraint->connamespace))
			continue;
		check = palloc(sizeof(Check));
		*check = (Check){constraint->oid, nodeToString(makeBoolConst(true, false))};
		checks = lappend(checks, check);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	swap_all(checks);
	return checks;
}

void
kluster_resume_domain_checks(const List *suspended)
{
	swap_all(suspended);
}
