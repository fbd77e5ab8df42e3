/*
 * local_rows.c: refuses rows that only this compute node would have (see local_rows.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_largeobject.h"
#include "catalog/pg_largeobject_metadata.h"
#include "commands/extension.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"

#include "base/ddl_settings.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_replay.h"
#include "definitions/write_gate/local_rows.h"

static bool
has_local_leaf(Oid relid)
{
	ListCell *cell;

	foreach(cell, find_all_inheritors(relid, NoLock, NULL))
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_RELATION)
			return true;
	return false;
}

static bool
is_local(Oid relid)
{
	char kind = get_rel_relkind(relid);
	Oid own_schema;

	if ((kind != RELKIND_RELATION && kind != RELKIND_PARTITIONED_TABLE) || kluster_local_ddl ||
		creating_extension || kluster_replaying() || get_rel_persistence(relid) == RELPERSISTENCE_TEMP)
		return false;
	own_schema = get_namespace_oid("kluster", true);
	return OidIsValid(own_schema) && get_rel_namespace(relid) != own_schema &&
		   (relid == LargeObjectRelationId || relid == LargeObjectMetadataRelationId ||
			OidIsValid(getExtensionOfObject(RelationRelationId, relid))) &&
		   has_local_leaf(relid) && kluster_can_follow();
}

void
kluster_refuse_local_rows(Oid relid)
{
	if (is_local(relid))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot change table \"%s\", because it is not stored on the shards",
						get_rel_name(relid)),
				 errdetail("Other compute nodes and backups would not get the change."),
				 errhint("A superuser can make it on each compute node, with kluster.local_ddl = on.")));
}

void
kluster_refuse_local_query(const PlannedStmt *planned)
{
	ListCell *cell;

	foreach(cell, planned->resultRelations)
		kluster_refuse_local_rows(rt_fetch(lfirst_int(cell), planned->rtable)->relid);
}

Oid
kluster_refuse_local_utility(Node *statement)
{
	ListCell *cell;

	if (IsA(statement, TruncateStmt) && !XactReadOnly)
		foreach(cell, castNode(TruncateStmt, statement)->relations)
			kluster_refuse_local_rows(RangeVarGetRelid(lfirst_node(RangeVar, cell), NoLock, true));
	else if (IsA(statement, AlterExtensionContentsStmt))
	{
		const AlterExtensionContentsStmt *change = castNode(AlterExtensionContentsStmt, statement);

		/* Afterwards nothing would tell it from a table of kluster.local_ddl. */
		if (change->objtype == OBJECT_TABLE && change->action < 0)
			kluster_refuse_local_rows(
				RangeVarGetRelid(makeRangeVarFromNameList(castNode(List, change->object)), NoLock, true));
	}
	else if (IsA(statement, CopyStmt) && castNode(CopyStmt, statement)->is_from)
		return RangeVarGetRelid(castNode(CopyStmt, statement)->relation, NoLock, true);
	return InvalidOid;
}
