/*
 * rewrite_orders.c: what a statement does for the job that runs the pipeline of its rewrite.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "base/quote.h"
#include "definitions/rewrite/rewrite_attempt.h"
#include "definitions/rewrite/rewrite_copy.h"
#include "definitions/rewrite/rewrite_orders.h"
#include "definitions/rewrite/rewrite_pace.h"
#include "definitions/rewrite/rewrite_spread.h"
#include "remote/connection.h"
#include "remote/statements/progress.h"

#define KEYS_AT_ONCE 500

/* The job needs only some for its message. */
#define ANSWERED_KEYS 20

typedef struct Part
{
	const KlusterRewrite *rewrite;
	List *changed; /* of kluster_key_row() */
	List *suspects;
} Part;

struct KlusterOrders
{
	List *parts;
	KlusterPace *pace;
	MemoryContext context;
	MemoryContext changes; /* of Part.changed */
	bool compares;
	ErrorData *refusal;
	Oid refused;
};

/* An order while it is executed. */
typedef struct Task
{
	KlusterOrders *orders;
	const List *order;
	Part *part;
	KlusterWritten written;
	List *answer;
} Task;

KlusterOrders *
kluster_begin_orders(const List *rewrites)
{
	KlusterOrders *orders = palloc0(sizeof(KlusterOrders));
	const ListCell *cell;

	foreach(cell, rewrites)
	{
		Part *part = palloc0(sizeof(Part));

		part->rewrite = lfirst(cell);
		orders->parts = lappend(orders->parts, part);
	}
	orders->pace = kluster_begin_pace();
	orders->context = CurrentMemoryContext;
	orders->changes =
		AllocSetContextCreate(CurrentMemoryContext, "kluster changed keys", ALLOCSET_DEFAULT_SIZES);
	return orders;
}

static void
require(const Task *task, bool is_valid)
{
	if (!is_valid)
		ereport(ERROR, (errcode(ERRCODE_PROTOCOL_VIOLATION),
						errmsg("the job of this statement has sent an invalid order \"%s\"",
							   (char *) linitial(task->order))));
}

static int
number_at(const Task *task, int position)
{
	require(task, position < list_length(task->order));
	return pg_strtoint32(list_nth(task->order, position));
}

static const KlusterRewrite *
named_part(Task *task)
{
	int part = number_at(task, 1);

	require(task, part >= 0 && part < list_length(task->orders->parts));
	task->part = list_nth(task->orders->parts, part);
	return task->part->rewrite;
}

static List *
key_at(const Task *task, int position, int length)
{
	require(task, length == 0 || length == list_length(task->part->rewrite->key));
	require(task, position + length <= list_length(task->order));
	return list_truncate(list_copy_tail(task->order, position), length);
}

static KlusterRows
named_range(Task *task)
{
	int length = number_at(task, 2);
	KlusterRows range = {.after = key_at(task, 3, length)};

	range.up_to = key_at(task, 3 + length, list_length(task->order) - 3 - length);
	return range;
}

static void
count_parts(Task *task)
{
	task->answer = list_make1(psprintf("%d", list_length(task->orders->parts)));
}

/* See ColumnKind in src/base/changes/rows/column-text.ts. */
static char *
kind_of(const KlusterField *field)
{
	switch (field->codec->mapped.form)
	{
		case KLUSTER_BYTES:
			return "bytea";
		case KLUSTER_UUID:
			return "uuid";
		case KLUSTER_TIMESTAMPTZ:
			return "with time zone";
		default:
			return field->number == 0 || field->codec->mapped.type == OIDOID ? "unsigned" : "plain";
	}
}

static bool
has_actions(const KlusterTableShape *shape)
{
	for (int i = 0; i < shape->foreign_key_count; i++)
	{
		char *actions = psprintf("%s %s", shape->foreign_keys[i].on_delete, shape->foreign_keys[i].on_update);

		if (strstr(actions, "CASCADE") != NULL || strstr(actions, "SET") != NULL)
			return true;
	}
	return false;
}

static void
describe_part(Task *task)
{
	const KlusterRewrite *rewrite = named_part(task);
	ListCell *cell;

	task->answer = list_make4(psprintf("%d", linitial_int(rewrite->shards)), rewrite->before->database,
							  rewrite->before->table, has_actions(rewrite->before) ? "true" : "false");
	foreach(cell, rewrite->key)
		task->answer =
			lappend(lappend(task->answer, ((KlusterField *) lfirst(cell))->name), kind_of(lfirst(cell)));
}

static void
find_next(Task *task)
{
	const KlusterRewrite *rewrite = named_part(task);
	int count = number_at(task, 2);

	require(task, count > 0);
	task->answer = kluster_key_ahead(rewrite, key_at(task, 3, list_length(task->order) - 3), count);
}

