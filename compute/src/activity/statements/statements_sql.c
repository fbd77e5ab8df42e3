/*
 * statements_sql.c: kluster.statements() and kluster.statement_plan().
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "catalog/pg_type.h"
#include "funcapi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "activity/statements/history.h"
#include "activity/statements/reporter.h"
#include "activity/statements/texts.h"
#include "remote/statements/contention.h"
#include "topology/topology.h"

#define ID_DIGITS 16

/* A statement is marked if the shards read more rows than this for each call and for each row of its result. */
#define TOO_MANY_ROWS 100

typedef enum Column
{
	ID,
	DATABASE,
	ROLE,
	QUERY,
	CALLS,
	ERRORS,
	TOTAL,
	P50,
	P99,
	LONGEST,
	ROWS,
	ROWS_READ,
	ROUND_TRIPS,
	READS_TOO_MUCH,
	NODES,
	LAST_ERROR,
	IS_ESTIMATED,
	COLUMNS
} Column;

typedef struct Question
{
	TimestampTz since;
	TimestampTz until;
	HTAB *texts;
	HTAB *counts;
	List *nodes;
} Question;

static void
require_history(void)
{
	static bool has_history = false;

	if (kluster_topology()->metadata_host == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this compute node has no metadata server, which keeps the statistics of statements"),
				 errhint("Use pg_stat_statements, or kluster.statement_totals().")));
	has_history = has_history || kluster_has_history();
	if (!has_history)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("the metadata server has no tables for the statistics of statements yet"),
						errhint("Update the manager, and start it.")));
	if (!kluster_await_report())
		ereport(
			WARNING,
			(errmsg(
				"the latest statements of compute node %s are missing, because it could not store them yet",
				kluster_topology()->comp_name)));
}

/* As in pg_stat_activity. Roles have the same names on all compute nodes, but not the same OIDs. */
static bool
may_see(const char *role)
{
	Oid id = get_role_oid(role, true);

	return has_privs_of_role(GetUserId(), ROLE_PG_READ_ALL_STATS) ||
		   (OidIsValid(id) && has_privs_of_role(GetUserId(), id));
}

/* It may come from a database with another encoding. */
static Datum
text_datum(const char *value)
{
	text *result = cstring_to_text(value);

	if (!pg_verifymbstr(value, strlen(value), true))
		for (int i = 0; value[i] != '\0'; i++)
			if (IS_HIGHBIT_SET(value[i]))
				VARDATA(result)[i] = '?';
	return PointerGetDatum(result);
}

static Datum
milliseconds(double microseconds)
{
	return Float8GetDatum(microseconds / 1000);
}

static int
compare_names(const ListCell *a, const ListCell *b)
{
	return strcmp(lfirst(a), lfirst(b));
}

static Datum
names_of(const Bitmapset *positions, const List *nodes)
{
	Datum *elements = palloc(sizeof(Datum) * list_length(nodes));
	List *names = NIL;
	ListCell *cell;

	for (int i = -1; (i = bms_next_member(positions, i)) >= 0;)
		names = lappend(names, list_nth(nodes, i));
	list_sort(names, compare_names);
	foreach(cell, names)
		elements[foreach_current_index(cell)] = text_datum(lfirst(cell));
	return PointerGetDatum(construct_array(elements, list_length(names), TEXTOID, -1, false, TYPALIGN_INT));
}

/* `text`: NULL for the other statements. */
static void
fill_texts(const KlusterSliceRow *row, const KlusterStatementText *text, Datum *values, bool *nulls)
{
	bool is_visible = text != NULL && may_see(text->role);
	const char *error = is_visible && row->counts.sums.errors > 0 ? kluster_error_of(text) : NULL;

	values[ID] =
		text_datum(text == NULL ? "other" : psprintf("%0*llx", ID_DIGITS, (unsigned long long) row->id));
	/* The id is a hash of the text, so it would confirm a guess. */
	nulls[ID] = text != NULL && !is_visible;
	values[DATABASE] = text_datum(text == NULL ? "" : text->database);
	values[ROLE] = text_datum(text == NULL ? "" : text->role);
	nulls[DATABASE] = nulls[ROLE] = text == NULL;
	values[QUERY] = text_datum(text == NULL ? "<other statements>"
							   : is_visible ? text->form
											: "<insufficient privilege>");
	values[LAST_ERROR] = text_datum(error == NULL ? "" : error);
	nulls[LAST_ERROR] = error == NULL;
}

