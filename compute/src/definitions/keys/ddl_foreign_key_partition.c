/*
 * ddl_foreign_key_partition.c: foreign keys of partitioned tables.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "commands/defrem.h"
#include "nodes/value.h"
#include "partitioning/partdesc.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/keys/ddl_foreign_key_partition.h"
#include "definitions/keys/ddl_foreign_key_place.h"
#include "definitions/tables/ddl_track.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "constraints/deferred_key.h"
#include "table/part.h"

/* The type of a hidden constraint, which no other constraint has. */
#define HIDDEN_CONSTRAINT '-'

/* Columns have other numbers in a partition; their names are the same. */
static void
map_columns(AttrNumber *columns, int count, Relation parent, Relation partition)
{
	AttrMap *map = kluster_map_columns(RelationGetDescr(partition), RelationGetDescr(parent));

	for (int i = 0; i < count; i++)
		columns[i] = map->attnums[columns[i] - 1];
	free_attrmap(map);
}

static bool
is_same(const KlusterForeignKeyEntry *one, const KlusterForeignKeyEntry *other)
{
	return one->referenced == other->referenced && one->count == other->count && one->match == other->match &&
		   one->on_update == other->on_update && one->on_delete == other->on_delete &&
		   one->set_count == other->set_count &&
		   memcmp(one->set_columns, other->set_columns, sizeof(AttrNumber) * one->set_count) == 0 &&
		   one->deferrable == other->deferrable && one->deferred == other->deferred &&
		   memcmp(one->columns, other->columns, sizeof(AttrNumber) * one->count) == 0 &&
		   memcmp(one->referenced_columns, other->referenced_columns, sizeof(AttrNumber) * one->count) == 0;
}

/* A foreign key that the partition has already, and that can become the inherited one; InvalidOid if there is none. */
static Oid
matching_key(Oid partition, const KlusterForeignKeyEntry *wanted)
{
	ListCell *cell;

	foreach(cell, kluster_own_foreign_keys(partition))
	{
		Oid constraint = ((const KlusterForeignKey *) lfirst(cell))->constraint;
		const KlusterForeignKeyEntry *entry = kluster_read_foreign_key_entry(constraint);

		if (!OidIsValid(entry->parent) && !entry->not_valid && is_same(entry, wanted))
			return constraint;
	}
	return InvalidOid;
}

/* ChooseConstraintName() gives such names only since PostgreSQL 18. */
static char *
numbered_name(const char *stem, Oid namespace)
{
	char *name;
	int number = 0;

	do
		name = makeObjectName(stem, NULL, psprintf("%d", ++number));
	while (ConstraintNameExists(name, namespace));
	return name;
}

static char *
choose_name(const KlusterForeignKeyEntry *entry, Relation partition)
{
	List *columns = NIL;

	if (!ConstraintNameIsUsed(CONSTRAINT_RELATION, RelationGetRelid(partition), entry->name))
		return entry->name;
	/* The entries for referenced partitions follow this server's version, also for the log. */
	if (entry->relid == RelationGetRelid(partition) && KLUSTER_NUMBERS_INHERITED_KEYS)
		return numbered_name(kluster_defined_foreign_key(kluster_foreign_key(entry->constraint))->name,
							 RelationGetNamespace(partition));
	if (entry->relid != RelationGetRelid(partition) &&
		kluster_follows_new_rule("numbered keys", KLUSTER_NUMBERS_INHERITED_KEYS))
		return numbered_name(entry->name, RelationGetNamespace(partition));
	for (int i = 0; i < entry->count; i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(partition), entry->columns[i] - 1);

		columns = lappend(columns, makeString(pstrdup(NameStr(column->attname))));
	}
	return kluster_choose_foreign_key_name(partition, columns);
}

static void refer_to_partitions(Oid constraint);
static List *
add_key(Relation relation, const KlusterForeignKeyEntry *entry, bool suits_shard, char *first_name);

