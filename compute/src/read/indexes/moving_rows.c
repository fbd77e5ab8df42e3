/*
 * moving_rows.c: compares the indexes of a table with the conditions of a scan that locks its rows.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "optimizer/optimizer.h"
#include "optimizer/prep.h"
#include "parser/parsetree.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "base/quote.h"
#include "read/indexes/moving_rows.h"
#include "read/relation.h"
#include "read/snapshot_rows.h"
#include "table/foreign_key.h"

/* If the primary key finds no more rows, another index cannot be much better. */
#define FEW_ROWS 1000

/* All sets have attribute numbers, without an offset. */
typedef struct Columns
{
	Bitmapset *key;		 /* the primary key */
	Bitmapset *compared; /* in any condition */
	Bitmapset *fixed;	 /* with a single value */
	Bitmapset *read;
} Columns;

typedef struct Candidate
{
	const char *name;  /* NULL: it is not known */
	Bitmapset *served; /* its first columns, as far as they are compared */
	Bitmapset *fixed;  /* ... and as far as they are fixed */
	bool is_steady;
	bool is_unique;	 /* and all its columns are served */
	bool is_one_row; /* ... and fixed */
} Candidate;

static Bitmapset *
columns_in(List *expressions, Index table)
{
	Bitmapset *with_offset = NULL;
	Bitmapset *columns = NULL;

	pull_varattnos((Node *) expressions, table, &with_offset);
	for (int i = -FirstLowInvalidHeapAttributeNumber; (i = bms_next_member(with_offset, i)) >= 0;)
		columns = bms_add_member(columns, i + FirstLowInvalidHeapAttributeNumber);
	return columns;
}

static AttrNumber
fixed_column(RelOptInfo *rel, Expr *condition)
{
	const NullTest *test = (NullTest *) condition;

	if (IsA(condition, NullTest) && test->nulltesttype == IS_NULL && IsA(test->arg, Var) &&
		((Var *) test->arg)->varno == rel->relid)
		return ((Var *) test->arg)->varattno;
	return kluster_bound_column(rel->relids, condition);
}

static Columns
columns_of(const KlusterSelect *select, List *conditions, Oid relid)
{
	RelOptInfo *rel = select->from;
	Columns columns = {.key = kluster_key_columns(relid), .read = columns_in(select->targets, rel->relid)};
	ListCell *cell;

	foreach(cell, conditions)
		columns.compared =
			bms_join(columns.compared,
					 columns_in(list_make1(lfirst_node(RestrictInfo, cell)->clause), rel->relid));
	foreach(cell, select->where)
	{
		AttrNumber column = fixed_column(rel, lfirst(cell));

		if (column > 0)
			columns.fixed = bms_add_member(columns.fixed, column);
	}
	columns.read = bms_add_members(columns.read, columns.compared);
	return columns;
}

/* `parts`: 0 for an expression. */
static Candidate *
describe(const Columns *columns, const AttrNumber *parts, int count, bool is_unique)
{
	Candidate *index = palloc0(sizeof(Candidate));
	int served = 0;
	int fixed = 0;

	while (served < count && bms_is_member(parts[served], columns->compared))
		index->served = bms_add_member(index->served, parts[served++]);
	while (fixed < count && bms_is_member(parts[fixed], columns->fixed))
		index->fixed = bms_add_member(index->fixed, parts[fixed++]);
	index->is_steady = true;
	for (int i = fixed; i < count; i++)
		if (!bms_is_member(parts[i], columns->fixed) && !bms_is_member(parts[i], columns->key))
			index->is_steady = false;
	index->is_unique = is_unique && served == count;
	index->is_one_row = is_unique && fixed == count;
	return index;
}

/* MySQL reads a whole index instead of the table if it has all columns that are needed. */
static bool
is_covering(const Columns *columns, const AttrNumber *parts, int count)
{
	Bitmapset *missing = bms_difference(columns->read, columns->key);

	for (int i = 0; i < count; i++)
		missing = bms_del_member(missing, parts[i]);
	return bms_is_empty(missing);
}

/* NULL unless it has all these columns on the shard too. */
static const char *
name_of(RelOptInfo *rel, Oid index)
{
	ListCell *cell;

	foreach(cell, kluster_rel(rel)->indexes)
	{
		const KlusterIndex *known = lfirst(cell);

		if (known->info.indexoid == index && known->column == NULL &&
			known->parts == known->info.nkeycolumns && known->name != NULL &&
			strstr(known->name, "*/") == NULL)
			return known->name;
	}
	return NULL;
}

