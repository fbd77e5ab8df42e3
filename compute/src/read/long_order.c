/*
 * long_order.c: the exact order of rows that a shard sorts by a column with an overflow.
 *
 * The additional field has a part for each sort key: a sign, hexadecimal digits and a comma. A column with an overflow has two: its
 * beginning, and the rest.
 */
#include "postgres.h"

#include "catalog/pg_operator.h"
#include "catalog/pg_type.h"
#include "executor/tuptable.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/tuplesort.h"
#include "utils/tuplestore.h"

#include "base/compat.h"
#include "base/quote.h"
#include "read/expressions/special_terms.h"
#include "read/long_order.h"
#include "types/stand_in.h"

#define FIELD_NAME " AS `kluster$order`"

/* The signs of the parts. */
#define SORTED '='
#define ASCENDING_REST '<'
#define DESCENDING_REST '>'

/* The first repetition reads this many rows beyond the limit. Each further one reads ten times as many. */
#define MORE_ROWS 100

/* The columns of a kept row. */
enum
{
	KEY,
	FIELDS,
	COLUMNS
};

typedef struct Progress
{
	int fields;
	char **values;
	unsigned long *lengths;
	uint64 fetched;
	bool is_exhausted;

	char *last;	   /* the additional field of the row before; NULL: it has none */
	uint64 *since; /* for each of its parts: the row at which it has changed, or an earlier part */
	Tuplesortstate *run;
	bool has_ahead;

	Tuplestorestate *page; /* the rows of a statement with a limit */
	uint64 count;
	uint64 offset;
	uint64 more; /* 0: the statement has not been repeated */
} Progress;

struct KlusterLongOrder
{
	MemoryContext context; /* of `now` */
	MemoryContext scratch;
	TupleTableSlot *ahead; /* the row that has ended a run */
	TupleTableSlot *kept;
	Progress now;
};

/* Equal values must have equal texts. But there is -0, and the branches of a CASE differ in their digits. */
static const char *
uniform_text(const KlusterDeparse *deparse, Expr *key)
{
	KlusterScope scope = {.own = deparse->own};
	KlusterTerm term;

	if (kluster_term(&scope, key, &term) && term.is_counted)
		return "CONCAT(?)";
	switch (getBaseType(exprType((const Node *) key)))
	{
		case FLOAT4OID:
		case FLOAT8OID:
		case NUMERICOID:
			return "CONCAT(? + 0)";
		case DATEOID:
		case TIMESTAMPOID:
		case TIMESTAMPTZOID:
			return "CONCAT(CAST(? AS DATETIME(6)))";
		case TIMEOID:
			return "CONCAT(CAST(? AS TIME(6)))";
		default:
			return "CONCAT(?)";
	}
}

#define FLOAT_EDGE CppAsString2(KLUSTER_INFINITE_FLOAT)

/* The floats from the sentinels on begin alike. Their rest is their distance from there, as a number of three hexadecimal digits. */
static void
deparse_float_parts(KlusterDeparse *deparse, Expr *key, bool is_descending)
{
	kluster_deparse_pattern(deparse,
							psprintf("'%c', IFNULL(HEX(CONCAT(LEAST(GREATEST(? + 0, -" FLOAT_EDGE
									 "), " FLOAT_EDGE "))), '-'), ',', '%c', "
									 "IF(ABS(?) >= " FLOAT_EDGE ", HEX(2048 + (%s - SIGN(?) * " FLOAT_EDGE
									 ") / POW(2, 971)), ''), ','",
									 SORTED, is_descending ? DESCENDING_REST : ASCENDING_REST,
									 kluster_float_rank("?")),
							key);
}

static void
deparse_parts(KlusterDeparse *deparse, Expr *key, bool is_descending)
{
	int longest = kluster_longest_of(deparse, key);
	int beginning = longest - KLUSTER_STAND_IN_END;
	const char *sorted = longest > 0 ? psprintf("LEFT(?, %d)", beginning) : uniform_text(deparse, key);

	if (kluster_has_float_sentinels(deparse->own, key))
	{
		deparse_float_parts(deparse, key, is_descending);
		return;
	}
	kluster_deparse_pattern(deparse, psprintf("'%c', IFNULL(HEX(%s), '-'), ','", SORTED, sorted), key);
	if (longest > 0)
		kluster_deparse_pattern(deparse,
								psprintf(", '%c', IFNULL(HEX(SUBSTRING(?, %d)), ''), ','",
										 is_descending ? DESCENDING_REST : ASCENDING_REST, beginning + 1),
								key);
}

