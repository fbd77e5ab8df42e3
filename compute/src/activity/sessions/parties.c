/*
 * parties.c: those who wait or are waited for (see parties.h).
 */
#include "postgres.h"

#include "common/hashfn.h"

#include "activity/sessions/parties.h"

/* The accounts with which jobs and agents use the shards. */
#define MANAGEMENT_USER "kluster_management"
#define AGENT_USER "kluster_agent"

typedef struct Entry
{
	uint64 key; /* a compute node and a pid, or the hash of a text */
	KlusterParty party;
} Entry;

KlusterParties *
kluster_new_parties(KlusterPeers *peers)
{
	KlusterParties *parties = palloc0(sizeof(KlusterParties));
	HASHCTL control = {.keysize = sizeof(uint64), .entrysize = sizeof(Entry), .hcxt = CurrentMemoryContext};

	parties->peers = peers;
	parties->by_key = hash_create("kluster parties", 64, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	return parties;
}

static uint64
process_key(uint32 node, int64 pid)
{
	return ((uint64) node << 32) | (uint32) pid;
}

static KlusterParty *
enter(KlusterParties *parties, uint64 key, KlusterParty party)
{
	bool found;
	Entry *entry = hash_search(parties->by_key, &key, HASH_ENTER, &found);

	if (found)
		return &entry->party;
	entry->party = party;
	entry->party.index = list_length(parties->all);
	if (party.process == NULL)
		entry->party.process = palloc0(sizeof(KlusterProcess));
	parties->all = lappend(parties->all, &entry->party);
	return &entry->party;
}

static KlusterParty *
find(KlusterParties *parties, uint32 node, int64 pid)
{
	uint64 key = process_key(node, pid);
	Entry *entry = hash_search(parties->by_key, &key, HASH_FIND, NULL);

	return entry == NULL ? NULL : &entry->party;
}

void
kluster_add_report(KlusterParties *parties, KlusterPeer *peer, const KlusterReport *report)
{
	ListCell *cell;

	peer->name = report->name;
	parties->reported = lappend(parties->reported, peer);
	foreach(cell, report->processes)
	{
		KlusterProcess *process = lfirst(cell);

		(void) enter(parties, process_key(peer->id, process->pid),
					 (KlusterParty){.kind = process->worker == NULL ? KLUSTER_SESSION : KLUSTER_WORKER,
									.detail = process->worker,
									.peer = peer,
									.pid = (int) process->pid,
									.process = process});
	}
}

KlusterParty *
kluster_other_party(KlusterParties *parties, const char *kind, const char *detail)
{
	return enter(parties, hash_bytes_extended((const unsigned char *) detail, (int) strlen(detail), 0),
				 (KlusterParty){.kind = kind, .detail = detail});
}

static const char *
node_name(const KlusterParties *parties, uint32 node)
{
	const KlusterPeer *peer = kluster_peer_with_id(parties->peers, node);

	return peer != NULL ? peer->name : psprintf("%u", node);
}

static KlusterParty *
on_node(KlusterParties *parties, uint32 node, const char *kind, const char *detail)
{
	KlusterParty *party = kluster_other_party(parties, kind, detail);

	party->peer = kluster_peer_with_id(parties->peers, node);
	return party;
}

/* It gets no number, because its pid may belong to another session by now. */
static KlusterParty *
lost_session(KlusterParties *parties, uint32 node, int pid)
{
	return on_node(parties, node, KLUSTER_LOST_SESSION,
				   psprintf("process %d of compute node %s has ended, and its locks are not released yet",
							pid, node_name(parties, node)));
}

/* A process whose compute node has not reported it. */
static KlusterParty *
absent_process(KlusterParties *parties, uint32 node, int pid)
{
	const KlusterPeer *peer = kluster_peer_with_id(parties->peers, node);

	if (peer == NULL || list_member_ptr(parties->reported, peer))
		return lost_session(parties, node, pid);
	return enter(parties, process_key(node, pid),
				 (KlusterParty){.kind = KLUSTER_SESSION,
								.detail = "its compute node is missing",
								.peer = peer,
								.pid = pid});
}

KlusterParty *
kluster_process_party(KlusterParties *parties, uint32 node, int pid)
{
	KlusterParty *party = find(parties, node, pid);
	const KlusterProcess *process = party == NULL ? NULL : party->process;

	if (pid == 0)
		return on_node(parties, node, KLUSTER_PREPARED_TRANSACTION,
					   psprintf("see pg_prepared_xacts on compute node %s", node_name(parties, node)));
	if (party == NULL)
		return absent_process(parties, node, pid);
	if (process->owner_pid == 0)
		return party;
	party = find(parties, (uint32) process->owner_node, process->owner_pid);
	return party != NULL ? party
						 : absent_process(parties, (uint32) process->owner_node, (int) process->owner_pid);
}

KlusterParty *
kluster_prepared_party(KlusterParties *parties, const char *shard, const char *name)
{
	ListCell *cell;

	foreach(cell, parties->all)
	{
		KlusterParty *party = lfirst(cell);

		if (party->process->transaction != NULL && strcmp(party->process->transaction, name) == 0)
			return party;
	}
	return kluster_other_party(parties, KLUSTER_PREPARED_TRANSACTION,
							   psprintf("XA transaction '%s' on %s", name, shard));
}

static KlusterParty *
connection_party(KlusterParties *parties, const KlusterShardLocks *shard, const KlusterShardClient *client)
{
	bool is_job = client->user != NULL &&
				  (strcmp(client->user, MANAGEMENT_USER) == 0 || strcmp(client->user, AGENT_USER) == 0);
	char *detail = psprintf("connection %s to %s", client->connection, shard->name);
	KlusterParty *party =
		client->node != 0
			? on_node(parties, client->node, KLUSTER_UNKNOWN,
					  psprintf("%s, of a compute node with an earlier version of the extension", detail))
			: kluster_other_party(parties, is_job ? KLUSTER_JOB : KLUSTER_MYSQL_CLIENT, detail);

	party->process->role = unconstify(char *, client->user);
	party->process->client = unconstify(char *, client->host);
	return party;
}

KlusterParty *
kluster_client_party(KlusterParties *parties, const KlusterShardLocks *shard,
					 const KlusterShardClient *client)
{
	if (client->pid != 0)
	{
		const KlusterParty *reported = find(parties, client->node, client->pid);

		if (reported != NULL && reported->process->pid != 0 && reported->process->mark != client->mark)
			return lost_session(parties, client->node, client->pid);
		return kluster_process_party(parties, client->node, client->pid);
	}
	if (client->connection != NULL)
		return connection_party(parties, shard, client);
	if (client->transaction != NULL)
		return kluster_prepared_party(parties, shard->name, client->transaction);
	return kluster_other_party(parties, client->is_prepared ? KLUSTER_PREPARED_TRANSACTION : KLUSTER_UNKNOWN,
							   psprintf(client->is_prepared
											? "one of those that XA RECOVER lists on %s"
											: "a connection to %s that performance_schema does not show",
										shard->name));
}

void
kluster_add_party_wait(KlusterParty *waiter, KlusterParty *holder, KlusterWait wait)
{
	if (holder == waiter)
		holder = NULL;
	if (waiter->wait.what == NULL || (waiter->blockers == NIL && holder != NULL))
		waiter->wait = wait;
	if (holder != NULL)
		waiter->blockers = lappend(waiter->blockers, holder);
}

static int
compare_parties(const ListCell *one, const ListCell *other)
{
	return ((KlusterParty *) lfirst(one))->index - ((KlusterParty *) lfirst(other))->index;
}

void
kluster_finish_parties(KlusterParties *parties)
{
	ListCell *cell;
	ListCell *blocker;

	foreach(cell, parties->all)
	{
		KlusterParty *party = lfirst(cell);
		List *distinct = NIL;

		list_sort(party->blockers, compare_parties);
		foreach(blocker, party->blockers)
			if (distinct == NIL || llast(distinct) != lfirst(blocker))
				distinct = lappend(distinct, lfirst(blocker));
		party->blockers = distinct;
	}
}

int
kluster_party_number(const KlusterParty *party)
{
	return party->pid == 0 ? 0 : kluster_session_number(party->peer, party->pid);
}
