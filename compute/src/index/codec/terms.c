/*
 * terms.c: the JSON array of numbers that stands for a row in a GIN index, and the conditions that search it.
 */
#include "postgres.h"

#include "port/pg_bitutils.h"
#include "utils/builtins.h"

#include "base/compat.h"
#include "index/codec/gin_class.h"
#include "index/codec/signature.h"
#include "index/codec/terms.h"
#include "remote/connection.h"

/*
 * For all multi-valued indexes of a row together. An UPDATE writes each value three times into one undo record, with 6 bytes each. The
 * record must fit into a page of 16 KiB, and the other columns can take half of it (MySQL bug 108828).
 */
#define MOST_TERMS_IN_ROW 320

/* The needs after the first one only filter the rows that the shard has read. */
#define MOST_FILTERS 8

/* A search that is repeated for each row of a join remembers some terms with more rows, and then seldom needs to ask. */
#define COMMON_ROWS 100
#define MOST_COMMON_TERMS 100

/* MySQL sorts the array of each row that it reads through the index. A full one takes as long as at least so many rows of a scan. */
#define SCANNED_FOR_FULL_ROW 4

/* Column `rows` of MySQL's EXPLAIN in its traditional form. */
#define EXPLAIN_ROWS 9

/* The numbers that are stored. */
enum
{
	NOT_COMPUTED = 0,
	NOTHING = 1, /* instead of an empty array, with which MySQL has had faults */
	IN_PREDICATE = 2,
	CROWDED = 3,
	FIRST_GROUP = 16,
	FIRST_TERM = 10000
};

/*
 * A crowded row that still has too many terms stores groups in place of some. A group stands for all terms that begin with so many equal bits. Small
 * groups are preferred, so that few searches read the row in vain.
 */
static const int group_bits[] = {11, 9, 7, 5, 0};

static int
group_of(int term, int bits)
{
	return FIRST_GROUP + (1 << bits) + (term >> (KLUSTER_TERM_BITS - bits));
}

void
kluster_prepare_terms(KlusterIndexCodec *codec)
{
	codec->count = codec->definition->count;
	for (int i = 0; i < codec->count; i++)
	{
		codec->classes[i] = kluster_gin_class(codec->definition, i, &codec->encoders[i]);
		codec->is_useful |= codec->classes[i] != NULL;
	}
}

static List *
sorted_set(List *numbers)
{
	int count = 0;

	list_sort(numbers, list_int_cmp);
	for (int i = 0; i < list_length(numbers); i++)
		if (count == 0 || list_nth_int(numbers, i) != list_nth_int(numbers, count - 1))
			lfirst_int(list_nth_cell(numbers, count++)) = list_nth_int(numbers, i);
	return list_truncate(numbers, count);
}

static KlusterTerms
terms_of_row(KlusterIndexCodec *codec, const Datum *values, const bool *nulls)
{
	KlusterTerms terms = {NIL, NIL};

	for (int i = 0; values != NULL && i < codec->count; i++)
		if (codec->classes[i] != NULL && !nulls[i])
			kluster_extract_terms(codec->classes[i], values[i], &terms);
	return terms;
}

/* At most `room` numbers for the sorted terms. */
static List *
numbers_for(List *terms, int room)
{
	int count = list_length(terms);
	int *numbers = palloc(sizeof(int) * count);
	int *first_terms = palloc(sizeof(int) * count);
	List *list = NIL;

	for (int i = 0; i < count; i++)
		numbers[i] = FIRST_TERM + (first_terms[i] = list_nth_int(terms, i));
	for (int level = 0; count > room; level++)
	{
		int kept = 1;

		for (int i = 1; i < count; i++)
		{
			int group = group_of(first_terms[i], group_bits[level]);

			if (kept + count - i > room && group == group_of(first_terms[kept - 1], group_bits[level]))
				numbers[kept - 1] = group;
			else
			{
				first_terms[kept] = first_terms[i];
				numbers[kept++] = numbers[i];
			}
		}
		count = kept;
	}
	for (int i = 0; i < count; i++)
		list = lappend_int(list, numbers[i]);
	return list;
}

