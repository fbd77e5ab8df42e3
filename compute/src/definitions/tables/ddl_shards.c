/*
 * ddl_shards.c: creates, changes and drops sharded tables on their shards.
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/pg_attribute.h"
#include "lib/stringinfo.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "definitions/log/ddl_applied.h"
#include "remote/connection.h"
#include "remote/statements/progress.h"
#include "remote/statements/script.h"
#include "definitions/atomic/branch_locks.h"
#include "definitions/tables/ddl_alter_step.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/table_size.h"
#include "definitions/tables/ddl_layer.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_shards.h"
#include "base/ddl_settings.h"
#include "definitions/log/ddl_store.h"
#include "definitions/tables/ddl_value.h"
#include "definitions/log/ddl_work.h"
#include "constraints/reference_check.h"
#include "constraints/violation.h"
#include "base/quote.h"
#include "remote/connections/settle.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "table/mirrors.h"
#include "table/shape_doubt.h"
#include "table/shape_foreign_key.h"
#include "table/shape_text.h"
#include "table/shape_type.h"
#include "topology/topology.h"

typedef struct Search
{
	uint32 shard;
	bool found;
} Search;

static void
find_active(KlusterConnection *connection, void *argument)
{
	Search *search = argument;

	if (connection->key.purpose == KLUSTER_DATA && connection->active &&
		connection->key.shard == search->shard)
		search->found = true;
}

static bool
is_in_use(uint32 shard)
{
	Search search = {.shard = shard};

	kluster_each_connection(find_active, &search);
	return search.found;
}

bool
kluster_is_shard_in_use(const KlusterTableShape *shape)
{
	ListCell *cell;

	foreach(cell, kluster_shards_of(shape))
		if (is_in_use((uint32) lfirst_int(cell)))
			return true;
	return false;
}

void
kluster_lock_writers_out(const KlusterTableShape *place)
{
	ListCell *cell;

	KLUSTER_ASSERT(!kluster_replaying());
	foreach(cell, kluster_shards_of(place))
		kluster_run_script((uint32) lfirst_int(cell),
						   psprintf("LOCK TABLES %s READ", kluster_table_text(place->database, place->table)),
						   0);
}

static void
unlock_tables(KlusterConnection *connection, void *argument)
{
	if (connection->key.purpose != KLUSTER_DDL || connection->mysql == NULL)
		return;
	/* Needed even if the LOCK statement was cancelled, because it may have succeeded. */
	kluster_settle(connection, kluster_cleanup_end());
	if (connection->mysql != NULL && !kluster_try_execute(connection, "UNLOCK TABLES", kluster_cleanup_end()))
		kluster_drop(connection);
}

void
kluster_let_writers_in(void)
{
	kluster_each_connection(unlock_tables, NULL);
}

/* Even with IF NOT EXISTS, MySQL would wait for every transaction that has written to one of its tables. */
const char *
kluster_ensure_database(uint32 shard, const char *database)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ");
	kluster_append_literal(&sql, database, strlen(database));
	return kluster_has_row(kluster_ddl_connection(shard), sql.data)
			   ? ""
			   : psprintf("%s; ", kluster_create_database_text(database));
}

/* `earlier`: the works before it, one of which may provide its database. */
static KlusterWork *
plan_creation(const KlusterTableShape *shape, uint32 shard, const List *earlier)
{
	char *mark = kluster_work_mark();
	KlusterWork *create = palloc(sizeof(KlusterWork));
	bool has_database = false;
	const ListCell *cell;

	*create = (KlusterWork){.shard = shard,
							.undo = psprintf("DROP TABLE IF EXISTS %s",
											 kluster_table_text(shape->database, shape->table)),
							.database = shape->database,
							.table = shape->table,
							.mark = mark,
							.creation = shape->foreign_key_count > 0 ? KLUSTER_CREATES_TABLE
																	 : KLUSTER_CREATES_UNLINKED};
	foreach(cell, earlier)
	{
		const KlusterWork *other = lfirst(cell);

		has_database =
			has_database || (other->shard == shard && strcmp(other->database, shape->database) == 0);
	}
	kluster_name_foreign_keys(NULL, shape, shard, kluster_work_mark);
	create->sql = psprintf("%s%s", has_database ? "" : kluster_ensure_database(shard, shape->database),
						   kluster_create_table_text(shape, mark));
	if (kluster_work_drops(shard, shape->database, shape->table))
	{
		kluster_free_for_ddl(shard, shape, shape);
		kluster_work_set_aside(shard, shape->database, shape->table);
	}
	return create;
}

