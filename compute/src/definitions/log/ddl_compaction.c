/*
 * ddl_compaction.c: a log that begins with the items of a snapshot (see ddl_compaction.h).
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/builtins.h"

#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_compaction.h"
#include "definitions/log/ddl_failure.h"
#include "definitions/log/ddl_shared.h"
#include "topology/topology.h"
#include "topology/topology_shared.h"

PG_FUNCTION_INFO_V1(kluster_begin_trial);
PG_FUNCTION_INFO_V1(kluster_try_item);

/* The log of a restored cluster or a standby has some entries before those of the snapshot. */
static bool
is_at_beginning(const KlusterLoggedEntry *entry)
{
	uint64 applied = Max(kluster_ddl_progress().applied, kluster_applied());

	return entry->compacted.place == 1 && applied < entry->id &&
		   (applied == 0 || kluster_store_entries(applied - 1, applied, NULL, 1) != NIL);
}

/* NULL: none. */
static const char *
obstacle_to(const KlusterLoggedEntry *entry)
{
	const KlusterCompacted *mark = &entry->compacted;

	if (mark->postgres_major > PG_MAJORVERSION_NUM ||
		mark->extension_minor > atoi(strchr(KLUSTER_VERSION, '.') + 1))
		return psprintf("the DDL log was compacted, and needs PostgreSQL %d and extension 1.%d or later",
						mark->postgres_major, mark->extension_minor);
	if (kluster_begun_compaction() == mark->compaction)
		return NULL;
	if (!is_at_beginning(entry))
		return "the DDL log was compacted beyond the position of this compute node: make it anew with rebuild_comp";
	kluster_store_begun_compaction(mark->compaction);
	return NULL;
}

bool
kluster_may_continue_with(const KlusterLoggedEntry *entry)
{
	const char *obstacle;

	if (entry->compacted.compaction == 0)
		return true;
	if (kluster_ddl_has_to_pause(entry->id - 1))
		return false;
	StartTransactionCommand();
	obstacle = obstacle_to(entry);
	if (obstacle != NULL)
		kluster_ddl_note_failure(entry->id, entry->database, "", obstacle, true);
	CommitTransactionCommand();
	return obstacle == NULL;
}

static void
require_single_user(void)
{
	if (IsUnderPostmaster)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("only a server in single-user mode can try a snapshot")));
}

/* The topology lasts as long as this process. Its shards have the rows of materialized views. */
Datum
kluster_begin_trial(PG_FUNCTION_ARGS)
{
	const char *document = text_to_cstring(PG_GETARG_TEXT_PP(0));

	require_single_user();
	/* Single-user mode would go on with the OIDs of built-in objects. */
	while (GetNewObjectId() < FirstNormalObjectId)
		;
	kluster_check_topology_size(strlen(document));
	kluster_publish_topology(document, strlen(document), 0, KLUSTER_OPEN);
	PG_RETURN_VOID();
}

Datum
kluster_try_item(PG_FUNCTION_ARGS)
{
	char *role = text_to_cstring(PG_GETARG_TEXT_PP(0));
	KlusterLoggedEntry entry = {.shard = (uint32) PG_GETARG_INT32(1),
								.user = role,
								.role = role,
								.search_path = "",
								.source = text_to_cstring(PG_GETARG_TEXT_PP(2)),
								.is_of_snapshot = true};

	require_single_user();
	kluster_apply_on_trial(&entry);
	PG_RETURN_VOID();
}
