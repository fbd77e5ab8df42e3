/*
 * reliance.c: compares the surroundings that functions read (function_search.h) by their digests.
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "nodes/value.h"
#include "utils/memutils.h"

#include "base/compat.h"
#include "read/expressions/function_search.h"
#include "read/expressions/named_objects.h"
#include "read/expressions/reliance.h"
#include "read/expressions/setting_digests.h"
#include "read/own_changes.h"

static const char *const formats[] = {
	"DateStyle",  "IntervalStyle", "extra_float_digits",		 "bytea_output", "lc_monetary",
	"lc_numeric", "lc_time",	   "default_text_search_config", "array_nulls",	 "quote_all_identifiers",
	"xmlbinary",  "xmloption"};

static uint64
digest_of(const KlusterReliance *reliance)
{
	uint64 digest = reliance->on_user ? GetUserId() : 0;
	const ListCell *cell;

	if (reliance->on_any_setting)
	{
		digest += kluster_digest_of_changed_settings(reliance->on_new_settings);
		foreach(cell, reliance->words)
			digest = kluster_with_setting(digest, strVal(lfirst(cell)));
	}
	foreach(cell, reliance->prefixes)
		digest += kluster_digest_of_settings(strVal(lfirst(cell)));
	foreach(cell, reliance->restricted)
		digest = hash_bytes_uint32_extended(kluster_may_execute(lfirst_oid(cell), GetUserId()), digest);
	foreach(cell, reliance->own_paths)
		digest = kluster_with_usable_schemas(digest, strVal(lfirst(cell)));
	if (reliance->on_schemas)
		digest += kluster_digest_of_schemas();
	for (size_t i = 0; reliance->on_formats && i < lengthof(formats); i++)
		digest = kluster_with_setting(digest, formats[i]);
	foreach(cell, reliance->settings)
		digest = kluster_with_setting(digest, lfirst(cell));
	return digest;
}

static uint64
digest_of_zone(void)
{
	return kluster_with_setting(kluster_with_setting(0, "TimeZone"), "timezone_abbreviations");
}

/* The same text finds other schemas for another user, and only the text has the place of pg_catalog. */
static uint64
digest_of_path(void)
{
	return kluster_with_setting(kluster_digest_of_schemas(), "search_path");
}

KlusterReliance
kluster_reliance_of(List *expressions)
{
	KlusterReliance reliance = kluster_search_functions(expressions);

	reliance.digest = digest_of(&reliance);
	if (reliance.on_formats)
		reliance.zone = digest_of_zone();
	if (reliance.searched != NIL)
		reliance.path = digest_of_path();
	reliance.names = kluster_digest_of_names(reliance.searched);
	return reliance;
}

bool
kluster_relies(const KlusterReliance *reliance)
{
	return reliance->on_user || reliance->on_formats || reliance->on_any_setting ||
		   reliance->settings != NIL || reliance->prefixes != NIL;
}

static bool
is_unchanged(const KlusterReliance *reliance)
{
	if (reliance->on_formats && digest_of_zone() != reliance->zone &&
		(reliance->has_times || reliance->is_opaque || kluster_named_objects(reliance->words).has_times))
		return false;
	if (reliance->searched != NIL && digest_of_path() != reliance->path &&
		kluster_digest_of_names(reliance->searched) != reliance->names)
		return false;
	return digest_of(reliance) == reliance->digest;
}

/* Each FETCH asks, in the memory of its portal. */
bool
kluster_still_holds(const KlusterReliance *reliance)
{
	MemoryContext lookups =
		AllocSetContextCreate(CurrentMemoryContext, "kluster reliance", ALLOCSET_SMALL_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(lookups);
	bool holds = is_unchanged(reliance);

	MemoryContextSwitchTo(caller);
	MemoryContextDelete(lookups);
	return holds;
}

bool
kluster_would_lose_rows(const KlusterReliance *reliance, const List *changed, CommandId command)
{
	bool needs_transaction = IsolationUsesXactSnapshot();
	bool reads_changed = false;
	KlusterNamedObjects named;
	ListCell *cell;

	if (reliance->words == NIL || !(needs_transaction || kluster_has_changes_before(command)))
		return false;
	named = kluster_named_objects(reliance->words);
	if (named.has_view || reliance->is_opaque)
		named.tables = list_concat(named.tables, changed);
	foreach(cell, named.tables)
	{
		reads_changed |= list_member_oid(changed, lfirst_oid(cell));
		needs_transaction |= kluster_is_changed_before(lfirst_oid(cell), command);
	}
	return reads_changed && needs_transaction;
}

void
kluster_require_to_hold(const KlusterReliance *reliance)
{
	if (!kluster_still_holds(reliance))
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("cannot read this cursor as another user or with other settings"),
			 errdetail(
				 "Values that depend on them were computed early, to keep the rows as they were when it was opened."),
			 errhint(
				 "Change the role or the settings before the cursor is opened, or after its last FETCH.")));
}