void
kluster_deparse_order_field(KlusterDeparse *deparse, const KlusterSelect *select)
{
	StringInfo sql = &deparse->out->sql;
	int needed = 0;
	ListCell *cell;

	foreach(cell, select->pathkeys)
	{
		Expr *key = kluster_sort_expression(select->ordered, lfirst(cell));
		int longest = kluster_longest_of(deparse, key);

		if (longest == 0 && !kluster_has_float_sentinels(deparse->own, key))
			continue;
		appendStringInfo(sql, "%s%s(", needed == 0 ? ", IF(" : " OR ", longest > 0 ? "CHAR_LENGTH" : "ABS");
		kluster_deparse_stored(deparse, key);
		appendStringInfoString(sql, longest > 0 ? psprintf(") > %d", longest - KLUSTER_STAND_IN_END)
												: ") >= " FLOAT_EDGE);
		needed = foreach_current_index(cell) + 1;
	}
	for (int i = 0; i < needed; i++)
	{
		PathKey *pathkey = list_nth(select->pathkeys, i);

		appendStringInfoString(sql, i == 0 ? ", CONCAT(" : ", ");
		deparse_parts(deparse, kluster_sort_expression(select->ordered, pathkey),
					  kluster_is_descending(pathkey));
	}
	if (needed > 0)
		appendStringInfoString(sql, "), NULL)" FIELD_NAME);
}

KlusterLongOrder *
kluster_begin_long_order(const char *sql)
{
	KlusterLongOrder *order;
	TupleDesc columns;

	if (strstr(sql, FIELD_NAME) == NULL || *kluster_find_outside(sql, FIELD_NAME) == '\0')
		return NULL;
	columns = CreateTemplateTupleDesc(COLUMNS);
	for (int i = 0; i < COLUMNS; i++)
		TupleDescInitEntry(columns, (AttrNumber) (i + 1), NULL, BYTEAOID, -1, 0);
	order = palloc0(sizeof(KlusterLongOrder));
	order->context = AllocSetContextCreate(CurrentMemoryContext, "kluster order", ALLOCSET_SMALL_SIZES);
	order->scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster ordered row", ALLOCSET_DEFAULT_SIZES);
	order->ahead = MakeSingleTupleTableSlot(columns, &TTSOpsVirtual);
	order->kept = MakeSingleTupleTableSlot(columns, &TTSOpsMinimalTuple);
	return order;
}

void
kluster_reset_long_order(KlusterLongOrder *order)
{
	ExecClearTuple(order->kept);
	if (order->now.run != NULL)
		tuplesort_end(order->now.run);
	if (order->now.page != NULL)
		tuplestore_end(order->now.page);
	MemoryContextReset(order->context);
	order->now = (Progress){0};
}

/* Each field with its length, and with the zero byte at its end. */
static Datum
packed(int count, char **values, const unsigned long *lengths)
{
	StringInfoData bytes;

	pq_begintypsend(&bytes);
	for (int i = 0; i < count; i++)
	{
		pq_sendint32(&bytes, values[i] == NULL ? 0 : (uint32) lengths[i] + 1);
		if (values[i] != NULL)
			pq_sendbytes(&bytes, values[i], (int) lengths[i] + 1);
	}
	return PointerGetDatum(pq_endtypsend(&bytes));
}

static void
unpack(KlusterLongOrder *order, TupleTableSlot *row, char ***values, unsigned long **lengths)
{
	Progress *now = &order->now;
	bool is_null;
	bytea *fields = DatumGetByteaPP(slot_getattr(row, FIELDS + 1, &is_null));
	StringInfoData bytes = {.data = VARDATA_ANY(fields), .len = VARSIZE_ANY_EXHDR(fields)};

	if (now->values == NULL)
	{
		now->values = MemoryContextAlloc(order->context, sizeof(char *) * now->fields);
		now->lengths = MemoryContextAlloc(order->context, sizeof(unsigned long) * now->fields);
	}
	for (int i = 0; i < now->fields - 1; i++)
	{
		int size = (int) pq_getmsgint(&bytes, 4);

		now->values[i] = size == 0 ? NULL : unconstify(char *, pq_getmsgbytes(&bytes, size));
		now->lengths[i] = size == 0 ? 0 : size - 1;
	}
	*values = now->values;
	*lengths = now->lengths;
}

