/*
 * peers.c: the compute nodes of the cluster, and questions to them (see peers.h).
 */
#include "postgres.h"

#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "activity/sessions/envelope.h"
#include "activity/sessions/peers.h"
#include "base/quote.h"
#include "base/wakeup.h"
#include "cluster/deadlocks/session_waits.h"
#include "cluster/lease/exchange.h"
#include "cluster/members/members.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

#define MOST_NUMBERS 511

/* In ms, between two looks for answers. */
#define PAUSE_MILLISECONDS 15

/* In ms; no look for answers begins so late that the metadata server would be blamed for the deadline. */
#define LAST_MILLISECONDS 300

/* As on all connections of a compute node. Askers and responders must not lock the gaps between rows. */
#define SETTINGS "SET SESSION time_zone = '+00:00', autocommit = 1, transaction_isolation = 'READ-COMMITTED'"

KlusterPeer *
kluster_peer_with_id(const KlusterPeers *peers, uint32 id)
{
	ListCell *cell;

	foreach(cell, peers->all)
		if (((KlusterPeer *) lfirst(cell))->id == id)
			return lfirst(cell);
	return NULL;
}

static KlusterPeer *
peer_with_number(const KlusterPeers *peers, int number)
{
	ListCell *cell;

	foreach(cell, peers->all)
		if (((KlusterPeer *) lfirst(cell))->number == number)
			return lfirst(cell);
	return NULL;
}

KlusterPeer *
kluster_peer_of_session(const KlusterPeers *peers, int session)
{
	return peer_with_number(peers, session / KLUSTER_PID_LIMIT);
}

int
kluster_session_number(const KlusterPeer *peer, int pid)
{
	return peer->number * KLUSTER_PID_LIMIT + pid;
}

/* `name`: NULL if the topology does not have it yet. */
static KlusterPeer *
add_peer(KlusterPeers *peers, uint32 id, const char *name)
{
	KlusterPeer *peer = kluster_peer_with_id(peers, id);

	if (peer != NULL)
		return peer;
	peer = palloc0(sizeof(KlusterPeer));
	peer->id = id;
	peer->name = name != NULL ? pstrdup(name) : psprintf("%u", id);
	peer->is_own = peers->all == NIL;
	peer->failure = peer->is_own ? NULL : "it has not joined the cluster";
	peers->all = lappend(peers->all, peer);
	return peer;
}

static const char *
metadata_failure(const KlusterPeers *peers)
{
	return psprintf("the metadata server cannot be asked: %s", peers->metadata->failure);
}

static void
add_members(KlusterPeers *peers)
{
	char *sql = psprintf("SELECT m.comp_id, m.seen < NOW(3) - INTERVAL 5 SECOND,"
						 " p.extension_version IN ('1.3', '1.4', '1.5')"
						 " FROM %s m LEFT JOIN %s p USING (cluster_id, comp_id) WHERE m.cluster_id = %u",
						 kluster_metadata_table("kluster_members"),
						 kluster_metadata_table("kluster_ddl_progress"), kluster_topology()->cluster_id);
	ListCell *cell;

	foreach(cell, kluster_inquire_of(peers->metadata, list_make2(SETTINGS, sql), peers->until))
	{
		char **row = lfirst(cell);
		KlusterPeer *peer = add_peer(peers, (uint32) kluster_number_of(row[0]), NULL);

		if (peer->is_own)
			continue;
		peer->failure = kluster_number_of(row[1]) != 0	 ? "it does not answer"
						: kluster_number_of(row[2]) != 0 ? "it has an earlier version of the extension"
														 : NULL;
	}
	foreach(cell, peers->all)
		if (peers->metadata->failure != NULL && !((KlusterPeer *) lfirst(cell))->is_own)
			((KlusterPeer *) lfirst(cell))->failure = metadata_failure(peers);
}

static int
compare_ids(const ListCell *one, const ListCell *other)
{
	return ((KlusterPeer *) lfirst(one))->id < ((KlusterPeer *) lfirst(other))->id ? -1 : 1;
}

