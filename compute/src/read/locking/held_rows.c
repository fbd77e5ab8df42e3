/* held_rows.c: a cache of fixed size. A row that has lost its place is only locked again. */
#include "postgres.h"

#include "common/hashfn.h"

#include "base/quote.h"
#include "read/locking/held_rows.h"
#include "remote/connections/footprint.h"

#define PLACES 256
#define KEY_BYTES 80

typedef struct HeldRow
{
	uint64 epoch; /* kluster_branch_epoch */
	Oid relid;
	LockClauseStrength strength;
	char key[KEY_BYTES];
} HeldRow;

static HeldRow *
place_of(Oid relid, const char *key)
{
	static HeldRow rows[PLACES];

	return &rows[(relid + hash_bytes((const unsigned char *) key, (int) strlen(key))) % PLACES];
}

void
kluster_note_held_row(const KlusterRowLocker *locker, const char *key)
{
	HeldRow *row;

	if (locker->is_for_change || locker->strength < LCS_FORNOKEYUPDATE || strlen(key) >= KEY_BYTES)
		return;
	row = place_of(locker->relid, key);
	*row = (HeldRow){kluster_branch_epoch, locker->relid, locker->strength};
	strlcpy(row->key, key, KEY_BYTES);
}

bool
kluster_names_held_row(const KlusterRowLocker *locker, const char *condition, LockClauseStrength strength)
{
	const HeldRow *row;
	StringInfoData key;
	const ListCell *cell;

	initStringInfo(&key);
	foreach(cell, locker->keys)
	{
		const char *start = psprintf("(%s.%s = ", locker->alias, (char *) lfirst(cell));
		const char *value = kluster_find_outside(condition, start);

		if (*value == '\0')
			return false;
		value += strlen(start);
		if (key.len > 0)
			appendStringInfoChar(&key, ',');
		appendBinaryStringInfo(&key, value, (int) (kluster_find_outside(value, ")") - value));
	}
	row = place_of(locker->relid, key.data);
	return row->epoch == kluster_branch_epoch && row->relid == locker->relid && row->strength >= strength &&
		   strcmp(row->key, key.data) == 0;
}
