/* outdated.c: compares the stamps of found rows with the committed ones. */
#include "postgres.h"

#include "read/locking/lock_text.h"
#include "read/locking/outdated.h"
#include "read/locking/stamps.h"
#include "read/row_digest.h"
#include "read/snapshot_rows.h"
#include "remote/connection.h"
#include "remote/transactions/isolation.h"

static char *
state_of(const KlusterRowLocker *locker, const KlusterFoundRow *row)
{
	return psprintf(INT64_FORMAT " %u %s", row->birth, locker->strength == LCS_FORKEYSHARE ? 0 : row->version,
					row->key);
}

static HTAB *
committed_states(KlusterRowLocker *locker, const List *rows)
{
	HTAB *states = kluster_make_digests();
	KlusterResult *result =
		kluster_query(kluster_ddl_connection(locker->shard),
					  psprintf("SELECT %s FROM %s AS %s WHERE %s", kluster_identity_fields(locker),
							   locker->name, locker->alias,
							   kluster_found_condition(locker, rows, KLUSTER_BY_KEY)));
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		KlusterFoundRow row = kluster_read_identity(locker, values, lengths);
		const char *state = state_of(locker, &row);

		(void) kluster_note(states, state, (int) strlen(state));
	}
	kluster_close(result);
	return states;
}

void
kluster_refuse_outdated(KlusterRowLocker *locker, const List *rows)
{
	HTAB *committed;
	const ListCell *cell;

	if (!kluster_uses_snapshots() || !locker->table->has_stamps)
		return;
	committed = committed_states(locker, rows);
	foreach(cell, rows)
	{
		const KlusterFoundRow *row = lfirst(cell);
		const char *state = state_of(locker, row);

		if (row->version != kluster_own_version() && !kluster_is_noted(committed, state, (int) strlen(state)))
			kluster_raise_concurrent_update();
	}
	hash_destroy(committed);
}
