/*
 * analyze.c: gives ANALYZE the rows of tables on shards. PostgreSQL computes the statistics, also those of index expressions.
 */
#include "postgres.h"

#include "catalog/partition.h"
#include "miscadmin.h"
#include "utils/inval.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "read/statistics/analyze.h"
#include "read/deparse.h"
#include "read/statistics/estimate.h"
#include "read/statistics/sample.h"
#include "read/statistics/tally.h"
#include "remote/statements/metadata.h"
#include "table/mirrors.h"
#include "table/table_shape.h"

/* PostgreSQL's cost estimates use this number of rows per page. */
#define ROWS_OF_A_PAGE 100

bool kluster_analyzes_in_background = false;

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

static int
acquire_rows(Relation relation, int level, HeapTuple *rows, int wanted, double *total, double *dead)
{
	int count;
	ListCell *cell;

	if (is_analyzed(RelationGetRelid(relation)) && kluster_is_managed(RelationGetRelid(relation)))
		analyze_at_shard(RelationGetRelid(relation));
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
	*function = acquire_rows;
	*pages =
		1 + (BlockNumber) (kluster_rows_at_shard(kluster_table(RelationGetRelid(relation))) / ROWS_OF_A_PAGE);
	return true;
}
