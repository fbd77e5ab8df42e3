/*
 * sequence_session.c: what a session knows about the sequences of the cluster.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "common/int.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/hsearch.h"
#include "utils/lsyscache.h"

#include "base/execute_privilege.h"
#include "definitions/sequences/sequence_block.h"
#include "definitions/sequences/sequence_draw.h"
#include "definitions/sequences/sequence_session.h"
#include "definitions/sequences/sequence_store.h"
#include "write/drawn_values.h"

/*
 * A statement that makes this many calls without a pause loads rows in bulk. It would be slowed down a thousand times by a
 * round trip for each value, so it takes several at once while other compute nodes use the sequence too.
 */
#define BULK_CALLS (2 * KLUSTER_CALM_RESERVATIONS)
#define BULK_PAUSE (50 * KLUSTER_MILLISECOND)
#define MOST_BULK_VALUES 1000

typedef struct Known
{
	KlusterSequence sequence; /* begins with the key of the table */
	KlusterValues own;
	bool has_current;
	int64 current;
	TimestampTz shown_in;
	TimestampTz called_in;
	int64 called_at;
	int64 calls;
} Known;

PG_FUNCTION_INFO_V1(kluster_currval);
PG_FUNCTION_INFO_V1(kluster_lastval);

static HTAB *all = NULL;

/* InvalidOid: PostgreSQL knows it. */
static Oid last_used = InvalidOid;

static Known *
known_of(Oid relid)
{
	return all == NULL ? NULL : hash_search(all, &relid, HASH_FIND, NULL);
}

const KlusterSequence *
kluster_known_sequence(Oid relid)
{
	Known *known = known_of(relid);
	KlusterSequence sequence;

	if (known != NULL && known->sequence.file == kluster_sequence_file(relid))
		return &known->sequence;
	if (!kluster_is_shared_sequence(relid))
		return NULL;
	sequence = kluster_read_sequence(relid);
	if (all == NULL)
		all = hash_create("kluster sequences", 16,
						  &(HASHCTL){.keysize = sizeof(Oid), .entrysize = sizeof(Known)},
						  HASH_ELEM | HASH_BLOBS);
	if (known == NULL)
		known = memset(hash_search(all, &relid, HASH_ENTER, NULL), 0, sizeof(Known));
	known->sequence = sequence;
	known->own.count = 0;
	return &known->sequence;
}

/* A procedure that commits begins another one. */
static TimestampTz
running_statement(void)
{
	return Max(GetCurrentStatementStartTimestamp(), GetCurrentTransactionStartTimestamp());
}

int64
kluster_next_in_session(const KlusterSequence *sequence)
{
	Known *known = known_of(sequence->relid);

	if (sequence->cache > 1)
		known->calls = 0;
	else if (known->called_in != running_statement() || kluster_clock() - known->called_at > BULK_PAUSE)
		known->own.count = known->calls = 0;
	if (known->own.count == 0)
		known->own =
			kluster_draw(sequence, known->calls < BULK_CALLS ? 0 : Min(known->calls, MOST_BULK_VALUES));
	known->calls++;
	known->called_in = running_statement();
	known->called_at = kluster_clock();
	if (known->shown_in == known->called_in)
		kluster_set_local_position(sequence->relid, known->own.last, true);
	return kluster_split_values(&known->own, 1).last;
}

void
kluster_keep_local_cache(const KlusterSequence *sequence, int64 value)
{
	int64 last;
	int64 distance;
	bool called;

	kluster_local_position(sequence->relid, &last, &called);
	if (pg_sub_s64_overflow(last, value, &distance))
		distance = 0;
	known_of(sequence->relid)->own =
		(KlusterValues){last, distance / sequence->increment, sequence->increment};
}

static void
set_current(Known *known, int64 value)
{
	known->has_current = true;
	known->current = value;
}

static void
note_value(Oid relid, int64 value)
{
	Known *known = known_of(relid);

	last_used = known == NULL ? InvalidOid : relid;
	if (known != NULL)
		set_current(known, value);
}

void
kluster_note_next_value(const KlusterSequence *sequence, int64 value)
{
	Oid relid = sequence == NULL ? InvalidOid : sequence->relid;

	note_value(relid, value);
	kluster_record_draw(relid, value, note_value);
}

void
kluster_note_set_value(const KlusterSequence *sequence, int64 value, bool called)
{
	Known *known = known_of(sequence->relid);

	known->own.count = known->calls = 0;
	if (called)
		set_current(known, value);
}

static List *
used_positions(Oid table)
{
	List *positions = NIL;
	ListCell *cell;

	foreach(cell, getOwnedSequences(table))
	{
		int64 value;
		bool called;

		kluster_local_position(lfirst_oid(cell), &value, &called);
		if (called)
			positions = lappend(positions, makeString(psprintf("%u " INT64_FORMAT, lfirst_oid(cell), value)));
	}
	return positions;
}

KlusterLocalDraws
kluster_watch_local_draws(Node *statement)
{
	const RangeVar *name = IsA(statement, AlterTableStmt) ? castNode(AlterTableStmt, statement)->relation
						   : IsA(statement, CopyStmt)	  ? castNode(CopyStmt, statement)->relation
														  : NULL;
	Oid table = name != NULL && OidIsValid(last_used) ? RangeVarGetRelid(name, NoLock, true) : InvalidOid;

	if (!OidIsValid(table) || !isTempNamespace(get_rel_namespace(table)))
		return (KlusterLocalDraws){InvalidOid};
	return (KlusterLocalDraws){table, used_positions(table)};
}

void
kluster_note_local_draws(const KlusterLocalDraws *before)
{
	if (OidIsValid(before->table) && list_difference(used_positions(before->table), before->positions) != NIL)
		last_used = InvalidOid;
}

void
kluster_note_shown(const KlusterSequence *sequence)
{
	known_of(sequence->relid)->shown_in = running_statement();
}

void
kluster_discard_sequences(void)
{
	hash_destroy(all);
	all = NULL;
	last_used = InvalidOid;
}

static Datum
current_value(Oid relid)
{
	const Known *known = known_of(relid);

	if (known == NULL || !known->has_current || get_rel_relkind(relid) != RELKIND_SEQUENCE)
		return DirectFunctionCall1(currval_oid, ObjectIdGetDatum(relid));
	kluster_check_sequence_right(relid, ACL_SELECT | ACL_USAGE);
	return Int64GetDatum(known->current);
}

Datum
kluster_currval(PG_FUNCTION_ARGS)
{
	kluster_require_execute(F_CURRVAL);
	return current_value(PG_GETARG_OID(0));
}

Datum
kluster_lastval(PG_FUNCTION_ARGS)
{
	kluster_require_execute(F_LASTVAL);
	if (!OidIsValid(last_used))
		return lastval(fcinfo);
	if (get_rel_relkind(last_used) != RELKIND_SEQUENCE)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("lastval is not yet defined in this session")));
	return current_value(last_used);
}
