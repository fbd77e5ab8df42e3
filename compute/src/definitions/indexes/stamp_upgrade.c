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
#include "definitions/log/ddl_work.h"
#include "definitions/rewrite/rewrite.h"
#include "definitions/rewrite/rewrite_attempt.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/tables/ddl_rows.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/ddl_stamps.h"
#include "definitions/tables/ddl_track.h"
#include "remote/connection.h"
#include "remote/statements/script.h"
#include "table/compute_key.h"
#include "table/keys/key_lock.h"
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

/* A shard has more than the catalogs after an earlier attempt, or if a standby has applied the log with an earlier extension. */
static KlusterStamps
stamps_at_shard(const KlusterTableShape *place, uint32 shard)
{
	KlusterConnection *connection = kluster_ddl_connection(shard);
	const char *query =
		psprintf("SHOW COLUMNS FROM %s WHERE Field = '" KLUSTER_BIRTH "' AND Extra = 'INVISIBLE'",
				 kluster_table_text(place->database, place->table));

	if (!kluster_has_row(connection, query))
		return KLUSTER_NO_STAMPS;
	return kluster_has_row(connection, psprintf("%s AND `Key` <> ''", query)) ? KLUSTER_INDEXED_STAMPS
																			  : KLUSTER_PLAIN_STAMPS;
}

#define ADD_COLUMNS "ALTER TABLE %s ADD COLUMN " KLUSTER_BIRTH_TEXT ", ADD COLUMN " KLUSTER_ROW_VERSION_TEXT

/* They are not undone, because this would disturb readers, and they do no harm. */
static void
add_columns(const KlusterTableShape *place, const char *method)
{
	ListCell *cell;

	foreach(cell, kluster_shards_of(place))
		if (stamps_at_shard(place, (uint32) lfirst_int(cell)) == KLUSTER_NO_STAMPS)
			kluster_run_script((uint32) lfirst_int(cell),
							   psprintf(ADD_COLUMNS "%s", kluster_table_text(place->database, place->table),
										method),
							   KLUSTER_SCRIPT_UNCHECKED);
}

/* After a new column InnoDB refuses all older snapshots, also those of running queries. The error releases the lock. */
static void
attempt_under_lock(void *argument)
{
	const KlusterTableShape *place = argument;

	kluster_lock_without_queue(place->relid, AccessExclusiveLock);
	add_columns(place, ", ALGORITHM = INSTANT");
	elog(ERROR, "end of the lock");
}

static void
ensure_columns(KlusterTableShape *shape)
{
	ErrorData *error;
	ListCell *cell;

	kluster_refuse_if_moving(shape, shape);
	foreach(cell, kluster_shards_of(shape))
		kluster_free_for_ddl((uint32) lfirst_int(cell), shape, shape);
	error = kluster_try(attempt_under_lock, shape);
	if (error->sqlerrcode == ERRCODE_QUERY_CANCELED || error->sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE ||
		ERRCODE_TO_CATEGORY(error->sqlerrcode) == ERRCODE_TRANSACTION_ROLLBACK)
		ReThrowError(error);
	/* If MySQL has to rebuild the table, writers must not wait for that. */
	add_columns(shape, "");
}

/* Returns the shape that the shards have afterwards. */
static KlusterTableShape *
add_at_shards(Oid relid)
{
	KlusterTableShape *after = kluster_read_shape(relid);
	KlusterTableShape *before = kluster_read_shape(relid);
	KlusterStamps possible = kluster_possible_stamps(before);

	if (possible <= before->stamps)
		return after;
	after->stamps = possible;
	if (before->stamps == KLUSTER_NO_STAMPS)
		ensure_columns(before);
	for (int i = 0; i < after->column_count; i++)
		tell_long_keys_apart(after, &after->columns[i]);
	before->stamps = stamps_at_shard(before, (uint32) linitial_int(kluster_shards_of(before)));
	kluster_alter_at_shards(before, after);
	return after;
}

static List *
lock_with_partitions(Oid relid)
{
	LockRelationOid(relid, ShareUpdateExclusiveLock);
	return get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE
			   ? find_all_inheritors(relid, ShareUpdateExclusiveLock, NULL)
			   : list_make1_oid(relid);
}

static void
index_foreign_keys(Oid relid, Node *statement)
{
	ListCell *table;
	ListCell *cell;

	foreach(table, lock_with_partitions(relid))
		foreach(cell, kluster_compute_keys_from(lfirst_oid(table)))
		{
			const KlusterForeignKeyEntry *key = lfirst(cell);

			if (!kluster_awaits_index(key->constraint))
				continue;
			kluster_track_change(key->relid);
			kluster_set_awaits_index(key->constraint, false);
		}
	if (kluster_is_online())
		kluster_rewrite_tables(kluster_known_of_rows(relid));
	kluster_track_settle();
}

static bool
has_new_stamps(const List *shapes)
{
	const ListCell *cell;

	foreach(cell, shapes)
	{
		const KlusterTableShape *shape = lfirst(cell);

		if (shape->stamps != kluster_read_place(shape->relid)->stamps)
			return true;
	}
	return false;
}

void
kluster_upgrade_stamps(Oid relid, Node *statement, bool outermost)
{
	List *shapes = NIL;
	ListCell *cell;

	if (kluster_replaying())
	{
		index_foreign_keys(relid, statement);
		return;
	}
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
	if (!kluster_may_add_stamps())
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("table \"%s\" cannot get stamps yet", get_rel_name(relid)),
						errhint("It works when all compute nodes have the extension 1.9 or later.")));
	/* An outer statement may have changed the table only in the catalogs so far. */
	kluster_track_settle();
	/* The new columns stay, and could be in the way of its undo. */
	if (kluster_work_steps() != NIL)
		ereport(ERROR, (errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
						errmsg("table \"%s\" cannot get stamps after other DDL of the transaction",
							   get_rel_name(relid)),
						errhint("Run the statement in a transaction of its own.")));
	foreach(cell, lock_with_partitions(relid))
		if (kluster_is_managed(lfirst_oid(cell)))
			shapes = lappend(shapes, add_at_shards(lfirst_oid(cell)));
	/* A copy would have only the stamps that the catalogs know. */
	if (has_new_stamps(shapes) || !kluster_try_online(relid, statement, outermost, index_foreign_keys))
		index_foreign_keys(relid, statement);
	kluster_lock_without_queue(relid, AccessExclusiveLock);
	foreach(cell, shapes)
	{
		const KlusterTableShape *shape = lfirst(cell);

		/* The index of a foreign key may have taken the last place. */
		kluster_decide_stamps(shape->relid,
							  Min(shape->stamps, kluster_possible_stamps(kluster_read_shape(shape->relid))));
	}
}
