/*
 * branch_locks.c: locks of tables that take the place of a branch.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/reloptions.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_foreign_table.h"
#include "commands/defrem.h"
#include "foreign/foreign.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/resowner.h"

#include "cluster/locks/hidden_tables.h"
#include "cluster/locks/table_locks.h"
#include "definitions/atomic/branch_locks.h"
#include "remote/connections/deadlock.h"
#include "table/shape_text.h"

typedef struct Place
{
	Oid relid;
	char *text;
} Place;

/* Places that tables have had in this transaction; in its memory. */
static List *former_places = NIL;

static void
forget_places(void *argument)
{
	former_places = NIL;
}

static Place *
make_place(Oid relid, const char *database, const char *table)
{
	Place *place = palloc(sizeof(Place));

	place->relid = relid;
	place->text = kluster_table_text(database, table);
	return place;
}

void
kluster_remember_place(const KlusterTableShape *place)
{
	static MemoryContextCallback forget = {.func = forget_places};
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);

	former_places = lappend(former_places, make_place(place->relid, place->database, place->table));
	if (list_length(former_places) == 1)
		MemoryContextRegisterResetCallback(TopTransactionContext, &forget);
	MemoryContextSwitchTo(caller);
}

/* Takes no lock, because others may hold the table for long, or drop it. NULL if it is gone. */
static Place *
place_of(HeapTuple tuple, TupleDesc columns)
{
	Oid relid = ((Form_pg_foreign_table) GETSTRUCT(tuple))->ftrelid;
	char *schema = get_namespace_name(get_rel_namespace(relid));
	char *database = schema == NULL ? NULL : kluster_remote_database(schema);
	char *table = get_rel_name(relid);
	bool is_null;
	Datum options = heap_getattr(tuple, Anum_pg_foreign_table_ftoptions, columns, &is_null);
	List *given = is_null ? NIL : untransformRelOptions(options);
	ListCell *cell;

	foreach(cell, given)
	{
		DefElem *option = lfirst(cell);

		if (strcmp(option->defname, "remote_database") == 0)
			database = defGetString(option);
		else if (strcmp(option->defname, "remote_table") == 0)
			table = defGetString(option);
	}
	return database == NULL || table == NULL ? NULL : make_place(relid, database, table);
}

/* Options can give a table any name on its shard, so all tables are read. */
static List *
all_places(void)
{
	Oid server = get_foreign_server_oid(KLUSTER_SERVER, false);
	Relation catalog = table_open(ForeignTableRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *places = list_copy(former_places);
	HeapTuple tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool is_sharded = ((Form_pg_foreign_table) GETSTRUCT(tuple))->ftserver == server;
		Place *place = is_sharded ? place_of(tuple, RelationGetDescr(catalog)) : NULL;

		if (place != NULL)
			places = lappend(places, place);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return places;
}

static void
lock_at_level(const List *places, const char *text, LOCKMODE mode, int level)
{
	ResourceOwner caller = CurrentResourceOwner;
	ResourceOwner owner = CurTransactionResourceOwner;
	const ListCell *cell;

	for (int inner = GetCurrentTransactionNestLevel(); inner > level; inner--)
		owner = ResourceOwnerGetParent(owner);
	/* After an error, the abort sets the owner. */
	CurrentResourceOwner = owner;
	foreach(cell, places)
		if (strcmp(((const Place *) lfirst(cell))->text, text) == 0)
			LockRelationOid(((const Place *) lfirst(cell))->relid, mode);
	CurrentResourceOwner = caller;
}

/* Has the branch added or removed values of these columns? */
static bool
changes_values(const KlusterBranchChanges *changes, const KlusterChangedTable *table, KlusterLink *link,
			   bool is_parent)
{
	if (table->inserts || table->deletes)
		return true;
	kluster_read_link_columns(changes->shard, link);
	return kluster_assigns(table, is_parent ? link->referenced : link->columns);
}

/* The tables in which others could depend on the changed rows, or reach them by actions. */
static List *
linked_tables(const KlusterBranchChanges *changes, const KlusterChangedTable *table)
{
	List *linked = NIL;
	ListCell *cell;

	foreach(cell, changes->links)
	{
		KlusterLink *link = lfirst(cell);

		if (strcmp(link->parent, table->text) == 0 && changes_values(changes, table, link, true))
			linked = kluster_add_name(linked, link->child);
		if (strcmp(link->child, table->text) == 0 &&
			(kluster_has_action(link) || changes_values(changes, table, link, false)))
			linked = kluster_add_name(linked, link->parent);
	}
	return linked;
}

/* Adds the tables whose actions lead to one of these. */
static List *
with_causes(List *tables, const List *links)
{
	const ListCell *cell;

	for (int i = 0; i < list_length(tables); i++)
		foreach(cell, links)
		{
			const KlusterLink *link = lfirst(cell);

			if (kluster_has_action(link) && strcmp(link->child, list_nth(tables, i)) == 0)
				tables = kluster_add_name(tables, link->parent);
		}
	return tables;
}

static void
keep_unchanged(const List *places, List *tables, const List *links, int level)
{
	ListCell *cell;

	foreach(cell, with_causes(tables, links))
		lock_at_level(places, lfirst(cell), ShareLock, level);
}

void
kluster_keep_unchanged(uint32 shard, List *tables)
{
	keep_unchanged(all_places(), tables, kluster_shard_links(shard), GetCurrentTransactionNestLevel());
	kluster_spread_locks();
}

static void
lock_for_branch(const KlusterBranchChanges *changes)
{
	List *places = all_places();
	List *links = changes->links;
	bool has_links = changes->tables != NIL;
	ListCell *cell;

	if (changes->tables != NIL)
		kluster_hide_locked_tables();
	foreach(cell, changes->tables)
	{
		const KlusterChangedTable *table = lfirst(cell);
		int level = bms_next_member(table->levels, -1);

		lock_at_level(places, table->text, AccessExclusiveLock, level);
		keep_unchanged(places, linked_tables(changes, table), links, level);
	}
	foreach(cell, kluster_footprint(changes->branch)->tables)
	{
		const KlusterUsedTable *table = lfirst(cell);

		if (table->key_level != 0)
			lock_at_level(places, table->text, ShareLock, table->key_level);
		if (table->lock_level == 0 && !IsolationUsesXactSnapshot())
			continue;
		if (!has_links)
			links = kluster_shard_links(changes->shard);
		has_links = true;
		if (table->lock_level != 0)
			lock_at_level(places, table->text, ExclusiveLock, table->lock_level);
		keep_unchanged(places, list_make1(table->text), links,
					   IsolationUsesXactSnapshot() ? 1 : table->lock_level);
	}
	kluster_spread_locks();
}

void
kluster_lock_for_branch(const KlusterBranchChanges *changes)
{
	kluster_show_precedence(true);
	PG_TRY();
	{
		lock_for_branch(changes);
	}
	PG_FINALLY();
	{
		kluster_show_precedence(false);
	}
	PG_END_TRY();
}