/* The share of all terms that are in the groups among the numbers. */
static double
coverage_of(const List *numbers)
{
	double share = 0;
	const ListCell *cell;

	foreach(cell, numbers)
		if (lfirst_int(cell) < FIRST_TERM)
			share += 1.0 / pg_prevpower2_32(lfirst_int(cell) - FIRST_GROUP);
	return share;
}

/* `marks`: the first numbers of the row. A row that most searches would read anyway gets a signature, and the group of all terms. */
static List *
with_terms(List *marks, List *terms, int room)
{
	List *numbers = numbers_for(terms, room);
	List *signature = coverage_of(numbers) > 0.5 ? kluster_signature(terms, room - 1) : NIL;

	while (signature != NIL && list_length(marks) < KLUSTER_SIGNATURE_START)
		marks = lappend_int(marks, group_of(0, 0));
	return list_concat(marks, signature != NIL ? signature : numbers);
}

static void
append_array(StringInfo out, const List *numbers)
{
	const ListCell *cell;

	appendStringInfoString(out, "'[");
	foreach(cell, numbers)
	{
		enlargeStringInfo(out, 16);
		if (foreach_current_index(cell) > 0)
			out->data[out->len++] = ',';
		out->len += pg_ltoa(lfirst_int(cell), out->data + out->len);
	}
	appendStringInfoString(out, "]'");
}

int
kluster_share_of_terms(const KlusterIndexDefinition *definition)
{
	return Min(KLUSTER_MOST_TERMS, MOST_TERMS_IN_ROW / Max(1, definition->term_indexes));
}

void
kluster_append_terms(StringInfo out, KlusterIndexCodec *codec, const Datum *values, const bool *nulls)
{
	int room = Max(1, kluster_share_of_terms(codec->definition) - 2); /* without IN_PREDICATE and CROWDED */
	KlusterTerms terms = terms_of_row(codec, values, nulls);
	List *stored = sorted_set(terms.full);
	List *numbers = NIL;

	if (values != NULL && codec->definition->predicate != NIL)
		numbers = lappend_int(numbers, IN_PREDICATE);
	if (list_length(stored) > room)
	{
		numbers = lappend_int(numbers, CROWDED);
		stored = sorted_set(terms.plain);
	}
	numbers = with_terms(numbers, stored, room);
	append_array(out, numbers == NIL ? list_make1_int(NOTHING) : numbers);
}

/* The numbers by which a row can have one of the terms. */
static List *
numbers_of(const List *terms, bool has_groups)
{
	List *numbers = NIL;
	const ListCell *cell;

	foreach(cell, terms)
	{
		numbers = lappend_int(numbers, FIRST_TERM + lfirst_int(cell));
		for (int i = 0; has_groups && i < lengthof(group_bits); i++)
			numbers = lappend_int(numbers, group_of(lfirst_int(cell), group_bits[i]));
	}
	return numbers;
}

/* They are right if every search finds the row that should. */
bool
kluster_are_right_terms(KlusterIndexCodec *codec, const char *stored, const Datum *values, const bool *nulls)
{
	KlusterTerms terms = terms_of_row(codec, values, nulls);
	List *present = NIL;
	bool is_crowded;
	ListCell *cell;

	for (char *at = strpbrk(stored, "-0123456789"); at != NULL; at = strpbrk(at, "-0123456789"))
		present = lappend_int(present, (int) strtol(at, &at, 10));
	if (values != NULL && codec->definition->predicate != NIL && !list_member_int(present, IN_PREDICATE))
		return false;
	is_crowded = list_member_int(present, CROWDED);
	foreach(cell, is_crowded ? terms.plain : terms.full)
		if (list_intersection_int(numbers_of(list_make1_int(lfirst_int(cell)), is_crowded), present) == NIL ||
			!kluster_signature_admits(present, lfirst_int(cell)))
			return false;
	return true;
}

