/*
 * index_share.c: which part of the file of a table belongs to each of its indexes (see index_share.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "optimizer/plancat.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "read/sizes/index_share.h"
#include "read/sizes/shard_files.h"

/* In bytes, as InnoDB has them. */
#define PAGE_SIZE_AT_SHARD 16384
#define ROW_OVERHEAD 20
#define ENTRY_OVERHEAD 6
#define ROW_ID_WIDTH 8

/* The proportions of a table with fewer pages say nothing. */
#define FEWEST_PAGES 16

/* A secondary index of MySQL. An index of PostgreSQL can have several, or none. */
typedef struct Tree
{
	Oid index; /* InvalidOid: KLUSTER_KEY_LOCK, which counts for the table */
	int64 pages;
	int width; /* of an entry, without the primary key */
} Tree;

static int
width_of(Relation index)
{
	int width = ENTRY_OVERHEAD;

	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		Form_pg_attribute part = TupleDescAttr(RelationGetDescr(index), i);
		AttrNumber column = index->rd_index->indkey.values[i];
		int sampled = column > 0 ? get_attavgwidth(index->rd_index->indrelid, column) : 0;

		width += sampled > 0 ? sampled : get_typavgwidth(part->atttypid, part->atttypmod);
	}
	return width;
}

static List *
add_trees(List *trees, Relation index, bool is_primary, const KlusterTableShape *place, uint32 shard)
{
	List *names = NIL;
	ListCell *cell;

	if (!is_primary && kluster_has_index_at_shard(index))
		names = list_make1(RelationGetRelationName(index));
	foreach(cell, kluster_index_columns_of(index))
		names = lappend(names, ((KlusterIndexColumn *) lfirst(cell))->name);
	foreach(cell, names)
	{
		Tree *tree = palloc(sizeof(Tree));

		*tree = (Tree){.index = RelationGetRelid(index),
					   .pages = kluster_index_pages(shard, place, lfirst(cell)),
					   .width = width_of(index)};
		trees = lappend(trees, tree);
	}
	return trees;
}

/* Each tree has a page of its own, and shares the others. So the rows always keep some. */
static int64
pages_of_trees(const List *trees, Oid index, int64 file_pages, int64 row_pages, int row_width, int key_width)
{
	bool is_counted = row_pages >= FEWEST_PAGES;
	int64 shared = Max(file_pages - list_length(trees) - 1, 0);
	double whole;
	int64 pages = 0;
	const ListCell *cell;

	foreach(cell, trees)
		is_counted = is_counted && ((const Tree *) lfirst(cell))->pages != KLUSTER_NO_SIZE;
	whole = is_counted ? row_pages : row_width;
	foreach(cell, trees)
	{
		const Tree *tree = lfirst(cell);

		whole += is_counted ? tree->pages : tree->width + key_width;
	}
	foreach(cell, trees)
	{
		const Tree *tree = lfirst(cell);

		if (OidIsValid(index) ? tree->index == index : OidIsValid(tree->index))
			pages += 1 + (int64) (shared * ((is_counted ? tree->pages : tree->width + key_width) / whole));
	}
	return pages;
}

int64
kluster_index_share(Relation table, const KlusterTableShape *place, uint32 shard, int64 file_size, Oid index)
{
	Oid primary = kluster_remote_primary_key(table);
	int64 file_pages = file_size / PAGE_SIZE_AT_SHARD;
	int key_width = ROW_ID_WIDTH;
	int row_width = ROW_OVERHEAD + get_rel_data_width(table, NULL);
	Tree key_lock = {.width = ENTRY_OVERHEAD + sizeof(int64)};
	List *trees = NIL;
	int64 row_pages;
	int64 pages;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(table))
	{
		Relation each = index_open(lfirst_oid(cell), AccessShareLock);

		if (lfirst_oid(cell) == primary)
			key_width = width_of(each);
		trees = add_trees(trees, each, lfirst_oid(cell) == primary, place, shard);
		index_close(each, AccessShareLock);
	}
	if (trees != NIL && place->stamps == KLUSTER_INDEXED_STAMPS)
	{
		key_lock.pages = kluster_index_pages(shard, place, KLUSTER_KEY_LOCK);
		trees = lappend(trees, &key_lock);
	}
	row_pages = trees == NIL ? KLUSTER_NO_SIZE : kluster_index_pages(shard, place, "PRIMARY");
	pages = pages_of_trees(trees, index, file_pages, row_pages, row_width, key_width);
	/* The leaves of the primary key are the rows. Its other pages have an entry for each leaf. */
	if (OidIsValid(primary) && (!OidIsValid(index) || index == primary))
	{
		int64 leaves =
			file_pages - pages_of_trees(trees, InvalidOid, file_pages, row_pages, row_width, key_width);

		pages += 1 + leaves * Min(key_width, PAGE_SIZE_AT_SHARD / 8) / PAGE_SIZE_AT_SHARD;
	}
	return Min(pages, file_pages) * PAGE_SIZE_AT_SHARD;
}
