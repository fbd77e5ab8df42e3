/*
 * new_types.c: ALTER COLUMN ... TYPE for a partitioned table, where PostgreSQL would refuse it.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "definitions/distribution/conversion.h"
#include "definitions/distribution/hash_key.h"
#include "definitions/distribution/new_types.h"
#include "definitions/distribution/stored_key.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/tables/ddl_retype.h"
#include "table/part.h"

/* A partitioned table while it looks like a foreign one. */
typedef struct Hidden
{
	Oid relid;
	KlusterHashKey *key;
	Bitmapset *changed; /* parts of the key that get another type; with any, the key is not in the catalogs */
} Hidden;

/* -1 if the column alone is no part of the key. */
static int
part_with(const KlusterHashKey *key, AttrNumber column)
{
	for (int i = 0; column > 0 && i < key->count; i++)
		if (key->columns[i] == column)
			return i;
	return -1;
}

bool
kluster_is_distribution_column(const List *tables, const char *column)
{
	const ListCell *cell;

	foreach(cell, tables)
		if (kluster_is_distributed(lfirst_oid(cell)) &&
			part_with(kluster_read_key(lfirst_oid(cell)), get_attnum(lfirst_oid(cell), column)) >= 0)
			return true;
	return false;
}

static void
note_column(Hidden *table, const char *name)
{
	AttrNumber column = get_attnum(table->relid, name);
	Bitmapset *used = NULL;

	pull_varattnos((Node *) table->key->expressions, 1, &used);
	if (bms_is_member(column - FirstLowInvalidHeapAttributeNumber, used) ||
		(part_with(table->key, column) >= 0 && !kluster_is_distributed(table->relid)))
		ereport(
			ERROR,
			(errcode(ERRCODE_INVALID_TABLE_DEFINITION),
			 errmsg("cannot alter column \"%s\" because it is part of the partition key of relation \"%s\"",
					name, get_rel_name(table->relid))));
	for (int i = 0; column > 0 && i < table->key->count; i++)
		if (table->key->columns[i] == column)
			table->changed = bms_add_member(table->changed, i);
}

static Hidden *
hide(Oid relid, const List *commands)
{
	Hidden *table = palloc0(sizeof(Hidden));
	const ListCell *cell;

	table->relid = relid;
	table->key = kluster_read_key(relid);
	foreach(cell, commands)
		note_column(table, lfirst_node(AlterTableCmd, cell)->name);
	if (table->changed != NULL)
		kluster_remove_key(relid);
	kluster_set_relation_kind(relid, RELKIND_FOREIGN_TABLE);
	return table;
}

static bool
hashes_bytes(Oid collation)
{
	return !OidIsValid(collation) || get_collation_isdeterministic(collation);
}

/* Equal values have equal hashes within an operator family, as for int and bigint. */
static bool
keeps_hashes(const KlusterHashKey *former, const KlusterHashKey *key, int part,
			 const KlusterRetyping *retyping)
{
	return kluster_keeps_values(retyping) &&
		   get_opclass_family(former->classes[part]) == get_opclass_family(key->classes[part]) &&
		   hashes_bytes(former->collations[part]) && hashes_bytes(key->collations[part]);
}

static void
plan_moves(Oid relid, const KlusterHashKey *former, const KlusterHashKey *key, int part)
{
	const char *name = get_attname(relid, key->columns[part], false);
	Oid first = linitial_oid(kluster_table_parts(relid));
	List *parts = kluster_parts_by_remainder(relid);
	ListCell *cell;

	if (list_length(parts) == 1 ||
		keeps_hashes(former, key, part, kluster_retyping_of(first, get_attnum(first, name))))
		return;
	if (parts == NIL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot change the type of column \"%s\", by which table \"%s\" is distributed", name,
						get_rel_name(relid)),
				 errdetail("The rows would get other partitions, but one of these was detached or replaced."),
				 errhint("Give the table new partitions with SET (partitions = ...) first.")));
	foreach(cell, parts)
		kluster_note_moving_rows(lfirst_oid(cell), get_attnum(lfirst_oid(cell), name));
}

static void
check_column(Oid relid, AttrNumber column)
{
	Relation table = table_open(relid, NoLock);

	kluster_check_key_columns_of(table, list_make1(makeString(get_attname(relid, column, false))));
	table_close(table, NoLock);
}

static void
show(const Hidden *table)
{
	KlusterHashKey key = *table->key;

	kluster_set_relation_kind(table->relid, RELKIND_PARTITIONED_TABLE);
	if (table->changed == NULL)
		return;
	for (int part = -1; (part = bms_next_member(table->changed, part)) >= 0;)
	{
		check_column(table->relid, key.columns[part]);
		kluster_follow_column(table->relid, &key, part);
	}
	kluster_store_key(table->relid, &key);
	if (kluster_replaying())
		return;
	kluster_check_stable_hash(table->relid);
	for (int part = -1; (part = bms_next_member(table->changed, part)) >= 0;)
		plan_moves(table->relid, table->key, &key, part);
}

void
kluster_change_types(const List *tables, AlterTableStmt *statement, void (*execute)(Node *statement))
{
	List *hidden = NIL;
	const ListCell *cell;

	foreach(cell, tables)
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_PARTITIONED_TABLE)
			hidden = lappend(hidden, hide(lfirst_oid(cell), statement->cmds));
	execute((Node *) statement);
	CommandCounterIncrement();
	foreach(cell, hidden)
		show(lfirst(cell));
}