/* Adds the entry for a partition of the referenced table. */
static void
refer_to(Oid constraint, Oid partition)
{
	KlusterForeignKeyEntry *entry = kluster_read_foreign_key_entry(constraint);
	Relation relation = table_open(entry->relid, ShareRowExclusiveLock);
	Relation parent = table_open(entry->referenced, AccessShareLock);
	Relation referenced = table_open(partition, ShareRowExclusiveLock);
	Oid created;

	kluster_check_linkable(entry->name, relation, referenced);
	map_columns(entry->referenced_columns, entry->count, parent, referenced);
	/* A hidden entry leaves the usual names to the keys of the user. A snapshot renames all entries at its end. */
	if (kluster_loads_snapshot() ||
		(OidIsValid(kluster_table_of_part(partition)) && kluster_follows_new_rule("keys to parts", true)))
		entry->name = ChooseConstraintName(entry->name, NULL, "part", RelationGetNamespace(relation), NIL);
	else
		entry->name = choose_name(entry, relation);
	entry->parent = constraint;
	entry->referenced = partition;
	entry->index = index_get_partition(referenced, entry->index);
	if (!OidIsValid(entry->index))
		elog(ERROR, "partition \"%s\" lacks the key of its table", RelationGetRelationName(referenced));
	created = kluster_create_foreign_key_entry(relation, entry);
	table_close(referenced, NoLock);
	table_close(parent, NoLock);
	table_close(relation, NoLock);
	kluster_mark_compute_key(created);
	kluster_review_keys(partition);
	refer_to_partitions(created);
}

/* In the order of their bounds, in which PostgreSQL numbers the names of the entries. */
static List *
partitions_of(Oid relid)
{
	Relation relation = table_open(relid, ShareRowExclusiveLock);
	PartitionDesc partitions = relation->rd_rel->relkind == RELKIND_PARTITIONED_TABLE
								   ? RelationGetPartitionDesc(relation, true)
								   : NULL;
	List *relids = NIL;

	for (int i = 0; partitions != NULL && i < partitions->nparts; i++)
		relids = lappend_oid(relids, partitions->oids[i]);
	table_close(relation, NoLock);
	return relids;
}

static void
refer_to_partitions(Oid constraint)
{
	ListCell *cell;

	foreach(cell, partitions_of(kluster_read_foreign_key_entry(constraint)->referenced))
		refer_to(constraint, lfirst_oid(cell));
}

/* Drops those of the entries that are for a partition of the referenced table. */
static void
drop_for_partitions(const List *constraints)
{
	const ListCell *cell;

	foreach(cell, constraints)
	{
		ObjectAddress entry;

		if (!kluster_is_for_referenced_partition(kluster_read_foreign_key_entry(lfirst_oid(cell))))
			continue;
		ObjectAddressSet(entry, ConstraintRelationId, lfirst_oid(cell));
		(void) deleteDependencyRecordsForClass(ConstraintRelationId, entry.objectId, ConstraintRelationId,
											   DEPENDENCY_INTERNAL);
		CommandCounterIncrement();
		performDeletion(&entry, DROP_RESTRICT, PERFORM_DELETION_INTERNAL);
	}
}

/* Makes a partition's own foreign key the inherited one, which has the entries for referenced partitions already. */
static void
adopt(Oid existing, Oid constraint, Oid partition)
{
	drop_for_partitions(kluster_entries_below(existing));
	ConstraintSetParentConstraint(existing, constraint, partition);
	CommandCounterIncrement();
	if (kluster_is_compute_key(constraint))
		kluster_take_over_key(existing);
}

