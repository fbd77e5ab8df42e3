/*
 * ddl_stamps.c: decides which tables have stamps.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/varlena.h"

#include "base/relation_facts.h"
#include "cluster/locks/table_locks.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_layout.h"
#include "definitions/tables/ddl_stamps.h"
#include "definitions/tables/ddl_track.h"
#include "table/keys/key_lock.h"
#include "table/options.h"

/* Followed by the schema, the name and the KlusterStamps of each table, all separated by dots. */
#define STAMPS_OF "stamps of "

/* The tables for which the statement has decided. They get their names at its end, because it may still rename them. */
static List *decided = NIL;

void
kluster_forget_stamps(void)
{
	decided = NIL;
}

static void
set_stamps(Oid relid, KlusterStamps stamps)
{
	kluster_set_table_option(relid, KLUSTER_STAMPS, psprintf("%d", stamps));
}

void
kluster_decide_stamps(Oid relid, KlusterStamps stamps)
{
	MemoryContext caller = MemoryContextSwitchTo(kluster_track_context());

	decided = list_append_unique_oid(decided, relid);
	MemoryContextSwitchTo(caller);
	set_stamps(relid, stamps);
}

/* An entry can have several statements, so a table may come later. */
static void
follow_decision(const char *decision)
{
	List *words;

	if (!SplitIdentifierString(pstrdup(decision), '.', &words) || list_length(words) % 3 != 0)
		elog(ERROR, "an entry of the DDL log has the decision \"" STAMPS_OF "%s\"", decision);
	for (int i = 0; i < list_length(words); i += 3)
	{
		Oid schema = get_namespace_oid(list_nth(words, i), true);
		Oid relid = get_relname_relid(list_nth(words, i + 1), schema);

		if (!kluster_is_sharded(relid))
			continue;
		LockRelationOid(relid, AccessExclusiveLock);
		set_stamps(relid, (KlusterStamps) atoi(list_nth(words, i + 2)));
	}
}

void
kluster_share_stamps(void)
{
	StringInfoData decision;
	ListCell *cell;

	if (kluster_replaying() && kluster_decision_after(STAMPS_OF) != NULL)
		follow_decision(kluster_decision_after(STAMPS_OF));
	initStringInfo(&decision);
	foreach(cell, decided)
		if (kluster_is_sharded(lfirst_oid(cell)))
			appendStringInfo(&decision, "%s%s.%d", decision.len == 0 ? STAMPS_OF : ".",
							 kluster_quoted_name(lfirst_oid(cell)),
							 kluster_read_place(lfirst_oid(cell))->stamps);
	if (decision.len > 0)
		kluster_decide(decision.data);
}

bool
kluster_may_add_stamps(void)
{
	return kluster_follows_new_rule("stamps", true);
}

/* The tables of the extension need none. */
KlusterStamps
kluster_possible_stamps(const KlusterTableShape *shape)
{
	return get_rel_namespace(shape->relid) == get_namespace_oid("kluster", true)
			   ? KLUSTER_NO_STAMPS
			   : kluster_fitting_stamps(shape);
}

static void
review_table(Oid relid)
{
	const KlusterTableShape *shape = kluster_review_layout(relid);
	bool is_new = kluster_shape_at_shards(relid) == NULL;
	KlusterStamps wanted = kluster_possible_stamps(shape);
	bool is_free = is_new && kluster_may_add_stamps();

	if (!is_free)
		wanted = is_new ? KLUSTER_NO_STAMPS : Min(wanted, shape->stamps);
	if (wanted == shape->stamps && (!is_free || list_member_oid(decided, relid)))
		return;
	LockRelationOid(relid, AccessExclusiveLock);
	if (!is_new)
		kluster_spread_locks();
	kluster_decide_stamps(relid, wanted);
}

void
kluster_review_stamps(void)
{
	ListCell *cell;

	foreach(cell, kluster_tracked_tables())
		if (kluster_is_managed(lfirst_oid(cell)))
			review_table(lfirst_oid(cell));
}
