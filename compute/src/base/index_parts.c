/*
 * index_parts.c: the expressions and the condition of an index.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_index.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/elevation.h"
#include "base/index_parts.h"

static List *
read_as_owner(Relation index, AttrNumber column, List *(*read)(Relation index))
{
	KlusterElevation owner;
	List *parts;

	if (heap_attisnull(index->rd_indextuple, column, NULL))
		return NIL;
	owner = kluster_act_as(index->rd_rel->relowner);
	parts = read(index);
	kluster_end_elevation(&owner);
	return parts;
}

List *
kluster_index_expressions(Relation index)
{
	return read_as_owner(index, Anum_pg_index_indexprs, RelationGetIndexExpressions);
}

List *
kluster_index_predicate(Relation index)
{
	return read_as_owner(index, Anum_pg_index_indpred, RelationGetIndexPredicate);
}

bool
kluster_is_unconcerned_index(Oid index)
{
	HeapTuple row = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(index));
	Form_pg_index form;
	bool is;

	if (!HeapTupleIsValid(row))
		return false;
	form = (Form_pg_index) GETSTRUCT(row);
	is = !form->indisunique && !form->indisexclusion && form->indimmediate &&
		 heap_attisnull(row, Anum_pg_index_indpred, NULL);
	for (int i = 0; is && i < form->indnkeyatts; i++)
		is = form->indkey.values[i] != 0;
	ReleaseSysCache(row);
	return is;
}
