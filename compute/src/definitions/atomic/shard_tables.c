/*
 * shard_tables.c: tables and foreign keys as a shard has them now.
 */
#include "postgres.h"

#include "base/quote.h"
#include "definitions/atomic/shard_tables.h"
#include "remote/connections/footprint.h"
#include "table/shape_text.h"

static char *
unquoted(const char *start, const char *end)
{
	char *name = palloc0(end - start);
	int length = 0;

	for (const char *at = start + 1; at < end - 1; at += *at == '`' ? 2 : 1)
		name[length++] = *at;
	return name;
}

void
kluster_split_table_text(const char *text, char **database, char **table)
{
	const char *dot = kluster_skip_quoted(text);

	*database = unquoted(text, dot);
	*table = unquoted(dot + 1, kluster_skip_quoted(dot + 1));
}

static char *
quoted(const char *name)
{
	StringInfoData out;

	initStringInfo(&out);
	kluster_append_identifier(&out, name);
	return out.data;
}

List *
kluster_stored_columns(uint32 shard, const char *table)
{
	KlusterResult *result =
		kluster_query(kluster_ddl_connection(shard), psprintf("SHOW FULL COLUMNS FROM %s", table));
	List *columns = NIL;
	char **row;
	unsigned long *lengths;

	/* Field, Type, Collation, Null, Key, Default, Extra */
	while (kluster_fetch(result, &row, &lengths))
	{
		KlusterStoredColumn *column;

		if (strstr(row[6], "VIRTUAL GENERATED") != NULL || strstr(row[6], "STORED GENERATED") != NULL)
			continue;
		column = palloc(sizeof(KlusterStoredColumn));
		column->name = quoted(row[0]);
		column->type = row[2] == NULL ? pstrdup(row[1]) : psprintf("%s COLLATE %s", row[1], row[2]);
		column->is_key = strcmp(row[4], "PRI") == 0;
		column->counts = strstr(row[6], "auto_increment") != NULL;
		columns = lappend(columns, column);
	}
	kluster_close(result);
	return columns;
}

static bool
is_action(const char *rule)
{
	return strcmp(rule, "NO ACTION") != 0 && strcmp(rule, "RESTRICT") != 0;
}

List *
kluster_shard_links(uint32 shard)
{
	KlusterResult *result = kluster_query(
		kluster_ddl_connection(shard),
		"SELECT CONSTRAINT_NAME, CONSTRAINT_SCHEMA, TABLE_NAME, UNIQUE_CONSTRAINT_SCHEMA, REFERENCED_TABLE_NAME,"
		" DELETE_RULE, UPDATE_RULE FROM information_schema.REFERENTIAL_CONSTRAINTS");
	List *links = NIL;
	char **row;
	unsigned long *lengths;

	while (kluster_fetch(result, &row, &lengths))
	{
		KlusterLink *link = palloc0(sizeof(KlusterLink));

		link->name = pstrdup(row[0]);
		link->child = kluster_table_text(row[1], row[2]);
		link->parent = kluster_table_text(row[3], row[4]);
		link->deletes = strcmp(row[5], "CASCADE") == 0;
		link->sets_on_delete = !link->deletes && is_action(row[5]);
		link->sets_on_update = is_action(row[6]);
		links = lappend(links, link);
	}
	kluster_close(result);
	return links;
}

void
kluster_read_link_columns(uint32 shard, KlusterLink *link)
{
	StringInfoData sql;
	KlusterResult *result;
	char *database;
	char *table;
	char **row;
	unsigned long *lengths;

	if (link->columns != NIL)
		return;
	kluster_split_table_text(link->child, &database, &table);
	initStringInfo(&sql);
	appendStringInfoString(
		&sql, "SELECT COLUMN_NAME, REFERENCED_COLUMN_NAME FROM information_schema.KEY_COLUMN_USAGE"
			  " WHERE REFERENCED_COLUMN_NAME IS NOT NULL AND TABLE_SCHEMA = ");
	kluster_append_literal(&sql, database, strlen(database));
	appendStringInfoString(&sql, " AND TABLE_NAME = ");
	kluster_append_literal(&sql, table, strlen(table));
	appendStringInfoString(&sql, " AND CONSTRAINT_NAME = ");
	kluster_append_literal(&sql, link->name, strlen(link->name));
	result = kluster_query(kluster_ddl_connection(shard), sql.data);
	while (kluster_fetch(result, &row, &lengths))
	{
		link->columns = lappend(link->columns, quoted(row[0]));
		link->referenced = lappend(link->referenced, quoted(row[1]));
	}
	kluster_close(result);
}

bool
kluster_has_action(const KlusterLink *link)
{
	return link->deletes || link->sets_on_delete || link->sets_on_update;
}

bool
kluster_has_name(const List *names, const char *name)
{
	const ListCell *cell;

	foreach(cell, names)
		if (strcmp(lfirst(cell), name) == 0)
			return true;
	return false;
}

List *
kluster_add_name(List *names, char *name)
{
	return kluster_has_name(names, name) ? names : lappend(names, name);
}

static List *
with_neighbours(const List *tables, const List *links)
{
	List *all = list_copy(tables);
	const ListCell *cell;

	foreach(cell, links)
	{
		const KlusterLink *link = lfirst(cell);

		if (kluster_has_name(tables, link->child))
			all = kluster_add_name(all, link->parent);
		if (kluster_has_name(tables, link->parent))
			all = kluster_add_name(all, link->child);
	}
	return all;
}

/* Adds the tables that actions can reach. */
static List *
with_dependents(List *tables, const List *links)
{
	const ListCell *cell;

	for (int i = 0; i < list_length(tables); i++)
		foreach(cell, links)
		{
			const KlusterLink *link = lfirst(cell);

			if (kluster_has_action(link) && strcmp(link->parent, list_nth(tables, i)) == 0)
				tables = kluster_add_name(tables, link->child);
		}
	return tables;
}

static bool
overlap(const List *names, const List *others)
{
	const ListCell *cell;

	foreach(cell, names)
		if (kluster_has_name(others, lfirst(cell)))
			return true;
	return false;
}

/* Changes and DDL also lock the tables at the other end of each foreign key (MySQL manual, "Metadata Locking"). */
bool
kluster_branch_blocks(KlusterConnection *branch, const List *tables)
{
	const KlusterFootprint *footprint = kluster_footprint(branch);
	List *used = NIL;
	List *targets = NIL;
	List *links;
	ListCell *cell;

	foreach(cell, footprint->tables)
	{
		const KlusterUsedTable *table = lfirst(cell);

		used = lappend(used, table->text);
		if (table->is_target)
			targets = lappend(targets, table->text);
	}
	if (footprint->has_any_table || overlap(tables, used))
		return true;
	links = kluster_shard_links(branch->key.shard);
	return overlap(with_neighbours(tables, links),
				   list_concat(used, with_neighbours(with_dependents(targets, links), links)));
}
