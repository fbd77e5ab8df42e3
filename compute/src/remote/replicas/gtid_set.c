/*
 * gtid_set.c: reads and compares sets of GTIDs: "uuid:1-5:7:tag:1-3,\nuuid:1". A server joins ranges that touch each other.
 */
#include "postgres.h"

#include <ctype.h>

#include "base/compat.h"
#include "remote/replicas/gtid_set.h"

#define UUID_LENGTH 36
#define LONGEST_TAG 32

typedef struct Range
{
	char source[UUID_LENGTH + LONGEST_TAG + 1]; /* the UUID, followed by the tag */
	uint64 first;
	uint64 last;
} Range;

struct KlusterGtidSet
{
	int count;
	Range ranges[FLEXIBLE_ARRAY_MEMBER];
};

static Size
size_for(int ranges)
{
	return offsetof(KlusterGtidSet, ranges) + sizeof(Range) * ranges;
}

/* Adds the ranges of one server. Returns the text behind them; NULL if it has another form. */
static const char *
read_server(const char *at, KlusterGtidSet *set)
{
	Range range;

	if (strcspn(at, ":,") != UUID_LENGTH)
		return NULL;
	strlcpy(range.source, at, UUID_LENGTH + 1);
	for (at += UUID_LENGTH; *at == ':'; at += strcspn(at, ":,"))
	{
		size_t length = strcspn(++at, ":,");
		char *end;

		if (length == 0 || (!isdigit((unsigned char) *at) && length > LONGEST_TAG))
			return NULL;
		if (!isdigit((unsigned char) *at))
		{
			strlcpy(range.source + UUID_LENGTH, at, length + 1);
			continue;
		}
		range.first = strtoull(at, &end, 10);
		range.last = *end == '-' ? strtoull(end + 1, &end, 10) : range.first;
		if (end != at + length)
			return NULL;
		set->ranges[set->count++] = range;
	}
	return at;
}

KlusterGtidSet *
kluster_parse_gtids(const char *text)
{
	KlusterGtidSet *set;
	int colons = 0;

	for (const char *at = text; *at != '\0'; at++)
		colons += *at == ':';
	set = palloc0(size_for(colons));
	while (text != NULL && *text != '\0')
		text = read_server(text + strspn(text, ",\n "), set);
	if (text != NULL)
		return set;
	pfree(set);
	return NULL;
}

KlusterGtidSet *
kluster_copy_gtids(const KlusterGtidSet *set)
{
	return memcpy(palloc(size_for(set->count)), set, size_for(set->count));
}

static bool
has_range(const KlusterGtidSet *set, const Range *range)
{
	for (int i = 0; i < set->count; i++)
		if (set->ranges[i].first <= range->first && set->ranges[i].last >= range->last &&
			strcmp(set->ranges[i].source, range->source) == 0)
			return true;
	return false;
}

bool
kluster_has_all_gtids(const KlusterGtidSet *set, const KlusterGtidSet *part)
{
	for (int i = 0; i < part->count; i++)
		if (!has_range(set, &part->ranges[i]))
			return false;
	return true;
}