void
kluster_create_all_at_shards(const List *shapes)
{
	List *works = NIL;
	const ListCell *shape;
	ListCell *cell;

	KLUSTER_ASSERT(!kluster_replaying());
	kluster_work_begin();
	kluster_refuse_if_any_moving(NIL, shapes);
	foreach(shape, shapes)
		foreach(cell, kluster_shards_of(lfirst(shape)))
		{
			uint32 shard = (uint32) lfirst_int(cell);

			kluster_free_for_ddl(shard, NULL, lfirst(shape));
			works = lappend(works, plan_creation(lfirst(shape), shard, works));
		}
	kluster_work_do_all(works, NULL);
}

void
kluster_create_at_shards(const KlusterTableShape *shape)
{
	kluster_create_all_at_shards(list_make1(unconstify(KlusterTableShape *, shape)));
}

void
kluster_drop_all_at_shards(const List *places)
{
	List *works = NIL;
	const ListCell *each;
	ListCell *cell;

	KLUSTER_ASSERT(!kluster_replaying());
	kluster_refuse_if_any_moving(places, NIL);
	foreach(each, places)
	{
		const KlusterTableShape *place = lfirst(each);

		foreach(cell, kluster_shards_of(place))
		{
			KlusterWork *drop = palloc(sizeof(KlusterWork));

			*drop = (KlusterWork){.shard = (uint32) lfirst_int(cell),
								  .database = place->database,
								  .table = place->table,
								  .put_off = KLUSTER_DROP_TABLE};
			works = lappend(works, drop);
		}
	}
	kluster_work_do_all(works, NULL);
}

void
kluster_drop_at_shards(const KlusterTableShape *place)
{
	kluster_remember_place(place);
	kluster_drop_all_at_shards(list_make1(unconstify(KlusterTableShape *, place)));
}

void
kluster_drop_database_at_shards(const char *name)
{
	const KlusterTopology *topology = kluster_topology();
	int count = topology->shard_count;
	uint32 *ids = palloc(sizeof(uint32) * (count + 1));

	for (int i = 0; i < count; i++)
		ids[i] = topology->shards[i].id;
	for (int i = 0; i < count; i++)
	{
		ListCell *cell;

		foreach(cell, kluster_store_databases_like(ids[i], psprintf("%s_$$_", name)))
		{
			StringInfoData sql;
			KlusterWork drop = {.shard = ids[i]};

			initStringInfo(&sql);
			appendStringInfoString(&sql, "DROP DATABASE IF EXISTS ");
			kluster_append_identifier(&sql, lfirst(cell));
			drop.at_commit = sql.data;
			kluster_work_do(&drop);
		}
	}
}

static bool
has_rows(const KlusterTableShape *shape, uint32 shard)
{
	return kluster_has_row(kluster_ddl_connection(shard),
						   psprintf("SELECT 1 FROM %s LIMIT 1",
									kluster_table_text(shape->database, shape->table)));
}

/* Within ereport(): adds the name of the column to the error. */
static int
blame_column(const KlusterTableShape *shape, AttrNumber number)
{
	Relation relation = relation_open(shape->relid, NoLock);

	errtablecol(relation, number);
	relation_close(relation, NoLock);
	return 0;
}

