/*
 * ranges.c: sends the ranges of a scan, and receives their rows.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"

#include "base/quote.h"
#include "read/indexes/ranges.h"
#include "read/indexes/route_text.h"
#include "remote/statements/result.h"

/* Reading so many needless rows is cheaper than stopping their statement. */
#define ROWS_TO_SKIP 2000

List *
kluster_split_ranges(const char *sql)
{
	List *texts = NIL;

	if (sql[0] != '(')
		return list_make1(pstrdup(sql));
	for (;;)
	{
		const char *end = kluster_find_outside(sql, KLUSTER_BETWEEN_RANGES);

		texts = lappend(texts, pnstrdup(sql + 1, end - sql - 2));
		if (*end == '\0')
			return texts;
		sql = end + strlen(KLUSTER_BETWEEN_RANGES);
	}
}

KlusterRanges
kluster_make_ranges(KlusterScan *scan, const char *sql, int fields, bool has_missing)
{
	KlusterRanges ranges = {.scan = scan,
							.texts = kluster_split_ranges(sql),
							.fields = fields,
							.has_missing = has_missing};
	const char *first = linitial(ranges.texts);
	const char *condition = kluster_find_outside(first, KLUSTER_NULLS_OF_GROUP);

	if (*condition != '\0')
	{
		ranges.for_nulls = pnstrdup(first, condition - first);
		ranges.texts = list_delete_first(ranges.texts);
	}
	return ranges;
}

void
kluster_set_nulls_range(KlusterRanges *ranges, const char *condition)
{
	if (ranges->for_nulls == NULL)
		return;
	if (ranges->has_missing)
		ranges->texts = list_delete_first(ranges->texts);
	ranges->has_missing = condition != NULL;
	if (ranges->has_missing)
		ranges->texts = lcons(psprintf("%s(%s)", ranges->for_nulls, condition), ranges->texts);
}

/* Without a limit, MySQL ignores the order of a range in a union. */
static const char *
range_text(const KlusterRanges *ranges, int range, bool is_in_union)
{
	const char *sql = list_nth(ranges->texts, range);

	if ((range == 0 && ranges->has_missing) || (ranges->limit == 0 && !is_in_union))
		return sql;
	return psprintf("%s LIMIT " UINT64_FORMAT, sql,
					ranges->limit == 0 ? PG_UINT64_MAX : ranges->limit - ranges->read);
}

static const char *
union_text(const KlusterRanges *ranges)
{
	const char *sql = psprintf("(%s)", range_text(ranges, 0, true));

	for (int i = 1; i < list_length(ranges->texts); i++)
		sql = psprintf("%s" KLUSTER_BETWEEN_RANGES "(%s)", sql, range_text(ranges, i, true));
	return sql;
}

const char *
kluster_portion_like(const KlusterRanges *ranges, const char *sql)
{
	KlusterRanges other = *ranges;

	other.texts = kluster_make_ranges(ranges->scan, sql, ranges->fields, ranges->has_missing).texts;
	return list_length(other.texts) == 1 ? range_text(&other, 0, false) : union_text(&other);
}

/*
 * In READ COMMITTED only one statement reads one moment. MySQL executes the parts of a UNION ALL one after the other. Above that
 * level, locks and proofs need plain statements (snapshot_scan.h).
 */
static void
send_next(KlusterRanges *ranges)
{
	const char *sql;

	if (list_length(ranges->texts) == 1 || IsolationUsesXactSnapshot())
		sql = range_text(ranges, ranges->sent++, false);
	else
	{
		sql = union_text(ranges);
		if (ranges->limit != 0 && !ranges->has_missing)
			sql = psprintf("%s LIMIT " UINT64_FORMAT, sql, ranges->limit);
		ranges->sent = list_length(ranges->texts);
	}
	kluster_send_scan(ranges->scan, sql);
}

void
kluster_skip_needless_rows(KlusterRanges *ranges)
{
	char **values;
	unsigned long *lengths;

	if (ranges->limit == 0 || ranges->limit - ranges->read > ROWS_TO_SKIP || ranges->scan->result == NULL ||
		ranges->scan->done || !kluster_is_receiving(ranges->scan->result))
		return;
	for (int i = 0; i <= ROWS_TO_SKIP && kluster_fetch_scan(ranges->scan, &values, &lengths); i++)
		CHECK_FOR_INTERRUPTS();
}

void
kluster_send_ranges(KlusterRanges *ranges, uint64 limit)
{
	bool is_first = ranges->sent == 0;

	kluster_skip_needless_rows(ranges);
	ranges->limit = limit;
	ranges->read = ranges->sent = 0;
	if (is_first && limit != 0 && kluster_look_up_portion(ranges->scan, ranges))
		ranges->sent = list_length(ranges->texts);
	else
		send_next(ranges);
}

/* Each field follows its length, and ends with a zero byte. */
static Datum
pack(int count, char **values, const unsigned long *lengths)
{
	StringInfoData bytes;

	initStringInfo(&bytes);
	appendStringInfoSpaces(&bytes, VARHDRSZ);
	for (int i = 0; i < count; i++)
	{
		int32 size = values[i] == NULL ? 0 : (int32) lengths[i] + 1;

		appendBinaryStringInfo(&bytes, (char *) &size, sizeof(size));
		if (size > 0)
			appendBinaryStringInfo(&bytes, values[i], size);
	}
	SET_VARSIZE(bytes.data, bytes.len);
	return PointerGetDatum(bytes.data);
}

void
kluster_unpack_fields(const KlusterRanges *ranges, Datum fields, char **values, unsigned long *lengths)
{
	char *at = VARDATA_ANY(DatumGetPointer(fields));

	for (int i = 0; i < ranges->fields; i++)
	{
		int32 size;

		memcpy(&size, at, sizeof(size));
		values[i] = size == 0 ? NULL : at + sizeof(size);
		lengths[i] = size == 0 ? 0 : size - 1;
		at += sizeof(size) + size;
	}
}

KlusterStep
kluster_receive_fields(KlusterRanges *ranges, Datum *fields)
{
	char **values;
	unsigned long *lengths;

	if (ranges->limit != 0 && ranges->read == ranges->limit)
		return KLUSTER_STEP_CUT;
	while (!kluster_fetch_scan(ranges->scan, &values, &lengths))
	{
		if (ranges->sent == list_length(ranges->texts))
			return KLUSTER_STEP_LAST;
		send_next(ranges);
	}
	ranges->read += !ranges->has_missing || values[ranges->fields - 1] != NULL;
	*fields = pack(ranges->fields, values, lengths);
	return KLUSTER_STEP_ENTRY;
}
