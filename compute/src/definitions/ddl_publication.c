/*
 * ddl_publication.c: CREATE and ALTER PUBLICATION.
 *
 * A compute node has no logical log unless an operator turns it on. Until then nobody can subscribe, as in PostgreSQL,
 * and the publications that dumps and migrations contain do no harm.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "utils/lsyscache.h"

#include "definitions/ddl_publication.h"
#include "table/table_shape.h"

static void
report(int level)
{
	ereport(level, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("tables on shards cannot be published"),
					errdetail("Their changes are not in the log of PostgreSQL."),
					errhint("Read the binary logs of the shards instead.")));
}

/* Does the list name groups of tables, which can be on shards? Refuses single tables that are. */
static bool
has_groups(List *objects)
{
	bool found = false;
	ListCell *cell;

	foreach(cell, objects)
	{
		const PublicationTable *table = lfirst_node(PublicationObjSpec, cell)->pubtable;
		Oid relid = table == NULL ? InvalidOid : RangeVarGetRelid(table->relation, NoLock, true);

		if (OidIsValid(relid) && kluster_is_sharded(relid))
			report(ERROR);
		found = found || table == NULL || get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE;
	}
	return found;
}

static bool
publishes_groups(Node *statement)
{
	if (IsA(statement, CreatePublicationStmt))
		return castNode(CreatePublicationStmt, statement)->for_all_tables ||
			   has_groups(castNode(CreatePublicationStmt, statement)->pubobjects);
	return IsA(statement, AlterPublicationStmt) &&
		   castNode(AlterPublicationStmt, statement)->action != AP_DropObjects &&
		   has_groups(castNode(AlterPublicationStmt, statement)->pubobjects);
}

void
kluster_check_publication(Node *statement)
{
	if (publishes_groups(statement))
		report(XLogLogicalInfoActive() ? ERROR : WARNING);
}