/* Sets the value that existing rows get in a new column. */
static void
fill_added_column(const KlusterTableShape *before, const KlusterTableShape *after, KlusterColumnShape *column,
				  uint32 shard)
{
	Relation relation = relation_open(after->relid, NoLock);
	bool differs = kluster_differs_by_row(relation, column->number);
	Node *expression = differs ? NULL : kluster_column_default(relation, column->number);

	relation_close(relation, NoLock);
	if ((!differs && expression == NULL && !column->not_null) || !has_rows(before, shard))
		return;
	/* With rows, the table would have been rewritten. */
	if (differs)
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("table \"%s\" has got rows while column \"%s\" was added", after->label,
							   column->name),
						errhint("Repeat the statement.")));
	column->initial = kluster_constant_literal(expression, after->relid, column->number);
	if (column->not_null && column->initial == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_NOT_NULL_VIOLATION),
				 errmsg("column \"%s\" of relation \"%s\" contains null values", column->name, after->label),
				 blame_column(after, column->number)));
}

bool
kluster_has_rows(const KlusterTableShape *place)
{
	/* The first mirror has all rows. The list of the others cannot be read while writers are locked out. */
	return has_rows(place, place->mirrored ? kluster_first_mirror() : place->shard);
}

static void
check_new_not_null(const KlusterTableShape *before, const KlusterTableShape *after,
				   const KlusterColumnShape *from, const KlusterColumnShape *to, uint32 shard)
{
	StringInfoData sql;

	if (from->not_null || !to->not_null)
		return;
	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT 1 FROM %s WHERE ", kluster_table_text(before->database, before->table));
	kluster_append_identifier(&sql, from->name);
	appendStringInfoString(&sql, " IS NULL LIMIT 1");
	if (kluster_has_row(kluster_ddl_connection(shard), sql.data))
		ereport(ERROR,
				(errcode(ERRCODE_NOT_NULL_VIOLATION),
				 errmsg("column \"%s\" of relation \"%s\" contains null values", to->name, after->label),
				 blame_column(after, to->number)));
}

static void
check_columns(const KlusterTableShape *before, KlusterTableShape *after, uint32 shard)
{
	for (int i = 0; i < after->column_count; i++)
	{
		KlusterColumnShape *to = &after->columns[i];
		const KlusterColumnShape *from = kluster_shape_column(before, to->number);

		if (from == NULL)
			fill_added_column(before, after, to, shard);
		else
			check_new_not_null(before, after, from, to, shard);
	}
}

static bool
is_renamed(const KlusterTableShape *before, const KlusterTableShape *after)
{
	return strcmp(before->table, after->table) != 0 || strcmp(before->database, after->database) != 0;
}

/* MySQL can write the mark together with the name. */
static void
rename_at_shard(const KlusterTableShape *before, const KlusterTableShape *after, uint32 shard)
{
	char *mark = kluster_work_mark();
	char *from = kluster_table_text(before->database, before->table);
	char *to = kluster_table_text(after->database, after->table);
	const char *database =
		strcmp(before->database, after->database) == 0 ? "" : kluster_ensure_database(shard, after->database);
	KlusterWork rename = {.shard = shard,
						  .sql = psprintf("%sALTER TABLE %s RENAME TO %s, COMMENT '%s'", database, from, to,
										  mark),
						  .undo =
							  psprintf("ALTER TABLE %s RENAME TO %s, COMMENT '%s'", to, from,
									   kluster_work_standing_mark(shard, before->database, before->table)),
						  .database = after->database,
						  .table = after->table,
						  .former_database = before->database,
						  .former_table = before->table,
						  .mark = mark};

	if (kluster_work_drops(shard, after->database, after->table))
		kluster_work_set_aside(shard, after->database, after->table);
	kluster_work_do(&rename);
}

/* A dropped table still loses its foreign keys. */
static void
report(const KlusterTableShape *shape, const char *phase)
{
	if (get_rel_name(shape->relid) != NULL)
		kluster_progress_begin(shape->relid, phase);
}

/* The keys that are new in `after`. */
static List *
added_foreign_keys(const KlusterTableShape *before, const KlusterTableShape *after)
{
	List *keys = NIL;

	for (int i = 0; i < after->foreign_key_count; i++)
		if (kluster_shape_foreign_key(before, after->foreign_keys[i].constraint) == NULL)
			keys = lappend(keys, &after->foreign_keys[i]);
	return keys;
}