/* Those that MySQL might take. The first one is the primary key. */
static List *
candidates_of(RelOptInfo *rel, Oid relid, const Columns *columns, const List *planned)
{
	Relation table = table_open(relid, NoLock);
	Oid primary = kluster_primary_key_index(table);
	List *candidates = list_make1(describe(columns, NULL, 0, false));
	ListCell *cell;

	((Candidate *) linitial(candidates))->name = "PRIMARY";
	foreach(cell, RelationGetIndexList(table))
	{
		Relation relation = index_open(lfirst_oid(cell), AccessShareLock);
		Form_pg_index form = relation->rd_index;
		Candidate *index = describe(columns, form->indkey.values, form->indnkeyatts,
									form->indisunique && RelationGetIndexPredicate(relation) == NIL);

		index->name = name_of(rel, form->indexrelid);
		if (form->indexrelid == primary && index->name != NULL && strcmp(index->name, "PRIMARY") == 0)
			linitial(candidates) = index;
		else if (index->served != NULL || is_covering(columns, form->indkey.values, form->indnatts) ||
				 list_member_oid(planned, form->indexrelid))
			candidates = lappend(candidates, index);
		index_close(relation, AccessShareLock);
	}
	table_close(table, NoLock);

	/* The shard has an index for each of them. */
	foreach(cell, kluster_own_foreign_keys(relid))
	{
		const KlusterForeignKey *key = lfirst(cell);
		Candidate *index = describe(columns, key->columns, key->count, false);

		if (index->served != NULL || is_covering(columns, key->columns, key->count))
			candidates = lappend(candidates, index);
	}
	return candidates;
}

static bool
is_by_primary_key(const KlusterUse *use)
{
	ListCell *cell;

	foreach(cell, use->alternatives)
		if (lfirst(cell) == NIL || !is_by_primary_key(linitial(lfirst(cell))))
			return false;
	return use->index == NULL || (use->index->is_primary && use->keys != NIL);
}

/* Does any index serve a column that is not among these? */
static bool
serves_more(const List *candidates, const Candidate *chosen, const Bitmapset *columns)
{
	const ListCell *cell;

	foreach(cell, candidates)
		if (lfirst(cell) != chosen && !bms_is_subset(((Candidate *) lfirst(cell))->served, columns))
			return true;
	return false;
}

/* NULL if there is none, or if another index might be better. */
static const char *
steady_index(RelOptInfo *rel, const List *candidates, const KlusterRoute *route)
{
	const KlusterUse *best = route == NULL || route->uses == NIL ? NULL : linitial(route->uses);
	const Candidate *primary = linitial(candidates);
	const ListCell *cell;

	if (best != NULL && is_by_primary_key(best) &&
		(best->scanned * rel->tuples <= FEW_ROWS || !serves_more(candidates, primary, primary->served)))
		return primary->name;
	foreach(cell, candidates)
	{
		const Candidate *index = lfirst(cell);

		if (index->is_steady && index->name != NULL &&
			(index->is_one_row || !serves_more(candidates, index, index->fixed)))
			return index->name;
	}
	return NULL;
}

/* The check of a foreign key must also wait for a referenced row that is not committed on this shard yet. */
static bool
may_find_referenced_row(PlannerInfo *root, RelOptInfo *rel, const List *candidates)
{
	const PlanRowMark *mark = get_plan_rowmark(root->rowMarks, rel->relid);
	const ListCell *cell;

	if (mark == NULL || mark->strength != LCS_FORKEYSHARE)
		return false;
	foreach(cell, candidates)
		if (((const Candidate *) lfirst(cell))->is_unique)
			return true;
	return false;
}

Node *
kluster_plan_safeguard(PlannerInfo *root, const KlusterSelect *select, List *conditions,
					   const KlusterRoute *route)
{
	RelOptInfo *rel = select->from;
	Oid relid = planner_rt_fetch(rel->relid, root)->relid;
	bool are_steady = true;
	Columns columns;
	List *candidates;
	const char *name;
	StringInfoData hint;
	ListCell *cell;

	if (select->locking == NULL || kluster_rel(rel)->is_one_row || !kluster_has_row_keys(relid))
		return NULL;
	columns = columns_of(select, conditions, relid);
	candidates = candidates_of(rel, relid, &columns, route == NULL ? NIL : kluster_route_indexes(route));
	if (may_find_referenced_row(root, rel, candidates))
		return NULL;
	if (route != NULL && kluster_route_searches(route))
		return (Node *) makeBoolean(true);
	foreach(cell, candidates)
		are_steady = are_steady && ((Candidate *) lfirst(cell))->is_steady;
	if (are_steady)
		return NULL;
	name = steady_index(rel, candidates, route);
	if (name == NULL)
		return (Node *) makeBoolean(true);
	initStringInfo(&hint);
	appendStringInfoString(&hint, "INDEX(");
	kluster_append_alias(&hint, rel->relid);
	appendStringInfoChar(&hint, ' ');
	kluster_append_identifier(&hint, name);
	appendStringInfoChar(&hint, ')');
	return (Node *) makeString(hint.data);
}
