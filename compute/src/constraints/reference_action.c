/*
 * reference_action.c: what a foreign key does when a referenced row is deleted or gets another key.
 */
#include "postgres.h"

#include "nodes/parsenodes.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "constraints/reference_action.h"
#include "constraints/reference_check.h"
#include "read/locking/locker.h"
#include "read/snapshot_rows.h"

static char
action_for(const KlusterReference *reference, const KlusterKeyChange *change)
{
	return change->deletes ? reference->key->on_delete : reference->key->on_update;
}

static void
append_assignments(StringInfo out, const KlusterReference *reference, char action, bool deletes)
{
	const KlusterForeignKeyEntry *key = reference->key;
	bool has_list = deletes && key->set_count > 0;

	for (int i = 0; i < (has_list ? key->set_count : key->count); i++)
	{
		AttrNumber column = has_list ? key->set_columns[i] : key->columns[i];

		appendStringInfo(out, "%s%s = ", i == 0 ? " SET " : ", ",
						 quote_identifier(get_attname(key->relid, column, false)));
		if (action == FKCONSTR_ACTION_CASCADE && i == reference->array_at)
			appendStringInfo(out, "$%d[pg_catalog.array_position($%d, %s)]", key->count + i + 1, i + 1,
							 quote_identifier(get_attname(key->relid, column, false)));
		else if (action == FKCONSTR_ACTION_CASCADE)
			appendStringInfo(out, "$%d", key->count + i + 1);
		else
			appendStringInfoString(out, action == FKCONSTR_ACTION_SETNULL ? "NULL" : "DEFAULT");
	}
}

static char *
text_of(const KlusterReference *reference, char action, bool deletes)
{
	char *table = kluster_reference_table(reference->key->relid);
	StringInfoData sql;

	initStringInfo(&sql);
	if (deletes && action == FKCONSTR_ACTION_CASCADE)
		appendStringInfo(&sql, "DELETE FROM %s", table);
	else
	{
		appendStringInfo(&sql, "UPDATE %s", table);
		append_assignments(&sql, reference, action, deletes);
	}
	kluster_append_referencing(&sql, reference, NULL);
	return sql.data;
}

void
kluster_act(KlusterReference *reference, const KlusterKeyChange *change)
{
	KlusterReferenceQuery query = change->deletes ? KLUSTER_ON_DELETE : KLUSTER_ON_UPDATE;
	char action = action_for(reference, change);

	if (action == FKCONSTR_ACTION_NOACTION)
		return;
	if (action == FKCONSTR_ACTION_RESTRICT)
	{
		kluster_check_restricted(reference, &change->key);
		return;
	}
	if (reference->texts[query] == NULL)
		reference->texts[query] = text_of(reference, action, change->deletes);
	/* A row that could not be followed to its new primary key would become an orphan. */
	for (int searches = 0; searches < KLUSTER_MOST_SEARCHES; searches++)
	{
		uint64 missed = kluster_missed_rows;

		(void) kluster_run_reference_query(reference, query, change);
		if (missed == kluster_missed_rows || kluster_leaves_rows(reference, change) ||
			!kluster_has_referencing(reference, &change->key))
			return;
	}
	kluster_raise_concurrent_update();
}

bool
kluster_leaves_rows(const KlusterReference *reference, const KlusterKeyChange *change)
{
	char action = action_for(reference, change);

	return action == FKCONSTR_ACTION_NOACTION || action == FKCONSTR_ACTION_SETDEFAULT;
}

bool
kluster_is_action(const KlusterReference *reference, const char *text)
{
	for (int query = KLUSTER_ON_DELETE; text != NULL && query <= KLUSTER_ON_UPDATE; query++)
		if (reference->texts[query] != NULL && strcmp(reference->texts[query], text) == 0)
			return true;
	return false;
}
