/*
 * table_index.c: the indexes of a sharded table, as the planner needs them.
 */
#include "postgres.h"

#include "access/amapi.h"
#include "access/genam.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_am.h"
#include "catalog/pg_index.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "rewrite/rewriteManip.h"
#include "utils/rel.h"
#include "utils/typcache.h"

#include "base/catalog_cache.h"
#include "base/compat.h"
#include "base/index_parts.h"
#include "read/indexes/table_index.h"
#include "table/keys/key_form.h"
#include "table/layout/key_size.h"
#include "table/keys/shape_key.h"
#include "table/layer.h"
#include "table/layout/column_layout.h"
#include "table/options.h"

/* Values of up to this size are complete in every index. */
#define SHORT_BYTES 764

static IndexOptInfo *
new_info(RelOptInfo *rel, Oid method, int count)
{
	IndexOptInfo *info = makeNode(IndexOptInfo);

	info->rel = rel;
	info->relam = method;
	info->tuples = rel->tuples;
	info->tree_height = -1;
	info->ncolumns = info->nkeycolumns = count;
	info->indexkeys = palloc0(sizeof(int) * count);
	info->indexcollations = palloc0(sizeof(Oid) * count);
	info->opfamily = palloc0(sizeof(Oid) * count);
	info->opcintype = palloc0(sizeof(Oid) * count);
	info->opclassoptions = palloc0(sizeof(bytea *) * count);
	info->canreturn = palloc0(sizeof(bool) * count);
	info->amoptionalkey = info->amsearcharray = true;
	info->amsearchnulls = method == BTREE_AM_OID;
	/* Keeps the planner from opening it. */
	info->hypothetical = true;
	return info;
}

static List *
for_table(List *expressions, const RelOptInfo *rel)
{
	ChangeVarNodes((Node *) expressions, 1, rel->relid, 0);
	return expressions;
}

/* Nobody enforces the keys of a table that was only declared. */
static IndexOptInfo *
describe(RelOptInfo *rel, Relation index, bool is_managed)
{
	Form_pg_index form = index->rd_index;
	IndexOptInfo *info = new_info(rel, index->rd_rel->relam, form->indnkeyatts);

	info->indexoid = form->indexrelid;
	for (int i = 0; i < form->indnkeyatts; i++)
	{
		info->indexkeys[i] = form->indkey.values[i];
		info->indexcollations[i] = index->rd_indcollation[i];
		info->opfamily[i] = index->rd_opfamily[i];
		info->opcintype[i] = index->rd_opcintype[i];
	}
	info->indexprs = for_table(kluster_index_expressions(index), rel);
	info->indpred = for_table(kluster_index_predicate(index), rel);
	info->unique = form->indisunique && is_managed;
	info->immediate = form->indimmediate;
	return info;
}

void
kluster_describe_unique_indexes(PlannerInfo *root, Oid relid, RelOptInfo *rel)
{
	Relation table;
	ListCell *cell;

	if (!root->hasJoinRTEs || rel->fdwroutine == NULL || rel->reloptkind != RELOPT_BASEREL ||
		!kluster_is_managed(relid))
		return;
	table = table_open(relid, NoLock);
	rel->indexlist = NIL;
	foreach(cell, RelationGetIndexList(table))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (index->rd_index->indisunique && index->rd_index->indisvalid)
			rel->indexlist = lappend(rel->indexlist, describe(rel, index, true));
		index_close(index, AccessShareLock);
	}
	table_close(table, NoLock);
}

/* With the offset of pull_varattnos(). Those of joins and of the order are among the targets. */
static Bitmapset *
used_columns(const RelOptInfo *rel, bool with_targets)
{
	Bitmapset *used = NULL;
	ListCell *cell;

	if (with_targets)
		pull_varattnos((Node *) rel->reltarget->exprs, rel->relid, &used);
	foreach(cell, rel->baserestrictinfo)
		pull_varattnos((Node *) lfirst_node(RestrictInfo, cell)->clause, rel->relid, &used);
	return used;
}

/* The same without those that conditions only compute with: `lower(email) = $1` has no use for an index on `email`. */
static Bitmapset *
compared_columns(const RelOptInfo *rel, bool with_targets)
{
	Bitmapset *compared = NULL;
	ListCell *cell;
	ListCell *side;

	if (with_targets)
		pull_varattnos((Node *) rel->reltarget->exprs, rel->relid, &compared);
	foreach(cell, rel->baserestrictinfo)
	{
		Node *condition = (Node *) lfirst_node(RestrictInfo, cell)->clause;

		if (!is_opclause(condition))
			pull_varattnos(condition, rel->relid, &compared);
		foreach(side, is_opclause(condition) ? ((OpExpr *) condition)->args : NIL)
			if (!is_funcclause(strip_implicit_coercions(lfirst(side))) && !is_opclause(lfirst(side)))
				pull_varattnos(lfirst(side), rel->relid, &compared);
	}
	return compared;
}

