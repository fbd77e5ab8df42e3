/*
 * sequence_row.c: the row of a sequence on the metadata server (see sequence_row.h).
 *
 * Each change is one statement with a condition, so a compute node that freezes keeps no row locked.
 */
#include "postgres.h"

#include "common/int.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "nodes/value.h"
#include "utils/lsyscache.h"

#include "base/wakeup.h"
#include "definitions/log/ddl_store.h"
#include "definitions/sequences/sequence_row.h"
#include "remote/connection.h"
#include "remote/connections/state.h"
#include "remote/statements/contention.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

/* At most this fraction of a sequence is reserved ahead, so that lost values cannot use it up. */
#define SHARES 100

/* The recall of one sequence. Higher numbers are those of recalls of all sequences of a holder. */
#define SINGLE_RECALL 1

/* After this time a holder may be dead. All its sequences are recalled then, so that nobody waits for each of them in turn. */
#define ANSWER_TIME (200 * KLUSTER_MILLISECOND)

typedef struct Row
{
	bool stored; /* false: nothing was reserved yet */
	int64 value;
	bool given;
	uint32 holder;
	uint64 recall;
	bool has_blocks;
	bool was_recalled;
} Row;

/* Has the table the columns for holders? An earlier manager has not added them. Known after the first read. */
static bool has_holders = false;

static char *
table_text(void)
{
	return kluster_metadata_table("kluster_shared_sequences");
}

static char *
key_text(const char *key)
{
	return psprintf("cluster_id = %u AND id = %s", kluster_topology()->cluster_id, kluster_literal(key));
}

static char *
store_text(const char *verb, const KlusterSequence *sequence, int64 value, bool given)
{
	return psprintf("%s INTO %s (cluster_id, id, next_value, exhausted) VALUES (%u, %s, " INT64_FORMAT
					", %d)",
					verb, table_text(), kluster_topology()->cluster_id, kluster_literal(sequence->key), value,
					given);
}

char *
kluster_position_text(const KlusterSequence *sequence, int64 value, bool given)
{
	return store_text("REPLACE", sequence, value, given);
}

static void
insist(void (*attempt)(void *argument), void *argument)
{
	kluster_insist(attempt, argument);
	kluster_rest_metadata();
}

static bool
changes(const char *sql)
{
	uint64 matched;

	kluster_execute(kluster_metadata_connection(), sql, &matched);
	return matched > 0;
}

static Row
read_row(const KlusterSequence *sequence)
{
	Row row = {.value = sequence->start};
	KlusterResult *result =
		kluster_query(kluster_metadata_connection(),
					  psprintf("SELECT * FROM %s WHERE %s", table_text(), key_text(sequence->key)));
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		has_holders = kluster_columns(result) > 4;
		row.stored = true;
		row.value = strtoll(values[2], NULL, 10);
		row.given = kluster_number_of(values[3]) != 0;
		row.holder = has_holders ? (uint32) kluster_number_of(values[4]) : 0;
		row.recall = has_holders ? kluster_number_of(values[5]) : 0;
		row.has_blocks = !has_holders || kluster_number_of(values[6]) != 0;
	}
	kluster_close(result);
	return row;
}

/* `waited`: since the row was first seen as it is. */
static void
press_holder(const KlusterSequence *sequence, const Row *row, int64 waited)
{
	char *held = psprintf("cluster_id = %u AND holder = %u", kluster_topology()->cluster_id, row->holder);

	if (row->recall == 0)
	{
		(void) changes(psprintf("UPDATE %s SET recall = %d WHERE %s AND recall = 0 AND id = %s", table_text(),
								SINGLE_RECALL, held, kluster_literal(sequence->key)));
		kluster_wake_peers();
	}
	else if (row->recall == SINGLE_RECALL && waited > ANSWER_TIME)
		(void) changes(psprintf("UPDATE %s SET recall = " UINT64_FORMAT " WHERE %s AND recall <= %d",
								table_text(), kluster_store_new_token(), held, SINGLE_RECALL));
	else if (waited > KLUSTER_HOLD_TIME + ANSWER_TIME)
		(void) changes(psprintf("UPDATE %s SET holder = 0, recall = 0 WHERE %s AND recall = " UINT64_FORMAT,
								table_text(), held, row->recall));
	else
		pg_usleep(KLUSTER_MILLISECOND + waited / 20);
}

