/*
 * ddl_track.c: records which sharded tables a statement creates, changes and drops.
 *
 * Drops are detected when PostgreSQL deletes the catalog entry. So it does not matter whether the table was
 * named or was dropped together with its schema or owner.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_policy.h"
#include "common/pg_prng.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "definitions/log/ddl_applied.h"
#include "base/compat.h"
#include "base/ddl_settings.h"
#include "definitions/atomic/branch_locks.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_policy.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/ddl_stamps.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/sequences/sequence_store.h"
#include "remote/statements/progress.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/part.h"
#include "table/shape_foreign_key.h"
#include "table/shown/shown_event.h"
#include "table/table_shape.h"

typedef struct Tracked
{
	Oid relid;
	KlusterTableShape *before; /* NULL: created by the statement */
	bool is_handed_over;
} Tracked;

typedef struct Check
{
	void (*run)(Oid object);
	Oid object;
} Check;

/* For one write of intents, and one question to each shard. */
#define TABLES_AT_ONCE 128

void (*kluster_settle_index_columns)(const List *befores, const List *afters);

static int depth = 0;
static bool is_ending = false;
static uint64 seed = 0;
static List *tracked = NIL;
static List *checks = NIL;
static List *acting = NIL;
static MemoryContext context = NULL;

void
kluster_track_forget(void)
{
	tracked = NIL;
	kluster_forget_creations();
	kluster_forget_retypings();
	kluster_forget_stamps();
	checks = NIL;
	acting = NIL;
}

/* Functions outside of DDL look at these lists too. After an error, the memory may be freed only during a later statement. */
static void
forget_with_memory(void *freed)
{
	if (freed != context)
		return;
	kluster_track_forget();
	context = NULL;
}

void
kluster_track_begin(void)
{
	MemoryContextCallback *callback;

	if (depth++ > 0)
		return;
	kluster_track_forget();
	seed = pg_prng_uint64(&pg_global_prng_state);
	/* Not below the transaction, because CREATE INDEX CONCURRENTLY has several. */
	context = AllocSetContextCreate(CurrentMemoryContext, "kluster statement", ALLOCSET_SMALL_SIZES);
	callback = MemoryContextAlloc(context, sizeof(MemoryContextCallback));
	*callback = (MemoryContextCallback){.func = forget_with_memory, .arg = context};
	MemoryContextRegisterResetCallback(context, callback);
}

static bool
is_tracking(void)
{
	return depth > 0 && !kluster_replaying() && !kluster_local_ddl;
}

static Tracked *
entry_of(Oid relid)
{
	ListCell *cell;

	foreach(cell, tracked)
		if (((Tracked *) lfirst(cell))->relid == relid)
			return lfirst(cell);
	return NULL;
}

bool
kluster_has_exclusive_lock(Oid relid)
{
	LOCKTAG tag;

	SET_LOCKTAG_RELATION(tag, MyDatabaseId, relid);
	return kluster_holds_tag(&tag, AccessExclusiveLock);
}

/* Takes `mode` unless this transaction keeps other DDL away already. Returns false if the table is no managed one, or is gone. */
static bool
exclude_other_ddl(Oid relid, LOCKMODE mode)
{
	LOCKTAG tag;

	if (!kluster_is_managed(relid))
		return false;
	SET_LOCKTAG_RELATION(tag, MyDatabaseId, relid);
	/* ShareLock admits CREATE INDEX, which takes turns only with statements that name the table (ddl_claim.c). */
	for (LOCKMODE held = ShareUpdateExclusiveLock; held <= AccessExclusiveLock; held++)
		if (kluster_holds_tag(&tag, held) && (held != ShareLock || mode != AccessExclusiveLock))
			return true;
	LockRelationOid(relid, mode);
	return kluster_is_managed(relid);
}

/* The shards get the difference between two shapes. A change by another transaction in between would reach them twice. */
static void
track(Oid relid, bool created, LOCKMODE mode)
{
	MemoryContext caller;
	Tracked *entry;

	if (!is_tracking() || entry_of(relid) != NULL || !exclude_other_ddl(relid, mode))
		return;
	caller = MemoryContextSwitchTo(context);
	entry = palloc0(sizeof(Tracked));
	entry->relid = relid;
	entry->before = created ? NULL : kluster_read_shape(relid);
	if (!created)
		kluster_remember_place(entry->before);
	tracked = lappend(tracked, entry);
	MemoryContextSwitchTo(caller);
}

void
kluster_track_change(Oid relid)
{
	track(relid, false, ShareUpdateExclusiveLock);
}

void
kluster_track_change_of_all(Oid relid, LOCKMODE mode)
{
	ListCell *cell;

	if (!is_tracking())
		return;
	LockRelationOid(relid, mode);
	/* It may have been dropped during the wait. */
	foreach(cell, get_rel_name(relid) == NULL ? NIL : find_all_inheritors(relid, mode, NULL))
		kluster_track_change(lfirst_oid(cell));
}

void
kluster_track_creation(Oid relid)
{
	track(relid, true, AccessExclusiveLock);
}

