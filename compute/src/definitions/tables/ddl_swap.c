/*
 * ddl_swap.c: replaces the MySQL table of a sharded table by another one.
 */
#include "postgres.h"

#include "nodes/parsenodes.h"

#include "base/quote.h"
#include "definitions/log/ddl_work.h"
#include "definitions/tables/ddl_swap.h"
#include "remote/statements/metadata.h"
#include "remote/connection.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/shape_foreign_key.h"
#include "table/shape_text.h"

/* With the checks, MySQL would copy the table for each key. */
#define UNCHECKED "SET SESSION foreign_key_checks = 0"

/* A foreign key as the shard has it. All names are quoted. */
typedef struct Link
{
	char *table;
	char *name;
	char *referenced;
	StringInfoData columns;
	StringInfoData referenced_columns;
	char *actions;
	bool has_own_index;
} Link;

KlusterMarked
kluster_passing_table(const char *prefix)
{
	KlusterMarked marked;

	kluster_work_begin();
	marked.mark = kluster_work_mark();
	marked.table = psprintf("%s_%s", prefix, strchr(marked.mark, ' ') + 1);
	*strchr(marked.table, '.') = '_';
	return marked;
}

bool
kluster_has_shard_triggers(const KlusterTableShape *place)
{
	char *sql = psprintf("SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = %s"
						 " AND EVENT_OBJECT_TABLE = %s LIMIT 1",
						 kluster_literal(place->database), kluster_literal(place->table));
	ListCell *cell;

	foreach(cell, kluster_shards_of(place))
		if (kluster_has_row(kluster_ddl_connection((uint32) lfirst_int(cell)), sql))
			return true;
	return false;
}

void
kluster_refuse_shard_triggers(const KlusterTableShape *place)
{
	if (kluster_has_shard_triggers(place))
		ereport(
			ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("cannot rewrite table \"%s\", because it has triggers in MySQL", place->label),
			 errdetail(
				 "The new table would not have them. A repartitioning closes its old table with such triggers."),
			 errhint("Drop them on the shard, and create them again afterwards.")));
}