/* The row at a moment when no other compute node holds values. */
static Row
read_free_row(const KlusterSequence *sequence)
{
	Row before = {0};
	int64 since = 0;

	for (;;)
	{
		Row row = read_row(sequence);

		CHECK_FOR_INTERRUPTS();
		row.was_recalled = before.stored || row.recall != 0;
		if (row.holder == 0 || row.holder == kluster_topology()->comp_id)
			return row;
		if (row.holder != before.holder || row.recall != before.recall || row.value != before.value)
			since = kluster_clock();
		before = row;
		press_holder(sequence, &row, kluster_clock() - since);
	}
}

/* An UPDATE of a row that no other compute node holds, and that still has this recall. */
static char *
move_text(const KlusterSequence *sequence, const char *value, bool given, KlusterKeeping keeping,
		  uint64 recall)
{
	uint32 own = kluster_topology()->comp_id;
	char *update = psprintf("UPDATE %s SET next_value = %s, exhausted = %d", table_text(), value, given);

	if (!has_holders)
		return psprintf("%s WHERE %s", update, key_text(sequence->key));
	return psprintf(
		"%s, holder = %u, recall = 0%s WHERE %s AND holder IN (0, %u) AND recall = " UINT64_FORMAT, update,
		keeping == KLUSTER_KEEPS_HELD ? own : 0, keeping == KLUSTER_KEEPS_BLOCK ? ", has_blocks = 1" : "",
		key_text(sequence->key), own, recall);
}

static void
refuse_exhausted(const KlusterSequence *sequence)
{
	bool up = sequence->increment > 0;

	ereport(ERROR, (errcode(ERRCODE_SEQUENCE_GENERATOR_LIMIT_EXCEEDED),
					errmsg("nextval: reached %s value of sequence \"%s\" (%lld)", up ? "maximum" : "minimum",
						   get_rel_name(sequence->relid),
						   (long long) (up ? sequence->maximum : sequence->minimum))));
}

/* The next value, computed like in PostgreSQL. */
static int64
next_after(const KlusterSequence *sequence, const Row *row)
{
	bool up = sequence->increment > 0;
	int64 next = row->value;
	bool beyond = row->given && pg_add_s64_overflow(row->value, sequence->increment, &next);

	if (beyond || (up ? next > sequence->maximum : next < sequence->minimum))
	{
		if (!sequence->cycles)
			refuse_exhausted(sequence);
		return up ? sequence->minimum : sequence->maximum;
	}
	/* The bounds may have changed since the last reservation. */
	return up ? Max(next, sequence->minimum) : Min(next, sequence->maximum);
}

static uint64
steps_between(const KlusterSequence *sequence, int64 low, int64 high)
{
	return ((uint64) high - (uint64) low) /
		   (sequence->increment > 0 ? (uint64) sequence->increment : -(uint64) sequence->increment);
}

