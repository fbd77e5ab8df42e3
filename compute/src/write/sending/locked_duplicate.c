/* locked_duplicate.c: compares the committed and the uncommitted rows with the keys of a waiting INSERT. */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/xact.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/caught.h"
#include "base/quote.h"
#include "constraints/violation.h"
#include "read/deparse.h"
#include "read/locking/stamps.h"
#include "read/snapshot_rows.h"
#include "remote/connections/failure.h"
#include "remote/connections/settle.h"
#include "table/keys/earlier_key.h"
#include "table/keys/key_form.h"
#include "table/keys/overflow.h"
#include "table/table_shape.h"
#include "write/sending/change_text.h"
#include "write/sending/locked_duplicate.h"

#define NO_ROW PG_INT32_MAX

typedef struct Duplicate
{
	int position; /* of the new row */
	Oid index;
	char *stamps; /* NULL: it is no certain error */
	Datum values[INDEX_MAX_KEYS];
} Duplicate;

/* NIL unless equal literals in them are a duplicate for the shard. */
static List *
columns_of(Relation index)
{
	List *names = NIL;

	if (!index->rd_index->indisvalid || kluster_enforcer(index) != KLUSTER_BY_SHARD_KEY ||
		RelationGetIndexExpressions(index) != NIL || RelationGetIndexPredicate(index) != NIL ||
		index->rd_index->indnullsnotdistinct || !kluster_has_comparable_columns(index))
		return NIL;
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		names = lappend(names, kluster_identifier(kluster_column_name(index->rd_index->indrelid,
																	  index->rd_index->indkey.values[i])));
	return names;
}

/* NULL if the index cannot be searched. */
static char *
search_text(const KlusterWaitingInsert *insert, Relation index)
{
	const List *names = columns_of(index);
	const List *keys = kluster_inserted_values(insert->sql, names);
	const char *columns = "";
	StringInfoData sql;
	const ListCell *cell;

	if (keys == NIL)
		return NULL;
	foreach(cell, names)
		columns = psprintf("%s,%s", columns, (char *) lfirst(cell));
	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT /*+ MAX_EXECUTION_TIME(%d) */ CASE", KLUSTER_LOOK_MILLISECONDS);
	foreach(cell, keys)
		appendStringInfo(&sql, " WHEN (%s) = %s THEN %d", columns + 1, (char *) lfirst(cell),
						 foreach_current_index(cell));
	appendStringInfo(&sql, " ELSE %d END, CONCAT_WS(' ', " KLUSTER_BIRTH ", " KLUSTER_ROW_VERSION ")",
					 NO_ROW);
	for (int i = 0; i < list_length(names); i++)
	{
		appendStringInfoString(&sql, ", ");
		kluster_append_whole_column(&sql, insert->relid, index->rd_index->indkey.values[i], "r0");
	}
	appendStringInfo(&sql, " FROM %s WHERE %s AND " KLUSTER_ROW_VERSION " <> %u ORDER BY 1 LIMIT 1",
					 kluster_rows_of(insert->relid, NULL).table, kluster_has_values(columns + 1, keys),
					 kluster_own_version());
	return sql.data;
}

static Duplicate
read_first(uint32 shard, Relation index, const char *sql)
{
	KlusterResult *result = kluster_query(kluster_ddl_connection(shard), sql);
	Duplicate first = {NO_ROW, RelationGetRelid(index), ""};
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		first.position = atoi(values[0]);
		first.stamps = pstrdup(values[1]);
		for (int i = 0; i < index->rd_index->indnkeyatts; i++)
			first.values[i] = kluster_read_value(kluster_column_codec(index->rd_index->indrelid,
																	  index->rd_index->indkey.values[i]),
												 values[2 + i], lengths[2 + i]);
	}
	kluster_close(result);
	return first;
}

/* A row that may conflict in an arbiter comes before all others. */
static Duplicate
first_in(const KlusterWaitingInsert *insert, Relation index)
{
	uint32 shard = insert->wait.connection->key.shard;
	const char *sql = search_text(insert, index);
	Duplicate first = {NO_ROW};
	const ListCell *cell;

	if (sql != NULL)
	{
		Duplicate committed = read_first(shard, index, sql);

		first =
			read_first(shard, index, psprintf("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; %s", sql));
		if (first.position != committed.position || strcmp(first.stamps, committed.stamps) != 0)
			first = (Duplicate){Min(first.position, committed.position)};
	}
	foreach(cell, sql == NULL || first.position != NO_ROW ? insert->arbiters : NIL)
		if (strcmp(lfirst(cell), kluster_remote_key_name(index)) == 0)
			return (Duplicate){-1};
	return first;
}

/* It must not delay the statement, or keep it from following a failover. So any failure of the shard leaves the question open. */
static void
search(const KlusterWaitingInsert *insert, Relation index, Duplicate *first)
{
	KlusterConnection *aside = kluster_cached_connection(KLUSTER_DDL, insert->wait.connection->key.shard);
	MemoryContext caller = CurrentMemoryContext;

	aside->patience = KLUSTER_LOOK_MILLISECONDS;
	PG_TRY();
	{
		Duplicate found = first_in(insert, index);

		if (found.position < first->position)
			*first = found;
	}
	PG_CATCH();
	{
		bool is_late = kluster_error_code(aside) == KLUSTER_ER_QUERY_TIMEOUT;

		MemoryContextSwitchTo(caller);
		aside->patience = 0;
		kluster_drop(aside);
		if (geterrcode() == ERRCODE_QUERY_CANCELED && !is_late)
			PG_RE_THROW();
		kluster_dismiss_error(0);
		*first = (Duplicate){-1};
	}
	PG_END_TRY();
	aside->patience = 0;
}

static void
look(const KlusterWaitingInsert *insert, Relation table)
{
	Duplicate first = {NO_ROW};
	bool nulls[INDEX_MAX_KEYS] = {false};
	Relation index;
	ListCell *cell;

	foreach(cell, kluster_table(insert->relid)->has_stamps ? RelationGetIndexList(table) : NIL)
	{
		index = index_open(lfirst_oid(cell), AccessShareLock);
		if (index->rd_index->indisunique && first.position >= 0)
			search(insert, index, &first);
		index_close(index, AccessShareLock);
	}
	if (first.stamps == NULL || kluster_has_moved(insert->wait.connection))
		return;
	kluster_settle(insert->wait.connection, kluster_cleanup_end());
	index = index_open(first.index, AccessShareLock);
	kluster_raise_duplicate(table, index, BuildIndexValueDescription(index, first.values, nulls));
}

void
kluster_look_for_duplicate(const KlusterLongWait *wait)
{
	const KlusterWaitingInsert *insert = (const KlusterWaitingInsert *) wait;
	MemoryContext caller;
	Relation table;

	/* An inner subtransaction could catch the error, and the rows of another query would be lost with their connection. */
	if (wait->connection->reply_level != GetCurrentTransactionNestLevel() || !INTERRUPTS_CAN_BE_PROCESSED() ||
		kluster_cached_connection(KLUSTER_DDL, wait->connection->key.shard)->in_reply)
		return;
	caller = MemoryContextSwitchTo(
		AllocSetContextCreate(CurrentMemoryContext, "kluster duplicate", ALLOCSET_DEFAULT_SIZES));
	table = table_open(insert->relid, NoLock);
	look(insert, table);
	table_close(table, NoLock);
	MemoryContextDelete(MemoryContextSwitchTo(caller));
}
