/*
 * terms.c: the JSON array of numbers that stands for a row in a GIN index, and the conditions that search it.
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "base/compat.h"
#include "index/codec/gin_class.h"
#include "index/codec/terms.h"
#include "remote/connection.h"

/*
 * For all multi-valued indexes of a row together. An UPDATE writes each value three times into one undo record, with 6 bytes each. The
 * record must fit into a page of 16 KiB, and the other columns can take half of it (MySQL bug 108828).
 */
#define MOST_TERMS_IN_ROW 320

/*
 * InnoDB compares only the first 3,072 bytes of the old and the new array, which has 12 bytes for a value. If an UPDATE changes nothing
 * else, the index keeps the old values, and nothing reports it.
 */
#define MOST_TERMS_IN_INDEX 240

/* The needs after the first one only filter the rows that the shard has read. */
#define MOST_FILTERS 8

/* A search that is repeated for each row of a join remembers some terms with more rows, and then seldom needs to ask. */
#define COMMON_ROWS 1000
#define MOST_COMMON_TERMS 100

/* Column `rows` of MySQL's EXPLAIN in its traditional form. */
#define EXPLAIN_ROWS 9

/* The numbers that are stored. */
enum
{
	NOT_COMPUTED = 0,
	NOTHING = 1, /* instead of an empty array, with which MySQL has had faults */
	IN_PREDICATE = 2,
	WITHOUT_PREFIXES = 3,
	FIRST_GROUP = 16,
	FIRST_TERM = 10000
};

/*
 * A row with too many terms stores groups in place of some. A group stands for all terms that begin with so many equal bits. Small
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

static void
extract(KlusterIndexCodec *codec, const Datum *values, const bool *nulls, List **terms, List **prefixes)
{
	for (int i = 0; values != NULL && i < codec->count; i++)
		if (codec->classes[i] != NULL && !nulls[i])
			kluster_extract_terms(codec->classes[i], values[i], terms, prefixes);
	*terms = sorted_set(*terms);
	*prefixes = sorted_set(*prefixes);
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

void
kluster_append_terms(StringInfo out, KlusterIndexCodec *codec, const Datum *values, const bool *nulls)
{
	int share = Min(MOST_TERMS_IN_INDEX, MOST_TERMS_IN_ROW / Max(1, codec->definition->term_indexes));
	int room = Max(1, share - 2); /* without IN_PREDICATE and WITHOUT_PREFIXES */
	List *terms = NIL;
	List *prefixes = NIL;
	List *numbers = NIL;

	extract(codec, values, nulls, &terms, &prefixes);
	if (values != NULL && codec->definition->predicate != NIL)
		numbers = lappend_int(numbers, IN_PREDICATE);
	if (prefixes != NIL && list_length(terms) + list_length(prefixes) > room)
		numbers = lappend_int(numbers, WITHOUT_PREFIXES);
	else if (prefixes != NIL)
		terms = sorted_set(list_concat(terms, prefixes));
	numbers = list_concat(numbers, numbers_for(terms, room));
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
	List *present = NIL;
	List *terms = NIL;
	List *prefixes = NIL;
	ListCell *cell;

	for (char *at = strpbrk(stored, "0123456789"); at != NULL; at = strpbrk(at, "0123456789"))
		present = lappend_int(present, (int) strtol(at, &at, 10));
	if (values != NULL && codec->definition->predicate != NIL && !list_member_int(present, IN_PREDICATE))
		return false;
	extract(codec, values, nulls, &terms, &prefixes);
	foreach(cell, list_member_int(present, WITHOUT_PREFIXES) ? terms : list_concat(terms, prefixes))
		if (list_intersection_int(numbers_of(list_make1_int(lfirst_int(cell)), true), present) == NIL)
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
		any->terms = list_concat(any->terms, need->terms);
		any->has_prefix |= need->has_prefix;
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
numbers_of_need(const KlusterNeed *need)
{
	List *numbers = numbers_of(need->terms, true);

	return need->has_prefix ? lappend_int(numbers, WITHOUT_PREFIXES) : numbers;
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

	if (list_length(need->terms) == 1 && list_length(codec->common_terms) < MOST_COMMON_TERMS)
		codec->common_terms = list_append_unique_int(codec->common_terms, linitial_int(need->terms));
	MemoryContextSwitchTo(caller);
}

/* MySQL reads the rows of the first condition on a multi-valued index, however many they are. EXPLAIN estimates them from the index. */
static List *
sorted_by_rows(KlusterIndexCodec *codec, List *needs)
{
	Estimate *estimates = palloc0(sizeof(Estimate) * list_length(needs));
	StringInfo sql = makeStringInfo();
	KlusterResult *result;
	char **values;
	unsigned long *lengths;

	if (list_length(needs) == 1)
		return needs;
	for (int i = 0; i < list_length(needs); i++)
	{
		estimates[i].need = list_nth(needs, i);
		appendStringInfo(sql, "%s SELECT 1 FROM %s WHERE ",
						 i == 0 ? "EXPLAIN FORMAT=TRADITIONAL" : " UNION ALL", codec->table);
		append_overlap(sql, codec->column,
					   estimates[i].need->has_prefix ? numbers_of_need(estimates[i].need)
													 : numbers_of(estimates[i].need->terms, false));
	}
	result = kluster_query(codec->estimator, sql->data);
	for (int i = 0; kluster_fetch(result, &values, &lengths); i++)
		if (i < list_length(needs) && kluster_columns(result) > EXPLAIN_ROWS && values[EXPLAIN_ROWS] != NULL)
			estimates[i].rows = strtod(values[EXPLAIN_ROWS], NULL);
	kluster_close(result);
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
		if (list_intersection_int(((KlusterNeed *) lfirst(cell))->terms, codec->common_terms) != NIL)
			common = lappend(common, lfirst(cell));
		else
			others = lappend(others, lfirst(cell));
	}
	if (others == NIL)
		return sorted_by_rows(codec, common);
	return list_concat(sorted_by_rows(codec, others), common);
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
		if (((KlusterNeed *) lfirst(cell))->terms == NIL)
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
	if (list_length(needs) > 1 && codec->estimator != NULL)
		needs = rarest_first(codec, needs);
	appendStringInfoChar(out, '(');
	append_overlap(out, column, lappend_int(numbers_of_need(linitial(needs)), NOT_COMPUTED));
	for (int i = 1; i < Min(list_length(needs), 1 + MOST_FILTERS); i++)
	{
		appendStringInfo(out, " AND JSON_OVERLAPS(%s, ", column);
		append_array(out, sorted_set(numbers_of_need(list_nth(needs, i))));
		appendStringInfoString(out, ") IS NOT FALSE");
	}
	appendStringInfoChar(out, ')');
}