static void
copy_range(Task *task)
{
	const KlusterRewrite *rewrite = named_part(task);
	KlusterRows range = named_range(task);

	kluster_delete_from_copy(rewrite, &range);
	kluster_insert_into_copy(rewrite, &range, &task->written);
	task->answer =
		list_make2(psprintf(UINT64_FORMAT, task->written.rows), psprintf(UINT64_FORMAT, task->written.bytes));
}

/* The text of these forms is the stored one, which a renamed label or the locale does not change. */
static char *
logged_literal(const KlusterField *field, char *text)
{
	KlusterForm form = field->codec->mapped.form;
	bool is_stored = form == KLUSTER_TEXT || form == KLUSTER_LABEL || form == KLUSTER_MONEY;
	StringInfoData literal;

	initStringInfo(&literal);
	kluster_append_value(&literal, field->codec,
						 is_stored ? kluster_read_value(field->codec, text, strlen(text))
								   : kluster_stable_input(field->codec, text));
	return literal.data;
}

static void
note_changed(Task *task)
{
	const List *fields = named_part(task)->key;

	require(task, (list_length(task->order) - 2) % list_length(fields) == 0);
	for (int at = 2; at < list_length(task->order); at += list_length(fields))
	{
		List *key = NIL;
		char *row;
		MemoryContext caller;

		for (int i = 0; i < list_length(fields); i++)
			key = lappend(key, logged_literal(list_nth(fields, i), list_nth(task->order, at + i)));
		row = kluster_key_row(key);
		caller = MemoryContextSwitchTo(task->orders->changes);
		task->part->changed = lappend(task->part->changed, pstrdup(row));
		MemoryContextSwitchTo(caller);
		list_free_deep(key);
		pfree(row);
	}
}

/* Sorted, each key once, in lists that fit into a statement. */
static List *
pieces_of(const List *keys)
{
	List *sorted = list_copy(keys);
	List *pieces = NIL;
	ListCell *cell;

	list_sort(sorted, kluster_compare_texts);
	foreach(cell, sorted)
	{
		if (cell != list_head(sorted) && kluster_compare_texts(cell - 1, cell) == 0)
			continue;
		if (pieces == NIL || list_length(llast(pieces)) == KEYS_AT_ONCE)
			pieces = lappend(pieces, list_make1(lfirst(cell)));
		else
			llast(pieces) = lappend(llast(pieces), lfirst(cell));
	}
	return pieces;
}

static void
acquit_changed(Part *part)
{
	ListCell *suspect;
	ListCell *cell;

	foreach(suspect, part->suspects)
		foreach(cell, part->changed)
		{
			if (kluster_compare_texts(suspect, cell) != 0)
				continue;
			pfree(lfirst(suspect));
			part->suspects = foreach_delete_current(part->suspects, suspect);
			break;
		}
}

static void
apply_to_part(Task *task, bool inserts)
{
	MemoryContext own =
		AllocSetContextCreate(CurrentMemoryContext, "kluster changed rows", ALLOCSET_DEFAULT_SIZES);
	ListCell *cell;

	foreach(cell, pieces_of(task->part->changed))
	{
		KlusterRows rows = {.keys = lfirst(cell)};
		MemoryContext caller = MemoryContextSwitchTo(own);

		if (inserts)
			kluster_insert_into_copy(task->part->rewrite, &rows, &task->written);
		else
			kluster_delete_from_copy(task->part->rewrite, &rows);
		kluster_progress_beat();
		MemoryContextSwitchTo(caller);
		MemoryContextReset(own);
	}
	MemoryContextDelete(own);
}

/* All rows are deleted first, because a unique value may have moved from one to another, also of another table of a spread. */
static void
apply_changed(Task *task)
{
	ListCell *cell;

	for (int inserts = 0; inserts <= 1; inserts++)
		foreach(cell, task->orders->parts)
		{
			task->part = lfirst(cell);
			apply_to_part(task, inserts);
		}
	foreach(cell, task->orders->parts)
	{
		acquit_changed(lfirst(cell));
		((Part *) lfirst(cell))->changed = NIL;
	}
	MemoryContextReset(task->orders->changes);
}

/* Computed values cannot be compared, because they may be others each time. */
static char *
equality_text(const KlusterRewrite *rewrite)
{
	StringInfoData out;
	ListCell *cell;

	initStringInfo(&out);
	appendStringInfo(&out, "(%s) = (%s)", kluster_key_list(rewrite, true), kluster_key_list(rewrite, false));
	foreach(cell, rewrite->targets)
	{
		const KlusterTarget *target = lfirst(cell);

		if (target->field < 0)
			continue;
		appendStringInfoString(&out, " AND ");
		kluster_append_whole(&out, rewrite, target->column->number, true);
		appendStringInfoString(&out, " <=> ");
		kluster_append_whole(&out, rewrite, target->column->number, false);
	}
	return out.data;
}

