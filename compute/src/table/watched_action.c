/*
 * watched_action.c: follows the actions of a shard's foreign keys, to find out whether the compute node must run them.
 */
#include "postgres.h"

#include "utils/hsearch.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "index/index_sources.h"
#include "table/action_order.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/keys/overflow.h"
#include "table/watched_action.h"

/* InnoDB counts the causing statement among its 15 levels. */
#define MOST_LEVELS 14

bool kluster_in_watched_action = false;
bool (*kluster_watches_all_actions)(void) = NULL;

/* Where the actions for a change lead. */
typedef struct Reach
{
	KlusterTableChange change; /* first, as the key of the cache */
	bool is_watched;
	List *tables; /* that the actions of shards change */
	List *seen;	  /* whose definitions were looked at */
} Reach;

typedef struct Walk
{
	CmdType command; /* of the first change */
	List *tables;
	List *harmless; /* of KlusterTableChange: followed to their ends already */
	List *levels;	/* at which each of `harmless` was reached */
} Walk;

/* Every UPDATE and DELETE asks. An answer depends on many tables, so any invalidation ends all of them. */
static MemoryContext cache_context = NULL;
static HTAB *cache = NULL;
static uint64 invalidations = 0;
static uint64 cached_at = 0;

static void
count_invalidation(Datum argument, Oid relid)
{
	invalidations++;
}

static void
count_change_of_server(Datum argument, int catalog, uint32 hash)
{
	invalidations++;
}

/* The shard would leave the index columns as they were. */
static bool
sets_index_source(const KlusterForeignKeyEntry *key, KlusterTableChange caused)
{
	return caused.command == CMD_UPDATE && kluster_has_index_source(key->relid, key->columns, key->count);
}

/* The shard would copy the stand-in of a long value without its overflow. After a DELETE it only copies NULL. */
static bool
copies_stand_in(const Walk *walk, const KlusterForeignKeyEntry *key)
{
	return walk->command == CMD_UPDATE && key->on_update == FKCONSTR_ACTION_CASCADE &&
		   kluster_any_overflows(key->relid, key->columns, key->count);
}

static bool
is_harmless(const Walk *walk, KlusterTableChange change, int level)
{
	ListCell *cell;

	foreach(cell, walk->harmless)
	{
		const KlusterTableChange *known = lfirst(cell);

		if (known->relid == change.relid && known->command == change.command &&
			level <= list_nth_int(walk->levels, foreach_current_index(cell)))
			return true;
	}
	return false;
}

/* A circle of keys ends here too, because it has no last level. */
static bool
leads_to_watcher(Walk *walk, KlusterTableChange change, int level)
{
	ListCell *cell;

	if (level > MOST_LEVELS)
		return true;
	if (is_harmless(walk, change, level))
		return false;
	foreach(cell, kluster_foreign_keys_of(change.relid, 0))
	{
		const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(lfirst_oid(cell));
		KlusterTableChange caused = kluster_caused_by(key, change.command);

		if (key->referenced != change.relid || caused.command == CMD_NOTHING ||
			kluster_is_compute_key(key->constraint))
			continue;
		walk->tables = list_append_unique_oid(walk->tables, caused.relid);
		if (kluster_watches_all_actions() || kluster_is_noticed(caused) || sets_index_source(key, caused) ||
			copies_stand_in(walk, key) || leads_to_watcher(walk, caused, level + 1))
			return true;
	}
	walk->levels = lappend_int(walk->levels, level);
	walk->harmless = lappend(walk->harmless,
							 memcpy(palloc(sizeof(KlusterTableChange)), &change, sizeof(KlusterTableChange)));
	return false;
}