char *
kluster_unless_exists(const char *database, const char *table, const char *statement)
{
	StringInfoData script;

	initStringInfo(&script);
	appendStringInfoString(&script, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = ");
	kluster_append_literal(&script, database, strlen(database));
	appendStringInfoString(&script, " AND TABLE_NAME = ");
	kluster_append_literal(&script, table, strlen(table));
	appendStringInfo(&script, "; %s", statement);
	return script.data;
}

/* `only_actions`: only keys that change the rows of this table, which then change those of the next one. */
static List *
with_referenced(List *tables, Oid relid, bool only_actions, List **visited)
{
	ListCell *cell;

	foreach(cell, kluster_own_foreign_keys(relid))
	{
		const KlusterForeignKey *key = lfirst(cell);
		bool acts = kluster_sets_columns(key) || key->on_delete == FKCONSTR_ACTION_CASCADE;

		if (kluster_is_compute_key(key->constraint) || (only_actions && !acts) ||
			list_member_oid(*visited, key->referenced))
			continue;
		*visited = lappend_oid(*visited, key->referenced);
		tables =
			with_referenced(list_append_unique_oid(tables, key->referenced), key->referenced, true, visited);
	}
	return tables;
}

List *
kluster_linked_tables(Oid relid)
{
	List *visited = list_make1_oid(relid);
	List *tables = with_referenced(NIL, relid, false, &visited);
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
		if (!kluster_is_compute_key(lfirst_oid(cell)))
			tables = list_append_unique_oid(tables, kluster_foreign_key(lfirst_oid(cell))->relid);
	return list_delete_oid(tables, relid);
}

static char *
quoted(const char *name)
{
	StringInfoData text;

	initStringInfo(&text);
	kluster_append_identifier(&text, name);
	return text.data;
}

static Link *
new_link(char **row)
{
	Link *link = palloc(sizeof(Link));

	link->table = kluster_table_text(row[0], row[1]);
	link->name = quoted(row[2]);
	link->referenced = kluster_table_text(row[4], row[5]);
	link->actions = psprintf("ON DELETE %s ON UPDATE %s", row[7], row[8]);
	link->has_own_index = row[10][0] == '1';
	initStringInfo(&link->columns);
	initStringInfo(&link->referenced_columns);
	return link;
}

/*
 * The keys of a table, or those that refer to it. The shard is asked, because it also has the keys of tables that are dropped only
 * at the commit.
 */
static List *
links_of(uint32 shard, const char *database, const char *table, bool referring)
{
	const char *side = referring ? "REFERENCED_" : "";
	StringInfoData sql;
	KlusterResult *result;
	char **row;
	unsigned long *lengths;
	List *links = NIL;

	initStringInfo(&sql);
	appendStringInfo(
		&sql,
		"SELECT k.TABLE_SCHEMA, k.TABLE_NAME, k.CONSTRAINT_NAME, k.COLUMN_NAME, k.REFERENCED_TABLE_SCHEMA,"
		" k.REFERENCED_TABLE_NAME, k.REFERENCED_COLUMN_NAME, r.DELETE_RULE, r.UPDATE_RULE, k.ORDINAL_POSITION,"
		" EXISTS (SELECT 1 FROM information_schema.STATISTICS s WHERE s.TABLE_SCHEMA = k.TABLE_SCHEMA"
		" AND s.TABLE_NAME = k.TABLE_NAME AND s.INDEX_NAME = k.CONSTRAINT_NAME)"
		" FROM information_schema.KEY_COLUMN_USAGE k JOIN information_schema.REFERENTIAL_CONSTRAINTS r"
		" ON r.CONSTRAINT_SCHEMA = k.CONSTRAINT_SCHEMA AND r.CONSTRAINT_NAME = k.CONSTRAINT_NAME"
		" AND r.TABLE_NAME = k.TABLE_NAME WHERE k.%sTABLE_SCHEMA = ",
		side);
	kluster_append_literal(&sql, database, strlen(database));
	appendStringInfo(&sql, " AND k.%sTABLE_NAME = ", side);
	kluster_append_literal(&sql, table, strlen(table));
	appendStringInfoString(&sql, " ORDER BY k.TABLE_SCHEMA, k.CONSTRAINT_NAME, k.ORDINAL_POSITION");
	result = kluster_query(kluster_ddl_connection(shard), sql.data);
	while (kluster_fetch(result, &row, &lengths))
	{
		bool is_first = atoi(row[9]) == 1;
		Link *link;

		if (is_first)
			links = lappend(links, new_link(row));
		link = llast(links);
		appendStringInfo(&link->columns, "%s%s", is_first ? "" : ", ", quoted(row[3]));
		appendStringInfo(&link->referenced_columns, "%s%s", is_first ? "" : ", ", quoted(row[6]));
	}
	kluster_close(result);
	return links;
}

static char *
addition(const Link *link, const char *name, const char *referenced)
{
	return psprintf("ADD CONSTRAINT %s FOREIGN KEY (%s) REFERENCES %s (%s) %s", name, link->columns.data,
					referenced, link->referenced_columns.data, link->actions);
}

/*
 * A mark in the same statement would make MySQL copy the table. So `undo` runs whenever the former table is aside, and must be
 * harmless without `sql`.
 */
static void
change_keys(const KlusterTableShape *place, uint32 shard, const KlusterMarked *aside, const char *sql,
			const char *undo)
{
	KlusterWork change = {.shard = shard,
						  .sql = psprintf(UNCHECKED "%s", sql),
						  .undo = undo[0] == '\0' ? NULL : psprintf(UNCHECKED "%s", undo),
						  .database = place->database,
						  .table = aside->table,
						  .mark = aside->mark};

	if (sql[0] != '\0')
		kluster_work_do(&change);
}

static void
drop_own_keys(const KlusterTableShape *place, uint32 shard, const KlusterMarked *aside)
{
	char *start = psprintf("; ALTER TABLE %s ", kluster_table_text(place->database, aside->table));
	StringInfoData sql;
	StringInfoData undo;
	ListCell *cell;

	initStringInfo(&sql);
	initStringInfo(&undo);
	foreach(cell, links_of(shard, place->database, aside->table, false))
	{
		const Link *link = lfirst(cell);
		const char *before = foreach_current_index(cell) == 0 ? start : ", ";

		appendStringInfo(&sql, "%sDROP FOREIGN KEY %s", before, link->name);
		appendStringInfo(&undo, "%s%s", before, addition(link, link->name, link->referenced));
	}
	change_keys(place, shard, aside, sql.data, undo.data);
}

static KlusterWork
work_to_put_aside(const KlusterTableShape *place, uint32 shard, const KlusterMarked *aside)
{
	char *from = kluster_table_text(place->database, place->table);
	char *to = kluster_table_text(place->database, aside->table);
	KlusterWork rename = {.shard = shard,
						  .sql = kluster_unless_exists(place->database, aside->table,
													   psprintf("ALTER TABLE %s COMMENT '%s', RENAME TO %s",
																from, aside->mark, to)),
						  .undo = psprintf("ALTER TABLE %s COMMENT '%s', RENAME TO %s", to,
										   kluster_work_standing_mark(shard, place->database, place->table),
										   from),
						  .database = place->database,
						  .table = aside->table,
						  .former_database = place->database,
						  .former_table = place->table,
						  .mark = aside->mark,
						  .put_off = KLUSTER_DROP_TABLE};

	return rename;
}

void
kluster_put_aside(const KlusterTableShape *place, uint32 shard, const KlusterMarked *aside, bool is_linked)
{
	KlusterWork rename = work_to_put_aside(place, shard, aside);

	kluster_work_do(&rename);
	if (is_linked)
		drop_own_keys(place, shard, aside);
}

/* MySQL cannot drop and add a key with the same name in one statement. A key's own index always has the name of the key. */
static char *
redirection(const Link *link, const char *former, const char *name, const char *referenced)
{
	return psprintf("; ALTER TABLE %s DROP FOREIGN KEY %s, %s%s", link->table, former,
					addition(link, name, referenced),
					link->has_own_index ? psprintf(", RENAME INDEX %s TO %s", former, name) : "");
}

static void
give_keys(const KlusterTableShape *shape, uint32 shard, const KlusterMarked *aside)
{
	char *table = kluster_table_text(shape->database, shape->table);
	StringInfoData sql;
	ListCell *cell;

	foreach(cell, links_of(shard, shape->database, aside->table, true))
	{
		const Link *link = lfirst(cell);
		char *name = kluster_passing_table("kluster_key").table;

		change_keys(shape, shard, aside, redirection(link, link->name, name, table),
					redirection(link, name, link->name, link->referenced));
	}
	/* A rollback drops these together with the table. */
	initStringInfo(&sql);
	for (int i = 0; i < shape->foreign_key_count; i++)
		appendStringInfo(&sql, "%s ADD CONSTRAINT %s %s", i == 0 ? psprintf("; ALTER TABLE %s", table) : ",",
						 quoted(shape->foreign_keys[i].name),
						 kluster_foreign_key_text(shape, &shape->foreign_keys[i]));
	change_keys(shape, shard, aside, sql.data, "");
}

static KlusterWork
work_to_put_in_place(const KlusterTableShape *shape, uint32 shard, const KlusterMarked *fresh)
{
	char *from = kluster_table_text(shape->database, fresh->table);
	char *to = kluster_table_text(shape->database, shape->table);
	/* With the mark, so that another table of this name is an error, and not taken for the result of an earlier attempt. */
	char *is_done = psprintf(
		"SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND TABLE_COMMENT = %s",
		kluster_literal(shape->database), kluster_literal(shape->table), kluster_literal(fresh->mark));
	KlusterWork rename = {.shard = shard,
						  .sql =
							  psprintf("%s; RENAME TABLE %s TO %s /* %s */", is_done, from, to, fresh->mark),
						  .undo = psprintf("RENAME TABLE %s TO %s", to, from),
						  .database = shape->database,
						  .table = shape->table,
						  .former_database = shape->database,
						  .former_table = fresh->table,
						  .mark = fresh->mark};

	return rename;
}

void
kluster_put_in_place(const KlusterTableShape *shape, uint32 shard, const KlusterMarked *fresh,
					 const KlusterMarked *aside, bool is_linked)
{
	KlusterWork rename = work_to_put_in_place(shape, shard, fresh);

	kluster_work_do(&rename);
	if (is_linked)
		give_keys(shape, shard, aside);
}

void
kluster_replace_together(const List *replacements)
{
	KlusterWork *renames = palloc(sizeof(KlusterWork) * list_length(replacements));
	List *works = NIL;
	List *creations = NIL;
	const ListCell *cell;

	foreach(cell, replacements)
	{
		KlusterReplacement *own = lfirst(cell);

		renames[foreach_current_index(cell)] = work_to_put_aside(own->shape, own->create.shard, &own->aside);
		works = lappend(works, &renames[foreach_current_index(cell)]);
		creations = lappend(creations, &own->create);
	}
	kluster_work_do_all(works, NULL);
	foreach(cell, replacements)
	{
		const KlusterReplacement *own = lfirst(cell);

		drop_own_keys(own->shape, own->create.shard, &own->aside);
		renames[foreach_current_index(cell)] =
			work_to_put_in_place(own->shape, own->create.shard, &own->fresh);
	}
	kluster_work_do_all(creations, NULL);
	kluster_work_do_all(works, NULL);
	foreach(cell, replacements)
	{
		const KlusterReplacement *own = lfirst(cell);

		give_keys(own->shape, own->create.shard, &own->aside);
	}
}