/* Ids count the compute nodes of all clusters, so they may be too large. If two give the same number, the older node keeps it. */
static void
give_numbers(KlusterPeers *peers)
{
	ListCell *cell;

	if (list_length(peers->all) > MOST_NUMBERS)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("sessions can be numbered on at most %d compute nodes", MOST_NUMBERS)));
	list_sort(peers->all, compare_ids);
	foreach(cell, peers->all)
	{
		int number = (int) ((((KlusterPeer *) lfirst(cell))->id - 1) % MOST_NUMBERS) + 1;

		while (peer_with_number(peers, number) != NULL)
			number = number % MOST_NUMBERS + 1;
		((KlusterPeer *) lfirst(cell))->number = number;
	}
}

KlusterPeers *
kluster_peers(bool for_questions)
{
	KlusterPeers *peers = palloc0(sizeof(KlusterPeers));
	const KlusterTopology *topology = kluster_topology();

	(void) add_peer(peers, topology->comp_id, topology->comp_name);
	for (int i = 0; i < topology->comp_count; i++)
		(void) add_peer(peers, topology->comps[i].id, topology->comps[i].name);
	peers->metadata = kluster_metadata_inquiry();
	peers->until = kluster_inquiry_end();
	if (for_questions && !kluster_is_alone())
		add_members(peers);
	give_numbers(peers);
	return peers;
}

static char *
bytes_literal(const void *bytes, int length)
{
	StringInfoData out;

	initStringInfo(&out);
	kluster_append_bytes(&out, bytes, length);
	return out.data;
}

static StringInfo
from_hex(const char *digits)
{
	StringInfo bytes = makeStringInfo();

	enlargeStringInfo(bytes, (int) strlen(digits) / 2);
	bytes->len = (int) hex_decode(digits, strlen(digits), bytes->data);
	bytes->data[bytes->len] = '\0';
	return bytes;
}

static char *
rows_of(uint64 token)
{
	return psprintf("cluster_id = %u AND token = " UINT64_FORMAT, kluster_topology()->cluster_id, token);
}

static void
send_question(KlusterPeers *peers, List *addressees, const KlusterQuestion *question, uint64 token,
			  const KlusterKeyPair *keys)
{
	char *table = kluster_metadata_table(KLUSTER_QUESTIONS);
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	appendStringInfo(
		&sql,
		"INSERT INTO %s (cluster_id, token, comp_id, subject, pid, started, role_name, asker_key)"
		" VALUES ",
		table);
	foreach(cell, addressees)
		appendStringInfo(&sql, "%s(%u, " UINT64_FORMAT ", %u, '%s', %d, " INT64_FORMAT ", %s, %s)",
						 foreach_current_index(cell) == 0 ? "" : ", ", kluster_topology()->cluster_id, token,
						 ((KlusterPeer *) lfirst(cell))->id, question->subject, question->pid,
						 question->started,
						 kluster_name_literal(question->role == NULL ? "" : question->role),
						 bytes_literal(keys->shown, KLUSTER_KEY_BYTES));
	(void) kluster_inquire_of(peers->metadata, list_make1(sql.data), peers->until);
}

/* Returns those that have still not answered. */
static List *
collect_answers(KlusterPeers *peers, List *awaited, uint64 token, const KlusterKeyPair *keys)
{
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	appendStringInfo(&sql,
					 "SELECT comp_id, HEX(answer) FROM %s WHERE %s AND answer IS NOT NULL AND comp_id IN (0",
					 kluster_metadata_table(KLUSTER_QUESTIONS), rows_of(token));
	foreach(cell, awaited)
		appendStringInfo(&sql, ", %u", ((KlusterPeer *) lfirst(cell))->id);
	appendStringInfoChar(&sql, ')');
	foreach(cell, kluster_inquire_of(peers->metadata, list_make1(sql.data), peers->until))
	{
		char **row = lfirst(cell);
		KlusterPeer *peer = kluster_peer_with_id(peers, (uint32) kluster_number_of(row[0]));

		peer->answer = kluster_open_envelope(from_hex(row[1]), keys);
		if (peer->answer == NULL)
			peer->failure = "its answer cannot be read";
		awaited = list_delete_ptr(awaited, peer);
	}
	return awaited;
}

