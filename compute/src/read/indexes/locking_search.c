/*
 * locking_search.c: joins the keys that an index finds with the rows to lock.
 */
#include "postgres.h"

#include "base/quote.h"
#include "read/indexes/locking_search.h"
#include "read/relation.h"
#include "read/snapshot_rows.h"

/* The checks and actions of foreign keys must also wait for rows that are not committed. Checks take shared locks. */
static bool
is_locking_search(const KlusterScan *scan, const char *sql)
{
	const List *private = ((ForeignScan *) scan->node->ss.ps.plan)->fdw_private;

	return scan->access == KLUSTER_WRITE && intVal(list_nth(private, KLUSTER_SCAN_SEARCHES)) != 0 &&
		   *kluster_find_outside(sql, " FOR UPDATE") != '\0' &&
		   *kluster_find_outside(sql, " ORDER BY ") == '\0' &&
		   !kluster_needs_newest_rows(scan->node->ss.ps.state) &&
		   kluster_has_row_keys(linitial_oid(scan->relids));
}

const char *
kluster_locking_search(const KlusterScan *scan, const char *sql)
{
	const char *hints = sql + strlen("SELECT ");
	const char *columns = hints;
	const char *from;
	const char *keys;
	KlusterRows rows;

	if (!is_locking_search(scan, sql))
		return sql;
	if (strncmp(hints, "/*+", strlen("/*+")) == 0)
		columns = kluster_find_outside(hints, "*/ ") + strlen("*/ ");
	from = kluster_find_outside(sql, " FROM ");
	rows = kluster_rows_in(linitial_oid(scan->relids), from + strlen(" FROM "));
	keys = kluster_key_names(rows.relid);
	return psprintf("SELECT %.*s FROM (SELECT %.*s%s FROM %s WHERE %s) AS found "
					"STRAIGHT_JOIN %s FORCE INDEX (PRIMARY) USING (%s)%s",
					(int) (from - columns), columns, (int) (columns - hints), hints, keys, rows.table,
					rows.condition, rows.table, keys, kluster_find_outside(from, " WHERE "));
}