/* Enough of an index to pass it over without opening it. The columns have the same offset. */
typedef struct Outline
{
	Oid index;
	bool is_unique;
	Bitmapset *plain;
	Bitmapset *computed; /* of its expressions and its predicate */
} Outline;

/* Valid until the next call. */
static const Outline *
outline_of(Oid oid)
{
	static KlusterCatalogCache cache = {"kluster index outlines", sizeof(Oid), sizeof(Outline)};
	Outline *known = kluster_find_cached(&cache, &oid);
	Outline outline = {oid};
	MemoryContext caller;
	Relation index;

	if (known != NULL)
		return known;
	index = index_open(oid, AccessShareLock);
	outline.is_unique = index->rd_index->indisunique;
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (index->rd_index->indkey.values[i] != 0)
			outline.plain = bms_add_member(outline.plain, index->rd_index->indkey.values[i] -
															  FirstLowInvalidHeapAttributeNumber);
	pull_varattnos((Node *) kluster_index_expressions(index), 1, &outline.computed);
	pull_varattnos((Node *) kluster_index_predicate(index), 1, &outline.computed);
	index_close(index, AccessShareLock);
	caller = MemoryContextSwitchTo(cache.context);
	outline.plain = bms_copy(outline.plain);
	outline.computed = bms_copy(outline.computed);
	MemoryContextSwitchTo(caller);
	return memcpy(kluster_add_cached(&cache, &oid), &outline, sizeof(outline));
}

static KlusterIndex *
new_index(const IndexOptInfo *info, const char *name)
{
	KlusterIndex *index = palloc0(sizeof(KlusterIndex));

	index->info = *info;
	/* Also those that the predicate implies, because they can fix the value of a part. */
	index->info.indrestrictinfo = info->rel->baserestrictinfo;
	index->name = name;
	index->parts = info->nkeycolumns;
	index->is_unique = info->unique;
	return index;
}

static bool
is_prefix(Relation table, AttrNumber number, bool is_complete)
{
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(table), number - 1);

	if ((kluster_column_layout(RelationGetRelid(table), number) & ~KLUSTER_WITH_ROOM) != 0 &&
		strncmp(kluster_remote_type(column, 0), "varchar", strlen("varchar")) == 0)
		return true;
	if (column->attlen > 0)
		return false;
	return kluster_has_layer(RelationGetRelid(table), number) ||
		   (!is_complete && kluster_type_bytes(kluster_remote_type(column, 0)) > SHORT_BYTES);
}

static bool
is_comparable(Relation table, AttrNumber number)
{
	Form_pg_attribute column = number == 0 ? NULL : TupleDescAttr(RelationGetDescr(table), number - 1);
	KlusterType type;

	return column != NULL && kluster_type_of(column->atttypid, column->atttypmod, &type) &&
		   kluster_has_equality(&type);
}

/* NULL if the shard has no index that begins with the same columns. */
static KlusterIndex *
native_index(Relation table, Relation relation, const IndexOptInfo *info, bool has_columns)
{
	Form_pg_index form = relation->rd_index;
	bool is_earlier = kluster_is_earlier_index(info->indexoid);
	bool is_complete = is_earlier ? form->indisunique : !has_columns || kluster_has_complete_key(relation);
	KlusterIndex *index;

	/* An earlier unique index of these kinds is on expressions of MySQL. */
	if (form->indisexclusion || !kluster_has_index_at_shard(relation) ||
		(is_earlier && form->indisunique && (info->indpred != NIL || form->indnullsnotdistinct)))
		return NULL;
	index = new_index(info, pstrdup(RelationGetRelationName(relation)));
	index->is_primary = form->indisprimary && kluster_remote_primary_key(table) == info->indexoid;
	if (index->is_primary)
		index->name = "PRIMARY";
	/* It has all rows. */
	index->is_unique = index->info.unique = info->unique && info->indpred == NIL;
	index->info.indpred = NIL;
	for (index->parts = 0; index->parts < Min(info->nkeycolumns, KLUSTER_KEY_PARTS); index->parts++)
	{
		int part = index->parts;

		if (!is_comparable(table, form->indkey.values[part]))
			break;
		if (is_prefix(table, form->indkey.values[part], is_complete))
			index->prefixes = bms_add_member(index->prefixes, part);
		index->is_descending[part] = (relation->rd_indoption[part] & INDOPTION_DESC) != 0;
	}
	return index->parts == 0 ? NULL : index;
}

