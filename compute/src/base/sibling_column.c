/*
 * sibling_column.c: since PostgreSQL 16 a column lists the outer joins above it, so it is copied and not made anew.
 */
#include "postgres.h"

#include "catalog/pg_type.h"

#include "base/sibling_column.h"

Var *
kluster_sibling_oid(const Var *column, AttrNumber number)
{
	Var *sibling = copyObjectImpl(column);

	sibling->varnosyn = sibling->varno;
	sibling->varattno = sibling->varattnosyn = number;
	sibling->vartype = OIDOID;
	sibling->vartypmod = -1;
	sibling->varcollid = InvalidOid;
	return sibling;
}