/* Also removes the rows of askers that were cancelled. A failure here is none of the question. */
static void
withdraw_question(KlusterPeers *peers, uint64 token)
{
	char *table = kluster_metadata_table(KLUSTER_QUESTIONS);

	(void) kluster_inquire_of(
		peers->metadata,
		list_make2(psprintf("DELETE FROM %s WHERE %s", table, rows_of(token)),
				   psprintf("DELETE FROM %s WHERE cluster_id = %u AND asked_at < NOW(3) - INTERVAL 1 MINUTE",
							table, kluster_topology()->cluster_id)),
		TimestampTzPlusMilliseconds(GetCurrentTimestamp(), LAST_MILLISECONDS));
}

void
kluster_ask_peers(KlusterPeers *peers, List *addressees, const KlusterQuestion *question)
{
	List *awaited = NIL;
	KlusterKeyPair keys;
	uint64 token;
	ListCell *cell;

	foreach(cell, addressees)
		if (!((KlusterPeer *) lfirst(cell))->is_own && ((KlusterPeer *) lfirst(cell))->failure == NULL)
			awaited = lappend(awaited, lfirst(cell));
	if (awaited == NIL)
		return;
	keys = kluster_new_key_pair();
	memcpy(&token, keys.shown, sizeof(token));
	send_question(peers, awaited, question, token, &keys);
	kluster_wake_peers();
	while (awaited != NIL && peers->metadata->failure == NULL &&
		   TimestampDifferenceExceeds(GetCurrentTimestamp(), peers->until, LAST_MILLISECONDS))
	{
		kluster_pause_inquiry(PAUSE_MILLISECONDS);
		awaited = collect_answers(peers, awaited, token, &keys);
	}
	foreach(cell, awaited)
		((KlusterPeer *) lfirst(cell))->failure =
			peers->metadata->failure != NULL ? metadata_failure(peers) : "it does not answer";
	withdraw_question(peers, token);
}

/* A signal must not be sent twice, and not after its asker has given up. */
static bool
take_question(KlusterInquiry *metadata, const char *row)
{
	List *changed = kluster_inquire_of(metadata,
									   list_make2(psprintf("UPDATE %s SET is_taken = 1 WHERE %s AND %s",
														   kluster_metadata_table(KLUSTER_QUESTIONS), row,
														   KLUSTER_IS_OPEN_QUESTION),
												  "SELECT ROW_COUNT()"),
									   kluster_inquiry_end());

	return changed != NIL && kluster_number_of(((char **) linitial(changed))[0]) == 1;
}

void
kluster_answer_peers(StringInfo (*answer)(const KlusterQuestion *question))
{
	KlusterInquiry *metadata = kluster_metadata_inquiry();
	char *table = kluster_metadata_table(KLUSTER_QUESTIONS);
	uint32 own = kluster_topology()->comp_id;
	char *open = psprintf("SELECT token, subject, pid, started, role_name, HEX(asker_key) FROM %s"
						  " WHERE cluster_id = %u AND comp_id = %u AND %s",
						  table, kluster_topology()->cluster_id, own, KLUSTER_IS_OPEN_QUESTION);
	ListCell *cell;

	foreach(cell, kluster_inquire_of(metadata, list_make2(SETTINGS, open), kluster_inquiry_end()))
	{
		char **values = lfirst(cell);
		char *row = psprintf("%s AND comp_id = %u", rows_of(kluster_number_of(values[0])), own);
		KlusterQuestion question = {values[1], atoi(values[2]), strtoll(values[3], NULL, 10), values[4]};
		StringInfo envelope;

		if (question.pid != 0 && !take_question(metadata, row))
			continue;
		envelope = kluster_close_envelope(answer(&question), (unsigned char *) from_hex(values[5])->data);
		(void) kluster_inquire_of(metadata,
								  list_make1(psprintf("UPDATE %s SET is_taken = 1, answer = %s WHERE %s",
													  table, bytes_literal(envelope->data, envelope->len),
													  row)),
								  kluster_inquiry_end());
	}
	if (metadata->failure != NULL)
		ereport(LOG,
				(errmsg("this compute node cannot show its sessions to the others: the metadata server: %s",
						metadata->failure)));
}