/* Needs one round trip, however many nodes compete. False near the bounds, and if the row is missing, held or recalled. */
static bool
advance(KlusterReservation *reservation)
{
	const KlusterSequence *sequence = reservation->sequence;
	int64 count = reservation->needed + reservation->ahead;
	int64 low = sequence->minimum;
	int64 high = sequence->maximum;
	int64 *end = sequence->increment > 0 ? &high : &low;
	int64 distance;
	char *value;
	char **answer;

	if (!has_holders || pg_mul_s64_overflow(count, sequence->increment, &distance) ||
		pg_sub_s64_overflow(*end, distance, end))
		return false;
	value = psprintf("CAST(LAST_INSERT_ID(next_value + " INT64_FORMAT ") AS SIGNED)", distance);
	reservation->sent_at = kluster_clock();
	answer = linitial(
		kluster_rows(kluster_metadata_connection(),
					 psprintf("%s AND exhausted AND next_value BETWEEN " INT64_FORMAT " AND " INT64_FORMAT
							  "; SELECT ROW_COUNT(), LAST_INSERT_ID()",
							  move_text(sequence, value, true, reservation->keeping, 0), low, high)));
	reservation->values = (KlusterValues){(int64) kluster_number_of(answer[1]), count, sequence->increment};
	return kluster_number_of(answer[0]) == 1;
}

/* False if the row has changed meanwhile. */
static bool
read_and_advance(KlusterReservation *reservation)
{
	const KlusterSequence *sequence = reservation->sequence;
	Row row = read_free_row(sequence);
	int64 first = next_after(sequence, &row);
	uint64 more = sequence->increment > 0 ? steps_between(sequence, first, sequence->maximum)
										  : steps_between(sequence, sequence->minimum, first);
	KlusterValues *values = &reservation->values;

	reservation->has_met_others |= row.was_recalled;
	if (reservation->keeping == KLUSTER_KEEPS_HELD && row.stored && !has_holders)
		reservation->keeping = KLUSTER_KEEPS_BLOCK;
	if (!row.stored || (reservation->keeping == KLUSTER_KEEPS_HELD && row.was_recalled))
	{
		reservation->keeping = KLUSTER_KEEPS_NONE;
		reservation->ahead = 0;
	}
	more = Min(more, (uint64) (reservation->needed + reservation->ahead - 1));
	*values = (KlusterValues){(int64) ((uint64) first + more * (uint64) sequence->increment),
							  (int64) more + 1, sequence->increment};
	reservation->sent_at = kluster_clock();
	if (!row.stored)
		return changes(store_text("INSERT IGNORE", sequence, values->last, true));
	return changes(psprintf("%s AND next_value = " INT64_FORMAT " AND exhausted = %d",
							move_text(sequence, psprintf(INT64_FORMAT, values->last), true,
									  reservation->keeping, row.recall),
							row.value, row.given));
}

static void
attempt_reservation(void *reservation)
{
	while (!advance(reservation) && !read_and_advance(reservation))
		;
}

void
kluster_reserve(KlusterReservation *reservation)
{
	const KlusterSequence *sequence = reservation->sequence;
	int64 share = (int64) (steps_between(sequence, sequence->minimum, sequence->maximum) / SHARES);

	reservation->ahead = Max(Min(reservation->ahead, share - reservation->needed), 0);
	reservation->ahead -= reservation->ahead % sequence->cache;
	if (reservation->ahead == 0)
		reservation->keeping = KLUSTER_KEEPS_NONE;
	kluster_store_prepare();
	insist(attempt_reservation, reservation);
}

typedef struct Access
{
	const KlusterSequence *sequence;
	int64 value;
	bool given;
	Row found;
	bool lacks_reply;
} Access;

static void
attempt_read(void *argument)
{
	Access *access = argument;

	access->found = read_free_row(access->sequence);
}

void
kluster_read_position(const KlusterSequence *sequence, int64 *value, bool *given)
{
	Access access = {sequence};

	kluster_store_prepare();
	insist(attempt_read, &access);
	*value = access.found.value;
	*given = access.found.given;
}

static bool
is_at(const Row *row, int64 value, bool given)
{
	return row->value == value && row->given == given;
}

