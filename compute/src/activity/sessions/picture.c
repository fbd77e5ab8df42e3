/*
 * picture.c: joins the waits of shards, compute nodes and the metadata server (see picture.h).
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "activity/sessions/picture.h"
#include "activity/sessions/relation_names.h"
#include "base/quote.h"
#include "base/wait_note.h"
#include "cluster/advisory/advisory_store.h"
#include "cluster/lease/exchange.h"
#include "remote/connections/fence.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

/* The warning about a part of the cluster that has not answered. */
#define ERRCODE_MISSING_PART MAKE_SQLSTATE('0', '1', 'K', '0', '1')

#define METADATA_SERVER "metadata server"

typedef struct Picture
{
	KlusterParties *parties;
	List *shards;
	TimestampTz shards_read_at;
	bool may_ask; /* the metadata server */

	/* What the metadata server has said. */
	bool has_claims;
	KlusterParty *definer; /* has the definitions lock; NULL: nobody */
	bool knows_definer;
} Picture;

static const KlusterShardLocks *
shard_with_id(const Picture *picture, int64 id)
{
	ListCell *cell;

	foreach(cell, picture->shards)
		if (((KlusterShardLocks *) lfirst(cell))->id == id)
			return lfirst(cell);
	return NULL;
}

static List *
ask_metadata(const Picture *picture, char *sql)
{
	return picture->may_ask
			   ? kluster_inquire_of(picture->parties->peers->metadata, list_make1(sql), kluster_inquiry_end())
			   : NIL;
}

static char *
table_of(const KlusterParty *waiter, const KlusterShardWait *wait)
{
	return wait->table == NULL
			   ? NULL
			   : kluster_name_of_shard_table(waiter->process->database, wait->database, wait->table);
}

static void
add_shard_wait(Picture *picture, const KlusterShardLocks *shard, const KlusterShardWait *wait)
{
	KlusterParty *waiter = kluster_client_party(picture->parties, shard, wait->waiter);
	const KlusterProcess *process = waiter->process;
	/* The shard counts whole seconds. */
	TimestampTz since = picture->shards_read_at - wait->waiter->seconds * USECS_PER_SEC;

	/* The reports are newer than the locks. */
	if (process->state != NULL && strncmp(process->state, "idle", strlen("idle")) == 0)
		return;
	if (process->query_start > since - USECS_PER_SEC)
		since = process->query_start;
	kluster_add_party_wait(waiter,
						   wait->holder == NULL ? NULL
												: kluster_client_party(picture->parties, shard, wait->holder),
						   (KlusterWait){wait->waits_for, shard->name, table_of(waiter, wait), since});
}

static void
add_lock_wait(Picture *picture, const KlusterPeer *peer, const KlusterProcess *process)
{
	KlusterParty *waiter = kluster_process_party(picture->parties, peer->id, (int) process->pid);
	KlusterWait wait = {process->waits_for, peer->name, process->wait_object, process->wait_start};
	ListCell *cell;

	kluster_add_party_wait(waiter, NULL, wait);
	foreach(cell, process->blockers)
		kluster_add_party_wait(waiter, kluster_process_party(picture->parties, peer->id, lfirst_int(cell)),
							   wait);
}

/* The waits for advisory locks between all compute nodes. */
static void
add_claims(Picture *picture)
{
	char *table = kluster_metadata_table("kluster_advisory_locks");
	ListCell *cell;

	if (picture->has_claims)
		return;
	picture->has_claims = true;
	foreach(cell,
			ask_metadata(picture,
						 psprintf("SELECT w.comp_id, w.pid, o.comp_id, o.pid, class_id, object_id, key_form"
								  " FROM %s w JOIN %s o USING (cluster_id, " KLUSTER_LOCK_KEY ")"
								  " WHERE cluster_id = %u AND NOT w.is_granted AND " KLUSTER_BLOCKS,
								  table, table, kluster_topology()->cluster_id)))
	{
		char **row = lfirst(cell);
		KlusterParty *waiter =
			kluster_process_party(picture->parties, (uint32) kluster_number_of(row[0]), atoi(row[1]));
		KlusterParty *holder =
			kluster_process_party(picture->parties, (uint32) kluster_number_of(row[2]), atoi(row[3]));
		char *key = kluster_advisory_key_text((uint32) kluster_number_of(row[4]),
											  (uint32) kluster_number_of(row[5]), atoi(row[6]));

		kluster_add_party_wait(waiter, holder,
							   (KlusterWait){"advisory lock",
											 holder->peer != NULL ? holder->peer->name : METADATA_SERVER, key,
											 waiter->process->note_since});
	}
}