/* With several arguments, a row needs what one of them needs. */
static List *
needs_of_key(KlusterIndexCodec *codec, const ScanKeyData *key)
{
	KlusterGinClass *class = codec->classes[key->sk_attno - 1];
	KlusterNeed *any = palloc0(sizeof(KlusterNeed));
	Datum *arguments = NULL;
	Oid operator;
	int count;

	if (class == NULL || (key->sk_flags & (SK_SEARCHNULL | SK_SEARCHNOTNULL)))
		return NIL;
	operator= kluster_operator_of(&codec->definition->parts[key->sk_attno - 1], key);
	count = kluster_arguments_of(key, &arguments);
	for (int i = 0; i < count; i++)
	{
		List *needs = kluster_needs_of(class, operator, arguments[i]);
		KlusterNeed *need;

		if (needs == NIL || count == 1)
			return needs;
		/* In jsonb, values come after their names, and are rarer. */
		need = llast(needs);
		any->terms.full = list_concat(any->terms.full, need->terms.full);
		any->terms.plain = list_concat(any->terms.plain, need->terms.plain);
		any->takes_crowded |= need->takes_crowded;
	}
	return list_make1(any);
}

static void
append_overlap(StringInfo out, const char *column, List *numbers)
{
	appendStringInfo(out, "JSON_OVERLAPS(" KLUSTER_INDEXED_TERMS ", ", column);
	append_array(out, sorted_set(numbers));
	appendStringInfoChar(out, ')');
}

static List *
numbers_of_need(const KlusterNeed *need, bool has_groups)
{
	List *numbers =
		list_concat(numbers_of(need->terms.full, false), numbers_of(need->terms.plain, has_groups));

	return need->takes_crowded ? lappend_int(numbers, CROWDED) : numbers;
}

/* In a form for which MySQL does not use the index. MEMBER OF takes a fifth of the time of JSON_OVERLAPS. */
static void
append_filter(StringInfo out, const char *column, const KlusterNeed *need)
{
	/* The signature has tested its rows already. */
	appendStringInfo(out, "(%s OR ", kluster_signed_row_text(column));
	if (list_length(need->terms.full) == 1)
		appendStringInfo(out, "%d MEMBER OF (%s) OR %d MEMBER OF (%s) AND ",
						 FIRST_TERM + linitial_int(need->terms.full), column, CROWDED, column);
	appendStringInfo(out, "JSON_OVERLAPS(%s, ", column);
	append_array(out, sorted_set(numbers_of_need(need, true)));
	appendStringInfoString(out, ")) IS NOT FALSE AND ");
}

typedef struct Estimate
{
	double rows;
	KlusterNeed *need;
} Estimate;

static int
compare_estimates(const void *one, const void *other)
{
	double difference = ((const Estimate *) one)->rows - ((const Estimate *) other)->rows;

	return (difference > 0) - (difference < 0);
}

static void
note_common(KlusterIndexCodec *codec, const KlusterNeed *need)
{
	MemoryContext caller = MemoryContextSwitchTo(GetMemoryChunkContext(codec));

	if (list_length(need->terms.full) == 1 && list_length(codec->common_terms) < MOST_COMMON_TERMS)
		codec->common_terms = list_append_unique_int(codec->common_terms, linitial_int(need->terms.full));
	MemoryContextSwitchTo(caller);
}

/* For each list of numbers, the rows with one of them; for NIL, all rows. EXPLAIN estimates them from the index. */
static double *
estimate_rows(const KlusterIndexCodec *codec, const List *lists)
{
	double *rows = palloc0(sizeof(double) * list_length(lists));
	StringInfo sql = makeStringInfo();
	const ListCell *cell;
	KlusterResult *result;
	char **values;
	unsigned long *lengths;

	foreach(cell, lists)
	{
		appendStringInfo(sql, "%s SELECT 1 FROM %s WHERE ",
						 sql->len == 0 ? "EXPLAIN FORMAT=TRADITIONAL" : " UNION ALL", codec->table);
		if (lfirst(cell) == NIL)
			appendStringInfoString(sql, "TRUE");
		else
			append_overlap(sql, codec->column, lfirst(cell));
	}
	result = kluster_query(codec->estimator, sql->data);
	for (int i = 0; kluster_fetch(result, &values, &lengths); i++)
		if (i < list_length(lists) && kluster_columns(result) > EXPLAIN_ROWS && values[EXPLAIN_ROWS] != NULL)
			rows[i] = strtod(values[EXPLAIN_ROWS], NULL);
	kluster_close(result);
	return rows;
}

