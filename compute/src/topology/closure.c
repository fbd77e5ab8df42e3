/*
 * closure.c: what a closed cluster refuses (see closure.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "fmgr.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/shmem.h"
#include "utils/builtins.h"

#include "base/shared_memory.h"
#include "topology/closure.h"

PG_FUNCTION_INFO_V1(kluster_show_closure);

/* Transactions that have found the cluster open at their commit, and have not ended. */
static pg_atomic_uint32 *commits = NULL;

static bool has_written = false;
static bool is_counted = false;

static void
begin(void)
{
	bool found;

	commits = ShmemInitStruct("kluster open commits", sizeof(pg_atomic_uint32), &found);
	if (!found)
		pg_atomic_init_u32(commits, 0);
}

void
kluster_closure_init(void)
{
	kluster_share(sizeof(pg_atomic_uint32), NULL, begin);
}

/* NULL if the cluster is open. */
static const KlusterTopology *
closed_topology(void)
{
	const KlusterTopology *topology = IsUnderPostmaster ? kluster_topology_if_set() : NULL;

	return topology != NULL && topology->refuses != KLUSTER_OPEN ? topology : NULL;
}

bool
kluster_is_closed(void)
{
	return closed_topology() != NULL;
}

void
kluster_require_open(const char *command)
{
	const KlusterTopology *closed = closed_topology();

	if (unlikely(closed != NULL))
		ereport(ERROR,
				(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				 errmsg("cannot execute %s: %s", command, closed->reason), errhint("%s", closed->hint)));
	has_written = true;
}

void
kluster_require_readable(void)
{
	const KlusterTopology *closed;

	if (likely(kluster_published_refusal() != KLUSTER_NO_QUERIES))
		return;
	closed = closed_topology();
	if (closed != NULL && closed->refuses == KLUSTER_NO_QUERIES)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("cannot read tables: %s", closed->reason), errhint("%s", closed->hint)));
}

void
kluster_begin_open_commit(void)
{
	if (!has_written || is_counted)
		return;
	/* This is a full memory barrier. */
	(void) pg_atomic_fetch_add_u32(commits, 1);
	is_counted = true;
	kluster_require_open("COMMIT");
}

void
kluster_end_open_commit(void)
{
	if (is_counted)
		(void) pg_atomic_fetch_sub_u32(commits, 1);
	has_written = is_counted = false;
}

/* These run outside of transactions too, so they must not read the topology. */
const char *
kluster_show_hot_standby(void)
{
	return RecoveryInProgress() || kluster_published_refusal() != KLUSTER_OPEN ? "on" : "off";
}

const char *
kluster_show_read_only(void)
{
	return XactReadOnly || kluster_published_refusal() != KLUSTER_OPEN ? "on" : "off";
}

Datum
kluster_show_closure(PG_FUNCTION_ARGS)
{
	const KlusterTopology *closed = closed_topology();
	Datum values[3] = {0};
	bool nulls[3] = {closed == NULL, closed == NULL, false};
	TupleDesc columns;

	if (get_call_result_type(fcinfo, NULL, &columns) != TYPEFUNC_COMPOSITE)
		elog(ERROR, "kluster.closure() must return a row");
	if (closed != NULL)
	{
		values[0] = CStringGetTextDatum(closed->refuses == KLUSTER_NO_QUERIES ? "queries" : "writes");
		values[1] = CStringGetTextDatum(closed->reason);
	}
	pg_memory_barrier();
	values[2] = Int32GetDatum((int32) pg_atomic_read_u32(commits));
	PG_RETURN_DATUM(HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(columns), values, nulls)));
}