static KlusterParty *
definer_on(Picture *picture, const KlusterPeer *peer)
{
	ListCell *cell;

	foreach(cell, picture->parties->all)
	{
		const KlusterParty *party = lfirst(cell);

		if (party->peer == peer && party->process->has_definitions_lock)
			return kluster_process_party(picture->parties, peer->id, party->pid);
	}
	if (list_member_ptr(picture->parties->reported, peer))
		return NULL;
	return kluster_other_party(picture->parties, KLUSTER_UNKNOWN,
							   psprintf("a session of compute node %s, which is missing", peer->name));
}

/* A connection without the mark of a compute node belongs to a manager. */
static KlusterParty *
find_definer(Picture *picture, const char *lock)
{
	List *peers = picture->parties->peers->all;
	StringInfoData sql;
	List *rows;
	ListCell *cell;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT id");
	foreach(cell, peers)
		appendStringInfo(&sql, ", IS_USED_LOCK(%s)",
						 kluster_session_mark(((KlusterPeer *) lfirst(cell))->id, "COALESCE(id, 0)"));
	appendStringInfo(&sql, " FROM (SELECT IS_USED_LOCK(CONVERT(%s USING utf8mb4)) AS id LIMIT 1) AS holder",
					 kluster_name_literal(lock));
	rows = ask_metadata(picture, sql.data);
	if (rows == NIL || ((char **) linitial(rows))[0] == NULL)
		return NULL;
	foreach(cell, peers)
		if (((char **) linitial(rows))[1 + foreach_current_index(cell)] != NULL)
			return definer_on(picture, lfirst(cell));
	return kluster_other_party(picture->parties, KLUSTER_JOB, "a job that keeps DDL out");
}

/* Such a statement waits only for moments, so that other sessions can use the table meanwhile (remote/statements/script.c). */
static void
add_table_users(Picture *picture, KlusterParty *waiter, const KlusterShardLocks *shard,
				const KlusterProcess *process)
{
	KlusterWait wait = {"metadata lock", shard->name, NULL, process->note_since};
	ListCell *cell;

	kluster_add_party_wait(waiter, NULL, wait);
	foreach(cell, shard->uses)
	{
		const KlusterShardWait *use = lfirst(cell);

		if (strstr(process->note_text, psprintf("%s.%s", kluster_identifier(use->database),
												kluster_identifier(use->table))) == NULL)
			continue;
		wait.object = table_of(waiter, use);
		kluster_add_party_wait(waiter, kluster_client_party(picture->parties, shard, use->holder), wait);
	}
}

static void
add_noted_wait(Picture *picture, const KlusterPeer *peer, const KlusterProcess *process)
{
	KlusterParties *parties = picture->parties;
	KlusterParty *waiter = kluster_process_party(parties, peer->id, (int) process->pid);
	const KlusterShardLocks *shard = shard_with_id(picture, process->note_number);
	const char *text = process->note_text;
	TimestampTz since = process->note_since;

	if (process->note == KLUSTER_FOR_ANSWERS)
		kluster_add_party_wait(waiter, NULL,
							   (KlusterWait){text != NULL ? "table lock" : "object lock", NULL, text, since});
	else if (process->note == KLUSTER_FOR_CLAIM)
	{
		add_claims(picture);
		kluster_add_party_wait(waiter, NULL, (KlusterWait){"advisory lock", METADATA_SERVER, NULL, since});
	}
	else if (process->note == KLUSTER_FOR_DEFINITIONS && text != NULL)
	{
		if (!picture->knows_definer)
			picture->definer = find_definer(picture, text);
		picture->knows_definer = true;
		kluster_add_party_wait(waiter, picture->definer,
							   (KlusterWait){"definitions", METADATA_SERVER, NULL, since});
	}
	else if (process->note == KLUSTER_FOR_APPLIER)
	{
		KlusterParty *applier = process->note_number == 0
									? NULL
									: kluster_process_party(parties, peer->id, (int) process->note_number);

		/* The pid is that of the last applier, which may have ended. */
		kluster_add_party_wait(waiter, applier != NULL && applier->pid != 0 ? applier : NULL,
							   (KlusterWait){"definitions", peer->name, NULL, since});
	}
	else if (process->note == KLUSTER_FOR_PREPARED && shard != NULL && text != NULL)
		kluster_add_party_wait(waiter, kluster_prepared_party(parties, shard->name, text),
							   (KlusterWait){"commit", shard->name, NULL, since});
	else if (process->note == KLUSTER_FOR_SHARD_TABLE && shard != NULL && text != NULL)
		add_table_users(picture, waiter, shard, process);
	else if (process->note == KLUSTER_FOR_JOB)
		kluster_add_party_wait(waiter,
							   kluster_other_party(parties, KLUSTER_JOB,
												   psprintf("job " INT64_FORMAT, process->note_number)),
							   (KlusterWait){"job", NULL, text, since});
}

