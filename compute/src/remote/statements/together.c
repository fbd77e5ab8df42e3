/*
 * together.c: sends queries to all shards at once, as unions where it can.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "base/quote.h"
#include "remote/connections/level.h"
#include "remote/connections/wire.h"
#include "remote/statements/meter.h"
#include "remote/statements/result.h"
#include "remote/statements/statement.h"
#include "remote/statements/together.h"

/* MySQL keeps only some hundred tables open for a session. */
#define MOST_QUERIES 64

/* In bytes. A longer query is worth a request, and its lists need the memory that the shard allows one statement for its ranges. */
#define LONG_QUERY 16384

#define UNION_ALL " UNION ALL "

uint64
kluster_with_field_type(uint64 types, Oid type, int32 typmod)
{
	return hash_combine64(types, hash_bytes_uint32_extended(type, (uint32) typmod));
}

static bool
has_clause(const char *sql, const char *clause)
{
	return strstr(sql, clause) != NULL && *kluster_find_outside(sql, clause) != '\0';
}

static bool
goes_alone(const KlusterPartQuery *query)
{
	return query->types == 0 || strlen(query->sql) > LONG_QUERY || has_clause(query->sql, " FOR ");
}

/* Those for the next request on the connection of the first one. */
static List *
take_request(List **waiting)
{
	const KlusterPartQuery *first = linitial(*waiting);
	bool is_alone = goes_alone(first);
	List *taken = NIL;
	ListCell *cell;

	foreach(cell, *waiting)
	{
		KlusterPartQuery *query = lfirst(cell);

		if (query == first ||
			(!is_alone && query->connection == first->connection && query->types == first->types &&
			 list_length(taken) < MOST_QUERIES && !goes_alone(query)))
		{
			taken = lappend(taken, query);
			*waiting = foreach_delete_current(*waiting, cell);
		}
	}
	return taken;
}

/* MySQL ignores the order of a part without a limit. */
static void
append_part(StringInfo sql, const char *part, int position)
{
	const char *from = kluster_find_outside(part, " FROM ");

	appendStringInfoString(sql, sql->len == 0 ? "(" : UNION_ALL "(");
	appendBinaryStringInfo(sql, part, (int) (from - part));
	appendStringInfo(sql, ", %d%s", position, from);
	if (has_clause(from, " ORDER BY ") && !has_clause(from, " LIMIT "))
		appendStringInfo(sql, " LIMIT " UINT64_FORMAT, PG_UINT64_MAX);
	appendStringInfoChar(sql, ')');
}

/* They have the form of a union already. The limit behind them only saves rows, because each has its own. */
static void
append_ranges(StringInfo sql, const char *text, int position)
{
	const char *ranges = pnstrdup(text, kluster_find_outside(text, " LIMIT ") - text);

	while (*ranges != '\0')
	{
		const char *end = kluster_find_outside(ranges, UNION_ALL);

		append_part(sql, pnstrdup(ranges + 1, end - ranges - 2), position);
		ranges = *end == '\0' ? end : end + strlen(UNION_ALL);
	}
}

static char *
union_of(const List *queries)
{
	StringInfoData sql;
	const ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, queries)
	{
		const char *text = ((const KlusterPartQuery *) lfirst(cell))->sql;

		if (*text != '(')
			append_part(&sql, text, foreach_current_index(cell));
		else
			append_ranges(&sql, text, foreach_current_index(cell));
	}
	return sql.data;
}

static void
send_request(const List *queries, MemoryContext lasting, int level)
{
	KlusterPartQuery *first = linitial(queries);
	bool is_alone = list_length(queries) == 1;
	const char *sql = is_alone ? first->sql : union_of(queries);
	MemoryContext caller = MemoryContextSwitchTo(is_alone ? first->context : lasting);
	KlusterResult *whole;
	const ListCell *cell;

	kluster_charge(first->connection, first->meter);
	whole = kluster_query_start_as(first->connection, sql, level, first->is_question);
	if (!is_alone)
		kluster_divide_result(whole, list_length(queries));
	foreach(cell, queries)
	{
		KlusterPartQuery *query = lfirst(cell);

		MemoryContextSwitchTo(query->context);
		query->result = is_alone ? whole : kluster_share_of(whole, foreach_current_index(cell));
	}
	MemoryContextSwitchTo(caller);
}

/* A request waits for the one before it on its connection. So each round sends one on every connection. */
void
kluster_start_together(const List *queries, int level)
{
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster unions", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(scratch);
	List *waiting = list_copy(queries);

	while (waiting != NIL)
	{
		List *busy = NIL;
		List *later = NIL;

		CHECK_FOR_INTERRUPTS();
		while (waiting != NIL)
		{
			KlusterConnection *connection = ((KlusterPartQuery *) linitial(waiting))->connection;

			if (list_member_ptr(busy, connection))
			{
				later = lappend(later, linitial(waiting));
				waiting = list_delete_first(waiting);
				continue;
			}
			busy = lappend(busy, connection);
			send_request(take_request(&waiting), caller, level);
		}
		waiting = later;
	}
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(scratch);
}

static void
take_answer(KlusterQuestion *question, KlusterResult *result)
{
	char **row;
	unsigned long *lengths;

	question->truths = 0;
	while (kluster_fetch(result, &row, &lengths))
		question->truths = kluster_truths_in(row, kluster_columns(result));
	question->is_refused = kluster_is_refused(result);
	kluster_close(result);
}

void
kluster_ask_together(const List *questions)
{
	List *queries = NIL;
	const ListCell *cell;
	const ListCell *sent;

	foreach(cell, questions)
	{
		const KlusterQuestion *question = lfirst(cell);
		KlusterPartQuery *query = palloc(sizeof(KlusterPartQuery));

		*query = (KlusterPartQuery){.connection = question->connection,
									.sql = question->query,
									.is_question = true,
									.context = CurrentMemoryContext};
		queries = lappend(queries, query);
	}
	kluster_start_together(queries, kluster_writing_level());
	forboth(cell, questions, sent, queries)
		take_answer(lfirst(cell), ((KlusterPartQuery *) lfirst(sent))->result);
	list_free_deep(queries);
}
