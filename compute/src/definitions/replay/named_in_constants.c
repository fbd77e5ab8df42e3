/*
 * named_in_constants.c: finds the objects that constants name (see named_in_constants.h).
 */
#include "postgres.h"

#include "catalog/pg_aggregate.h"
#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_ts_config.h"
#include "catalog/pg_ts_dict.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/multirangetypes.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "base/stored_expressions.h"
#include "definitions/replay/named_in_constants.h"

static void search_value(List **found, Oid type, Datum value);

static Oid
catalog_for(Oid type)
{
	switch (type)
	{
		case REGCLASSOID:
			return RelationRelationId;
		case REGTYPEOID:
			return TypeRelationId;
		case REGPROCOID:
		case REGPROCEDUREOID:
			return ProcedureRelationId;
		case REGOPEROID:
		case REGOPERATOROID:
			return OperatorRelationId;
		case REGCOLLATIONOID:
			return CollationRelationId;
		case REGCONFIGOID:
			return TSConfigRelationId;
		case REGDICTIONARYOID:
			return TSDictionaryRelationId;
		case REGNAMESPACEOID:
			return NamespaceRelationId;
		default:
			return InvalidOid;
	}
}

static void
search_array(List **found, ArrayType *array)
{
	ArrayIterator elements = array_create_iterator(array, 0, NULL);
	Datum value;
	bool is_null;

	while (array_iterate(elements, &value, &is_null))
		if (!is_null)
			search_value(found, ARR_ELEMTYPE(array), value);
	array_free_iterator(elements);
}

static void
search_row(List **found, HeapTupleHeader row)
{
	TupleDesc fields = lookup_rowtype_tupdesc(HeapTupleHeaderGetTypeId(row), HeapTupleHeaderGetTypMod(row));

	for (int i = 0; i < fields->natts; i++)
	{
		bool is_null;
		Datum value = GetAttributeByNum(row, (AttrNumber) (i + 1), &is_null);

		if (!is_null && !TupleDescAttr(fields, i)->attisdropped)
			search_value(found, TupleDescAttr(fields, i)->atttypid, value);
	}
	ReleaseTupleDesc(fields);
}

static void
search_range(List **found, const RangeType *range)
{
	TypeCacheEntry *type = lookup_type_cache(RangeTypeGetOid(range), TYPECACHE_RANGE_INFO);
	RangeBound bounds[2];
	bool is_empty;

	range_deserialize(type, range, &bounds[0], &bounds[1], &is_empty);
	for (int i = 0; !is_empty && i < lengthof(bounds); i++)
		if (!bounds[i].infinite)
			search_value(found, type->rngelemtype->type_id, bounds[i].val);
}

static void
search_ranges(List **found, const MultirangeType *ranges)
{
	TypeCacheEntry *type = lookup_type_cache(MultirangeTypeGetOid(ranges), TYPECACHE_MULTIRANGE_INFO);

	for (int i = 0; i < ranges->rangeCount; i++)
		search_range(found, multirange_get_range(type->rngtype, ranges, i));
}

static void
search_value(List **found, Oid type, Datum value)
{
	check_stack_depth();
	type = getBaseType(type);
	if (OidIsValid(catalog_for(type)))
	{
		ObjectAddress *object = palloc(sizeof(ObjectAddress));

		ObjectAddressSet(*object, catalog_for(type), DatumGetObjectId(value));
		*found = lappend(*found, object);
	}
	else if (type_is_array(type))
		search_array(found, DatumGetArrayTypeP(value));
	else if (get_typtype(type) == TYPTYPE_COMPOSITE)
		search_row(found, DatumGetHeapTupleHeader(value));
	else if (type_is_range(type))
		search_range(found, DatumGetRangeTypeP(value));
	else if (type_is_multirange(type))
		search_ranges(found, DatumGetMultirangeTypeP(value));
}

static bool
search_node(Node *node, void *found)
{
	if (node == NULL)
		return false;
	if (IsA(node, Query))
		return query_tree_walker(castNode(Query, node), search_node, found, 0);
	if (IsA(node, Const) && !castNode(Const, node)->constisnull)
		search_value(found, castNode(Const, node)->consttype, castNode(Const, node)->constvalue);
	return expression_tree_walker(node, search_node, found);
}

/* The catalog has it as a text, which CREATE AGGREGATE reads once as a check. */
static void
search_first_state(List **found, HeapTuple aggregate, AttrNumber column, Oid type)
{
	bool is_null;
	Datum state = SysCacheGetAttr(AGGFNOID, aggregate, column, &is_null);
	Oid input;
	Oid parameter;

	if (is_null || get_typtype(type) == TYPTYPE_PSEUDO)
		return;
	getTypeInputInfo(type, &input, &parameter);
	search_value(found, type, OidInputFunctionCall(input, TextDatumGetCString(state), parameter, -1));
}

List *
kluster_named_in_constants(const ObjectAddress *definition, bool is_new_aggregate)
{
	HeapTuple aggregate = is_new_aggregate && definition->classId == ProcedureRelationId
							  ? SearchSysCacheCopy1(AGGFNOID, ObjectIdGetDatum(definition->objectId))
							  : NULL;
	List *found = NIL;

	(void) search_node((Node *) kluster_stored_expressions(definition->classId, definition->objectId),
					   &found);
	if (aggregate != NULL)
	{
		Form_pg_aggregate form = (Form_pg_aggregate) GETSTRUCT(aggregate);

		search_first_state(&found, aggregate, Anum_pg_aggregate_agginitval, form->aggtranstype);
		search_first_state(&found, aggregate, Anum_pg_aggregate_aggminitval, form->aggmtranstype);
	}
	return found;
}
