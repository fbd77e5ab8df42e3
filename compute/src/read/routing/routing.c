/*
 * routing.c: replaces the partitioned tables of a statement by the only partitions that it needs.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "parser/parsetree.h"
#include "rewrite/rewriteManip.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "read/routing/routing.h"
#include "table/table_shape.h"

typedef struct RoutedTable
{
	int query;	   /* position in kluster_queries_in() */
	Index number;  /* in its range table */
	Oid relid;	   /* as the statement names it */
	List *between; /* OIDs of the partitioned tables below it that lead to the partition */
} RoutedTable;

typedef struct Finding
{
	KlusterRouting routing;
	const KlusterParameters *parameters;
	Query *query;
	int position;
} Finding;

static bool
add_queries(Node *node, void *queries)
{
	Query *query = (Query *) node;
	ListCell *cell;

	if (node == NULL || !IsA(node, Query))
		return expression_tree_walker(node, add_queries, queries);
	*(List **) queries = lappend(*(List **) queries, query);
	if (query->hasSubLinks)
		return query_tree_walker(query, add_queries, queries, 0);

	/* Every statement gets here, so its expressions are not searched without need. */
	foreach(cell, query->rtable)
		if (lfirst_node(RangeTblEntry, cell)->rtekind == RTE_SUBQUERY)
			(void) add_queries((Node *) lfirst_node(RangeTblEntry, cell)->subquery, queries);
	return add_queries((Node *) query->cteList, queries);
}

List *
kluster_queries_in(Query *query)
{
	List *queries = NIL;

	(void) add_queries((Node *) query, &queries);
	return queries;
}

static bool
is_partitioned(const RangeTblEntry *entry)
{
	return entry->rtekind == RTE_RELATION && entry->relkind == RELKIND_PARTITIONED_TABLE && entry->inh;
}

/* Goes down all levels. `relid`: at first the table, at last the partition. */
static KlusterConfinement
descend(const Finding *finding, RoutedTable *table, List *conditions, Oid *relid)
{
	LOCKMODE mode = rt_fetch(table->number, finding->query->rtable)->rellockmode;

	for (;;)
	{
		Relation parent = table_open(*relid, NoLock);
		KlusterConfinement confinement = kluster_only_partition(parent, table->relid, table->number,
																conditions, finding->parameters, relid);
		char kind;

		table_close(parent, NoLock);
		if (confinement != KLUSTER_CONFINED)
			return confinement;
		LockRelationOid(*relid, mode);

		/* It has none if it was detached concurrently and dropped meanwhile. */
		kind = get_rel_relkind(*relid);
		if (kind == RELKIND_FOREIGN_TABLE)
			return KLUSTER_CONFINED;
		if (kind != RELKIND_PARTITIONED_TABLE)
			return KLUSTER_NOT_CONFINED;
		table->between = lappend_oid(table->between, *relid);
	}
}

static bool
confine_table(Finding *finding, Index number, List *conditions)
{
	Oid relid = rt_fetch(number, finding->query->rtable)->relid;
	RoutedTable *table = palloc(sizeof(RoutedTable));
	KlusterConfinement confinement;

	*table = (RoutedTable){finding->position, number, relid, NIL};
	confinement = descend(finding, table, conditions, &relid);
	finding->routing.tables = lappend(finding->routing.tables, table);
	finding->routing.partitions = lappend_oid(finding->routing.partitions, relid);
	if (confinement != KLUSTER_CONFINED)
		finding->routing.confinement = confinement;
	return confinement != KLUSTER_NOT_CONFINED;
}

/* The conditions that hold for all rows of a part of FROM, as nested lists. */
static List *
conditions_in(Node *from)
{
	const JoinExpr *join = (JoinExpr *) from;
	List *conditions = NIL;
	ListCell *cell;

	check_stack_depth();
	if (IsA(from, FromExpr))
	{
		conditions = list_make1(((FromExpr *) from)->quals);
		foreach(cell, ((FromExpr *) from)->fromlist)
			if (!IsA(lfirst(cell), RangeTblRef))
				conditions = lappend(conditions, conditions_in(lfirst(cell)));
	}
	else if (IsA(from, JoinExpr) && join->jointype == JOIN_INNER)
		conditions = list_make3(join->quals, conditions_in(join->larg), conditions_in(join->rarg));
	else if (IsA(from, JoinExpr) && (join->jointype == JOIN_LEFT || join->jointype == JOIN_RIGHT))
		conditions = conditions_in(join->jointype == JOIN_LEFT ? join->larg : join->rarg);
	return conditions;
}

