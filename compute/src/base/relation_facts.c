/*
 * relation_facts.c: the name, the owner and the age of a table.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "base/relation_facts.h"

char *
kluster_quoted_name(Oid relid)
{
	return quote_qualified_identifier(get_namespace_name(get_rel_namespace(relid)), get_rel_name(relid));
}

Oid
kluster_owner_of(Oid relid)
{
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(relid));
	Oid owner;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "there is no table %u", relid);
	owner = ((Form_pg_class) GETSTRUCT(tuple))->relowner;
	ReleaseSysCache(tuple);
	return owner;
}

static bool
is_written_after(int catalog, Oid key, Snapshot snapshot)
{
	HeapTuple row = SearchSysCache1(catalog, ObjectIdGetDatum(key));
	TransactionId writer;

	if (!HeapTupleIsValid(row))
		return false;
	writer = HeapTupleHeaderGetXmin(row->t_data);
	ReleaseSysCache(row);
	return !TransactionIdIsCurrentTransactionId(writer) && XidInMVCCSnapshot(writer, snapshot);
}

bool
kluster_is_defined_after(Oid relid, Snapshot snapshot)
{
	Relation table = relation_open(relid, NoLock);
	List *indexes = RelationGetIndexList(table);
	bool is_newer =
		is_written_after(FOREIGNTABLEREL, relid, snapshot) || is_written_after(RELOID, relid, snapshot);
	ListCell *cell;

	foreach(cell, indexes)
		is_newer |= is_written_after(INDEXRELID, lfirst_oid(cell), snapshot);
	list_free(indexes);
	relation_close(table, NoLock);
	return is_newer;
}
