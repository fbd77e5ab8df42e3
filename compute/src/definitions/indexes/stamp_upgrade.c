/*
 * stamp_upgrade.c: gives a table of an earlier version its stamps.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "base/quote.h"
#include "definitions/indexes/stamp_upgrade.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/ddl_stamps.h"
#include "definitions/tables/ddl_track.h"
#include "remote/connection.h"
#include "table/keys/key_lock.h"
#include "table/mirrors.h"
#include "table/shape_text.h"
#include "types/stand_in.h"

bool
kluster_asks_for_stamps(const ReindexStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->params)
		if (strcmp(lfirst_node(DefElem, cell)->defname, KLUSTER_STAMPS) == 0)
			return defGetBoolean(lfirst(cell));
	return false;
}

/* Keys that differ only behind the prefix of the index need different births. Stand-ins differ before. */
static void
tell_long_keys_apart(const KlusterTableShape *shape, const KlusterColumnShape *column)
{
	int prefix = kluster_key_lock_prefix(shape, column->number);
	const char *table = kluster_table_text(shape->database, shape->table);
	const char *name = kluster_identifier(column->name);
	const char *condition =
		psprintf(KLUSTER_BIRTH " = 0 AND CHAR_LENGTH(%s) > %d AND LOCATE('" KLUSTER_STAND_IN_MARK
							   "', %s) = 0",
				 name, prefix, name);
	ListCell *cell;

	foreach(cell, prefix == 0 ? NIL : kluster_shards_of(shape))
	{
		KlusterConnection *connection = kluster_ddl_connection((uint32) lfirst_int(cell));

		if (kluster_has_row(connection, psprintf("SELECT 1 FROM %s WHERE %s LIMIT 1", table, condition)))
			kluster_execute(
				connection,
				psprintf("SET TRANSACTION ISOLATION LEVEL READ COMMITTED; UPDATE %s SET " KLUSTER_BIRTH
						 " = CRC32(%s) WHERE %s",
						 table, name, condition),
				NULL);
	}
}

/* A shard has more than the catalogs if a standby has applied the log with an earlier extension. */
static KlusterStamps
stamps_at_shard(const KlusterTableShape *place)
{
	KlusterConnection *connection =
		kluster_ddl_connection(place->mirrored ? kluster_first_mirror() : place->shard);
	const char *query =
		psprintf("SHOW COLUMNS FROM %s WHERE Field = '" KLUSTER_BIRTH "' AND Extra = 'INVISIBLE'",
				 kluster_table_text(place->database, place->table));

	if (!kluster_has_row(connection, query))
		return KLUSTER_NO_STAMPS;
	return kluster_has_row(connection, psprintf("%s AND `Key` <> ''", query)) ? KLUSTER_INDEXED_STAMPS
																			  : KLUSTER_PLAIN_STAMPS;
}

/* Returns the shape that the shards have afterwards. */
static KlusterTableShape *
add_at_shards(Oid relid)
{
	KlusterTableShape *before = kluster_read_shape(relid);
	KlusterTableShape *after = kluster_read_shape(relid);
	KlusterStamps possible = kluster_possible_stamps(before);
	KlusterTableShape plain = *before;

	after->stamps = before->stamps = stamps_at_shard(before);
	if (possible <= before->stamps)
		return after;
	plain.stamps = KLUSTER_PLAIN_STAMPS;
	after->stamps = possible;
	kluster_alter_at_shards(before, &plain);
	for (int i = 0; before->stamps == KLUSTER_NO_STAMPS && i < after->column_count; i++)
		tell_long_keys_apart(after, &after->columns[i]);
	kluster_alter_at_shards(&plain, after);
	return after;
}

void
kluster_upgrade_stamps(Oid relid)
{
	List *shapes = NIL;
	ListCell *cell;

	if (kluster_replaying())
		return;
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
	if (!kluster_may_add_stamps())
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("table \"%s\" cannot get stamps yet", get_rel_name(relid)),
						errhint("It works when all compute nodes have the extension 1.9 or later.")));
	/* An outer statement may have changed the table only in the catalogs so far. */
	kluster_track_settle();
	LockRelationOid(relid, ShareUpdateExclusiveLock);
	foreach(cell, get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE
					  ? find_all_inheritors(relid, ShareUpdateExclusiveLock, NULL)
					  : list_make1_oid(relid))
		if (kluster_is_managed(lfirst_oid(cell)))
			shapes = lappend(shapes, add_at_shards(lfirst_oid(cell)));
	kluster_lock_without_queue(relid, AccessExclusiveLock);
	foreach(cell, shapes)
	{
		const KlusterTableShape *shape = lfirst(cell);

		kluster_decide_stamps(shape->relid, shape->stamps);
	}
}