/*
 * The conditions above an outer join also count for its nullable side, because only strict operators are used: where a partner is
 * left out, they refuse the row with NULLs that takes its place.
 */
static List *
conditions_for(const JoinExpr *join, Node *side, List *above)
{
	if (join->jointype != JOIN_INNER && join->jointype != JOIN_LEFT && join->jointype != JOIN_RIGHT)
		return conditions_in(side);
	if (join->jointype == (side == join->larg ? JOIN_RIGHT : JOIN_LEFT))
		return list_make3(above, join->quals, conditions_in(side));
	return above;
}

static bool
confine_from(Finding *finding, Node *from, List *conditions)
{
	const JoinExpr *join = (JoinExpr *) from;
	ListCell *cell;

	check_stack_depth();
	if (IsA(from, RangeTblRef))
		return !is_partitioned(rt_fetch(((RangeTblRef *) from)->rtindex, finding->query->rtable)) ||
			   confine_table(finding, ((RangeTblRef *) from)->rtindex, conditions);
	if (IsA(from, JoinExpr))
		return confine_from(finding, join->larg, conditions_for(join, join->larg, conditions)) &&
			   confine_from(finding, join->rarg, conditions_for(join, join->rarg, conditions));
	foreach(cell, castNode(FromExpr, from)->fromlist)
		if (!confine_from(finding, lfirst(cell), conditions))
			return false;
	return true;
}

KlusterRouting
kluster_find_partitions(Query *query, const KlusterParameters *parameters)
{
	const KlusterRouting none = {.confinement = KLUSTER_NOT_CONFINED};
	Finding finding = {.routing.confinement = KLUSTER_CONFINED, .parameters = parameters};
	ListCell *cell;

	/* Only the main query can get a root, and its parts must know which tables they share (changed_rows.h). */
	if (!enable_partition_pruning || query->hasModifyingCTE || query->commandType == CMD_MERGE)
		return none;
	foreach(cell, kluster_queries_in(query))
	{
		Node *from = (Node *) lfirst_node(Query, cell)->jointree;

		finding.query = lfirst(cell);
		finding.position = foreach_current_index(cell);
		if (from != NULL && !confine_from(&finding, from, conditions_in(from)))
			return none;
	}
	return finding.routing.tables == NIL ? none : finding.routing;
}

/* A whole row has the type of its table. Of the system columns, only tableoid is the same for a partition and for its table. */
static bool
has_special_column(Node *node, void *row_type)
{
	const Var *column = (Var *) node;

	if (node == NULL)
		return false;
	if (IsA(node, Var))
		return column->varattno == InvalidAttrNumber
				   ? column->vartype == *(Oid *) row_type
				   : column->varattno < 0 && column->varattno != TableOidAttributeNumber;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, has_special_column, row_type, 0);
	return expression_tree_walker(node, has_special_column, row_type);
}

static bool
is_changed(const Query *query, const RoutedTable *table)
{
	return table->query == 0 && table->number == query->resultRelation;
}

/* The planning of a change looks for these at the table that the statement names (row_identity.h). */
static bool
has_triggers_to_plan_for(Oid relid)
{
	Relation table = table_open(relid, NoLock);
	const TriggerDesc *triggers = table->trigdesc;
	bool has =
		triggers != NULL && (triggers->trig_update_before_statement ||
							 triggers->trig_delete_before_statement || triggers->trig_update_old_table ||
							 triggers->trig_update_new_table || triggers->trig_delete_old_table);

	table_close(table, NoLock);
	return has;
}

bool
kluster_can_name_partitions(Query *query, const KlusterRouting *routing)
{
	const ListCell *cell;
	const ListCell *partition;

	forboth(cell, routing->tables, partition, routing->partitions)
	{
		const RoutedTable *table = lfirst(cell);
		Oid row_type = get_rel_type_id(table->relid);

		if (has_special_column((Node *) query, &row_type) ||
			(is_changed(query, table) && has_triggers_to_plan_for(table->relid)))
			return false;
		if (routing->confinement == KLUSTER_CONFINED && !kluster_is_managed(lfirst_oid(partition)))
			return false;
	}
	return routing->confinement != KLUSTER_NOT_CONFINED;
}

