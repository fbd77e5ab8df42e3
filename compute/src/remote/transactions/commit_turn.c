/* commit_turn.c: the locks under which serializable transactions commit. */
#include "postgres.h"

#include "remote/connection.h"
#include "remote/connections/state.h"
#include "remote/statements/branch.h"
#include "remote/transactions/commit_turn.h"

static void
add_written(KlusterConnection *connection, void *shards)
{
	if (connection->key.purpose == KLUSTER_DATA && connection->begun && connection->written &&
		!connection->doomed)
		*(List **) shards = list_append_unique_oid(*(List **) shards, connection->key.shard);
}

void
kluster_take_commit_turns(const List *alone)
{
	List *shards = list_copy(alone);
	ListCell *cell;

	kluster_each_connection(add_written, &shards);
	list_sort(shards, list_oid_cmp);

	foreach(cell, shards)
	{
		uint32 shard = lfirst_oid(cell);
		bool is_alone = list_member_oid(alone, shard);

		if (!kluster_has_row(kluster_cached_connection(KLUSTER_DATA, shard),
							 psprintf("SELECT 1 FROM " KLUSTER_FIRST_READ " FOR %s",
									  is_alone ? "UPDATE" : "SHARE")) &&
			is_alone)
			ereport(
				ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg(
					 "could not serialize access, because shard %u has no row in kunlun_sysdb.cluster_info",
					 shard),
				 errhint("Run the transaction again.")));
	}
}
