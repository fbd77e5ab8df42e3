/*
 * exclusion.c: exclusion constraints in the catalogs.
 */
#include "postgres.h"

#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "table/exclusion.h"
#include "types/type_map.h"

/* Equality of a type is what btree, hash indexes and merge joins call so. */
static bool
is_equality(Oid operator, Oid type)
{
	return op_mergejoinable(operator, type) || op_hashjoinable(operator, type);
}

bool
kluster_must_be_equal(Relation index, int position)
{
	AttrNumber column = index->rd_index->indkey.values[position];
	Oid *operators;
	Oid *functions;
	uint16 *strategies;
	Oid type;
	int32 modifier;
	Oid collation;
	KlusterType mapped;

	if (column == 0)
		return false;
	RelationGetExclusionInfo(index, &operators, &functions, &strategies);
	get_atttypetypmodcoll(index->rd_index->indrelid, column, &type, &modifier, &collation);
	collation = index->rd_indcollation[position];
	return is_equality(operators[position], getBaseType(type)) && kluster_type_of(type, modifier, &mapped) &&
		   kluster_has_equality(&mapped) &&
		   (!OidIsValid(collation) || get_collation_isdeterministic(collation));
}

bool
kluster_has_equal_columns(Relation index)
{
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (kluster_must_be_equal(index, i))
			return true;
	return false;
}