/* Adds an entry that the query does not read, and returns its number. */
static Index
keep_entry(Query *query, const RangeTblEntry *entry)
{
	RangeTblEntry *kept = palloc(sizeof(RangeTblEntry));

	*kept = *entry;
	kept->inh = false;
	kept->securityQuals = NIL;
	kept->tablesample = NULL;
	query->rtable = lappend(query->rtable, kept);
	return list_length(query->rtable);
}

/* For each column of the table its number in the partition. NULL if they are the same. */
static AttrMap *
columns_in_partition(Oid relid, Oid partition)
{
	Relation relations[2] = {table_open(partition, NoLock), table_open(relid, NoLock)};
	AttrMap *map = kluster_map_columns(RelationGetDescr(relations[0]), RelationGetDescr(relations[1]));
	bool is_same = true;

	table_close(relations[0], NoLock);
	table_close(relations[1], NoLock);
	for (int i = 0; i < map->maplen; i++)
		is_same = is_same && (map->attnums[i] == i + 1 || map->attnums[i] == InvalidAttrNumber);
	return is_same ? NULL : map;
}

/* Replaces all parts of the query by copies. */
static void
renumber_columns(Query *query, Index number, const AttrMap *map)
{
	Bitmapset **updated;
	Bitmapset *of_table;
	bool has_whole_row;
	ListCell *cell;

	*query = *(Query *) map_variable_attnos((Node *) query, (int) number, 0, map, InvalidOid, &has_whole_row);
	KLUSTER_ASSERT(!has_whole_row);
	if (query->commandType != CMD_UPDATE || number != query->resultRelation)
		return;
	updated = kluster_updated_columns_of(query, rt_fetch(number, query->rtable));
	of_table = *updated;
	*updated = NULL;
	for (int bit = -1; (bit = bms_next_member(of_table, bit)) >= 0;)
		*updated = bms_add_member(*updated, map->attnums[bit + FirstLowInvalidHeapAttributeNumber - 1] -
												FirstLowInvalidHeapAttributeNumber);
	foreach(cell, query->targetList)
	{
		TargetEntry *target = lfirst_node(TargetEntry, cell);

		if (!target->resjunk)
			target->resno = map->attnums[target->resno - 1];
	}
}

/* Returns the new number of the partitioned table. */
static Index
name_partition(Query *query, const RoutedTable *table, Oid partition)
{
	RangeTblEntry *entry = rt_fetch(table->number, query->rtable);
	Index parent = keep_entry(query, entry);
	const AttrMap *map = columns_in_partition(table->relid, partition);
	const ListCell *cell;

	KLUSTER_ASSERT(entry->relid == table->relid);
	foreach(cell, table->between)
	{
		kluster_name_unchecked(query, entry, lfirst_oid(cell));
		(void) keep_entry(query, entry);
	}
	kluster_name_unchecked(query, entry, partition);
	entry->relkind = RELKIND_FOREIGN_TABLE;
	entry->inh = false;

	/* For EXPLAIN, where a changed table appears itself. */
	entry->alias = table->number == query->resultRelation ? NULL : makeAlias(entry->eref->aliasname, NIL);
	if (map != NULL)
		renumber_columns(query, table->number, map);
	return parent;
}

Index
kluster_name_partitions(Query *query, const KlusterRouting *routing)
{
	Index root = 0;
	const ListCell *cell;
	const ListCell *partition;

	forboth(cell, routing->tables, partition, routing->partitions)
	{
		const RoutedTable *table = lfirst(cell);
		/* The previous table may have left copies of the subqueries. */
		Index parent =
			name_partition(list_nth(kluster_queries_in(query), table->query), table, lfirst_oid(partition));

		if (is_changed(query, table))
			root = parent;
	}
	return root;
}

/* The range table of a plan begins with that of the main query. */
void
kluster_set_root(PlannedStmt *planned, Index root)
{
	ModifyTable *change = (ModifyTable *) planned->planTree;

	if (root == 0)
		return;
	KLUSTER_ASSERT(IsA(change, ModifyTable) &&
				   rt_fetch(root, planned->rtable)->relkind == RELKIND_PARTITIONED_TABLE);
	change->nominalRelation = root;
	change->rootRelation = root;
}
