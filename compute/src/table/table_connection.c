/*
 * table_connection.c: chooses the connection for changes of a table.
 */
#include "postgres.h"

#include "utils/rel.h"
#include "utils/relcache.h"

#include "table/table_shape.h"
#include "table/table_connection.h"

/* Has this transaction created the table, so that its rows disappear with it after a rollback? */
static bool
is_new_table(Oid relid)
{
	Relation relation = RelationIdGetRelation(relid);
	bool is_new = RelationIsValid(relation) && relation->rd_createSubid != InvalidSubTransactionId;

	if (RelationIsValid(relation))
		RelationClose(relation);
	return is_new && kluster_is_managed(relid);
}

KlusterConnection *
kluster_connection_for(Oid relation, uint32 shard, KlusterAccess access)
{
	return is_new_table(relation) ? kluster_connection_for_new_table(shard, access)
								  : kluster_connection(shard, access);
}
