/*
 * kept_plans.c: keeps plans until they are invalid, their statement is gone, or their memory is needed.
 *
 * What invalidates all plans of a session, or the statement itself, makes PostgreSQL drop the placeholder. So only what a plan uses
 * beyond its statement is watched here.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/hsearch.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "base/catalog_cache.h"
#include "read/routing/kept_plans.h"

/* For all plans of a session. That of a lookup has 4 to 16 kB. */
#define MOST_BYTES (16 * 1024 * 1024)

typedef struct PlanKey
{
	const KlusterPlans *plans;
	uint64 hash; /* of the partitions */
} PlanKey;

typedef struct Kept
{
	PlanKey key;
	List *partitions;
	PlannedStmt *planned;
	Oid role;
	bool is_valid;
	int holders; /* the table of plans, and executions */
	MemoryContext context;
	Size bytes;
	dlist_node of_statement;
	dlist_node by_age;
} Kept;

typedef struct Entry
{
	PlanKey key;
	Kept *kept;
} Entry;

static HTAB *statements = NULL;
static HTAB *entries = NULL;

/* The one that was used last is the first. */
static dlist_head all = DLIST_STATIC_INIT(all);
static Size bytes = 0;

static void
release(void *argument)
{
	Kept *kept = argument;

	if (--kept->holders == 0)
		MemoryContextDelete(kept->context);
}

static void
drop(Kept *kept)
{
	(void) hash_search(entries, &kept->key, HASH_REMOVE, NULL);
	dlist_delete(&kept->of_statement);
	dlist_delete(&kept->by_age);
	bytes -= kept->bytes;
	release(kept);
}

static void
forget_statement(void *argument)
{
	KlusterPlans *plans = argument;

	while (!dlist_is_empty(&plans->kept))
		drop(dlist_head_element(Kept, of_statement, &plans->kept));
	(void) hash_search(statements, &plans->placeholder, HASH_REMOVE, NULL);
}

static void
note_changed_table(Datum argument, Oid relid)
{
	dlist_iter at;

	dlist_foreach(at, &all)
	{
		Kept *kept = dlist_container(Kept, by_age, at.cur);

		if (!OidIsValid(relid) || list_member_oid(kept->planned->relationOids, relid))
			kept->is_valid = false;
	}
}

static void
note_changed_object(Datum argument, int cache, uint32 hash)
{
	dlist_iter at;
	ListCell *cell;

	dlist_foreach(at, &all)
	{
		Kept *kept = dlist_container(Kept, by_age, at.cur);

		foreach(cell, kept->planned->invalItems)
			if (lfirst_node(PlanInvalItem, cell)->cacheId == cache &&
				(hash == 0 || lfirst_node(PlanInvalItem, cell)->hashValue == hash))
				kept->is_valid = false;
	}
}

static void
begin(void)
{
	HASHCTL of_plans = {.keysize = sizeof(PlanKey), .entrysize = sizeof(Entry)};
	HASHCTL of_statements = {.keysize = sizeof(PlannedStmt *), .entrysize = sizeof(KlusterPlans)};

	entries = hash_create("kluster plans", 64, &of_plans, HASH_ELEM | HASH_BLOBS);
	statements = hash_create("kluster routed statements", 16, &of_statements, HASH_ELEM | HASH_BLOBS);
	kluster_watch_relations(note_changed_table);
	CacheRegisterSyscacheCallback(PROCOID, note_changed_object, (Datum) 0);
	CacheRegisterSyscacheCallback(TYPEOID, note_changed_object, (Datum) 0);
}

KlusterPlans *
kluster_plans_of(PlannedStmt *placeholder)
{
	MemoryContextCallback *forget;
	KlusterPlans *plans;

	if (statements == NULL)
		begin();
	plans = hash_search(statements, &placeholder, HASH_FIND, NULL);
	if (plans != NULL)
		return plans;
	forget = MemoryContextAlloc(GetMemoryChunkContext(placeholder), sizeof(*forget));
	plans = hash_search(statements, &placeholder, HASH_ENTER, NULL);
	*plans = (KlusterPlans){.placeholder = placeholder};
	dlist_init(&plans->kept);
	forget->func = forget_statement;
	forget->arg = plans;
	MemoryContextRegisterResetCallback(GetMemoryChunkContext(placeholder), forget);
	return plans;
}

static PlanKey
key_of(const KlusterPlans *plans, const List *partitions)
{
	PlanKey key;
	const ListCell *cell;

	memset(&key, 0, sizeof(key));
	key.plans = plans;
	foreach(cell, partitions)
		key.hash = hash_combine64(key.hash, lfirst_oid(cell));
	return key;
}

static void
hold(Kept *kept)
{
	MemoryContextCallback *callback = palloc(sizeof(*callback));

	callback->func = release;
	callback->arg = kept;
	MemoryContextRegisterResetCallback(CurrentMemoryContext, callback);
	kept->holders++;
}

PlannedStmt *
kluster_use_kept_plan(KlusterPlans *plans, const List *partitions, Cost limit)
{
	PlanKey key = key_of(plans, partitions);
	const Entry *entry = hash_search(entries, &key, HASH_FIND, NULL);
	Kept *kept = entry == NULL ? NULL : entry->kept;
	ListCell *cell;

	if (kept == NULL || !kept->is_valid || !equal(kept->partitions, partitions) ||
		(kept->planned->dependsOnRole && kept->role != GetUserId()))
		return NULL;
	hold(kept);
	dlist_move_head(&all, &kept->by_age);

	/* Only with its locks has this session heard of all changes. */
	foreach(cell, kept->planned->planTree->total_cost < limit ? kept->planned->rtable : NIL)
		if (lfirst_node(RangeTblEntry, cell)->rtekind == RTE_RELATION)
			LockRelationOid(lfirst_node(RangeTblEntry, cell)->relid,
							lfirst_node(RangeTblEntry, cell)->rellockmode);
	return kept->is_valid ? kept->planned : NULL;
}

/* Its memory belongs to the current context, until nothing can fail any more. */
static Kept *
new_kept(const List *partitions, PlannedStmt *planned)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext, "kluster plan", 0, 1024, 4096);
	MemoryContext caller = MemoryContextSwitchTo(context);
	Kept *kept = palloc0(sizeof(Kept));

	kept->partitions = list_copy(partitions);
	kept->planned = copyObject(planned);
	kept->role = GetUserId();
	kept->is_valid = true;
	kept->holders = 1;
	kept->context = context;
	kept->bytes = MemoryContextMemAllocated(context, false);
	MemoryContextSwitchTo(caller);
	return kept;
}

void
kluster_keep_plan(KlusterPlans *plans, const List *partitions, PlannedStmt *planned)
{
	PlanKey key = key_of(plans, partitions);
	Entry *entry = hash_search(entries, &key, HASH_FIND, NULL);
	Kept *kept;

	if (entry != NULL)
		drop(entry->kept);
	if (planned->transientPlan)
		return;
	kept = new_kept(partitions, planned);
	while (bytes + kept->bytes > MOST_BYTES && !dlist_is_empty(&all))
		drop(dlist_tail_element(Kept, by_age, &all));
	entry = hash_search(entries, &key, HASH_ENTER, NULL);
	entry->kept = kept;
	kept->key = key;
	MemoryContextSetParent(kept->context, CacheMemoryContext);
	dlist_push_head(&plans->kept, &kept->of_statement);
	dlist_push_head(&all, &kept->by_age);
	bytes += kept->bytes;
}