/* The keys of the rows that one side has, and the other has not or has with other values. */
static char *
unmatched_text(const KlusterRewrite *rewrite, const KlusterRows *rows, bool in_copy)
{
	return psprintf(
		"SELECT %s FROM %s WHERE %s AND NOT EXISTS (SELECT /*+ NO_SEMIJOIN() SUBQUERY(INTOEXISTS) */ 1 FROM %s WHERE %s)",
		kluster_key_list(rewrite, in_copy), kluster_aliased(rewrite, in_copy),
		kluster_rows_condition(rewrite, rows, in_copy), kluster_aliased(rewrite, !in_copy),
		equality_text(rewrite));
}

static List *
unmatched_keys(const KlusterRewrite *rewrite, const KlusterRows *rows)
{
	KlusterResult *result = kluster_query(kluster_ddl_connection((uint32) linitial_int(rewrite->shards)),
										  psprintf("%s UNION %s", unmatched_text(rewrite, rows, false),
												   unmatched_text(rewrite, rows, true)));
	char **values;
	unsigned long *lengths;
	List *keys = NIL;

	while (kluster_fetch(result, &values, &lengths))
		keys = lappend(keys, kluster_key_row(kluster_stored_key(rewrite, values, lengths)));
	kluster_close(result);
	return keys;
}

static List *
differing_keys(const KlusterRewrite *rewrite, const KlusterRows *rows)
{
	return rewrite->spread != NULL ? kluster_compare_copies(rewrite, rows) : unmatched_keys(rewrite, rows);
}

static void
suspect(Task *task, List *keys)
{
	MemoryContext caller = MemoryContextSwitchTo(task->orders->context);
	ListCell *cell;

	foreach(cell, keys)
		task->part->suspects = lappend(task->part->suspects, pstrdup(lfirst(cell)));
	MemoryContextSwitchTo(caller);
	task->answer = list_truncate(keys, ANSWERED_KEYS);
}

static void
compare_range(Task *task)
{
	const KlusterRewrite *rewrite = named_part(task);
	KlusterRows range = named_range(task);

	if (!task->orders->compares)
		kluster_progress_again("comparing rows");
	task->orders->compares = true;
	suspect(task, differing_keys(rewrite, &range));
}

static void
confirm_suspects(Task *task)
{
	const KlusterRewrite *rewrite = named_part(task);
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, pieces_of(task->part->suspects))
	{
		KlusterRows rows = {.keys = lfirst(cell)};

		keys = list_concat(keys, differing_keys(rewrite, &rows));
	}
	list_free_deep(task->part->suspects);
	task->part->suspects = NIL;
	suspect(task, keys);
}

static const struct
{
	const char *name;
	void (*execute)(Task *task);
} kinds[] = {
	{"parts", count_parts},		{"part", describe_part},	   {"next", find_next},
	{"copy", copy_range},		{"changed", note_changed},	   {"apply", apply_changed},
	{"compare", compare_range}, {"confirm", confirm_suspects},
};

static void
execute(void *argument)
{
	Task *task = argument;

	task->written = (KlusterWritten){0};
	for (size_t i = 0; i < lengthof(kinds); i++)
	{
		if (strcmp(kinds[i].name, linitial(task->order)) != 0)
			continue;
		kinds[i].execute(task);
		return;
	}
	require(task, false);
}

static void
note_refusal(KlusterOrders *orders, const Task *task, const ErrorData *error)
{
	if (orders->refusal != NULL)
		FreeErrorData(orders->refusal);
	orders->refusal = NULL;
	if (error == NULL || !task->written.is_writing)
		return;
	orders->refusal = MemoryContextAllocZero(orders->context, sizeof(ErrorData));
	orders->refusal->sqlerrcode = error->sqlerrcode;
	orders->refusal->message = MemoryContextStrdup(orders->context, error->message);
	orders->refused = kluster_refusing_table(task->part->rewrite, error->message);
}

List *
kluster_obey(KlusterOrders *orders, const List *order)
{
	Task task = {.orders = orders, .order = order};
	ErrorData *error = kluster_try_through_failover(execute, &task);

	note_refusal(orders, &task, error);
	if (orders->refusal != NULL && error->sqlerrcode == ERRCODE_UNIQUE_VIOLATION)
		return list_make1("conflict");
	if (error != NULL)
		ReThrowError(error);
	if (strcmp(linitial(order), "copy") == 0)
	{
		kluster_progress_add(task.written.rows);
		kluster_keep_pace(orders->pace, kluster_written_shards(task.part->rewrite));
	}
	else if (orders->compares && strcmp(linitial(order), "next") == 0 && task.answer != NIL)
		kluster_progress_add(number_at(&task, 2));
	return lcons("ok", task.answer);
}

int
kluster_changed_count(const KlusterOrders *orders)
{
	int count = 0;
	ListCell *cell;

	foreach(cell, orders->parts)
		count += list_length(((const Part *) lfirst(cell))->changed);
	return count;
}

ErrorData *
kluster_refused_rows(const KlusterOrders *orders, Oid *relid)
{
	*relid = orders->refused;
	return orders->refusal;
}
