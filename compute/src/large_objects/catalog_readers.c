/*
 * catalog_readers.c: functions in SQL that read the catalogs of large objects (see catalog_readers.h).
 */
#include "postgres.h"

#include "catalog/pg_largeobject.h"
#include "catalog/pg_largeobject_metadata.h"

#include "large_objects/catalog_readers.h"
#include "large_objects/object_tables.h"
#include "table/shown/shown_function.h"

bool
kluster_is_object_catalog(Oid relid)
{
	return relid == LargeObjectRelationId || relid == LargeObjectMetadataRelationId;
}

static bool
is_catalog(Node *node)
{
	return IsA(node, RangeTblEntry) && kluster_is_object_catalog(castNode(RangeTblEntry, node)->relid);
}

void
kluster_examine_function(RangeTblEntry *entry)
{
	if (entry->rtekind == RTE_FUNCTION && kluster_has_object_tables())
		kluster_examine_body(entry, is_catalog);
}

bool
kluster_reads_object_catalog(Oid function)
{
	return kluster_has_changed_body(function);
}
