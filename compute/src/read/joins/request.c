/*
 * request.c: the four forms of a request. A key costs MySQL about 3 microseconds in a list, a little more with groups, 5 in a lateral
 * join, and 25 in a union, which answers any statement.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/pg_am.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/indexes/ranges.h"
#include "read/joins/key_template.h"
#include "read/joins/request.h"
#include "read/joins/text_map.h"
#include "table/options.h"

/* MySQL opens the table once for each part of a union, and keeps only some hundred tables open for a session. */
#define PARTS_OF_UNION 100

/* MySQL ignores the ORDER BY of a subquery without LIMIT. */
#define ALL_ROWS INT64CONST(1000000000000000)

typedef struct KlusterKeyMap
{
	const KlusterKeyTemplate *template;
	text_map_hash *statements; /* by their literals */
	StringInfoData key;
	bool has_row_for_others;
} KlusterKeyMap;

static bool
has_clause(const char *sql, const char *clause)
{
	return *kluster_find_outside(sql, clause) != '\0';
}

static char *
inserted(const char *sql, const char *at, const char *text)
{
	return psprintf("%.*s%s%s", (int) (at - sql), sql, text, at);
}

static const char *
adapted(const char *sql, const KlusterAsking *asking)
{
	return asking->adapt == NULL ? sql : asking->adapt(sql, asking->argument);
}

/* `hint`: with a blank before it. */
static const char *
with_hint(const char *sql, const char *hint)
{
	const char *columns = sql + strlen("SELECT ");

	if (strncmp(columns, "/*+", strlen("/*+")) == 0)
		return inserted(sql, columns + strlen("/*+"), hint);
	return inserted(sql, columns, psprintf("/*+%s */ ", hint));
}

/*
 * MySQL prefers to read the table for a long list, or if its statistics are from before a load. It would then also wait for the locks
 * of other rows.
 */
static const char *
by_index(const char *sql, const KlusterAsking *asking)
{
	const char *alias = kluster_find_outside(kluster_find_outside(sql, " FROM "), " AS ") + strlen(" AS ");
	StringInfoData hint;

	if (!OidIsValid(asking->relid) || has_clause(sql, " INDEX(") ||
		(asking->index == NULL ? !has_clause(sql, " FOR ") : strstr(asking->index, "*/") != NULL))
		return sql;
	initStringInfo(&hint);
	appendStringInfo(&hint, " INDEX(%.*s ", (int) strcspn(alias, " "), alias);
	if (asking->index != NULL)
		kluster_append_identifier(&hint, asking->index);
	appendStringInfoChar(&hint, ')');
	return with_hint(sql, hint.data);
}

static const char *
as_subquery(const char *sql, const KlusterAsking *asking)
{
	sql = by_index(sql, asking);
	if (has_clause(sql, " LIMIT ") || (asking->bound == 0 && !has_clause(sql, " ORDER BY ")))
		return sql;
	return inserted(sql, kluster_find_outside(sql, " FOR "),
					psprintf(" LIMIT " INT64_FORMAT, asking->bound > 0 ? asking->bound : ALL_ROWS));
}

static void
as_union(KlusterRequest *request, const List *statements, const KlusterAsking *asking)
{
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	request->count =
		Min(request->count, PARTS_OF_UNION / list_length(kluster_split_ranges(linitial(statements))));
	for (int i = 0; i < request->count; i++)
		foreach(cell, kluster_split_ranges(list_nth(statements, i)))
		{
			const char *part = adapted(as_subquery(lfirst(cell), asking), asking);
			const char *from = kluster_find_outside(part, " FROM ");

			appendStringInfo(&sql, "%s(%.*s, %d%s)", sql.len == 0 ? "" : " UNION ALL ", (int) (from - part),
							 part, i, from);
		}
	request->sql = sql.data;
}

/* The columns of the keys, separated by commas. */
static char *
key_columns(const KlusterKeyTemplate *template)
{
	StringInfoData columns;

	initStringInfo(&columns);
	for (int i = 0; i < template->count; i++)
		appendStringInfo(&columns, i == 0 ? "%s" : ", %s", template->keys[i].column);
	return columns.data;
}

static char *
with_fields(const char *sql, const char *fields)
{
	return inserted(sql, kluster_find_outside(sql, " FROM "), psprintf(", %s", fields));
}

