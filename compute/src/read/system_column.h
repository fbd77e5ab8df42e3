/*
 * system_column.h: PostgreSQL's system columns, for tables on shards.
 *
 * tableoid works. So does ctid in a table without a primary key: it is the number of the row (row_identity.h). xmin is its
 * version (row_stamps.h), which is no id of a transaction. The others
 * are refused. PostgreSQL would give all rows the same value, so a condition such as `ctid IN (SELECT ctid ... LIMIT 1)`
 * would be true for all of them.
 */
#ifndef KLUSTER_SYSTEM_COLUMN_H
#define KLUSTER_SYSTEM_COLUMN_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"
#include "nodes/plannodes.h"

/* Raises an error if the query reads a system column that this table of it does not have. */
extern void kluster_check_system_columns(PlannerInfo *root, RelOptInfo *rel);

/* Does the query name the ctid of this table? */
extern bool kluster_names_ctid(PlannerInfo *root, Index table);

extern void kluster_refuse_system_column(Oid relid, AttrNumber column);

/* The parts of a distributed table take turns: row n has the ctid with the number n * step + offset. So ctids are unique, and dense. */
typedef struct KlusterCtidSpacing
{
	int step;
	int offset;
} KlusterCtidSpacing;

extern KlusterCtidSpacing kluster_ctid_spacing(Oid relid);

/* Does the scan use the xmin of its rows? */
extern bool kluster_shows_version(const ForeignScan *plan);

/* Does RETURNING have xmin, or xmax, by which applications tell inserted rows from updated ones? `plan`: NULL for COPY. */
extern bool kluster_returns_header(const ModifyTable *plan);

/* Raises an error if RETURNING has a system column of the changed table, other than tableoid, xmin and the xmax of an INSERT. */
extern void kluster_check_returning(const ModifyTable *plan, Oid relid);

/* Refuses a call of currtid2(), which would raise an internal error. */
extern void kluster_refuse_currtid(Oid function);

#endif
