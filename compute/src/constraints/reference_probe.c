/* reference_probe.c: asks for many values of several foreign keys in one request for each shard. */
#include "postgres.h"

#include "access/xact.h"
#include "utils/datum.h"
#include "utils/memutils.h"

#include "constraints/reference_end.h"
#include "constraints/reference_known.h"
#include "constraints/reference_probe.h"
#include "remote/connections/footprint.h"
#include "remote/connections/level.h"
#include "remote/connections/state.h"
#include "remote/transactions/commit_wait.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "table/table_connection.h"

/* In bytes; a request gets no further question beyond it. */
#define LONG_REQUEST (1024 * 1024)

typedef struct Value
{
	KlusterRowDigest digest; /* first, as the key */
	int open;				 /* questions about it that lack the hoped-for answer */
} Value;

/* For one key and one table. */
typedef struct Question
{
	const KlusterReference *reference;
	Oid relid;
	uint32 shard;
	List *values;
	List *literals; /* for each column of each value */
} Question;

/* For one key: the new values whose partitions they do not tell. */
typedef struct Search
{
	const KlusterReference *reference;
	Oid likely; /* is asked first */
	List *values;
	List *rows; /* their KlusterKeyRows */
} Search;

typedef struct Request
{
	List *questions;
	StringInfoData sql;
	KlusterConnection *connection;
	uint64 session; /* of the connection when the text was made */
	KlusterResult *result;
} Request;

struct KlusterProbe
{
	MemoryContext context;
	HTAB *values[2]; /* by `at_referenced`; NULL: none */
	List *questions; /* that are in no request */
	List *searches;
	List *awaited;		/* shards */
	Request *following; /* a change */
};

KlusterProbe *
kluster_begin_probe(void)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster probe", ALLOCSET_DEFAULT_SIZES);
	KlusterProbe *probe = MemoryContextAllocZero(context, sizeof(KlusterProbe));

	kluster_trim_known_values();
	probe->context = context;
	return probe;
}

void
kluster_end_probe(KlusterProbe *probe)
{
	MemoryContextDelete(probe->context);
}

static Question *
question_for(KlusterProbe *probe, const KlusterReference *reference, Oid relid, const KlusterKeyEnd *end)
{
	Question *question;

	for (int i = list_length(probe->questions) - 1; i >= 0; i--)
	{
		question = list_nth(probe->questions, i);
		if (question->relid == relid && question->reference->constraint == reference->constraint &&
			question->reference->at_referenced == reference->at_referenced)
			return question;
	}
	question = palloc(sizeof(Question));
	*question = (Question){reference, relid, kluster_reading_shard(end->shard)};
	probe->questions = lappend(probe->questions, question);
	return question;
}

/* False if the table cannot be asked. */
static bool
ask_table(KlusterProbe *probe, const KlusterReference *reference, Oid relid, Value *value,
		  const KlusterKeyRow *row)
{
	const KlusterKeyEnd *end = kluster_key_end(reference, relid);
	Question *question;

	if (end == NULL)
		return false;
	question = question_for(probe, reference, relid, end);
	question->values = lappend(question->values, value);
	question->literals = kluster_add_key_literals(question->literals, end, reference->key->count, row);
	return true;
}

static Search *
search_for(KlusterProbe *probe, const KlusterReference *reference)
{
	Search *search;

	for (int i = list_length(probe->searches) - 1; i >= 0; i--)
	{
		search = list_nth(probe->searches, i);
		if (search->reference->constraint == reference->constraint)
			return search;
	}
	search = palloc(sizeof(Search));
	*search = (Search){reference, kluster_likely_table(reference)};
	probe->searches = lappend(probe->searches, search);
	return search;
}

static void
add_to_search(KlusterProbe *probe, const KlusterReference *reference, Value *value, const KlusterKeyRow *row)
{
	Search *search = search_for(probe, reference);
	KlusterKeyRow *copy = palloc0(sizeof(KlusterKeyRow));

	for (int i = 0; i < reference->key->count; i++)
		copy->values[i] = datumCopy(row->values[i], reference->by_value[i], reference->lengths[i]);
	search->values = lappend(search->values, value);
	search->rows = lappend(search->rows, copy);
	value->open = 1;
	if (OidIsValid(search->likely))
		(void) ask_table(probe, reference, search->likely, value, row);
}