static void
attempt_store(void *argument)
{
	Access *access = argument;
	char *value = psprintf(INT64_FORMAT, access->value);
	bool is_stored = false;

	while (!is_stored)
	{
		Row before = access->found;

		attempt_read(access);

		/* If the first attempt has arrived, a second one would repeat the values that others have taken since. */
		if (access->lacks_reply && !is_at(&access->found, before.value, before.given) &&
			!is_at(&access->found, access->value, access->given))
			ereport(
				ERROR,
				(errcode(ERRCODE_T_R_STATEMENT_COMPLETION_UNKNOWN),
				 errmsg("it is unknown whether sequence \"%s\" was set",
						get_rel_name(access->sequence->relid)),
				 errdetail(
					 "The metadata server did not confirm it, and others have used the sequence since.")));
		access->lacks_reply = true;
		is_stored = changes(
			access->found.stored
				? move_text(access->sequence, value, access->given, KLUSTER_KEEPS_NONE, access->found.recall)
				: store_text("INSERT IGNORE", access->sequence, access->value, access->given));
		access->lacks_reply = false;
	}
}

bool
kluster_store_position(const KlusterSequence *sequence, int64 value, bool given)
{
	Access access = {sequence, value, given};

	kluster_store_prepare();
	insist(attempt_store, &access);
	return access.found.has_blocks || (access.found.stored && kluster_store_has_nodes_before(9));
}

/* A compute node before 1.9 moves the position without looking at the holder. */
void
kluster_give_back(const char *key, const KlusterValues *unused)
{
	(void) kluster_metadata_execute(
		psprintf("UPDATE %s SET holder = 0, recall = 0, next_value = IF(next_value = " INT64_FORMAT
				 ", " INT64_FORMAT ", next_value) WHERE %s AND holder = %u",
				 table_text(), unused->last, kluster_value_before(unused), key_text(key),
				 kluster_topology()->comp_id));
}

List *
kluster_recalled_keys(void)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, kluster_metadata_rows(
					  psprintf("SELECT id FROM %s WHERE cluster_id = %u AND holder = %u AND recall > 0",
							   table_text(), kluster_topology()->cluster_id, kluster_topology()->comp_id)))
		keys = lappend(keys, makeString(((char **) lfirst(cell))[0]));
	return keys;
}

void
kluster_read_positions(List *positions)
{
	StringInfoData keys;
	ListCell *cell;

	if (positions == NIL)
		return;
	initStringInfo(&keys);
	foreach(cell, positions)
		appendStringInfo(&keys, "%s%s", keys.len == 0 ? "" : ", ",
						 kluster_literal(((KlusterPosition *) lfirst(cell))->key));
	kluster_store_prepare();
	foreach(cell,
			kluster_metadata_rows(
				psprintf("SELECT id, next_value, exhausted FROM %s WHERE cluster_id = %u AND id IN (%s)",
						 table_text(), kluster_topology()->cluster_id, keys.data)))
	{
		char **row = lfirst(cell);
		ListCell *other;

		foreach(other, positions)
		{
			KlusterPosition *position = lfirst(other);

			if (strcmp(position->key, row[0]) != 0)
				continue;
			position->value = strtoll(row[1], NULL, 10);
			position->given = strcmp(row[2], "1") == 0;
		}
	}
}

void
kluster_store_positions(List *positions)
{
	StringInfoData rows;
	ListCell *cell;

	if (positions == NIL)
		return;
	initStringInfo(&rows);
	foreach(cell, positions)
	{
		const KlusterPosition *position = lfirst(cell);

		appendStringInfo(&rows, "%s(%u, %s, " INT64_FORMAT ", %d)", rows.len == 0 ? "" : ", ",
						 kluster_topology()->cluster_id, kluster_literal(position->key), position->value,
						 position->given ? 1 : 0);
	}
	kluster_store_prepare();
	(void) kluster_metadata_execute(
		psprintf("REPLACE INTO %s (cluster_id, id, next_value, exhausted) VALUES %s", table_text(),
				 rows.data));
}

void
kluster_store_beginning(const KlusterSequence *sequence)
{
	kluster_store_prepare();
	(void) kluster_metadata_execute(store_text("INSERT IGNORE", sequence, sequence->start, false));
}
