/*
 * range_text.c: reads stored ranges of domains (see range_text.h).
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/multirangetypes.h"
#include "utils/rangetypes.h"

#include "base/compat.h"
#include "types/range_text.h"

/* Others can write to a shard, so its texts are checked. */
static char
take_one_of(const char **at, const char *wanted, Oid type)
{
	if (**at == '\0' || strchr(wanted, **at) == NULL)
		ereport(ERROR, (errcode(ERRCODE_INVALID_TEXT_REPRESENTATION),
						errmsg("a shard has a malformed value of type %s", format_type_be(type))));
	return *(*at)++;
}

static Datum
read_unchecked(Oid type, char *text)
{
	Oid base = getBaseType(type);
	Oid input;
	Oid parameter;

	check_stack_depth();
	if (type_is_range(base) || type_is_multirange(base))
		return kluster_read_range(base, text);
	getTypeInputInfo(base, &input, &parameter);
	return OidInputFunctionCall(input, text, parameter, -1);
}

/* Between quotes, a quote and a backslash are doubled. */
static void
read_bound(const char **at, Oid subtype, RangeBound *bound)
{
	const char *start = *at;
	bool is_quoted = false;
	StringInfoData text;

	initStringInfo(&text);
	while (**at != '\0' && (is_quoted || strchr(",)]", **at) == NULL))
	{
		char next = *(*at)++;

		if (is_quoted && (next == '"' || next == '\\') && **at == next)
			appendStringInfoChar(&text, *(*at)++);
		else if (next == '"')
			is_quoted = !is_quoted;
		else
			appendStringInfoChar(&text, next);
	}
	bound->infinite = *at == start;
	if (!bound->infinite)
		bound->val = read_unchecked(subtype, text.data);
}

static RangeType *
read_one(TypeCacheEntry *type, const char **at)
{
	RangeBound lower = {.lower = true};
	RangeBound upper = {.lower = false};

	if (strcmp(*at, RANGE_EMPTY_LITERAL) == 0)
		return make_empty_range(type);
	lower.inclusive = take_one_of(at, "[(", type->type_id) == '[';
	read_bound(at, type->rngelemtype->type_id, &lower);
	(void) take_one_of(at, ",", type->type_id);
	read_bound(at, type->rngelemtype->type_id, &upper);
	upper.inclusive = take_one_of(at, "])", type->type_id) == ']';
	return KLUSTER_RANGE_OF(type, &lower, &upper);
}

Datum
kluster_read_range(Oid type, const char *text)
{
	TypeCacheEntry *part;
	RangeType **ranges;
	int count = 0;

	if (type_is_range(type))
		return RangeTypePGetDatum(read_one(lookup_type_cache(type, TYPECACHE_RANGE_INFO), &text));
	part = lookup_type_cache(get_multirange_range(type), TYPECACHE_RANGE_INFO);
	/* The shortest range is (,). */
	ranges = palloc(sizeof(RangeType *) * (strlen(text) / 3 + 1));
	(void) take_one_of(&text, "{", type);
	for (bool has_more = *text != '}'; has_more; has_more = take_one_of(&text, ",}", type) == ',')
		ranges[count++] = read_one(part, &text);
	return MultirangeTypePGetDatum(make_multirange(type, part, count, ranges));
}