/* The statement for the rows of all keys, with their columns as further fields. */
static const char *
with_list(KlusterRequest *request, const KlusterKeyTemplate *template, const KlusterAsking *asking)
{
	KlusterKeyMap *map = palloc0(sizeof(KlusterKeyMap));
	char **conditions = palloc(sizeof(char *) * template->count);
	const char *columns = key_columns(template);
	StringInfoData list;

	map->template = template;
	map->statements = text_map_create(CurrentMemoryContext, request->count, NULL);
	request->key_map = map;
	initStringInfo(&map->key);
	initStringInfo(&list);
	/* PostgreSQL omits the condition of a join if it compares both columns with the same value. */
	for (int i = 0; i < template->count; i++)
	{
		const KlusterTemplateKey *key = &template->keys[i];

		conditions[i] = key->twin < 0 || OidIsValid(asking->relid)
							? "TRUE"
							: psprintf("(%s = %s)", key->column, template->keys[key->twin].column);
	}
	for (int i = 0; i < request->count; i++)
	{
		bool found;

		text_map_insert(map->statements, template->literals[i], &found)->number = i;
		appendStringInfoString(&list, i == 0 ? "" : ",");
		appendStringInfo(&list, template->count == 1 ? "%s" : "(%s)", template->literals[i]);
	}
	conditions[0] = psprintf(template->count == 1 ? "(%s IN (%s))" : "((%s) IN (%s))", columns, list.data);
	return with_fields(by_index(kluster_with_key_conditions(template, conditions), asking), columns);
}

/* Without a condition between two tables, the shard would join the rows of each key with those of all others. */
static bool
has_related_keys(const KlusterKeyTemplate *template)
{
	const char *first = template->keys[0].column;

	for (int i = 1; i < template->count; i++)
		if (template->keys[i].twin < 0 &&
			strncmp(template->keys[i].column, first, strcspn(first, ".") + 1) != 0)
			return false;
	return true;
}

/* For a single key, MySQL finds a minimum or maximum at the end of a range of the index. */
static bool
suits_groups(const KlusterKeyTemplate *template, const KlusterAsking *asking)
{
	const char *sql = template->sql;

	if (has_clause(sql, " LIMIT ") || has_clause(sql, " FOR ") || !has_related_keys(template))
		return false;
	if (has_clause(sql, " GROUP BY "))
		return asking->bound == 0;
	return asking->has_aggregates && !has_clause(sql, " HAVING ") && !has_clause(sql, " ORDER BY ") &&
		   (asking->index == NULL || !(has_clause(sql, "MIN(") || has_clause(sql, "MAX(")));
}

/* The aggregates of no rows, with NULL for the keys. */
static const char *
without_rows(const KlusterKeyTemplate *template)
{
	char **conditions = palloc(sizeof(char *) * template->count);
	const char *sql;

	for (int i = 0; i < template->count; i++)
		conditions[i] = "FALSE";
	sql = kluster_with_key_conditions(template, conditions);
	for (int i = 0; i < template->count; i++)
		sql = with_fields(sql, "NULL");
	return sql;
}

/* The shard reads the table once, also without an index. */
static void
as_groups(KlusterRequest *request, const KlusterKeyTemplate *template, const KlusterAsking *asking)
{
	const char *sql = with_list(request, template, asking);
	const char *columns = key_columns(template);
	const char *groups;

	/* The keys of groups must fit into the sort buffer. */
	for (int i = 0; i < template->count; i++)
		if (template->keys[i].kind != KLUSTER_INTEGER_LITERAL && !has_clause(sql, "SET_VAR(sort_buffer_size"))
			sql = with_hint(sql, " SET_VAR(sort_buffer_size = 32M)");
	groups = kluster_find_outside(sql, " GROUP BY ");
	if (*groups != '\0')
	{
		request->sql =
			adapted(inserted(sql, groups + strlen(" GROUP BY "), psprintf("%s, ", columns)), asking);
		return;
	}
	request->key_map->has_row_for_others = true;
	sql = adapted(psprintf("%s GROUP BY %s", sql, columns), asking);
	request->sql = psprintf("(%s) UNION ALL (%s)", sql, without_rows(template));
}

/* Does the text begin with this column of its only table? */
static bool
begins_with_column(const char *text, Oid relid, AttrNumber attribute)
{
	const char *dot = strchr(text, '.');
	StringInfoData name;

	if (dot == NULL || attribute <= 0)
		return false;
	initStringInfo(&name);
	kluster_append_identifier(&name, kluster_column_name(relid, attribute));
	return strncmp(dot + 1, name.data, name.len) == 0;
}