/* The shard finds out whether a row violates the key, and the compute node describes it. `mark`: of the last step. */
static void
check_foreign_keys(const KlusterTableShape *after, const List *keys, uint32 shard, const char *mark)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterForeignKeyShape *key = lfirst(cell);

		if (!key->not_valid && !kluster_is_kept_key(key->constraint) &&
			kluster_has_row(kluster_ddl_connection(shard),
							psprintf("%s /* %s */", kluster_orphans_text(after, key), mark)))
			kluster_check_all_references(key->constraint);
	}
}

static KlusterTableSteps *
plan_change(const KlusterTableShape *before, const KlusterTableShape *after, uint32 shard)
{
	KlusterShapeChange change = kluster_shape_change(before, after);
	KlusterTableSteps *table = kluster_table_steps(after, shard, change.steps);

	if (is_renamed(before, after))
		rename_at_shard(before, after, shard);
	/* MySQL would copy the table to check its rows, and it checks them whenever it copies the table. */
	table->skips_foreign_keys = added_foreign_keys(before, after) != NIL || before->foreign_key_count > 0;
	table->put_off = change.at_commit;
	table->doubts = change.steps == NIL ? NIL : kluster_shape_doubts(before, after);
	return table;
}

static bool
changes_type(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	return strcmp(from->type, to->type) != 0;
}

static bool
sets_not_null(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	return to->not_null && !from->not_null;
}

static bool
any_column(const KlusterTableShape *before, const KlusterTableShape *after,
		   bool (*test)(const KlusterColumnShape *from, const KlusterColumnShape *to))
{
	for (int i = 0; i < after->column_count; i++)
	{
		const KlusterColumnShape *from = kluster_shape_column(before, after->columns[i].number);

		if (from != NULL && test(from, &after->columns[i]))
			return true;
	}
	return false;
}

/* Checks the rows, and returns the KlusterTableSteps of its shards. `is_admitted`: the tables are known not to move. */
static List *
prepare_change(const KlusterTableShape *before, KlusterTableShape *after, const List *befores,
			   const List *afters, bool *is_admitted)
{
	List *tables = NIL;
	ListCell *cell;

	KLUSTER_ASSERT(before->relid == after->relid);
	kluster_check_type_changes(before, after);
	foreach(cell, kluster_shards_of(before))
	{
		uint32 shard = (uint32) lfirst_int(cell);

		kluster_name_foreign_keys(before, after, shard, kluster_work_mark);
		/* NOT NULL changes no column with a layer, but its rows must be checked. */
		if (kluster_shape_change(before, after).steps == NIL && !is_renamed(before, after) &&
			!any_column(before, after, sets_not_null))
			continue;
		if (!*is_admitted)
			kluster_refuse_if_any_moving(befores, afters);
		*is_admitted = true;
		kluster_free_for_ddl(shard, before, after);
		report(after, "checking rows");
		check_columns(before, after, shard);
		if (foreach_current_index(cell) == 0)
		{
			after->is_large = any_column(before, after, changes_type) && kluster_is_large(before);
			kluster_add_layers(before, after);
		}
		tables = lappend(tables, plan_change(before, after, shard));
	}
	return tables;
}

void
kluster_alter_all_at_shards(const List *befores, const List *afters)
{
	bool is_admitted = false;
	List *tables = NIL;
	const ListCell *before;
	const ListCell *after;
	ListCell *cell;

	KLUSTER_ASSERT(!kluster_replaying());
	forboth(before, befores, after, afters)
		tables =
			list_concat(tables, prepare_change(lfirst(before), lfirst(after), befores, afters, &is_admitted));
	kluster_do_steps(tables);
	forboth(before, befores, after, afters)
		foreach(cell, tables)
		{
			const KlusterTableSteps *table = lfirst(cell);

			if (table->place == lfirst(after))
				check_foreign_keys(table->place, added_foreign_keys(lfirst(before), table->place),
								   table->shard, table->mark);
		}
}

void
kluster_alter_at_shards(const KlusterTableShape *before, KlusterTableShape *after)
{
	kluster_alter_all_at_shards(list_make1(unconstify(KlusterTableShape *, before)), list_make1(after));
}
