/*
 * named_objects.c: looks words up in the catalogs, without locking what it finds.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_policy.h"
#include "catalog/pg_rewrite.h"
#include "catalog/pg_type.h"
#include "common/hashfn.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "read/expressions/named_objects.h"

bool
kluster_may_hold_times(Oid type)
{
	HeapTuple tuple = SearchSysCache1(TYPEOID, ObjectIdGetDatum(type));
	char category;
	Oid element;

	if (!HeapTupleIsValid(tuple))
		return false;
	category = ((Form_pg_type) GETSTRUCT(tuple))->typcategory;
	element = ((Form_pg_type) GETSTRUCT(tuple))->typelem;
	ReleaseSysCache(tuple);
	if (category == TYPCATEGORY_ARRAY && !OidIsValid(element))
		element = get_base_element_type(type);
	if (category == TYPCATEGORY_ARRAY && OidIsValid(element))
		return kluster_may_hold_times(element);
	return category != TYPCATEGORY_BOOLEAN && category != TYPCATEGORY_NUMERIC &&
		   category != TYPCATEGORY_STRING && category != TYPCATEGORY_ENUM && type != UUIDOID &&
		   type != JSONOID && type != JSONBOID;
}

static void
note_relation(KlusterNamedObjects *named, Oid relid)
{
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(relid));
	Form_pg_class form;

	if (!HeapTupleIsValid(tuple))
		return;
	form = (Form_pg_class) GETSTRUCT(tuple);
	named->tables = list_concat(named->tables, form->relhassubclass ? find_all_inheritors(relid, NoLock, NULL)
																	: list_make1_oid(relid));
	if ((form->relkind == RELKIND_VIEW || form->relrowsecurity) && relid >= FirstNormalObjectId)
		named->with_code = lappend_oid(named->with_code, relid);
	named->has_view |= form->relkind == RELKIND_VIEW && relid >= FirstNormalObjectId;
	named->has_times |= form->relkind == RELKIND_VIEW || form->relrowsecurity;
	for (AttrNumber column = 1; column <= form->relnatts && !named->has_times; column++)
		named->has_times = kluster_may_hold_times(get_atttype(relid, column));
	ReleaseSysCache(tuple);
}

/* Each table has a type of its name. */
KlusterNamedObjects
kluster_named_objects(const List *words)
{
	KlusterNamedObjects named = {NIL};
	Relation catalog = table_open(TypeRelationId, AccessShareLock);
	const ListCell *cell;

	foreach(cell, words)
	{
		ScanKeyData key;
		SysScanDesc scan;
		HeapTuple tuple;

		ScanKeyInit(&key, Anum_pg_type_typname, BTEqualStrategyNumber, F_NAMEEQ,
					CStringGetDatum(strVal(lfirst(cell))));
		scan = systable_beginscan(catalog, TypeNameNspIndexId, true, NULL, 1, &key);
		while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		{
			Form_pg_type type = (Form_pg_type) GETSTRUCT(tuple);

			if (OidIsValid(type->typrelid))
				note_relation(&named, type->typrelid);
			else
				named.has_times |= kluster_may_hold_times(type->oid);
		}
		systable_endscan(scan);
	}
	table_close(catalog, AccessShareLock);
	return named;
}

/* A sum, because their order can change. */
static uint64
digest_of_candidates(FuncCandidateList candidate)
{
	uint64 digest = 0;

	for (; candidate != NULL; candidate = candidate->next)
		digest += hash_bytes_uint32_extended(candidate->oid, 0);
	return digest;
}

uint64
kluster_digest_of_names(const List *words)
{
	uint64 digest = 0;
	const ListCell *cell;

	foreach(cell, words)
	{
		const char *word = strVal(lfirst(cell));
		List *name = list_make1(lfirst(cell));

		digest += hash_bytes_uint32_extended(RelnameGetRelid(word), 0);
		digest += hash_bytes_uint32_extended(TypenameGetTypid(word), 0);
		digest += hash_bytes_uint32_extended(CollationGetCollid(word), 0);
		digest += hash_bytes_uint32_extended(get_ts_config_oid(name, true), 0);
		digest += hash_bytes_uint32_extended(get_ts_dict_oid(name, true), 0);
		digest += digest_of_candidates(FuncnameGetCandidates(name, -1, NIL, false, false, false, true));
		digest += digest_of_candidates(OpernameGetCandidates(name, '\0', true));
	}
	return digest;
}

static List *
with_trees(List *trees, Oid catalog_id, Oid index, AttrNumber owner, AttrNumber tree, Oid relid)
{
	Relation catalog = table_open(catalog_id, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	ScanKeyInit(&key, owner, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relid));
	scan = systable_beginscan(catalog, index, true, NULL, 1, &key);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool is_null;
		Datum stored = heap_getattr(tuple, tree, RelationGetDescr(catalog), &is_null);

		if (!is_null)
			trees = lappend(trees, stringToNode(TextDatumGetCString(stored)));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return trees;
}

List *
kluster_definitions_of(const List *with_code)
{
	List *trees = NIL;
	const ListCell *cell;

	foreach(cell, with_code)
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_VIEW)
			trees = with_trees(trees, RewriteRelationId, RewriteRelRulenameIndexId, Anum_pg_rewrite_ev_class,
							   Anum_pg_rewrite_ev_action, lfirst_oid(cell));
		else
			trees = with_trees(trees, PolicyRelationId, PolicyPolrelidPolnameIndexId, Anum_pg_policy_polrelid,
							   Anum_pg_policy_polqual, lfirst_oid(cell));
	return trees;
}