/* `may_search`: for a referenced row whose partition the values do not tell. */
static bool
add_value(KlusterProbe *probe, const KlusterReference *reference, const KlusterKeyRow *row, bool may_search)
{
	HASHCTL control = {.keysize = sizeof(KlusterRowDigest),
					   .entrysize = sizeof(Value),
					   .hcxt = probe->context};
	HTAB **values = &probe->values[reference->at_referenced];
	KlusterRowDigest digest = kluster_value_digest(reference, row);
	bool is_repeated;
	Value *value;
	List *tables;
	ListCell *cell;

	if (*values == NULL)
		*values = hash_create("kluster probed values", 16, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	value = hash_search(*values, &digest, HASH_ENTER, &is_repeated);
	if (is_repeated)
		return true;
	tables = kluster_tables_with_value(reference, row);
	value->open = list_length(tables);
	if (tables == NIL && may_search)
		add_to_search(probe, reference, value, row);
	foreach(cell, tables)
		if (!ask_table(probe, reference, lfirst_oid(cell), value, row))
			return false;
	return tables != NIL || may_search;
}

bool
kluster_add_to_probe(KlusterProbe *probe, const KlusterReference *reference, const KlusterKeyRow *row)
{
	MemoryContext caller;
	bool is_added;

	/* A snapshot lacks the newest referencing rows. */
	if ((reference->at_referenced && IsolationUsesXactSnapshot()) ||
		memchr(row->nulls, true, reference->key->count) != NULL)
		return false;
	if (kluster_is_known_value(reference, row))
		return true;
	caller = MemoryContextSwitchTo(probe->context);
	is_added = add_value(probe, reference, row, !reference->at_referenced);
	MemoryContextSwitchTo(caller);
	return is_added;
}

/* `as_range`: for a row that equalities find, MySQL takes the locks of all subqueries while it plans, whether they are needed or not. */
static void
append_rows(StringInfo sql, const Question *question, const KlusterKeyEnd *end, bool as_range)
{
	kluster_append_key_rows(sql, end, question->reference->key->count, question->literals, as_range);
}

/* The alias tells template.h that the subqueries are harmless. */
static void
append_question(StringInfo sql, const Question *question)
{
	const KlusterKeyEnd *end = kluster_key_end(question->reference, question->relid);

	appendStringInfoString(sql, sql->len == 0 ? "SELECT " : ", ");
	if (end == NULL)
		appendStringInfoString(sql, "0");
	else if (question->reference->at_referenced)
	{
		appendStringInfoString(sql, "NOT EXISTS (SELECT 1");
		append_rows(sql, question, end, end->needs_entry);
		appendStringInfoChar(sql, ')');
	}
	else
	{
		appendStringInfo(sql, "(SELECT %s(%s)", list_length(question->values) > 1 ? "SUM" : "", end->lock);
		append_rows(sql, question, end, end->needs_entry);
		appendStringInfo(sql, ") <=> %d", list_length(question->values));
		if (!end->has_key_lock && kluster_uses_snapshots())
			kluster_note_key_share(question->shard);
	}
	appendStringInfoString(sql, KLUSTER_KEY_CHECK_ALIAS);
}

static KlusterConnection *
connection_for(KlusterProbe *probe, const Question *question)
{
	KlusterConnection *connection;

	if (question->reference->at_referenced)
	{
		if (!list_member_oid(probe->awaited, question->shard) &&
			kluster_await_referencing_on(question->reference, question->shard))
			probe->awaited = lappend_oid(probe->awaited, question->shard);
		return kluster_connection(question->shard, KLUSTER_READ);
	}
	connection = kluster_connection_for(question->relid, question->shard, KLUSTER_WRITE);
	if (kluster_uses_snapshots())
		kluster_require_table_in_snapshot(question->relid, question->shard);
	return connection;
}

static Request *
take_request(KlusterProbe *probe, uint32 shard)
{
	Request *request = palloc0(sizeof(Request));
	ListCell *cell;

	initStringInfo(&request->sql);
	foreach(cell, probe->questions)
	{
		Question *question = lfirst(cell);

		if (question->shard != shard || list_length(request->questions) == KLUSTER_MOST_TRUTHS ||
			request->sql.len >= LONG_REQUEST)
			continue;
		request->connection = connection_for(probe, question);
		request->session = kluster_connection_number(request->connection);
		append_question(&request->sql, question);
		request->questions = lappend(request->questions, question);
		probe->questions = foreach_delete_current(probe->questions, cell);
	}
	return request;
}

static void
take_yes(const Question *question)
{
	ListCell *cell;

	foreach(cell, question->values)
	{
		Value *value = lfirst(cell);

		if (--value->open == 0)
			kluster_note_known_value(question->reference->at_referenced, value->digest);
	}
}

static void
ask_questions(KlusterProbe *probe)
{
	List *requests = NIL;
	ListCell *cell;

	while (probe->questions != NIL)
	{
		Request *request = take_request(probe, ((Question *) linitial(probe->questions))->shard);

		request->result =
			kluster_query_start(request->connection, request->sql.data, kluster_writing_level());
		requests = lappend(requests, request);
	}
	foreach(cell, requests)
	{
		const Request *request = lfirst(cell);
		char **answers;
		unsigned long *lengths;

		while (kluster_fetch(request->result, &answers, &lengths))
			for (int i = 0; i < list_length(request->questions); i++)
				if (answers[i][0] == '1')
					take_yes(list_nth(request->questions, i));
		kluster_close(request->result);
	}
}

/* Returns false if no value is left. */
static bool
drop_known_values(Search *search)
{
	int left = 0;

	for (int i = 0; i < list_length(search->values); i++)
		if (((const Value *) list_nth(search->values, i))->open > 0)
		{
			lfirst(list_nth_cell(search->values, left)) = list_nth(search->values, i);
			lfirst(list_nth_cell(search->rows, left++)) = list_nth(search->rows, i);
		}
	search->values = list_truncate(search->values, left);
	search->rows = list_truncate(search->rows, left);
	return left > 0;
}

/* Only the shards that have a row are asked for locks, because each of them then takes part in the commit. */
static void
ask_where_found(KlusterProbe *probe, Search *search)
{
	const Oid *tables =
		drop_known_values(search) ? kluster_locate_values(search->reference, search->rows) : NULL;

	for (int i = 0; tables != NULL && i < list_length(search->rows); i++)
		if (OidIsValid(tables[i]))
			(void) ask_table(probe, search->reference, tables[i], list_nth(search->values, i),
							 list_nth(search->rows, i));
}

void
kluster_run_probe(KlusterProbe *probe)
{
	MemoryContext caller = MemoryContextSwitchTo(probe->context);
	ListCell *cell;

	ask_questions(probe);
	foreach(cell, probe->searches)
		ask_where_found(probe, lfirst(cell));
	ask_questions(probe);
	MemoryContextSwitchTo(caller);
	kluster_end_probe(probe);
}

const char *
kluster_probe_text(KlusterProbe *probe, uint32 shard)
{
	MemoryContext caller = MemoryContextSwitchTo(probe->context);

	probe->following = take_request(probe, shard);
	MemoryContextSwitchTo(caller);
	return probe->following->questions == NIL ? NULL : probe->following->sql.data;
}

/* After a failover the change was sent to a server whose prepared branches nobody has awaited. */
bool
kluster_take_probe_answer(KlusterProbe *probe, KlusterConnection *connection)
{
	const Request *request = probe->following;
	bool is_valid = request->session == kluster_connection_number(connection);
	bool is_complete = is_valid && probe->questions == NIL;

	for (int i = 0; is_valid && i < list_length(request->questions); i++)
		if ((connection->truths >> i) & 1)
			take_yes(list_nth(request->questions, i));
	for (int i = 0; i < list_length(probe->searches); i++)
		is_complete = is_complete && !drop_known_values(list_nth(probe->searches, i));
	kluster_end_probe(probe);
	return is_complete;
}

bool
kluster_lock_unique_entry(const KlusterReference *reference, const KlusterKeyRow *row)
{
	KlusterProbe *probe = kluster_begin_probe();
	MemoryContext caller = MemoryContextSwitchTo(probe->context);
	const Question *question = add_value(probe, reference, row, false) ? linitial(probe->questions) : NULL;
	const KlusterKeyEnd *end = question == NULL ? NULL : kluster_key_end(reference, question->relid);
	bool has_stayed = true;
	StringInfoData sql;

	if (end != NULL && end->needs_entry)
	{
		initStringInfo(&sql);
		append_rows(&sql, question, end, false);
		has_stayed =
			kluster_has_row(connection_for(probe, question), psprintf("SELECT 1%s FOR SHARE", sql.data));
	}
	MemoryContextSwitchTo(caller);
	kluster_end_probe(probe);
	return has_stayed;
}