static void
begin_cache(void)
{
	HASHCTL control = {.keysize = sizeof(KlusterTableChange), .entrysize = sizeof(Reach)};

	if (cache_context == NULL)
	{
		cache_context = AllocSetContextCreate(CacheMemoryContext, "kluster actions", ALLOCSET_SMALL_SIZES);
		CacheRegisterRelcacheCallback(count_invalidation, (Datum) 0);
		CacheRegisterSyscacheCallback(FOREIGNSERVEROID, count_change_of_server, (Datum) 0);
	}
	cache = NULL;
	MemoryContextReset(cache_context);
	control.hcxt = cache_context;
	cache = hash_create("kluster actions", 64, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	cached_at = invalidations;
}

/* Valid until the next call. */
static const Reach *
reach_of(Oid relid, CmdType command)
{
	KlusterTableChange change = {relid, command};
	Walk walk = {.command = command};
	MemoryContext caller;
	Reach found = {.change = change};
	Reach *kept;

	KLUSTER_ASSERT(command == CMD_DELETE || command == CMD_UPDATE);
	if (cache == NULL || cached_at != invalidations)
		begin_cache();
	kept = hash_search(cache, &change, HASH_FIND, NULL);
	if (kept != NULL)
		return kept;
	found.is_watched = leads_to_watcher(&walk, change, 0) || kluster_order_matters(change, &found.seen);
	caller = MemoryContextSwitchTo(cache_context);
	found.tables = list_copy(walk.tables);
	found.seen = list_concat_copy(found.seen, walk.tables);
	MemoryContextSwitchTo(caller);
	kept = hash_search(cache, &change, HASH_ENTER, NULL);
	*kept = found;
	return kept;
}

bool
kluster_is_watched(Oid relid, CmdType command, bool is_observed)
{
	return is_observed || kluster_in_watched_action || reach_of(relid, command)->is_watched;
}

const List *
kluster_acted_on(Oid relid, CmdType command)
{
	return command == CMD_INSERT ? NIL : reach_of(relid, command)->tables;
}

static Bitmapset *
set_of(const AttrNumber *columns, int count)
{
	Bitmapset *set = NULL;

	for (int i = 0; i < count; i++)
		set = bms_add_member(set, columns[i]);
	return set;
}

/* A walk from a change to its causes. */
typedef struct Causes
{
	List *tables;
	List *followed[2]; /* OIDs of keys, for their action ON DELETE and ON UPDATE */
} Causes;

/* `columns`: one of these must be set, if the change is an UPDATE. */
static void
add_causes(Causes *causes, KlusterTableChange change, const Bitmapset *columns)
{
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(change.relid, 0))
		for (int updates = 0; updates <= 1; updates++)
		{
			const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(lfirst_oid(cell));
			Walk walk = {.command = updates ? CMD_UPDATE : CMD_DELETE};
			KlusterTableChange caused = kluster_caused_by(key, walk.command);

			if (key->relid != change.relid || caused.command != change.command ||
				(change.command == CMD_UPDATE && !bms_overlap(columns, set_of(key->columns, key->count))) ||
				list_member_oid(causes->followed[updates], key->constraint) ||
				kluster_is_compute_key(key->constraint) || sets_index_source(key, caused))
				continue;
			causes->followed[updates] = lappend_oid(causes->followed[updates], key->constraint);
			if (!copies_stand_in(&walk, key))
				causes->tables = list_append_unique_oid(causes->tables, key->referenced);
			add_causes(causes, (KlusterTableChange){key->referenced, walk.command},
					   set_of(key->referenced_columns, key->count));
		}
}

List *
kluster_acting_on(Oid relid, const Bitmapset *columns)
{
	Causes causes = {NIL};

	add_causes(&causes, (KlusterTableChange){relid, CMD_UPDATE}, columns);
	return list_delete_oid(causes.tables, relid);
}

void
kluster_depend_on_actions(PlannerInfo *root, Oid relid, CmdType command)
{
	root->glob->relationOids = list_concat(root->glob->relationOids, reach_of(relid, command)->seen);
}

List *
kluster_all_keys_to(Oid relid)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
	{
		KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(lfirst_oid(cell));

		if (key->referenced == relid && !kluster_is_inherited_entry(key))
			keys = lappend(keys, key);
	}
	return keys;
}

List *
kluster_all_keys_from(Oid relid)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
	{
		KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(lfirst_oid(cell));

		if (key->relid == relid && !kluster_is_for_referenced_partition(key))
			keys = lappend(keys, key);
	}
	return keys;
}

bool
kluster_needs_deleted_rows(Oid relid, bool is_observed)
{
	return kluster_compute_keys_to(relid) != NIL ||
		   (kluster_is_watched(relid, CMD_DELETE, is_observed) && kluster_all_keys_to(relid) != NIL);
}

static bool
has_column_in(const List *keys, bool at_referenced, const Bitmapset *columns)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterForeignKeyEntry *key = lfirst(cell);

		for (int i = 0; i < key->count; i++)
			if (bms_is_member((at_referenced ? key->referenced_columns : key->columns)[i], columns))
				return true;
	}
	return false;
}

bool
kluster_needs_updated_rows(Oid relid, const Bitmapset *columns, bool is_observed)
{
	return kluster_has_compute_key_on(relid, columns) ||
		   (kluster_is_watched(relid, CMD_UPDATE, is_observed) &&
			has_column_in(kluster_all_keys_to(relid), true, columns)) ||
		   (kluster_in_watched_action && has_column_in(kluster_all_keys_from(relid), false, columns));
}