static List *
inherit(Oid constraint, Relation parent, Oid partition, char *first_name)
{
	Relation relation = table_open(partition, ShareRowExclusiveLock);
	KlusterForeignKeyEntry *entry = kluster_read_foreign_key_entry(constraint);
	List *created = NIL;
	Oid existing;

	map_columns(entry->columns, entry->count, parent, relation);
	map_columns(entry->set_columns, entry->set_count, parent, relation);
	existing = matching_key(partition, entry);
	if (OidIsValid(existing))
		adopt(existing, constraint, partition);
	else
	{
		entry->parent = constraint;
		if (first_name != NULL &&
			kluster_follows_new_rule("first name of keys", strcmp(first_name, entry->name) != 0))
			entry->name = first_name;
		entry->name = choose_name(entry, relation);
		created = first_name == NULL
					  ? kluster_add_foreign_key(relation, entry, !kluster_is_compute_key(constraint))
					  : add_key(relation, entry, !kluster_is_compute_key(constraint), first_name);
	}
	table_close(relation, NoLock);
	return created;
}

/* `first_name`: of the uppermost key that the statement has made. PostgreSQL tries it on every level below. */
static List *
add_key(Relation relation, const KlusterForeignKeyEntry *entry, bool suits_shard, char *first_name)
{
	Relation referenced = table_open(entry->referenced, ShareRowExclusiveLock);
	List *created;
	Oid constraint;
	ListCell *cell;

	kluster_check_linkable(entry->name, relation, relation);
	kluster_track_change(RelationGetRelid(relation));
	constraint = kluster_create_foreign_key_entry(relation, entry);
	kluster_invalidate_linked_tables(constraint);
	if (suits_shard && kluster_are_on_one_shard(relation, referenced) && kluster_is_shard_key(entry->index) &&
		!kluster_lacks_room_for_key(relation, constraint) && !kluster_would_delay(constraint) &&
		!kluster_would_lock_out(relation, constraint))
		kluster_review_keys(RelationGetRelid(relation));
	else
		kluster_take_over_key(constraint);
	table_close(referenced, NoLock);
	if (!OidIsValid(entry->parent))
		refer_to_partitions(constraint);
	created = list_make1_oid(constraint);
	foreach(cell, partitions_of(RelationGetRelid(relation)))
		created = list_concat(created, inherit(constraint, relation, lfirst_oid(cell), first_name));
	return created;
}

static void
await_indexes(Oid constraint)
{
	const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(constraint);
	ListCell *cell;

	if (!kluster_is_sharded(key->relid))
		foreach(cell, kluster_entries_below(constraint))
			await_indexes(lfirst_oid(cell));
	else if (key->not_valid && kluster_is_compute_key(constraint))
		kluster_set_awaits_index(constraint, true);
}

void
kluster_before_validation(Oid relid, const char *name)
{
	Oid constraint = get_relation_constraint_oid(relid, name, true);
	Relation relation = table_open(relid, NoLock);

	if (OidIsValid(constraint) && kluster_is_foreign_key(constraint) &&
		kluster_postpones_index(relation, kluster_read_foreign_key_entry(constraint)))
		await_indexes(constraint);
	table_close(relation, NoLock);
}

List *
kluster_add_foreign_key(Relation relation, const KlusterForeignKeyEntry *entry, bool suits_shard)
{
	bool postpones = !entry->not_valid && kluster_postpones_index(relation, entry);
	List *created = add_key(relation, entry, suits_shard && !postpones, entry->name);
	ListCell *cell;

	foreach(cell, postpones ? created : NIL)
		if (kluster_is_sharded(kluster_read_foreign_key_entry(lfirst_oid(cell))->relid))
			kluster_set_awaits_index(lfirst_oid(cell), true);
	return created;
}

