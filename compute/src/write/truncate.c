/*
 * truncate.c: TRUNCATE as a DELETE, because MySQL's own TRUNCATE cannot be rolled back.
 *
 * Tables that are linked by foreign keys are emptied together in any order.
 * But a program that writes to the shard directly may meanwhile insert a row that refers to a row which is not
 * deleted yet. So the deletes are repeated until no table had any rows left. Later inserts wait for the
 * deleted rows.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "constraints/reference_known.h"
#include "read/deparse.h"
#include "remote/connection.h"
#include "remote/transactions/isolation.h"
#include "table/foreign_key.h"
#include "base/quote.h"
#include "table/mirrors.h"
#include "table/shape_text.h"
#include "write/sending/targets.h"
#include "write/truncate.h"

/* Maximum number of repetitions while other sessions insert rows. */
#define MOST_ROUNDS 100

static uint64
empty(Oid relid)
{
	KlusterTable *table = kluster_table(relid);
	KlusterChange change = {.relation = relid, .shard = table->shard, .operation = CMD_DELETE};
	StringInfoData sql;
	uint64 deleted;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "DELETE FROM ");
	kluster_append_table(&sql, table);
	change.sql = sql.data;
	deleted = kluster_change(&change);
	pfree(sql.data);
	return deleted;
}

static void
empty_linked(const List *relids)
{
	uint64 deleted = 1;

	for (int round = 0; deleted > 0; round++)
	{
		ListCell *cell;

		CHECK_FOR_INTERRUPTS();
		if (round == MOST_ROUNDS)
			ereport(
				ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg(
					 "table \"%s\" cannot be truncated, because others store rows in it, or in one that refers to it, all the time",
					 get_rel_name(linitial_oid(relids)))));
		deleted = 0;
		foreach(cell, relids)
			deleted += empty(lfirst_oid(cell));
	}
}

/* A snapshot keeps the rows that others have deleted since. */
static bool
seems_to_have_rows(Oid relid)
{
	KlusterTable *table = kluster_table(relid);

	return kluster_has_row(kluster_connection(kluster_reading_shard(table->shard), KLUSTER_READ),
						   psprintf("SELECT 1 FROM %s LIMIT 1",
									kluster_table_text(table->database, table->table)));
}

void
kluster_delete_all_rows(const List *relids)
{
	List *linked = NIL;
	const ListCell *cell;

	foreach(cell, relids)
	{
		Oid relid = lfirst_oid(cell);

		if (kluster_foreign_keys_of(relid, 0) != NIL)
			linked = lappend_oid(linked, relid);
		else
			(void) empty(relid);
	}
	kluster_forget_known_values(false);
	if (linked != NIL)
		empty_linked(linked);
	foreach(cell, relids)
		if (kluster_uses_snapshots() && seems_to_have_rows(lfirst_oid(cell)))
			kluster_switch_to_locks();
}
