/* reference_ahead.c: probes the coming changes of logs. */
#include "postgres.h"

#include "constraints/reference_ahead.h"

/* A longer statement rather goes on while the shard stores its rows. */
#define MOST_RIDING_CHANGES 100

static bool
needs_probe(const KlusterKeyLog *log)
{
	return log->taken < log->count && log->taken >= Max(log->asked, log->cleared) &&
		   (log->reference->at_referenced || !kluster_is_deferred_key(log->reference->key));
}

/* Up to change number `end`. Returns whether the probe has them all. */
static bool
add_changes(KlusterProbe *probe, KlusterKeyLog *log, uint64 end)
{
	bool has_all = true;

	kluster_look_ahead(log, true);
	for (uint64 at = log->taken; at < end; at++)
	{
		KlusterKeyChange change = kluster_next_change(log);

		has_all &= kluster_add_to_probe(probe, log->reference, &change.key);
	}
	kluster_look_ahead(log, false);
	return has_all;
}

void
kluster_probe_ahead(KlusterKeyLog *log)
{
	KlusterProbe *probe;
	ListCell *cell;

	if (!needs_probe(log))
		return;
	probe = kluster_begin_probe();
	foreach(cell, log->statement->logs)
	{
		KlusterKeyLog *other = lfirst(cell);

		if (other->reference->at_referenced != log->reference->at_referenced || !needs_probe(other))
			continue;
		other->asked = Min(other->count, other->taken + KLUSTER_MOST_VALUES);
		if (add_changes(probe, other, other->asked))
			other->awaited = Max(other->awaited, other->asked);
	}
	kluster_run_probe(probe);
}

/* Changes at the other end, or of another part or action of the statement, may not be on their shards yet. */
static bool
may_ride(const KlusterKeyLog *log)
{
	const KlusterKeyLogs *statement = log->statement;
	const PlannedStmt *planned = statement->estate->es_plannedstmt;

	return !log->has_ridden && log->count <= MOST_RIDING_CHANGES && needs_probe(log) &&
		   !statement->has_changes[!log->reference->at_referenced] &&
		   (planned == NULL || (!planned->hasModifyingCTE && planned->commandType != CMD_MERGE));
}

KlusterRider *
kluster_begin_rider(const List *logs, uint32 shard)
{
	KlusterRider rider = {NULL};
	const ListCell *cell;

	foreach(cell, logs)
	{
		KlusterKeyLog *log = lfirst(cell);

		/* The running action of such a log has its values in the slot. */
		if (log->taken > 0 || !may_ride(log))
			continue;
		if (rider.probe == NULL)
			rider.probe = kluster_begin_probe();
		log->has_ridden = true;
		if (add_changes(rider.probe, log, log->count))
			rider.logs = lappend(rider.logs, log);
	}
	if (rider.probe == NULL)
		return NULL;
	rider.sql = kluster_probe_text(rider.probe, shard);
	if (rider.sql != NULL)
		return memcpy(palloc(sizeof(rider)), &rider, sizeof(rider));
	kluster_end_probe(rider.probe);
	return NULL;
}

void
kluster_end_rider(KlusterRider *rider, KlusterConnection *connection)
{
	ListCell *cell;

	foreach(cell, kluster_take_probe_answer(rider->probe, connection) ? rider->logs : NIL)
	{
		KlusterKeyLog *log = lfirst(cell);

		log->asked = log->awaited = log->count;
	}
}
