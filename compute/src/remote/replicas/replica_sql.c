/*
 * replica_sql.c: the function behind the view kluster.replicas.
 */
#include "postgres.h"

#include "fmgr.h"
#include "funcapi.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "base/compat.h"
#include "remote/replicas/choice.h"

PG_FUNCTION_INFO_V1(kluster_show_replicas);

enum
{
	NODE,
	WEIGHT,
	READS,
	LAG,
	LEFT_OUT,
	COLUMNS
};

static void
measure(const KlusterChoice *choice, const KlusterNode *replica, Datum *values, bool *nulls)
{
	int64 as_of = kluster_freshness(replica->id, choice->version).as_of;
	const char *objection = kluster_objection(choice, replica);
	Interval *lag = palloc0(sizeof(Interval));

	lag->time = Max(choice->now - as_of, 0) / KLUSTER_MILLISECOND * KLUSTER_MILLISECOND;
	values[LAG] = IntervalPGetDatum(lag);
	nulls[LAG] = as_of == 0;
	nulls[LEFT_OUT] = objection == NULL;
	if (objection != NULL)
		values[LEFT_OUT] = CStringGetTextDatum(objection);
}

static void
show_shard(ReturnSetInfo *result, uint32 id, bool measures)
{
	KlusterChoice choice = {0};
	bool is_measured = measures && kluster_begin_choice(&choice, id, 0) && kluster_await_measurement(&choice);
	const KlusterShard *shard = is_measured ? choice.shard : kluster_find_shard(kluster_topology(), id);

	for (int i = 0; shard != NULL && i < shard->node_count; i++)
	{
		const KlusterNode *node = &shard->nodes[i];
		Datum values[COLUMNS] = {[NODE] = Int64GetDatum(node->id),
								 [WEIGHT] = Int16GetDatum(node->weight),
								 [READS] = Int64GetDatum((int64) kluster_reads_of(node->id))};
		bool nulls[COLUMNS] = {[LAG] = true, [LEFT_OUT] = true};

		if (is_measured && !node->primary)
			measure(&choice, node, values, nulls);
		tuplestore_putvalues(result->setResult, result->setDesc, values, nulls);
	}
}

Datum
kluster_show_replicas(PG_FUNCTION_ARGS)
{
	const KlusterTopology *topology = kluster_topology_if_set();
	bool measures = PG_GETARG_BOOL(0);
	List *shards = NIL;
	ListCell *cell;

	InitMaterializedSRF(fcinfo, 0);
	for (int i = 0; topology != NULL && i < topology->shard_count; i++)
	{
		shards = lappend_oid(shards, topology->shards[i].id);
		/* All at once, so that it waits only for one measurement. */
		if (measures && topology->shards[i].node_count > 1)
			(void) kluster_want_freshness(&topology->shards[i], kluster_clock());
	}
	foreach(cell, shards)
		show_shard((ReturnSetInfo *) fcinfo->resultinfo, lfirst_oid(cell), measures);
	return (Datum) 0;
}