static List *
indexes_at_shard(Relation table, const IndexOptInfo *info)
{
	Relation relation = index_open(info->indexoid, AccessShareLock);
	List *columns = kluster_index_columns_of(relation);
	KlusterIndex *native = native_index(table, relation, info, columns != NIL);
	List *indexes = native == NULL ? NIL : list_make1(native);
	ListCell *cell;

	foreach(cell, enable_indexscan || enable_bitmapscan ? columns : NIL)
	{
		const KlusterIndexColumn *column = lfirst(cell);
		KlusterIndex *index;

		if (column->kind == KLUSTER_DIGEST || !column->is_current)
			continue;
		index = new_index(info, column->name);
		index->column = column;
		if (native != NULL)
			native->has_sort_key = true;
		for (int i = 0; i < index->parts; i++)
			index->is_descending[i] = column->definition->parts[i].is_descending;
		indexes = lappend(indexes, index);
	}
	index_close(relation, AccessShareLock);
	return indexes;
}

/* The key that the options of a declared table name. Its columns are taken to be in the order of the table. */
static List *
declared_key(Relation table, RelOptInfo *rel)
{
	Bitmapset *columns = kluster_key_columns(RelationGetRelid(table));
	IndexOptInfo *info;
	KlusterIndex *index;

	if (bms_is_empty(columns) || bms_num_members(columns) > KLUSTER_KEY_PARTS)
		return NIL;
	info = new_info(rel, BTREE_AM_OID, bms_num_members(columns));
	for (int i = 0, number = -1; (number = bms_next_member(columns, number)) >= 0; i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(table), number - 1);
		const TypeCacheEntry *type = lookup_type_cache(column->atttypid, TYPECACHE_BTREE_OPFAMILY);

		info->indexkeys[i] = number;
		info->indexcollations[i] = column->attcollation;
		info->opfamily[i] = type->btree_opf;
		info->opcintype[i] = type->btree_opintype;
	}
	index = new_index(info, NULL);
	index->is_unique = true;
	return list_make1(index);
}

static void
link_primary(List *indexes)
{
	ListCell *cell;
	ListCell *other;

	foreach(cell, indexes)
		foreach(other, ((KlusterIndex *) lfirst(cell))->is_primary ? indexes : NIL)
			if (other != cell)
				((KlusterIndex *) lfirst(other))->primary = lfirst(cell);
}

List *
kluster_describe_indexes(PlannerInfo *root, Oid relid, RelOptInfo *rel)
{
	Relation table = table_open(relid, NoLock);
	bool is_managed = kluster_is_managed(relid);
	Bitmapset *used = used_columns(rel, true);
	bool searches_targets = root->query_pathkeys != NIL || rel->joininfo != NIL || rel->has_eclass_joins;
	Bitmapset *searched = used_columns(rel, searches_targets);
	Bitmapset *compared = compared_columns(rel, searches_targets);
	List *readable = NIL;
	List *indexes = is_managed ? NIL : declared_key(table, rel);
	ListCell *cell;

	rel->indexlist = NIL;
	foreach(cell, RelationGetIndexList(table))
	{
		const Outline *outline = outline_of(lfirst_oid(cell));
		bool is_searched = bms_overlap(outline->plain, compared) || bms_overlap(outline->computed, searched);
		Relation index;

		/* The planner also takes statistics of expressions from indexes, and which values are unique. */
		if (!is_searched && !bms_overlap(outline->computed, used) &&
			!(outline->is_unique && bms_overlap(outline->plain, used)))
			continue;
		index = index_open(lfirst_oid(cell), AccessShareLock);
		if (index->rd_index->indisvalid)
		{
			rel->indexlist = lappend(rel->indexlist, describe(rel, index, is_managed));
			if (is_searched && is_managed)
				readable = lappend(readable, llast(rel->indexlist));
		}
		index_close(index, AccessShareLock);
	}
	check_index_predicates(root, rel);
	foreach(cell, readable)
		indexes = list_concat(indexes, indexes_at_shard(table, lfirst(cell)));
	link_primary(indexes);
	table_close(table, NoLock);
	return indexes;
}