/* Rows are kept without the additional field. */
static void
store_ahead(KlusterLongOrder *order, Datum key, char **values, const unsigned long *lengths)
{
	TupleTableSlot *row = ExecClearTuple(order->ahead);

	row->tts_values[KEY] = key;
	row->tts_isnull[KEY] = key == (Datum) 0;
	row->tts_values[FIELDS] = packed(order->now.fields - 1, values, lengths);
	row->tts_isnull[FIELDS] = false;
	ExecStoreVirtualTuple(row);
}

/* The number of the first part in which two fields differ. `is_same_run`: a rest comes before it, or is this part. */
static int
first_difference(const char *last, const char *field, bool *is_same_run)
{
	int part = 0;

	*is_same_run = false;
	for (; last != NULL && *field != '\0'; part++)
	{
		size_t length = strcspn(field, ",") + 1;
		bool differs = strncmp(last, field, length) != 0;

		*is_same_run = *is_same_run || (*field != SORTED && (differs || field[1] != ','));
		if (differs)
			break;
		last += length;
		field += length;
	}
	return part;
}

/* Bytes in the exact order. The number of a row stands for the parts that the shard has sorted, also for those behind the field. */
static Datum
sort_key(KlusterLongOrder *order, const char *field, bool *is_same_run)
{
	Progress *now = &order->now;
	int changed = first_difference(now->last, field, is_same_run);
	StringInfoData key;

	if (now->since == NULL)
	{
		int parts = 0;

		for (const char *at = field; *at != '\0'; at++)
			parts += *at == ',';
		now->since = MemoryContextAlloc(order->context, sizeof(uint64) * parts);
	}
	pq_begintypsend(&key);
	for (int part = 0; *field != '\0'; part++)
	{
		const char *end = strchr(field, ',') + 1;

		if (part >= changed)
			now->since[part] = now->fetched;
		if (*field == SORTED)
			pq_sendint64(&key, now->since[part]);
		for (const char *at = field + 1; *field != SORTED && at < end; at++)
			appendStringInfoCharMacro(&key, (char) (*field == DESCENDING_REST ? ~*at : *at));
		field = end;
	}
	pq_sendint64(&key, now->fetched);
	return PointerGetDatum(pq_endtypsend(&key));
}

static bool
fetch(Progress *now, KlusterResult *result, char ***values, unsigned long **lengths)
{
	now->is_exhausted = now->is_exhausted || !kluster_fetch(result, values, lengths);
	now->fetched += !now->is_exhausted;
	return !now->is_exhausted;
}

/* Keeps a row that was just fetched in `ahead`. Does it belong to the run of the row before? */
static bool
look_ahead(KlusterLongOrder *order, char **values, const unsigned long *lengths)
{
	Progress *now = &order->now;
	const char *field = values[now->fields - 1];
	MemoryContext caller = MemoryContextSwitchTo(order->scratch);
	bool is_same_run = false;

	MemoryContextReset(order->scratch);
	store_ahead(order, field == NULL ? (Datum) 0 : sort_key(order, field, &is_same_run), values, lengths);
	MemoryContextSwitchTo(caller);
	if (now->last != NULL)
		pfree(now->last);
	now->last = field == NULL ? NULL : MemoryContextStrdup(order->context, field);
	now->has_ahead = true;
	return is_same_run;
}

/* Of the run that begins with the row ahead. */
static void
sort_run(KlusterLongOrder *order, KlusterResult *result)
{
	Progress *now = &order->now;
	MemoryContext caller = MemoryContextSwitchTo(order->context);
	AttrNumber column = KEY + 1;
	Oid less = ByteaLessOperator;
	Oid collation = InvalidOid;
	bool nulls_first = false;
	char **values;
	unsigned long *lengths;

	now->run = tuplesort_begin_heap(order->ahead->tts_tupleDescriptor, 1, &column, &less, &collation,
									&nulls_first, work_mem, NULL, TUPLESORT_NONE);
	MemoryContextSwitchTo(caller);
	do
	{
		CHECK_FOR_INTERRUPTS();
		tuplesort_puttupleslot(now->run, order->ahead);
		now->has_ahead = false;
	} while (fetch(now, result, &values, &lengths) && look_ahead(order, values, lengths));
	tuplesort_performsort(now->run);
}

