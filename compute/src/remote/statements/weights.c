/*
 * weights.c: gives the manager the weights that UPDATE pg_shard_node has set. It sends them to all compute nodes with the topology.
 */
#include "postgres.h"

#include "fmgr.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/timestamp.h"

#include "remote/statements/metadata.h"
#include "topology/topology.h"

#define WEIGHTS "kluster_ro_weights"

/* In ms; the manager looks for new topologies twice a second. */
#define ARRIVAL_MILLISECONDS 5000

PG_FUNCTION_INFO_V1(kluster_store_weights);

typedef struct Weights
{
	int count;
	const int64 *nodes;
	const int16 *values;
} Weights;

static void
require_known(const Weights *weights)
{
	StringInfoData ids;

	initStringInfo(&ids);
	for (int i = 0; i < weights->count; i++)
		appendStringInfo(&ids, "%s" INT64_FORMAT, i == 0 ? "" : ", ", weights->nodes[i]);
	if (kluster_topology()->metadata_host == NULL || !kluster_metadata_has(WEIGHTS) ||
		kluster_metadata_number(psprintf("SELECT COUNT(*) FROM %s WHERE node_id IN (%s)",
										 kluster_metadata_table(WEIGHTS), ids.data)) != weights->count)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the cluster manager keeps no ro_weight for some of these nodes: %s", ids.data),
				 errhint("Update the manager, and check the nodes with `kluster status`.")));
}

static bool
have_arrived(const Weights *weights)
{
	const KlusterTopology *topology = kluster_topology();

	for (int i = 0; i < weights->count; i++)
		for (int shard = 0; shard < topology->shard_count; shard++)
		{
			const KlusterNode *node = kluster_find_node(&topology->shards[shard], (uint32) weights->nodes[i]);

			if (node != NULL && node->weight != weights->values[i])
				return false;
		}
	return true;
}

/* So that the next statement of the client shows and uses them. */
static void
await_arrival(const Weights *weights)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), ARRIVAL_MILLISECONDS);

	for (uint64 version = kluster_topology_version(); !have_arrived(weights);
		 version = kluster_topology_version())
		if (!kluster_await_topology(version, TimestampDifferenceMilliseconds(GetCurrentTimestamp(), until)))
		{
			ereport(WARNING,
					(errmsg("the weights are stored, but the cluster manager has not sent them yet")));
			return;
		}
}

Datum
kluster_store_weights(PG_FUNCTION_ARGS)
{
	ArrayType *nodes = PG_GETARG_ARRAYTYPE_P(0);
	ArrayType *values = PG_GETARG_ARRAYTYPE_P(1);
	Weights weights = {.count = ArrayGetNItems(ARR_NDIM(nodes), ARR_DIMS(nodes)),
					   .nodes = (const int64 *) ARR_DATA_PTR(nodes),
					   .values = (const int16 *) ARR_DATA_PTR(values)};
	StringInfoData pairs;

	if (!superuser())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE), errmsg("only a superuser may set ro_weight")));
	if (weights.count == 0 || weights.count != ArrayGetNItems(ARR_NDIM(values), ARR_DIMS(values)) ||
		array_contains_nulls(nodes) || array_contains_nulls(values))
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("each node needs one weight")));
	require_known(&weights);
	initStringInfo(&pairs);
	for (int i = 0; i < weights.count; i++)
		appendStringInfo(&pairs, "%s'" INT64_FORMAT "', %d", i == 0 ? "" : ", ", weights.nodes[i],
						 weights.values[i]);
	(void) kluster_metadata_execute(
		psprintf("CALL %s(JSON_OBJECT(%s))", kluster_metadata_table("kluster_set_ro_weights"), pairs.data));
	kluster_wake_manager();
	await_arrival(&weights);
	PG_RETURN_VOID();
}