List *
kluster_tracked_tables(void)
{
	List *tables = NIL;
	ListCell *cell;

	foreach(cell, tracked)
		tables = lappend_oid(tables, ((Tracked *) lfirst(cell))->relid);
	return tables;
}

void
kluster_track_acting(const List *tables)
{
	MemoryContext caller = MemoryContextSwitchTo(context);

	acting = list_concat_unique_oid(acting, tables);
	MemoryContextSwitchTo(caller);
}

const List *
kluster_tracked_acting(void)
{
	return acting;
}

static bool
exists(const Tracked *entry)
{
	return SearchSysCacheExists1(RELOID, ObjectIdGetDatum(entry->relid));
}

/*
 * Drops foreign keys before anything else, because they block changes of keys and columns in other tables. A
 * dropped table itself is removed only at the commit. Its foreign keys are dropped now if possible, because
 * later statements of the transaction must not be affected by them.
 */
static void
drop_foreign_keys(Tracked *entry)
{
	KlusterTableShape *rest;

	if (entry->before == NULL || entry->before->foreign_key_count == 0)
		return;
	if (exists(entry))
	{
		const KlusterTableShape *after = kluster_read_shape(entry->relid);

		rest = kluster_common_foreign_keys(entry->before, after);
		kluster_keep_own_indexes(rest, after, entry->before);
	}
	else if (kluster_can_free_for_ddl(entry->before))
		rest = kluster_without_references(entry->before);
	else
		return;
	kluster_alter_at_shards(entry->before, rest);
	entry->before = rest;
}

/* Is it a partition that needs no other table on its shard, and frees no name there? */
static bool
is_independent(const KlusterTableShape *before, const KlusterTableShape *after)
{
	return get_rel_relispartition(after->relid) && after->foreign_key_count == 0 &&
		   (before == NULL || (before->foreign_key_count == 0 && strcmp(before->table, after->table) == 0 &&
							   strcmp(before->database, after->database) == 0));
}

/* The new shapes of the first table, and of those behind it that can change together with it. */
static List *
next_shapes(void)
{
	bool are_new = ((const Tracked *) linitial(tracked))->before == NULL;
	List *shapes = NIL;
	ListCell *cell;

	foreach(cell, tracked)
	{
		const Tracked *entry = lfirst(cell);
		KlusterTableShape *after;

		if (!exists(entry) || (entry->before == NULL) != are_new || list_length(shapes) == TABLES_AT_ONCE)
			break;
		after = kluster_read_shape(entry->relid);
		if (!is_independent(entry->before, after))
			return shapes == NIL ? list_make1(after) : shapes;
		shapes = lappend(shapes, after);
	}
	return shapes;
}

/*
 * Adds new foreign keys last, because the referenced keys, possibly in the same table, must exist in MySQL.
 */
static void
settle_tables(const List *afters)
{
	List *befores = NIL;
	List *betweens = NIL;
	const ListCell *entry;
	const ListCell *after;

	if (((const Tracked *) linitial(tracked))->before == NULL)
	{
		kluster_create_all_at_shards(afters);
		return;
	}
	forboth(entry, tracked, after, afters)
	{
		KlusterTableShape *before = ((const Tracked *) lfirst(entry))->before;
		KlusterTableShape *between = kluster_common_foreign_keys(lfirst(after), before);

		kluster_keep_own_indexes(between, before, lfirst(after));
		befores = lappend(befores, before);
		betweens = lappend(betweens, between);
	}
	kluster_alter_all_at_shards(befores, betweens);
	kluster_settle_index_columns(befores, betweens);
	kluster_alter_all_at_shards(betweens, afters);
}

uint64
kluster_track_seed(void)
{
	return seed;
}

MemoryContext
kluster_track_context(void)
{
	return context;
}

KlusterTableShape *
kluster_shape_at_shards(Oid relid)
{
	const Tracked *entry = entry_of(relid);

	return entry == NULL ? NULL : entry->before;
}

void
kluster_track_replacement(KlusterTableShape *shape)
{
	KLUSTER_ASSERT(entry_of(shape->relid) != NULL);
	entry_of(shape->relid)->before = shape;
}

void
kluster_untrack(Oid relid)
{
	tracked = list_delete_ptr(tracked, entry_of(relid));
}

void
kluster_track_handover(Oid relid)
{
	KLUSTER_ASSERT(entry_of(relid) != NULL);
	entry_of(relid)->is_handed_over = true;
}

void
kluster_settle_dropped_keys(void)
{
	ListCell *cell;

	foreach(cell, tracked)
	{
		/* The entry gets a new shape, and can outlive a statement in a function. */
		MemoryContext caller = MemoryContextSwitchTo(context);

		drop_foreign_keys(lfirst(cell));
		MemoryContextSwitchTo(caller);
	}
}

void
kluster_track_settle(void)
{
	/* Makes the last change in the catalogs visible. */
	CommandCounterIncrement();
	kluster_review_stamps();
	kluster_settle_dropped_keys();
	while (tracked != NIL)
	{
		List *shapes = next_shapes();

		if (shapes != NIL)
			settle_tables(shapes);
		tracked = list_delete_first_n(tracked, Max(list_length(shapes), 1));
	}
}

