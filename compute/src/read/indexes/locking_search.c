/*
 * locking_search.c: joins the keys that an index finds with the rows to lock.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/sysattr.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/indexes/locking_search.h"
#include "read/relation.h"
#include "read/snapshot_rows.h"

/* The text from the first of these clauses on that it has. */
static const char *
from_clause(const char *sql, const char *first)
{
	static const char *const clauses[] = {" WHERE ", " ORDER BY ", " LIMIT ", " FOR "};
	const char *found = "";
	bool counts = false;

	for (int i = 0; i < lengthof(clauses) && *found == '\0'; i++)
	{
		counts = counts || strcmp(clauses[i], first) == 0;
		if (counts)
			found = kluster_find_outside(sql, clauses[i]);
	}
	return found;
}

/* Applications sort rows to lock them in the same order. MySQL ignores the order of a subquery without LIMIT. */
static const char *
order_of(const char *rest)
{
	const char *order = kluster_find_outside(rest, " ORDER BY ");

	if (*order == '\0')
		return "";
	return psprintf("%.*s LIMIT 18446744073709551615",
					(int) (strlen(order) - strlen(from_clause(order, " LIMIT "))), order);
}

/* MySQL reads settings only in the outermost query. */
static const char *
settings_in(const char *hints)
{
	const char *setting = strstr(hints, "SET_VAR(");

	return setting == NULL ? "" : psprintf("/*+ %.*s) */ ", (int) strcspn(setting, ")"), setting);
}

/* `hints`: for the search; empty, or a comment and a blank. `rest`: the statement after its table. */
static const char *
by_primary_key(const KlusterRows *rows, const char *hints, const char *columns, const char *rest)
{
	const char *keys = kluster_key_names(rows->relid);

	return psprintf("SELECT %s%s FROM (SELECT %s%s FROM %s WHERE %s%s) AS found "
					"STRAIGHT_JOIN %s FORCE INDEX (PRIMARY) USING (%s)%s",
					settings_in(hints), columns, hints, keys, rows->table, rows->condition, order_of(rest),
					rows->table, keys, rest);
}

/* Empty if it has none, or is no SELECT. */
static const char *
hints_of(const char *sql)
{
	const char *hints = sql + strlen("SELECT ");

	if (strncmp(sql, "SELECT /*+", strlen("SELECT /*+")) != 0)
		return "";
	return pnstrdup(hints, kluster_find_outside(hints, "*/ ") + strlen("*/ ") - hints);
}

const char *
kluster_locking_search(const KlusterScan *scan, const char *sql)
{
	const Node *safeguard =
		list_nth(((ForeignScan *) scan->node->ss.ps.plan)->fdw_private, KLUSTER_SCAN_SAFEGUARD);
	const char *hints;
	const char *columns;
	const char *from;
	KlusterRows rows;

	/* The checks and actions of foreign keys must also wait for rows that are not committed. */
	if (safeguard == NULL || kluster_needs_newest_rows(scan->node->ss.ps.state))
		return sql;
	hints = hints_of(sql);
	columns = sql + strlen("SELECT ") + strlen(hints);

	/* Of two hints for an index, MySQL follows the first. */
	if (IsA(safeguard, String))
		return psprintf("SELECT /*+ %s %s%s", strVal(safeguard),
						*hints == '\0' ? "*/ " : hints + strlen("/*+"), columns);
	from = kluster_find_outside(sql, " FROM ");
	rows = kluster_rows_in(linitial_oid(scan->relids), from + strlen(" FROM "));
	return by_primary_key(&rows, hints, pnstrdup(columns, from - columns), from_clause(from, " WHERE "));
}

static void
lock_rows(const KlusterRows *rows, const char *hints, const char *columns, const char *rest)
{
	KlusterResult *result = kluster_query(kluster_connection(rows->shard, KLUSTER_WRITE),
										  by_primary_key(rows, hints, columns, rest));
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
		CHECK_FOR_INTERRUPTS();
	kluster_close(result);
}

const char *
kluster_guard_change(const ForeignScanState *node, const Node *safeguard, const char *sql)
{
	KlusterRows rows;

	if (safeguard == NULL || IsolationUsesXactSnapshot() || kluster_needs_newest_rows(node->ss.ps.state))
		return NULL;
	if (IsA(safeguard, String))
		return strVal(safeguard);
	rows = kluster_rows_in(RelationGetRelid(node->ss.ss_currentRelation), sql);
	lock_rows(&rows, "", "COUNT(*)", psprintf("%s FOR UPDATE", kluster_find_outside(sql, " WHERE ")));
	return NULL;
}

static bool
is_among(const Relation index, int part, const Bitmapset *columns)
{
	return bms_is_member(index->rd_index->indkey.values[part] - FirstLowInvalidHeapAttributeNumber, columns);
}

/* Does an index begin with a column of the conditions, and go on with something else? */
static bool
rows_can_move(const ForeignScanState *node)
{
	const ForeignScan *plan = (ForeignScan *) node->ss.ps.plan;
	Bitmapset *compared = NULL;
	bool can_move = false;
	ListCell *cell;

	pull_varattnos((Node *) list_make2(plan->fdw_recheck_quals, plan->scan.plan.qual), plan->scan.scanrelid,
				   &compared);
	foreach(cell, RelationGetIndexList(node->ss.ss_currentRelation))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (!index->rd_index->indisprimary && is_among(index, 0, compared))
			for (int part = 1; part < index->rd_index->indnkeyatts; part++)
				can_move = can_move || !is_among(index, part, compared);
		index_close(index, AccessShareLock);
	}
	return can_move;
}

void
kluster_hold_referencing_rows(const ForeignScanState *node, const char *sql)
{
	Relation table = node->ss.ss_currentRelation;
	bool is_query = ((ForeignScan *) node->ss.ps.plan)->operation == CMD_SELECT;
	const char *rest;
	KlusterRows rows;

	if (!kluster_needs_newest_rows(node->ss.ps.state) || IsolationUsesXactSnapshot() || table == NULL)
		return;
	rest = kluster_find_outside(sql, " WHERE ");
	if (*rest == '\0' || (is_query && *kluster_find_outside(rest, " FOR ") == '\0') ||
		!kluster_has_row_keys(RelationGetRelid(table)) || !rows_can_move(node))
		return;
	rows = kluster_rows_in(RelationGetRelid(table), is_query ? kluster_find_outside(sql, " FROM ") : sql);
	lock_rows(&rows, hints_of(sql), "1", is_query ? rest : psprintf("%s FOR UPDATE", rest));
}
