/*
 * analyze.c: gives ANALYZE the rows of tables on shards. PostgreSQL computes the statistics, also those of index expressions.
 */
#include "postgres.h"

#include <math.h>

#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "utils/inval.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "read/statistics/analyze.h"
#include "read/deparse.h"
#include "read/statistics/estimate.h"
#include "read/statistics/queries.h"
#include "read/statistics/sample.h"
#include "read/statistics/tally.h"
#include "remote/statements/metadata.h"
#include "table/mirrors.h"
#include "table/table_shape.h"

/* PostgreSQL's cost estimates use this number of rows per page. */
#define ROWS_OF_A_PAGE 100

bool kluster_analyzes_in_background = false;

/* The partitions of the table that is being analyzed. PostgreSQL asks for the sizes of all, and then for their rows, in one memory context. */
typedef struct Parts
{
	List *samples; /* KlusterPartSamples */
	bool are_sampled;
	MemoryContextCallback forget;
} Parts;

static Parts *parts = NULL;

/* PostgreSQL also takes rows of a partition for the tables above it. Only the lock tells which table gets statistics. */
static bool
is_analyzed(Oid relid)
{
	LOCKTAG tag;

	SET_LOCKTAG_RELATION(tag, MyDatabaseId, relid);
	return kluster_holds_tag(&tag, ShareUpdateExclusiveLock);
}

/*
 * MySQL chooses indexes by statistics of its own. InnoDB may have computed them at the begin of a load, and waits ten seconds before
 * it does so again. The statement commits, so it runs outside of the transaction.
 */
static void
analyze_at_shard(Oid relid)
{
	const KlusterTable *table = kluster_table(relid);
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "ANALYZE LOCAL TABLE ");
	kluster_append_table(&sql, table);
	(void) kluster_rows(kluster_ddl_connection(kluster_reading_shard(table->shard)), sql.data);
}

static void
note_if_analyzed(Oid relid, double rows)
{
	if (kluster_analyzes_in_background || !is_analyzed(relid))
		return;
	kluster_count_analysis(relid, rows);
	/* PostgreSQL makes cached plans again only if the number of rows has changed. */
	CacheInvalidateRelcacheByRelid(relid);
}

static BlockNumber
pages_for(double rows)
{
	return 1 + (BlockNumber) (rows / ROWS_OF_A_PAGE);
}

static void
forget_parts(void *of)
{
	if (parts == of)
		parts = NULL;
}

static void
estimate_on(uint32 shard, const List *samples)
{
	KlusterQueries queries = {.shard = shard, .columns = "1", .source = ""};
	List *asked = NIL;
	const double *rows;
	const ListCell *cell;

	foreach(cell, samples)
	{
		const KlusterTable *table = kluster_table(((KlusterPartSample *) lfirst(cell))->relid);
		StringInfoData name;

		if (kluster_reading_shard(table->shard) != shard)
			continue;
		initStringInfo(&name);
		kluster_append_table(&name, table);
		queries.endings = lappend(queries.endings, name.data);
		asked = lappend(asked, lfirst(cell));
	}
	rows = kluster_estimate_queries(&queries);
	foreach(cell, asked)
		((KlusterPartSample *) lfirst(cell))->total = rows[foreach_current_index(cell)];
}

static void
begin_parts(Oid table)
{
	Parts *begun = palloc0(sizeof(Parts));
	List *shards = NIL;
	ListCell *cell;

	foreach(cell, find_all_inheritors(table, AccessShareLock, NULL))
		if (kluster_is_managed(lfirst_oid(cell)))
		{
			begun->samples = lappend(begun->samples, palloc0(sizeof(KlusterPartSample)));
			((KlusterPartSample *) llast(begun->samples))->relid = lfirst_oid(cell);
			shards =
				list_append_unique_oid(shards, kluster_reading_shard(kluster_table(lfirst_oid(cell))->shard));
		}
	foreach(cell, shards)
		estimate_on(lfirst_oid(cell), begun->samples);
	begun->forget = (MemoryContextCallback){forget_parts, begun};
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &begun->forget);
	parts = begun;
}

static KlusterPartSample *
known_part(Oid relid)
{
	ListCell *cell;

	foreach(cell, parts == NULL ? NIL : parts->samples)
		if (((KlusterPartSample *) lfirst(cell))->relid == relid)
			return lfirst(cell);
	return NULL;
}

/* NULL unless its rows are taken for a table above it. */
static KlusterPartSample *
find_part(Relation relation)
{
	Oid relid = RelationGetRelid(relation);
	ListCell *cell;

	if (!relation->rd_rel->relispartition || is_analyzed(relid) || !kluster_is_managed(relid))
		return NULL;
	foreach(cell, known_part(relid) == NULL ? get_partition_ancestors(relid) : NIL)
		if (is_analyzed(lfirst_oid(cell)))
		{
			begin_parts(lfirst_oid(cell));
			break;
		}
	return known_part(relid);
}

/* PostgreSQL divides the wanted rows by the pages, so the first partition tells the shares of all. Returns -1 if it has no sample. */
static int
take_part(KlusterPartSample *part, HeapTuple *rows, int wanted, double *total)
{
	double per_page = (double) wanted / pages_for(part->total);
	int count;
	ListCell *cell;

	foreach(cell, parts->are_sampled ? NIL : parts->samples)
		((KlusterPartSample *) lfirst(cell))->wanted =
			(int) ceil(per_page * pages_for(((KlusterPartSample *) lfirst(cell))->total));
	if (!parts->are_sampled)
		kluster_sample_together(parts->samples);
	parts->are_sampled = true;
	if (part->rows == NULL)
		return -1;
	count = Min(part->count, wanted);
	for (int i = 0; i < count; i++)
		rows[i] = part->rows[(int64) i * part->count / count];
	part->rows = NULL;
	*total = part->total;
	return count;
}

static int
acquire_rows(Relation relation, int level, HeapTuple *rows, int wanted, double *total, double *dead)
{
	KlusterPartSample *part = known_part(RelationGetRelid(relation));
	int count = part == NULL ? -1 : take_part(part, rows, wanted, total);
	ListCell *cell;

	if (is_analyzed(RelationGetRelid(relation)) && kluster_is_managed(RelationGetRelid(relation)))
		analyze_at_shard(RelationGetRelid(relation));
	if (count < 0)
		count = kluster_sample(relation, rows, wanted, total);
	*dead = 0;
	note_if_analyzed(RelationGetRelid(relation), *total);
	foreach(cell,
			relation->rd_rel->relispartition ? get_partition_ancestors(RelationGetRelid(relation)) : NIL)
		note_if_analyzed(lfirst_oid(cell), -1);
	ereport(level, (errmsg("\"%s\": %.0f rows on the shard, %d rows in the sample",
						   RelationGetRelationName(relation), *total, count)));
	return count;
}

bool
kluster_analyze(Relation relation, AcquireSampleRowsFunc *function, BlockNumber *pages)
{
	const KlusterPartSample *part = find_part(relation);

	*function = acquire_rows;
	*pages = pages_for(part != NULL ? part->total
									: kluster_rows_at_shard(kluster_table(RelationGetRelid(relation))));
	return true;
}