/* Maintenance and DDL read all rows, and return none. */
static bool
reads_too_much(const KlusterSums *sums, const KlusterStatementText *text)
{
	static const char *const verbs[] = {"alter",   "analyze",  "cluster", "create",
										"reindex", "truncate", "vacuum"};

	for (int i = 0; text != NULL && i < lengthof(verbs); i++)
		if (pg_strncasecmp(text->form, verbs[i], strlen(verbs[i])) == 0)
			return false;
	return text != NULL && sums->rows_read > TOO_MANY_ROWS * Max(sums->rows, sums->calls);
}

static void
fill_counts(const KlusterSliceRow *row, Datum *values)
{
	const KlusterSums *sums = &row->counts.sums;

	values[CALLS] = Int64GetDatum(sums->calls);
	values[ERRORS] = Int64GetDatum(sums->errors);
	values[TOTAL] = milliseconds(sums->time);
	values[P50] = milliseconds(kluster_percentile(&row->counts, 0.5));
	values[P99] = milliseconds(kluster_percentile(&row->counts, 0.99));
	values[LONGEST] = milliseconds(sums->longest);
	values[ROWS] = Int64GetDatum(sums->rows);
	values[ROWS_READ] = Int64GetDatum(sums->rows_read);
	values[ROUND_TRIPS] = Int64GetDatum(sums->round_trips);
	values[IS_ESTIMATED] = BoolGetDatum(sums->estimates > 0);
}

static void
read_statements(void *argument)
{
	Question *question = argument;

	question->nodes = NIL;
	question->texts = kluster_read_texts();
	question->counts =
		kluster_read_history(question->since, question->until, question->texts, &question->nodes);
}

static int
compare_times(const ListCell *a, const ListCell *b)
{
	uint64 first = ((KlusterSliceRow *) lfirst(a))->counts.sums.time;
	uint64 second = ((KlusterSliceRow *) lfirst(b))->counts.sums.time;

	return (first < second) - (first > second);
}

PG_FUNCTION_INFO_V1(kluster_statements);

Datum
kluster_statements(PG_FUNCTION_ARGS)
{
	ReturnSetInfo *result = (ReturnSetInfo *) fcinfo->resultinfo;
	Question question = {PG_ARGISNULL(0) ? DT_NOBEGIN : PG_GETARG_TIMESTAMPTZ(0),
						 PG_ARGISNULL(1) ? DT_NOEND : PG_GETARG_TIMESTAMPTZ(1)};
	List *rows;
	ListCell *cell;

	if (question.since > question.until)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("the period ends before it begins"),
						errhint("\"since\" must not be later than \"until\". Its default is one hour ago.")));
	require_history();
	InitMaterializedSRF(fcinfo, 0);
	kluster_insist(read_statements, &question);
	rows = kluster_slice_rows(question.counts);
	list_sort(rows, compare_times);
	foreach(cell, rows)
	{
		const KlusterSliceRow *row = lfirst(cell);
		const KlusterStatementText *text = hash_search(question.texts, &row->id, HASH_FIND, NULL);
		Datum values[COLUMNS];
		bool nulls[COLUMNS] = {false};

		fill_texts(row, text, values, nulls);
		values[READS_TOO_MUCH] = BoolGetDatum(reads_too_much(&row->counts.sums, text));
		fill_counts(row, values);
		values[NODES] = names_of(row->nodes, question.nodes);
		tuplestore_putvalues(result->setResult, result->setDesc, values, nulls);
	}
	return (Datum) 0;
}

typedef struct PlanQuestion
{
	uint64 id;
	KlusterStoredExample *example;
} PlanQuestion;

static void
read_plan(void *argument)
{
	PlanQuestion *question = argument;

	question->example = kluster_read_example(question->id);
}

PG_FUNCTION_INFO_V1(kluster_statement_plan);

Datum
kluster_statement_plan(PG_FUNCTION_ARGS)
{
	ReturnSetInfo *result = (ReturnSetInfo *) fcinfo->resultinfo;
	const char *id = text_to_cstring(PG_GETARG_TEXT_PP(0));
	PlanQuestion question = {strtoull(id, NULL, 16)};
	const KlusterStoredExample *example;

	InitMaterializedSRF(fcinfo, 0);
	if (strlen(id) != ID_DIGITS || strspn(id, "0123456789abcdefABCDEF") != ID_DIGITS)
		return (Datum) 0;
	require_history();
	kluster_insist(read_plan, &question);
	example = question.example;
	if (example != NULL && may_see(example->role))
		tuplestore_putvalues(result->setResult, result->setDesc,
							 (Datum[]){text_datum(example->plan), text_datum(example->statement),
									   milliseconds(example->time), TimestampTzGetDatum(example->at),
									   text_datum(example->node)},
							 (bool[5]){false});
	return (Datum) 0;
}