static void
add_waits(Picture *picture)
{
	List *reported = list_copy(picture->parties->all);
	ListCell *cell;
	ListCell *wait;

	foreach(cell, reported)
	{
		const KlusterParty *party = lfirst(cell);

		if (party->process->waits_for != NULL)
			add_lock_wait(picture, party->peer, party->process);
	}
	foreach(cell, reported)
	{
		const KlusterParty *party = lfirst(cell);

		if (party->process->note != KLUSTER_NO_WAIT)
			add_noted_wait(picture, party->peer, party->process);
	}
	foreach(cell, picture->shards)
		foreach(wait, ((KlusterShardLocks *) lfirst(cell))->waits)
			add_shard_wait(picture, lfirst(cell), lfirst(wait));
	kluster_finish_parties(picture->parties);
}

static bool
leads_to_others(List *shards, const KlusterReport *report)
{
	uint32 own = kluster_topology()->comp_id;
	ListCell *cell;
	ListCell *each;

	foreach(cell, report->processes)
		if (((KlusterProcess *) lfirst(cell))->note != KLUSTER_NO_WAIT ||
			(((KlusterProcess *) lfirst(cell))->owner_node != 0 &&
			 ((KlusterProcess *) lfirst(cell))->owner_node != own))
			return true;
	foreach(cell, shards)
		foreach(each, ((KlusterShardLocks *) lfirst(cell))->waits)
		{
			const KlusterShardWait *wait = lfirst(each);

			if (wait->waiter->node == own && wait->holder != NULL &&
				(wait->holder->is_prepared || (wait->holder->node != 0 && wait->holder->node != own)))
				return true;
		}
	return false;
}

static void
warn_of(const char *kind, const char *name, const char *failure)
{
	if (failure != NULL)
		ereport(WARNING,
				(errcode(ERRCODE_MISSING_PART), errmsg("%s %s is missing: %s", kind, name, failure)));
}

KlusterParties *
kluster_take_picture(KlusterScope scope)
{
	bool with_activity = scope == KLUSTER_OWN_ACTIVITY || scope == KLUSTER_ALL_ACTIVITY;
	KlusterQuestion question = {.subject = with_activity ? KLUSTER_ASK_ACTIVITY : KLUSTER_ASK_WAITS};
	Picture picture = {.shards_read_at = GetCurrentTimestamp()};
	KlusterReport *own;
	KlusterPeers *peers;
	ListCell *cell;

	/* First, so that a process that holds a lock there and is in no report has ended. */
	picture.shards = kluster_read_shard_locks();
	own = kluster_own_report(with_activity);
	picture.may_ask =
		scope == KLUSTER_OWN_WAITS ? leads_to_others(picture.shards, own) : scope != KLUSTER_OWN_ACTIVITY;
	peers = kluster_peers(picture.may_ask);
	if (picture.may_ask)
		kluster_ask_peers(peers, peers->all, &question);
	picture.parties = kluster_new_parties(peers);
	foreach(cell, peers->all)
	{
		KlusterPeer *peer = lfirst(cell);

		if (peer->is_own || peer->answer != NULL)
			kluster_add_report(picture.parties, peer, peer->is_own ? own : kluster_read_report(peer->answer));
		else if (picture.may_ask)
			warn_of("compute node", peer->name, peer->failure);
	}
	foreach(cell, picture.shards)
		warn_of("shard", ((KlusterShardLocks *) lfirst(cell))->name,
				((KlusterShardLocks *) lfirst(cell))->failure);
	add_waits(&picture);
	kluster_close_probe(&peers->metadata->probe);
	return picture.parties;
}
