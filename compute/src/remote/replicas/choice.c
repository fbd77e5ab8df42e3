/*
 * choice.c: spreads sessions over the nodes of a shard.
 *
 * A session keeps its node, so it needs one connection, finds its prepared statements, and sees time go forward. Its place among the
 * weights follows from its number alone. So it returns to a node that has recovered, and sessions need no agreement.
 */
#include "postgres.h"

#include <math.h>

#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"

#include "remote/connections/fence.h"
#include "remote/replicas/choice.h"
#include "remote/replicas/permission.h"

/* How long reads wait for the first measurement. Otherwise a query that runs now and then would never get a replica. */
#define FIRST_MEASUREMENT (500 * KLUSTER_MILLISECOND)
#define PAUSE_MILLISECONDS 5

/* A replica whose last answer is older gets no further statements. */
#define ANSWERED_WITHIN KLUSTER_SECOND

/* A session waits so long on the primary for its replica to get what it needs. Then it looks for another one. */
#define CATCHING_UP KLUSTER_SECOND

/* The multiples of these numbers are spread evenly between two integers, however few of them are taken. */
#define GOLDEN_RATIO 0.6180339887498949
#define ROOT_OF_TWO 0.4142135623730951

bool
kluster_begin_choice(KlusterChoice *choice, uint32 shard, int64 needed)
{
	int64 defined_at = kluster_defined_at();
	int64 written_at = kluster_own_writes_at(shard);

	/* If a newer topology arrives in between, nothing counts as measured. */
	choice->version = kluster_topology_version();
	choice->knows_definitions = kluster_knows_definitions();
	choice->shard = kluster_find_shard(kluster_topology(), shard);
	if (choice->shard == NULL || choice->shard->node_count < 2 || choice->shard->primary == NULL)
		return false;
	choice->now = kluster_clock();
	choice->wanted_since = kluster_want_freshness(choice->shard, choice->now);
	choice->needed = Max(needed, Max(defined_at, written_at));
	return true;
}

static bool
is_being_measured(const KlusterChoice *choice)
{
	for (int i = 0; choice->now - choice->wanted_since < FIRST_MEASUREMENT && i < choice->shard->node_count;
		 i++)
	{
		KlusterFreshness freshness = kluster_freshness(choice->shard->nodes[i].id, choice->version);

		if (!choice->shard->nodes[i].primary &&
			(freshness.state == KLUSTER_UNMEASURED ||
			 (freshness.state == KLUSTER_FOLLOWING && freshness.as_of < choice->wanted_since)))
			return true;
	}
	return false;
}

bool
kluster_await_measurement(KlusterChoice *choice)
{
	uint32 shard = choice->shard->id;

	while (is_being_measured(choice))
	{
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, PAUSE_MILLISECONDS,
						 PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
		if (!kluster_begin_choice(choice, shard, choice->needed))
			return false;
	}
	return true;
}

/* Weights of 0 are equal shares until a node of the shard has a positive one. */
static int
share_of(const KlusterShard *shard, const KlusterNode *node)
{
	if (node->primary && kluster_read_from != KLUSTER_FROM_ANY)
		return 0;
	if (node->weight != 0)
		return Max(node->weight, 0);
	return shard->has_weights ? 0 : 1;
}

/* `lag`: the longest that is accepted. `needed`: as in the choice. */
static const char *
objection_to(const KlusterChoice *choice, const KlusterNode *node, int64 lag, int64 needed)
{
	KlusterFreshness freshness;

	if (node->primary)
		return NULL;
	if (share_of(choice->shard, node) == 0)
		return "its weight gives it no reads";
	freshness = kluster_freshness(node->id, choice->version);
	if (freshness.state == KLUSTER_UNREACHABLE)
		return "it cannot be reached";
	if (freshness.state == KLUSTER_UNMEASURED)
		return "it has not been compared with the primary yet";
	if (freshness.state == KLUSTER_DIVERGED)
		return "it has transactions that the primary lacks";
	if (freshness.state == KLUSTER_SILENT || choice->now - freshness.answered_at > ANSWERED_WITHIN)
		return "it does not answer";
	if (node->id == choice->avoided)
		return "it has just failed a statement of this session";
	if (freshness.as_of == 0)
		return "its lag is not known";
	if (choice->now - freshness.as_of > lag)
		return "its lag is above kluster.max_replica_lag";
	if (freshness.as_of <= needed)
		return freshness.as_of <= kluster_defined_at() ? "it lacks recent DDL"
													   : "it lacks rows that this session must see";
	return choice->knows_definitions ? NULL : "this compute node may lack DDL of the cluster";
}

const char *
kluster_objection(const KlusterChoice *choice, const KlusterNode *node)
{
	return objection_to(choice, node, kluster_max_replica_lag * KLUSTER_MILLISECOND, choice->needed);
}

/*
 * Can the session stay with this node, or go to it? While it has a replica that works, it goes only to one that is well within
 * the limits, so that it does not change back and forth.
 */
static bool
is_candidate(const KlusterChoice *choice, const KlusterNode *node, const KlusterNode *working)
{
	int64 lag = kluster_max_replica_lag * KLUSTER_MILLISECOND;

	if (working != NULL && node != working)
		return objection_to(choice, node, lag / 2, choice->needed) == NULL;
	return objection_to(choice, node, lag, choice->now - choice->needed < CATCHING_UP ? 0 : choice->needed) ==
		   NULL;
}

/* The node at a position between 0 and 1 among the shares; NULL if all are 0. */
static const KlusterNode *
node_at(const KlusterShard *shard, const int *shares, double position)
{
	int total = 0;
	int rest;

	for (int i = 0; i < shard->node_count; i++)
		total += shares[i];
	rest = (int) (position * total);
	for (int i = 0; i < shard->node_count; i++)
		if ((rest -= shares[i]) < 0)
			return &shard->nodes[i];
	return NULL;
}

static double
position_of_session(const KlusterShard *shard, double step)
{
	static uint32 number = 0;
	double whole;

	if (number == 0)
		number = kluster_next_reader();
	return modf(((double) number + shard->id) * step, &whole);
}

const KlusterNode *
kluster_choose_node(const KlusterChoice *choice, uint32 current)
{
	const KlusterShard *shard = choice->shard;
	const KlusterNode *working = kluster_find_node(shard, current);
	int *shares = palloc(sizeof(int) * shard->node_count);
	const KlusterNode *chosen;

	if (working != NULL && (working->primary || !is_candidate(choice, working, NULL)))
		working = NULL;
	for (int i = 0; i < shard->node_count; i++)
		shares[i] = share_of(shard, &shard->nodes[i]);
	chosen = node_at(shard, shares, position_of_session(shard, GOLDEN_RATIO));
	if (chosen != NULL && !is_candidate(choice, chosen, working))
	{
		for (int i = 0; i < shard->node_count; i++)
			if (!is_candidate(choice, &shard->nodes[i], working))
				shares[i] = 0;
		chosen = node_at(shard, shares, position_of_session(shard, ROOT_OF_TWO));
	}
	pfree(shares);
	return chosen != NULL ? chosen : shard->primary;
}