/* Does an index begin with these two columns, in opposite directions? */
static bool
has_opposite_directions(Oid relid, const char *first, const char *second)
{
	Relation table = table_open(relid, NoLock);
	bool is_opposite = false;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(table))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (index->rd_rel->relam == BTREE_AM_OID && index->rd_index->indnkeyatts > 1 &&
			begins_with_column(first, relid, index->rd_index->indkey.values[0]) &&
			begins_with_column(second, relid, index->rd_index->indkey.values[1]))
			is_opposite = ((index->rd_indoption[0] ^ index->rd_indoption[1]) & INDOPTION_DESC) != 0;
		index_close(index, AccessShareLock);
	}
	table_close(table, NoLock);
	return is_opposite;
}

/* MySQL does not take a column of the outer table for a constant. So an index gives the order only if this names the key. */
static const char *
ordered_by_key(const char *sql, const char *column, Oid relid)
{
	const char *order = kluster_find_outside(sql, " ORDER BY ");
	bool is_descending;

	if (*order == '\0')
		return sql;
	order += strlen(" ORDER BY ");
	is_descending = kluster_find_outside(order, " DESC") < kluster_find_outside(order, ", ");
	if (has_opposite_directions(relid, column, order))
		is_descending = !is_descending;
	return inserted(sql, order, psprintf("%s%s, ", column, is_descending ? " DESC" : ""));
}

/*
 * With a value of an outer table MySQL uses no further parts of an index for ranges, minimums and maximums. It also ignores
 * settings in a subquery, and gives text in VALUES a collation that may not be that of the index.
 */
static bool
suits_lateral_join(const KlusterKeyTemplate *template, const KlusterAsking *asking)
{
	const char *sql = template->sql;

	return asking->adapt == NULL && OidIsValid(asking->relid) && template->count == 1 &&
		   !template->has_other_conditions && template->keys[0].kind != KLUSTER_TEXT_LITERAL &&
		   !has_clause(sql, " FOR ") && !has_clause(sql, " GROUP BY ") && !has_clause(sql, "SET_VAR(") &&
		   !has_clause(sql, "MIN(") && !has_clause(sql, "MAX(");
}

static void
as_lateral_join(KlusterRequest *request, const KlusterKeyTemplate *template, const KlusterAsking *asking)
{
	const char *column = template->keys[0].column;
	char *condition = psprintf("(%s = k.v)", column);
	const char *subquery = as_subquery(kluster_with_key_conditions(template, &condition), asking);
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT d.*, k.n FROM (VALUES ");
	for (int i = 0; i < request->count; i++)
		appendStringInfo(&sql, "%sROW(%d,%s)", i == 0 ? "" : ",", i, template->literals[i]);
	appendStringInfo(&sql, ") AS k (n, v), LATERAL (%s) AS d (",
					 ordered_by_key(subquery, column, asking->relid));
	for (int i = 0; i < request->fields; i++)
		appendStringInfo(&sql, "%sf%d", i == 0 ? "" : ", ", i);
	appendStringInfoChar(&sql, ')');
	request->sql = sql.data;
}

/* A list has no bound for each key. Rows beyond it must not be locked, or count as read. */
static bool
suits_list(const KlusterKeyTemplate *template, const KlusterAsking *asking)
{
	const char *sql = template->sql;

	if (asking->has_aggregates || has_clause(sql, " LIMIT ") || has_clause(sql, " GROUP BY ") ||
		has_clause(sql, " HAVING "))
		return false;
	return asking->bound == 0 ||
		   (asking->has_few_rows && asking->adapt == NULL && !suits_lateral_join(template, asking));
}

KlusterRequest
kluster_make_request(const List *statements, const KlusterAsking *asking)
{
	/* A statement without columns selects 1. */
	KlusterRequest request = {.count = list_length(statements), .fields = Max(asking->fields, 1)};
	const KlusterKeyTemplate *template = asking->is_by_statement ? NULL : kluster_key_template(statements);

	if (template != NULL && suits_list(template, asking))
		request.sql = adapted(with_list(&request, template, asking), asking);
	else if (template != NULL && suits_groups(template, asking))
		as_groups(&request, template, asking);
	else if (template != NULL && suits_lateral_join(template, asking))
		as_lateral_join(&request, template, asking);
	else
		as_union(&request, statements, asking);
	return request;
}

int
kluster_statement_of(const KlusterRequest *request, char **values, const unsigned long *lengths)
{
	KlusterKeyMap *map = request->key_map;
	const KlusterTextEntry *entry;

	if (map == NULL)
		return atoi(values[request->fields]);
	if (map->has_row_for_others && values[request->fields] == NULL)
		return KLUSTER_OTHER_STATEMENTS;
	resetStringInfo(&map->key);
	kluster_append_key_literals(&map->key, map->template, values + request->fields,
								lengths + request->fields);
	entry = text_map_lookup(map->statements, map->key.data);
	return entry == NULL ? KLUSTER_NO_STATEMENT : entry->number;
}