List *
kluster_inherit_foreign_keys(Oid parent, Oid partition)
{
	Relation relation = table_open(parent, AccessShareLock);
	List *created = NIL;
	ListCell *cell;

	foreach(cell, kluster_compute_keys_to(parent))
		refer_to(((const KlusterForeignKeyEntry *) lfirst(cell))->constraint, partition);
	foreach(cell, kluster_own_foreign_keys(parent))
	{
		Oid constraint = ((const KlusterForeignKey *) lfirst(cell))->constraint;

		if (!kluster_is_for_referenced_partition(kluster_read_foreign_key_entry(constraint)))
			created = list_concat(created, inherit(constraint, relation, partition, NULL));
	}
	table_close(relation, NoLock);
	foreach(cell, find_all_inheritors(partition, NoLock, NULL))
		kluster_review_keys(lfirst_oid(cell));
	return created;
}

void
kluster_check_attachable(Oid parent, Oid partition)
{
	ListCell *cell;

	foreach(cell, kluster_own_foreign_keys(parent))
	{
		const KlusterForeignKey *key = lfirst(cell);

		if (!OidIsValid(key->parent) &&
			list_member_oid(find_all_inheritors(partition, NoLock, NULL), key->referenced))
			ereport(
				ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(
					 "cannot attach table \"%s\" as a partition because it is referenced by foreign key \"%s\"",
					 get_rel_name(partition), key->name)));
	}
}

/* A deferred check searches the partitioned table, so it would miss the rows of a detached partition. */
static void
refuse_if_pending(Oid constraint, Oid partition)
{
	for (Oid above = kluster_read_foreign_key_entry(constraint)->parent; OidIsValid(above);
		 above = kluster_read_foreign_key_entry(above)->parent)
		if (kluster_has_pending_check(above))
			ereport(
				ERROR,
				(errcode(ERRCODE_OBJECT_IN_USE),
				 errmsg("cannot detach partition \"%s\", because a check of foreign key \"%s\" is deferred",
						get_rel_name(partition), get_constraint_name(above)),
				 errhint("Run SET CONSTRAINTS ALL IMMEDIATE first.")));
}

void
kluster_drop_entries_for(Oid partition)
{
	List *referring = NIL;
	ListCell *cell;

	foreach(cell, kluster_compute_keys_to(partition))
		referring = lappend_oid(referring, ((const KlusterForeignKeyEntry *) lfirst(cell))->constraint);
	drop_for_partitions(referring);
}

void
kluster_keep_foreign_keys(Oid partition)
{
	ListCell *cell;

	foreach(cell, kluster_own_foreign_keys(partition))
	{
		Oid constraint = ((const KlusterForeignKey *) lfirst(cell))->constraint;

		if (!kluster_is_inherited_entry(kluster_read_foreign_key_entry(constraint)))
			continue;
		refuse_if_pending(constraint, partition);
		ConstraintSetParentConstraint(constraint, InvalidOid, InvalidOid);
		CommandCounterIncrement();
		refer_to_partitions(constraint);
	}
	/* PostgreSQL would check the rows for these entries. For an entry of the log, the tables may be gone from the shards. */
	if (kluster_replaying())
		kluster_drop_entries_for(partition);
	CommandCounterIncrement();
}

static void
set_type(const List *constraints, char type)
{
	Relation catalog = table_open(ConstraintRelationId, RowExclusiveLock);
	const ListCell *cell;

	foreach(cell, constraints)
	{
		HeapTuple tuple = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(lfirst_oid(cell)));
		Form_pg_constraint form = (Form_pg_constraint) GETSTRUCT(tuple);

		form->contype = type;
		CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
		/* PostgreSQL keeps a list of the table's foreign keys. */
		CacheInvalidateRelcacheByRelid(form->conrelid);
		heap_freetuple(tuple);
	}
	table_close(catalog, RowExclusiveLock);
	if (constraints != NIL)
		CommandCounterIncrement();
}

List *
kluster_hide_foreign_keys(Oid parent)
{
	List *constraints = kluster_foreign_keys_of(parent, 0);

	set_type(constraints, HIDDEN_CONSTRAINT);
	return constraints;
}

void
kluster_show_foreign_keys(List *hidden)
{
	set_type(hidden, CONSTRAINT_FOREIGN);
}
