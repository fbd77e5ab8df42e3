/*
 * ddl_foreign_key_place.c: decides whether a shard gets a foreign key.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/relation_facts.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/keys/ddl_foreign_key_place.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_value.h"
#include "definitions/tables/long_build.h"
#include "definitions/tables/table_size.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/ddl_track.h"
#include "table/compute_key.h"
#include "table/keys/key_form.h"
#include "table/layout/pack.h"
#include "table/shape_cascade.h"
#include "table/shape_foreign_key.h"
#include "table/table_shape.h"
#include "constraints/reference_check.h"

void
kluster_refuse_foreign_key(const char *name, Relation relation, const char *reason)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("foreign key \"%s\" of table \"%s\" is not supported: %s", name,
						   RelationGetRelationName(relation), reason)));
}

static bool
is_partitioned(Relation relation)
{
	return relation->rd_rel->relkind == RELKIND_PARTITIONED_TABLE;
}

void
kluster_check_linkable(const char *name, Relation relation, Relation table)
{
	if (!is_partitioned(table) && !kluster_is_managed(RelationGetRelid(table)))
		kluster_refuse_foreign_key(name, relation,
								   psprintf("table \"%s\" has not been made as a table of a shard",
											RelationGetRelationName(table)));
}

bool
kluster_are_on_one_shard(Relation relation, Relation referenced)
{
	const KlusterTableShape *other;

	if (is_partitioned(referenced))
		return false;
	other = kluster_read_place(RelationGetRelid(referenced));
	return !other->mirrored && (is_partitioned(relation) ||
								kluster_read_place(RelationGetRelid(relation))->shard == other->shard);
}

/* InnoDB cannot use the index of a column with a layer. */
static bool
lacks_index(Oid relid, Oid constraint)
{
	const KlusterTableShape *shape = kluster_read_shape(relid);
	const KlusterForeignKeyShape *key = kluster_shape_foreign_key(shape, constraint);

	for (int i = 0; i < key->column_count; i++)
		if (kluster_shape_column(shape, key->columns[i])->has_layer ||
			kluster_is_packed(kluster_shape_column(shape, key->columns[i])))
			return true;
	return kluster_needs_index(shape, key);
}

bool
kluster_would_delay(Oid constraint)
{
	const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(constraint);
	char *decision = psprintf("no index for %s of %s", key->name, kluster_quoted_name(key->relid));

	if (key->not_valid && !kluster_replaying() && kluster_is_sharded(key->relid) &&
		lacks_index(key->relid, constraint) && kluster_is_large(kluster_read_place(key->relid)))
		kluster_decide(decision);
	return kluster_is_decided(decision);
}

/* Does the statement add a column of the key, without an index that begins with it? */
static bool
adds_bare_column(const KlusterTableShape *before, Oid whole, const KlusterForeignKeyEntry *key)
{
	const KlusterTableShape *after = kluster_read_shape(before->relid);

	for (int i = 0; i < key->count; i++)
	{
		AttrNumber number = get_attnum(before->relid, get_attname(whole, key->columns[i], false));
		bool is_bare = kluster_shape_column(before, number) == NULL;

		for (int k = 0; k < after->key_count; k++)
			is_bare = is_bare && after->keys[k].columns[0] != number;
		if (is_bare)
			return true;
	}
	return false;
}

/* A key that is created again for a new type keeps the index that it had. */
static bool
has_index_for(const KlusterTableShape *before, Oid whole, const KlusterForeignKeyEntry *key)
{
	AttrNumber columns[INDEX_MAX_KEYS];
	KlusterForeignKeyShape wanted = {.column_count = key->count, .columns = columns};

	for (int i = 0; i < key->count; i++)
		columns[i] = get_attnum(before->relid, get_attname(whole, key->columns[i], false));
	for (int i = 0; i < before->foreign_key_count; i++)
		if (before->foreign_keys[i].column_count == key->count &&
			memcmp(before->foreign_keys[i].columns, columns, sizeof(AttrNumber) * key->count) == 0)
			return true;
	for (int i = 0; i < before->key_count; i++)
		if (before->keys[i].name[0] == '$' && strcmp(before->keys[i].name + 1, key->name) == 0 &&
			before->keys[i].column_count == key->count &&
			memcmp(before->keys[i].columns, columns, sizeof(AttrNumber) * key->count) == 0)
			return true;
	return !kluster_needs_index(kluster_read_shape(before->relid), &wanted);
}

static char *
new_column_decision(Oid relid, const char *name)
{
	return psprintf("later index for %s of %s", name, kluster_quoted_name(relid));
}

bool
kluster_postpones_index(Relation relation, const KlusterForeignKeyEntry *key)
{
	Oid relid = RelationGetRelid(relation);
	List *befores = NIL;
	ListCell *cell;

	foreach(cell, is_partitioned(relation) ? find_all_inheritors(relid, NoLock, NULL) : list_make1_oid(relid))
		if (kluster_shape_at_shards(lfirst_oid(cell)) != NULL)
			befores = lappend(befores, kluster_shape_at_shards(lfirst_oid(cell)));
	if (kluster_follows_new_rule(new_column_decision(relid, key->name),
								 !key->not_valid && befores != NIL &&
									 adds_bare_column(linitial(befores), relid, key) &&
									 kluster_are_large(befores)))
		return true;
	foreach(cell, befores)
		if (has_index_for(lfirst(cell), relid, key))
			befores = foreach_delete_current(befores, cell);
	return kluster_follows_new_rule(psprintf("long build for %s of %s", key->name,
											 kluster_quoted_name(relid)),
									kluster_is_long_build(befores, 1));
}

