/*
 * explain_work.c: makes the meters of a query, and prints them.
 */
#include "postgres.h"

#include "tcop/pquery.h"
#include "utils/rel.h"

#include "read/joins/explain_work.h"
#include "read/scan.h"

/*
 * Meters need round trips of their own, so queries that only auto_explain watches get none. EXPLAIN discards the rows, or
 * stores them in a new table. A portal that starts has no receiver either.
 */
static bool
is_explained(const QueryDesc *query)
{
	CommandDest receiver = query->dest->mydest;

	return query->instrument_options != 0 && (receiver == DestNone || receiver == DestIntoRel) &&
		   (ActivePortal == NULL || ActivePortal->status != PORTAL_DEFINED);
}

void
kluster_start_meters(QueryDesc *query)
{
	MemoryContext caller;
	ListCell *cell;

	if (!is_explained(query))
		return;
	caller = MemoryContextSwitchTo(query->estate->es_query_cxt);
	foreach(cell, kluster_scans_of(query->estate))
		((KlusterScan *) lfirst(cell))->meter = kluster_make_meter(InvalidOid);
	foreach(cell, query->estate->es_opened_result_relations)
	{
		Relation table = ((ResultRelInfo *) lfirst(cell))->ri_RelationDesc;

		if (table->rd_rel->relkind == RELKIND_FOREIGN_TABLE)
			(void) kluster_make_meter(RelationGetRelid(table));
	}
	MemoryContextSwitchTo(caller);
}

void
kluster_explain_work(KlusterMeter *meter, ExplainState *explain)
{
	if (meter == NULL || !explain->analyze)
		return;
	kluster_complete_meter(meter);
	if (meter->replica != 0)
		ExplainPropertyUInteger("Replica Node", NULL, meter->replica, explain);
	ExplainPropertyUInteger("Round Trips", NULL, meter->round_trips, explain);
	if (!meter->lacks_rows)
		ExplainPropertyUInteger("Shard Rows Read", NULL, meter->rows_read, explain);
}