/* Are the rows that every search reads a large part of the table? */
static bool
reads_table(KlusterIndexCodec *codec)
{
	if (codec->doubts_index && codec->estimator != NULL)
	{
		const double *rows = estimate_rows(codec, list_make2(list_make1_int(group_of(0, 0)), NIL));

		codec->doubts_index = false;
		codec->reads_table = rows[0] > COMMON_ROWS && rows[0] * SCANNED_FOR_FULL_ROW > rows[1];
	}
	return codec->reads_table;
}

/* MySQL does not choose between conditions on a multi-valued index. */
static List *
sorted_by_rows(KlusterIndexCodec *codec, List *needs)
{
	Estimate *estimates = palloc0(sizeof(Estimate) * list_length(needs));
	List *lists = NIL;
	const double *rows;

	if (list_length(needs) == 1 || codec->estimator == NULL)
		return needs;
	for (int i = 0; i < list_length(needs); i++)
		lists = lappend(lists, numbers_of_need(list_nth(needs, i), false));
	rows = estimate_rows(codec, lists);
	for (int i = 0; i < list_length(needs); i++)
		estimates[i] = (Estimate){rows[i], list_nth(needs, i)};
	qsort(estimates, list_length(needs), sizeof(Estimate), compare_estimates);
	for (int i = 0; i < list_length(needs); i++)
	{
		lfirst(list_nth_cell(needs, i)) = estimates[i].need;
		if (i > 0 && estimates[i].rows > COMMON_ROWS)
			note_common(codec, estimates[i].need);
	}
	return needs;
}

static List *
rarest_first(KlusterIndexCodec *codec, List *needs)
{
	List *common = NIL;
	List *others = NIL;
	ListCell *cell;

	foreach(cell, needs)
	{
		if (list_intersection_int(((KlusterNeed *) lfirst(cell))->terms.full, codec->common_terms) != NIL)
			common = lappend(common, lfirst(cell));
		else
			others = lappend(others, lfirst(cell));
	}
	if (others == NIL)
		return sorted_by_rows(codec, common);
	return list_concat(sorted_by_rows(codec, others), common);
}

/* The lists of terms of which a crowded row must have one each. */
static List *
choices_of_crowded(const List *needs)
{
	List *choices = NIL;
	const ListCell *cell;

	foreach(cell, needs)
		if (!((const KlusterNeed *) lfirst(cell))->takes_crowded)
			choices = lappend(choices, ((const KlusterNeed *) lfirst(cell))->terms.plain);
	return choices;
}

void
kluster_append_term_search(StringInfo out, KlusterIndexCodec *codec, const char *column,
						   const ScanKeyData *keys, int count)
{
	List *needs = NIL;
	ListCell *cell;

	for (int i = 0; i < count; i++)
		needs = list_concat(needs, needs_of_key(codec, &keys[i]));
	foreach(cell, needs)
		if (((KlusterNeed *) lfirst(cell))->terms.full == NIL)
		{
			append_overlap(out, column, list_make1_int(NOT_COMPUTED));
			return;
		}
	if (needs == NIL)
	{
		if (codec->definition->predicate == NIL)
			appendStringInfoString(out, "TRUE");
		else
			append_overlap(out, column, list_make2_int(NOT_COMPUTED, IN_PREDICATE));
		return;
	}
	codec->lacks_estimate = (list_length(needs) > 1 || codec->doubts_index) && codec->estimator == NULL;
	needs = rarest_first(codec, needs);
	appendStringInfoChar(out, '(');
	kluster_append_signature_filter(out, column, choices_of_crowded(needs));
	for (int i = reads_table(codec) ? 0 : 1; i < Min(list_length(needs), 1 + MOST_FILTERS); i++)
		append_filter(out, column, list_nth(needs, i));
	if (codec->reads_table)
		appendStringInfoString(out, "TRUE");
	else
		append_overlap(out, column, lappend_int(numbers_of_need(linitial(needs), true), NOT_COMPUTED));
	appendStringInfoChar(out, ')');
}
