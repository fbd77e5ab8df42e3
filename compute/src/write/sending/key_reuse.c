/* key_reuse.c: finds the rows of the snapshot that a change would cover. */
#include "postgres.h"

#include "access/xact.h"

#include "read/locking/lock_text.h"
#include "read/locking/stamps.h"
#include "read/snapshot_rows.h"
#include "table/table_shape.h"
#include "write/sending/change_text.h"
#include "write/sending/key_reuse.h"
#include "write/sending/snapshot_change.h"

bool
kluster_may_reuse_keys(const KlusterChange *change)
{
	return XactIsoLevel == XACT_REPEATABLE_READ && change->operation != CMD_DELETE && !change->keeps_keys &&
		   !change->keeps_primary_keys && kluster_changes_snapshot(change) &&
		   kluster_table(change->relation)->has_stamps &&
		   !bms_is_empty(kluster_key_columns(change->relation));
}

static char *
for_insert(const KlusterRowLocker *locker, const char *others, const char *sql)
{
	const List *keys = kluster_inserted_values(sql, locker->keys);

	return keys == NIL ? NULL
					   : psprintf("%s AND %s", others, kluster_has_values(kluster_locked_keys(locker), keys));
}

/* The columns of the other rows get new names, because the assigned values have no alias. */
static char *
for_update(const KlusterRowLocker *locker, const char *others, const char *sql)
{
	const KlusterChangeText *text = kluster_read_change(sql);
	KlusterRows rows = kluster_rows_in(locker->relid, text->rows);
	const char *keys = kluster_locked_keys(locker);
	const char *names = "";
	const char *values = "";
	bool assigns = false;

	for (int i = 0; i < list_length(locker->keys); i++)
	{
		const char *value = kluster_assigned_value(
			text, kluster_column_name(locker->relid, (AttrNumber) list_nth_int(locker->key_numbers, i)));

		assigns |= value != NULL;
		names = psprintf("%s,kluster_held_%d", names, i);
		values = psprintf("%s,%s", values, value != NULL ? value : (char *) list_nth(locker->keys, i));
	}
	if (!assigns)
		return NULL;
	return psprintf(
		"%s STRAIGHT_JOIN (SELECT %s FROM %s) AS kluster_held (%s) ON (%s) = (%s) WHERE (%s) AND (%s) NOT IN (SELECT %s FROM %s)",
		rows.table, keys, others, names + 1, names + 1, values + 1, rows.condition, names + 1, keys,
		text->rows);
}

char *
kluster_rows_with_new_keys(const KlusterChange *change)
{
	const KlusterRowLocker *locker = kluster_row_locker(change->relation, "r0", LCS_NONE);
	const char *others = psprintf("%s FORCE INDEX (PRIMARY) WHERE " KLUSTER_ROW_VERSION " <> %u",
								  locker->name, kluster_own_version());

	return change->operation == CMD_INSERT ? for_insert(locker, others, change->sql)
										   : for_update(locker, others, change->sql);
}