static bool
fetch_sorted(KlusterLongOrder *order, KlusterResult *result, char ***values, unsigned long **lengths)
{
	Progress *now = &order->now;

	for (;;)
	{
		if (now->run != NULL && tuplesort_gettupleslot(now->run, true, false, order->kept, NULL))
		{
			unpack(order, order->kept, values, lengths);
			return true;
		}
		if (now->run != NULL)
			tuplesort_end(now->run);
		now->run = NULL;
		if (!now->has_ahead)
		{
			if (!fetch(now, result, values, lengths))
				return false;
			if ((*values)[now->fields - 1] == NULL)
				return true;
			(void) look_ahead(order, *values, *lengths);
		}
		if (now->last == NULL)
		{
			now->has_ahead = false;
			unpack(order, order->ahead, values, lengths);
			return true;
		}
		sort_run(order, result);
	}
}

static void
add_to_page(KlusterLongOrder *order, char **values, const unsigned long *lengths)
{
	Datum row[COLUMNS] = {[FIELDS] = packed(order->now.fields - 1, values, lengths)};
	bool nulls[COLUMNS] = {[KEY] = true};

	tuplestore_putvalues(order->now.page, order->kept->tts_tupleDescriptor, row, nulls);
	pfree(DatumGetPointer(row[FIELDS]));
}

/* For the statement as it was planned. False if a row has a long value. */
static bool
read_page(KlusterLongOrder *order, KlusterResult *result)
{
	bool is_exact = true;
	char **values;
	unsigned long *lengths;

	while (fetch(&order->now, result, &values, &lengths))
	{
		is_exact = is_exact && values[order->now.fields - 1] == NULL;
		if (is_exact)
			add_to_page(order, values, lengths);
	}
	return is_exact;
}

static uint64
sum_or_most(uint64 one, uint64 other)
{
	return one > PG_UINT64_MAX - other ? PG_UINT64_MAX : one + other;
}

static uint64
widened_limit(const Progress *now)
{
	return sum_or_most(sum_or_most(now->offset, now->count), now->more);
}

/* For a repetition. False if the last run that is needed may go on behind its rows. */
static bool
sort_page(KlusterLongOrder *order, KlusterResult *result)
{
	Progress *now = &order->now;
	uint64 end = sum_or_most(now->offset, now->count);
	bool is_cut;
	char **values;
	unsigned long *lengths;

	for (uint64 row = 0; row < end && fetch_sorted(order, result, &values, &lengths); row++)
		if (row >= now->offset)
			add_to_page(order, values, lengths);
	is_cut = now->is_exhausted && now->fetched == widened_limit(now);
	while (fetch(now, result, &values, &lengths))
		CHECK_FOR_INTERRUPTS();
	return !is_cut;
}

const char *
kluster_widen_long_order(KlusterLongOrder *order, KlusterResult *result, const char *sql)
{
	const char *limit = kluster_find_outside(sql, " LIMIT ");
	Progress *now = &order->now;
	MemoryContext caller;
	Progress next = {0};
	char *rest;

	now->fields = kluster_columns(result);
	if (*limit == '\0')
		return NULL;
	next.count = strtou64(limit + strlen(" LIMIT "), &rest, 10);
	if (strncmp(rest, " OFFSET ", strlen(" OFFSET ")) == 0)
		next.offset = strtou64(rest + strlen(" OFFSET "), &rest, 10);
	caller = MemoryContextSwitchTo(order->context);
	now->page = tuplestore_begin_heap(false, false, work_mem);
	MemoryContextSwitchTo(caller);
	if (now->more == 0 ? read_page(order, result) : sort_page(order, result))
		return NULL;
	if (now->more > 0)
		next = (Progress){.count = now->count, .offset = now->offset};
	next.more = now->more == 0 ? MORE_ROWS : now->more * 10;
	kluster_reset_long_order(order);
	*now = next;
	return psprintf("%.*s LIMIT " UINT64_FORMAT "%s", (int) (limit - sql), sql, widened_limit(now), rest);
}

bool
kluster_fetch_in_order(KlusterLongOrder *order, KlusterResult *result, char ***values,
					   unsigned long **lengths)
{
	MemoryContext caller;
	bool has_row;

	if (order->now.page == NULL)
		return fetch_sorted(order, result, values, lengths);
	/* The slot frees a row from the disk only when it gets the next one. */
	caller = MemoryContextSwitchTo(order->context);
	has_row = tuplestore_gettupleslot(order->now.page, true, false, order->kept);
	MemoryContextSwitchTo(caller);
	if (has_row)
		unpack(order, order->kept, values, lengths);
	return has_row;
}
