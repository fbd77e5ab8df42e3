/*
 * key_range.c: sets of ranges of keys, and the MySQL condition for them.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "base/quote.h"
#include "index/codec/codec.h"

/* Further parts are ignored where they would multiply the ranges beyond this. */
#define MOST_COMBINATIONS 2000

/* For one part. MySQL plans ranges in limited memory (range_optimizer_max_mem_size), and reads the table if it runs out. */
#define MOST_RANGES 10000

/* Not of the size of makeStringInfo(), because there can be thousands. */
StringInfo
kluster_joined(const StringInfoData *first, const char *bytes, int length)
{
	int before = first == NULL ? 0 : first->len;
	StringInfo key = palloc(sizeof(StringInfoData));

	*key = (StringInfoData){.data = palloc(before + length + 1), .maxlen = before + length + 1};
	if (first != NULL)
		appendBinaryStringInfo(key, first->data, before);
	appendBinaryStringInfo(key, bytes, length);
	return key;
}

StringInfo
kluster_byte(int byte)
{
	char data = (char) byte;

	return kluster_joined(NULL, &data, 1);
}

int
kluster_compare_keys(const StringInfoData *one, const StringInfoData *other)
{
	int order = memcmp(one->data, other->data, Min(one->len, other->len));

	return order != 0 ? order : one->len - other->len;
}

KlusterKeyRange *
kluster_key_range(StringInfo low, StringInfo high, StringInfo point)
{
	KlusterKeyRange *range = palloc(sizeof(KlusterKeyRange));

	*range = (KlusterKeyRange){low, high, point};
	return range;
}

static StringInfo
greater(StringInfo one, StringInfo other)
{
	return kluster_compare_keys(one, other) > 0 ? one : other;
}

static StringInfo
lesser(StringInfo one, StringInfo other)
{
	return kluster_compare_keys(one, other) < 0 ? one : other;
}

static bool
is_empty(const KlusterKeyRange *range)
{
	return kluster_compare_keys(range->low, range->high) >= 0;
}

static int
compare_lows(const ListCell *one, const ListCell *other)
{
	return kluster_compare_keys(((KlusterKeyRange *) lfirst(one))->low,
								((KlusterKeyRange *) lfirst(other))->low);
}

/* The result is in order and disjoint. */
List *
kluster_unite_ranges(List *ranges)
{
	List *united = NIL;
	KlusterKeyRange *last = NULL;
	ListCell *cell;

	list_sort(ranges, compare_lows);
	foreach(cell, ranges)
	{
		KlusterKeyRange *range = lfirst(cell);

		if (is_empty(range))
			continue;
		if (last == NULL || kluster_compare_keys(range->low, last->high) >= 0)
			united = lappend(united, last = range);
		else
		{
			last->high = greater(last->high, range->high);
			if (range->point == NULL)
				last->point = NULL;
		}
	}
	return united;
}

List *
kluster_intersect_ranges(const List *one, const List *other)
{
	List *common = NIL;

	for (int i = 0, k = 0; i < list_length(one) && k < list_length(other);)
	{
		KlusterKeyRange *left = list_nth(one, i);
		KlusterKeyRange *right = list_nth(other, k);
		KlusterKeyRange *range =
			kluster_key_range(greater(left->low, right->low), lesser(left->high, right->high),
							  left->point != NULL ? left->point : right->point);

		if (!is_empty(range))
			common = lappend(common, range);
		if (range->high == left->high)
			i++;
		else
			k++;
	}
	return common;
}

/* Fewer ranges that include the given ones. */
static List *
coarsened(List *ranges, int most)
{
	int step = (list_length(ranges) + most - 1) / most;
	List *fewer = NIL;

	if (step <= 1)
		return ranges;
	for (int i = 0; i < list_length(ranges); i += step)
	{
		KlusterKeyRange *first = list_nth(ranges, i);
		KlusterKeyRange *last = list_nth(ranges, Min(i + step, list_length(ranges)) - 1);

		fewer = lappend(fewer, kluster_key_range(first->low, last->high, NULL));
	}
	return fewer;
}

/* Ranges of whole keys: those of `outer`, narrowed by the next part where the parts so far have one value. */
static List *
continued(List *outer, List *part)
{
	List *ranges = NIL;
	ListCell *cell;

	part = coarsened(part, outer == NIL ? 1 : Max(1, MOST_COMBINATIONS / list_length(outer)));
	foreach(cell, outer)
	{
		KlusterKeyRange *before = lfirst(cell);
		ListCell *inner;

		CHECK_FOR_INTERRUPTS();
		if (before->point == NULL)
		{
			ranges = lappend(ranges, before);
			continue;
		}
		foreach(inner, part)
		{
			KlusterKeyRange *next = lfirst(inner);
			KlusterKeyRange *range = kluster_key_range(
				greater(before->low, kluster_joined(before->point, next->low->data, next->low->len)),
				lesser(before->high, kluster_joined(before->point, next->high->data, next->high->len)),
				next->point == NULL ? NULL
									: kluster_joined(before->point, next->point->data, next->point->len));

			if (!is_empty(range))
				ranges = lappend(ranges, range);
		}
	}
	return ranges;
}

/* A bound that is cut includes all keys that begin like it. */
static void
append_range(StringInfo out, const char *column, const KlusterKeyRange *range)
{
	char high[KLUSTER_KEY_BYTES];

	appendStringInfo(out, "%s >= ", column);
	kluster_append_bytes(out, range->low->data, Min(range->low->len, KLUSTER_ORDERED_BYTES));
	if (range->high->len <= KLUSTER_ORDERED_BYTES)
	{
		appendStringInfo(out, " AND %s < ", column);
		kluster_append_bytes(out, range->high->data, range->high->len);
		return;
	}
	memset(high, 0xff, sizeof(high));
	memcpy(high, range->high->data, KLUSTER_ORDERED_BYTES);
	appendStringInfo(out, " AND %s <= ", column);
	kluster_append_bytes(out, high, sizeof(high));
}

/* Returns how many there are. */
static int
append_points(StringInfo out, const char *column, const List *ranges)
{
	int count = 0;
	const ListCell *cell;

	foreach(cell, ranges)
	{
		StringInfo key = ((KlusterKeyRange *) lfirst(cell))->point;

		if (key == NULL)
			continue;
		if (count++ == 0)
			appendStringInfo(out, "%s IN (", column);
		else
			appendStringInfoChar(out, ',');
		kluster_shorten_key(key);
		kluster_append_bytes(out, key->data, key->len);
	}
	if (count > 0)
		appendStringInfoChar(out, ')');
	return count;
}

void
kluster_append_ranges(StringInfo out, const char *column, List *const *parts, int count)
{
	List *ranges = coarsened(parts[0], MOST_RANGES);
	ListCell *cell;
	int written;

	for (int i = 1; i < count; i++)
		ranges = parts[i] == NIL ? NIL : continued(ranges, parts[i]);
	if (ranges == NIL)
	{
		appendStringInfoString(out, "FALSE");
		return;
	}
	appendStringInfoChar(out, '(');
	written = append_points(out, column, ranges);
	foreach(cell, ranges)
	{
		if (((KlusterKeyRange *) lfirst(cell))->point != NULL)
			continue;
		if (written++ > 0)
			appendStringInfoString(out, " OR ");
		append_range(out, column, lfirst(cell));
	}
	appendStringInfoChar(out, ')');
}