void
kluster_check_when_settled(void (*run)(Oid object), Oid object)
{
	MemoryContext caller = MemoryContextSwitchTo(context);
	Check *check = palloc(sizeof(Check));

	KLUSTER_ASSERT(context != NULL);
	*check = (Check){run, object};
	checks = lappend(checks, check);
	MemoryContextSwitchTo(caller);
}

static void
run_checks(void)
{
	List *due = checks;
	ListCell *cell;

	checks = NIL;
	foreach(cell, due)
		((const Check *) lfirst(cell))->run(((const Check *) lfirst(cell))->object);
}

static void
end_statement(void)
{
	is_ending = true;
	PG_TRY();
	{
		kluster_track_settle();
		kluster_share_stamps();
		run_checks();
		kluster_progress_end_statement();
	}
	PG_FINALLY();
	{
		is_ending = false;
	}
	PG_END_TRY();
}

bool
kluster_track_is_ending(void)
{
	return is_ending;
}

void
kluster_track_end(bool failed)
{
	KLUSTER_ASSERT(depth > 0 && context != NULL);
	if (--depth > 0)
		return;
	if (!failed)
		end_statement();
	MemoryContextDelete(context);
}

/* PostgreSQL reports the drop of an index or a constraint before it takes this lock. */
static void
track_loss(Oid relid)
{
	track(relid, false, AccessExclusiveLock);
}

static void
require_dropped(Oid table)
{
	if (get_rel_name(table) != NULL)
		ereport(
			ERROR,
			(errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
			 errmsg("cannot drop a partition of distributed table \"%s\" without the table",
					get_rel_name(table)),
			 errhint(
				 "Drop the table, or detach the partition. ALTER TABLE ... SET SCHEMA brings all partitions into the schema of the table.")));
}

/* Of kluster_drop_together(); NULL outside of it. */
static List **dropped_places = NULL;

void
kluster_drop_together(const ObjectAddresses *objects, DropBehavior behavior)
{
	List *places = NIL;

	dropped_places = &places;
	PG_TRY();
	{
		performMultipleDeletions(objects, behavior, 0);
	}
	PG_FINALLY();
	{
		dropped_places = NULL;
	}
	PG_END_TRY();
	for (; places != NIL; places = list_copy_tail(places, TABLES_AT_ONCE))
		kluster_drop_all_at_shards(list_truncate(list_copy(places), TABLES_AT_ONCE));
}

static void
note_table_drop(Oid relid)
{
	KlusterTableShape *place = kluster_read_place(relid);
	Oid table = kluster_table_of_part(relid);

	KLUSTER_ASSERT(kluster_has_exclusive_lock(relid));
	if (entry_of(relid) != NULL && entry_of(relid)->is_handed_over)
		return;
	if (OidIsValid(table) && !kluster_manages_parts())
		kluster_check_when_settled(require_dropped, table);
	if (dropped_places == NULL)
	{
		kluster_drop_at_shards(place);
		return;
	}
	kluster_remember_place(place);
	*dropped_places = lappend(*dropped_places, place);
}

static void
note_drop(Oid relid, int column)
{
	char relkind = get_rel_relkind(relid);

	if (relkind == RELKIND_PARTITIONED_INDEX)
		track_loss(IndexGetRelation(relid, true));
	else if (relkind != RELKIND_FOREIGN_TABLE || !kluster_is_managed(relid))
		return;
	else if (column != 0)
		track_loss(relid);
	else
		note_table_drop(relid);
}

/* A foreign key may be dropped together with the referenced table, column or key. */
static void
note_constraint_drop(Oid constraint)
{
	HeapTuple tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint));
	Oid relid = InvalidOid;

	if (!HeapTupleIsValid(tuple))
		return;
	if (((Form_pg_constraint) GETSTRUCT(tuple))->contype == CONSTRAINT_FOREIGN)
		relid = ((Form_pg_constraint) GETSTRUCT(tuple))->conrelid;
	ReleaseSysCache(tuple);
	if (OidIsValid(relid))
		track_loss(relid);
}

void
kluster_track_access(ObjectAccessType access, Oid class, Oid object, int column)
{
	if (access == OAT_POST_CREATE && class == RelationRelationId && column == 0 && depth > 0 &&
		!kluster_local_ddl)
		kluster_note_creation(object);
	if (access == OAT_DROP && class == RelationRelationId && is_tracking())
		note_drop(object, column);
	if (access == OAT_DROP && class == RelationRelationId && column == 0 && kluster_is_sharded(object))
		kluster_note_dropped_table(object);
	if (access == OAT_DROP && class == ConstraintRelationId && is_tracking())
		note_constraint_drop(object);
	if (access == OAT_DROP && class == ConstraintRelationId && kluster_is_foreign_key(object))
		kluster_invalidate_linked_tables(object);
	if (access == OAT_DROP && class == PolicyRelationId)
		kluster_before_policy_drop(object);
}
