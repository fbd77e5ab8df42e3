/*
 * async.c: reads partitions on several shards in parallel.
 *
 * Partitions on the same shard share its connection, so they take turns: a request waits until the other
 * request of the same Append has ended. Results of other statements on the connection are stored locally.
 */
#include "postgres.h"

#include "executor/execAsync.h"
#include "executor/executor.h"
#include "storage/latch.h"
#include "utils/timeout.h"

#include "read/async.h"
#include "read/partitions/spread.h"
#include "read/relation.h"
#include "remote/connections/state.h"
#include "read/scan.h"
#include "table/mirrors.h"

/* Only for the parts of a table. Applications count on the order of the branches of UNION ALL, as for "this row, or else a default". */
bool
kluster_is_async_capable(ForeignPath *path)
{
	RelOptInfo *rel = path->path.parent;

	/* Each scan would compute a row before its turn. */
	if (kluster_rel(rel)->has_effects)
		return false;

	/* A single unit has no Append of its own. */
	if (kluster_rel(rel)->unit != NULL)
		return kluster_units_of(kluster_rel(kluster_rel(rel)->whole)) > 1;
	return IS_OTHER_REL(rel) && !kluster_rel(rel)->is_in_union;
}

static KlusterScan *
scan_of(AsyncRequest *request)
{
	return ((ForeignScanState *) request->requestee)->fdw_state;
}

/* The scans of an Append on one shard. */
typedef struct KlusterTurn
{
	uint32 shard;
	const KlusterScan *reader; /* the last one that has started; NULL: none has */
} KlusterTurn;

static KlusterTurn *
turn_on(List **turns, uint32 shard)
{
	ListCell *cell;

	foreach(cell, *turns)
		if (((KlusterTurn *) lfirst(cell))->shard == shard)
			return lfirst(cell);
	*turns = lappend(*turns, palloc0(sizeof(KlusterTurn)));
	((KlusterTurn *) llast(*turns))->shard = shard;
	return llast(*turns);
}

static void
make_turns(AsyncRequest *request)
{
	AppendState *append = (AppendState *) request->requestor;
	MemoryContext caller = MemoryContextSwitchTo(append->ps.state->es_query_cxt);
	List *turns = NIL;

	for (int i = 0; i < append->as_nplans; i++)
	{
		KlusterScan *scan = kluster_scan_in(append->appendplans[i]);

		if (scan != NULL)
			scan->turn = turn_on(&turns, kluster_reading_shard(scan->shard));
	}
	MemoryContextSwitchTo(caller);
}

/* Is the connection used by another request of the same Append? Otherwise it is this request's turn. */
static bool
has_to_wait(AsyncRequest *request)
{
	KlusterScan *own = scan_of(request);
	const KlusterScan *reader;

	if (own->result != NULL || own->done)
		return false;
	if (own->turn == NULL)
		make_turns(request);
	reader = own->turn->reader;
	/* Its rows are those of the loop before. PostgreSQL would restart it only when it is asked again, which may be never. */
	if (reader != NULL && reader != own && reader->node->ss.ps.chgParam != NULL)
		ExecReScan(&reader->node->ss.ps);
	if (reader != NULL && reader->result != NULL && !reader->done &&
		kluster_result_socket(reader->result) != PGINVALID_SOCKET)
		return true;
	own->turn->reader = own;
	return false;
}

/*
 * For a request that has to wait. Before a rescan, an Append waits for all pending requests and discards their rows. It forgets those
 * that have returned a row, so the reader would never end.
 */
static bool
is_discarded(AsyncRequest *request)
{
	AppendState *append = (AppendState *) request->requestor;
	const PlanState *reader = &scan_of(request)->turn->reader->node->ss.ps;

	for (int i = 0; append->as_syncdone && i < append->as_nplans; i++)
		if (append->appendplans[i] == reader)
			return append->as_asyncrequests[i]->request_complete && !bms_is_member(i, append->as_needrequest);
	return false;
}

/* Returns the next row, or marks the request as pending. */
static void
produce(AsyncRequest *request)
{
	ForeignScanState *node = (ForeignScanState *) request->requestee;
	TupleTableSlot *slot;

	scan_of(request)->later = false;
	slot = node->ss.ps.ExecProcNodeReal(&node->ss.ps);
	if (!TupIsNull(slot))
		ExecAsyncRequestDone(request, slot);
	else if (scan_of(request)->later)
		ExecAsyncRequestPending(request);
	else
		ExecAsyncRequestDone(request, NULL);
}

void
kluster_async_request(AsyncRequest *request)
{
	if (has_to_wait(request))
		ExecAsyncRequestPending(request);
	else
		produce(request);
}

static void
do_nothing(void)
{
}

/*
 * Wakes the executor regularly. It waits without a timeout, but every timeout sets the latch, and then it
 * asks again what to wait for. This also replaces a wake-up that other code has consumed.
 */
static void
look_again_soon(void)
{
	static TimeoutId look = MAX_TIMEOUTS;

	if (look == MAX_TIMEOUTS)
		look = RegisterTimeout(USER_TIMEOUT, do_nothing);
	if (!get_timeout_active(look))
		enable_timeout_after(look, KLUSTER_LOOK_MILLISECONDS);
}

void
kluster_async_configure_wait(AsyncRequest *request)
{
	AppendState *append = (AppendState *) request->requestor;
	KlusterScan *scan = scan_of(request);

	if (has_to_wait(request))
	{
		if (!is_discarded(request))
			return;
		request->callback_pending = false;
		ExecAsyncRequestDone(request, NULL);
		ExecAsyncResponse(request);
		SetLatch(MyLatch);
		return;
	}
	if (scan->result != NULL)
		kluster_check_source(scan->result);
	/* A change of rows starts all scans (kluster_start_scans), also those whose requests are pending. */
	if (scan->result == NULL || !kluster_result_waits(scan->result))
	{
		request->callback_pending = false;
		produce(request);

		/*
		 * The executor must not wait now, but first ask again what to wait for. There may be a row already,
		 * and functions in its conditions may have read the answer that another request is waiting for.
		 * That request may have put the same socket into the set already.
		 */
		SetLatch(MyLatch);
		if (!request->callback_pending)
			ExecAsyncResponse(request);
		return;
	}
	look_again_soon();
	AddWaitEventToSet(append->as_eventset, WL_SOCKET_READABLE, kluster_result_socket(scan->result), NULL,
					  request);
}

void
kluster_async_notify(AsyncRequest *request)
{
	produce(request);
}