bool
kluster_lacks_room_for_key(Relation relation, Oid constraint)
{
	char *decision = psprintf("no room for %s of %s", get_constraint_name(constraint),
							  kluster_quoted_name(RelationGetRelid(relation)));

	if (!kluster_replaying() && !is_partitioned(relation) &&
		!kluster_has_room_for_foreign_key(relation, constraint) && kluster_may_add_columns())
		kluster_decide(decision);
	return kluster_is_decided(decision);
}

bool
kluster_would_lock_out(Relation relation, Oid constraint)
{
	const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(constraint);
	char *decision = psprintf("no lock for %s of %s", key->name, kluster_quoted_name(key->relid));

	if (key->deferrable && !kluster_replaying() && !is_partitioned(relation) &&
		kluster_is_held_by_branch(kluster_read_place(key->referenced)) &&
		kluster_is_new_and_unused(kluster_read_place(key->relid)) && kluster_may_add_columns())
		kluster_decide(decision);
	return kluster_is_decided(decision);
}

bool
kluster_is_shard_key(Oid oid)
{
	Relation index = index_open(oid, AccessShareLock);
	bool is = kluster_enforcer(index) == KLUSTER_BY_SHARD_KEY;

	index_close(index, AccessShareLock);
	return is;
}

void
kluster_take_over_key(Oid constraint)
{
	const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(constraint);
	ListCell *cell;

	check_stack_depth();
	if (kluster_is_compute_key(constraint))
		return;
	LockRelationOid(key->relid, ShareRowExclusiveLock);
	LockRelationOid(key->referenced, ShareRowExclusiveLock);
	kluster_track_change(key->relid);
	kluster_mark_compute_key(constraint);
	foreach(cell, kluster_entries_below(constraint))
		kluster_take_over_key(lfirst_oid(cell));
	kluster_review_keys(key->relid);
	kluster_review_keys(key->referenced);
}

/* The compute node does not see which rows the action of a shard deletes or changes, so it could not check them. */
static bool
hides_changes(const KlusterForeignKey *key)
{
	bool sets = kluster_sets_columns(key);

	return ((sets || key->on_delete == FKCONSTR_ACTION_CASCADE) &&
			kluster_compute_keys_to(key->relid) != NIL) ||
		   (sets && kluster_compute_keys_from(key->relid) != NIL);
}

void
kluster_review_keys(Oid relid)
{
	ListCell *cell;

	/* Temporary and local tables have PostgreSQL's own foreign keys. */
	foreach(cell, get_rel_relkind(relid) == RELKIND_RELATION ? NIL : kluster_foreign_keys_of(relid, 0))
	{
		const KlusterForeignKey *key;

		if (kluster_is_compute_key(lfirst_oid(cell)))
			continue;
		key = kluster_foreign_key(lfirst_oid(cell));
		if (!kluster_is_sharded(key->referenced))
			continue;
		/*
		 * A row that moves to another partition would look like a deleted one to the shard. The index changes only with
		 * its own table; DDL of a referencing table must not wait for its lock.
		 */
		if (get_rel_relispartition(key->referenced) ||
			(key->referenced == relid && !kluster_is_shard_key(key->index)) ||
			(key->relid == relid && (hides_changes(key) || kluster_could_break_rules(key))))
			kluster_take_over_key(key->constraint);
	}
}

/* With PostgreSQL's own join, unless the user may not read all rows of both tables. */
static void
check_rows(const KlusterForeignKeyEntry *key)
{
	Trigger trigger = {.tgname = key->name,
					   .tgconstrrelid = key->referenced,
					   .tgconstraint = key->constraint};
	Relation relation = table_open(key->relid, NoLock);
	Relation referenced = table_open(key->referenced, ShareRowExclusiveLock);

	if (!RI_Initial_Check(&trigger, relation, referenced))
		kluster_check_all_references(key->constraint);
	table_close(referenced, NoLock);
	table_close(relation, NoLock);
}

static void
check_table(const KlusterForeignKeyEntry *key)
{
	const KlusterTableShape *place = kluster_read_place(key->relid);

	/* MySQL would wait for this transaction itself. */
	if (kluster_is_shard_in_use(place))
	{
		if (!kluster_is_new_and_empty(place))
			check_rows(key);
		return;
	}
	PG_TRY();
	{
		kluster_lock_writers_out(place);
		if (kluster_has_rows(place))
			check_rows(key);
	}
	PG_FINALLY();
	{
		kluster_let_writers_in();
	}
	PG_END_TRY();
}

static bool
has_new_column(const KlusterForeignKeyEntry *key)
{
	while (OidIsValid(key->parent))
		key = kluster_read_foreign_key_entry(key->parent);
	return kluster_is_decided(new_column_decision(key->relid, key->name));
}

/* For a key with a new column. */
static bool
has_only_nulls(const KlusterForeignKeyEntry *key)
{
	Relation relation = table_open(key->relid, NoLock);
	Node *value = kluster_column_default(relation, key->columns[0]);
	bool has = key->count == 1 && value == NULL && !kluster_differs_by_row(relation, key->columns[0]);

	table_close(relation, NoLock);
	return has;
}

void
kluster_check_references(const List *constraints)
{
	const ListCell *cell;

	/* Entries of the log were checked when they were defined. */
	foreach(cell, kluster_replaying() ? NIL : constraints)
	{
		const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(lfirst_oid(cell));

		if (!key->not_valid && !kluster_is_kept_key(key->constraint) && kluster_is_sharded(key->relid) &&
			kluster_is_compute_key(key->constraint) &&
			!(kluster_awaits_index(key->constraint) && has_new_column(key) && has_only_nulls(key)))
			check_table(key);
	}
}
