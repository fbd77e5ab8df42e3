/*
 * key_check.c: checks values of a foreign key after they were written or deleted without a check.
 */
#include "postgres.h"

#include "access/table.h"
#include "utils/lsyscache.h"

#include "base/quote.h"
#include "read/snapshot_rows.h"
#include "remote/connection.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "table/table_shape.h"
#include "constraints/key_check.h"
#include "constraints/key_text.h"

/* Values per query. Each row is compared with all of them, to know which one it has. */
#define VALUES_AT_ONCE 50

typedef struct ReferenceCheck
{
	KlusterKeyCheck check; /* first, so that it is found from there */
	char *name;
	char *schema; /* of the referencing table */
	uint32 shard;
	KlusterKeySide referencing;
	KlusterKeySide referenced;
	char *index; /* the key of the referenced table in MySQL, quoted */
	bool deleted;
	int count;
	char **values;
} ReferenceCheck;

/*
 * Finds the referenced rows with these values, and moves these values to the end of the list. Returns how many are
 * left before them. The query returns the rows, because in READ COMMITTED InnoDB unlocks all others.
 */
static int
find_referenced(const ReferenceCheck *check, char **values, int count, bool locks)
{
	KlusterConnection *connection = kluster_connection(check->shard, KLUSTER_WRITE);
	bool found[VALUES_AT_ONCE] = {false};
	const KlusterKeySide *side = &check->referenced;
	StringInfoData sql;
	KlusterResult *result;
	char **row;
	unsigned long *lengths;
	int left = 0;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT CASE");
	for (int i = 0; i < count; i++)
		appendStringInfo(&sql, " WHEN (%s) = %s THEN %d", side->columns, values[i], i);
	appendStringInfo(&sql, " END FROM %s", side->table);
	/* With a snapshot, InnoDB keeps the locks of all rows that it passes. */
	if (kluster_uses_snapshots())
		appendStringInfo(&sql, " FORCE INDEX (%s)", check->index);
	appendStringInfoString(&sql, " WHERE ");
	kluster_append_is_one_of(&sql, side, values, count);
	appendStringInfoString(&sql, locks ? " FOR SHARE" : "");
	result = kluster_query(connection, sql.data);
	while (kluster_fetch(result, &row, &lengths))
		if (row[0] != NULL)
			found[atoi(row[0])] = true;
	kluster_close(result);
	for (int i = 0; i < count; i++)
		if (!found[i])
		{
			char *missing = values[i];

			values[i] = values[left];
			values[left++] = missing;
		}
	return left;
}

/* The same with locks. A new referencing row can only refer to a row of the snapshot, if the transaction has one. */
static int
lock_referenced(const ReferenceCheck *check, char **values, int count)
{
	int left;

	if (check->deleted || !kluster_uses_snapshots())
		return find_referenced(check, values, count, true);
	left = find_referenced(check, values, count, false);
	kluster_note_key_share(check->shard);
	if (left < count && find_referenced(check, values + left, count - left, true) > 0)
		kluster_raise_concurrent_update();
	return left;
}

static bool
is_referenced(const ReferenceCheck *check, char **values, int count)
{
	const KlusterKeySide *side = &check->referencing;
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT 1 FROM %s WHERE ", side->table);
	kluster_append_is_one_of(&sql, side, values, count);
	appendStringInfoString(&sql, " LIMIT 1 FOR SHARE");
	return kluster_has_row(kluster_connection(check->shard, KLUSTER_WRITE), sql.data);
}

/* Within ereport(). By name, because the table may be dropped or renamed. */
static int
name_constraint(const ReferenceCheck *check)
{
	err_generic_string(PG_DIAG_SCHEMA_NAME, check->schema);
	err_generic_string(PG_DIAG_TABLE_NAME, check->referencing.label);
	err_generic_string(PG_DIAG_CONSTRAINT_NAME, check->name);
	return 0;
}

static void
raise_violation(const ReferenceCheck *check)
{
	if (check->deleted)
		ereport(
			ERROR,
			(errcode(ERRCODE_FOREIGN_KEY_VIOLATION),
			 errmsg("update or delete on table \"%s\" violates foreign key constraint \"%s\" on table \"%s\"",
					check->referenced.label, check->name, check->referencing.label),
			 errdetail("Key is still referenced from table \"%s\".", check->referencing.label),
			 name_constraint(check)));
	ereport(ERROR, (errcode(ERRCODE_FOREIGN_KEY_VIOLATION),
					errmsg("insert or update on table \"%s\" violates foreign key constraint \"%s\"",
						   check->referencing.label, check->name),
					errdetail("Key is not present in table \"%s\".", check->referenced.label),
					name_constraint(check)));
}

static void
run(const KlusterKeyCheck *to_run)
{
	const ReferenceCheck *check = (const ReferenceCheck *) to_run;

	for (int done = 0; done < check->count; done += VALUES_AT_ONCE)
	{
		char *values[VALUES_AT_ONCE];
		int count = Min(check->count - done, VALUES_AT_ONCE);

		memcpy(values, &check->values[done], sizeof(char *) * count);
		count = lock_referenced(check, values, count);
		if (count > 0 && is_referenced(check, values, count))
			raise_violation(check);
	}
}

static char *
referenced_index(const KlusterForeignKey *key)
{
	Relation relation = table_open(key->referenced, AccessShareLock);
	StringInfoData name;

	initStringInfo(&name);
	kluster_append_identifier(&name, key->index == kluster_remote_primary_key(relation)
										 ? "PRIMARY"
										 : get_rel_name(key->index));
	table_close(relation, AccessShareLock);
	return name.data;
}

KlusterKeyCheck *
kluster_make_key_check(const KlusterKeyValues *values)
{
	const KlusterForeignKey *key = values->key;
	const KlusterForeignKey *named = values->deleted ? kluster_defined_foreign_key(key) : key;
	ReferenceCheck *check = palloc0(sizeof(ReferenceCheck));

	check->check.constraint = key->constraint;
	check->check.changed = values->deleted ? key->referenced : key->relid;
	check->check.run = run;
	check->name = pstrdup(named->name);
	check->schema = get_namespace_name(get_rel_namespace(named->relid));
	check->shard = kluster_reading_shard(kluster_table(key->relid)->shard);
	check->referencing = kluster_key_side(key->relid, key->columns, key->count);
	check->referencing.label = get_rel_name(named->relid);
	check->referenced = kluster_key_side(key->referenced, key->referenced_columns, key->count);
	check->index = kluster_uses_snapshots() ? referenced_index(key) : NULL;
	check->deleted = values->deleted;
	check->count = values->count;
	check->values = kluster_distinct_values(&values->text, &check->count);
	return &check->check;
}

bool
kluster_lock_referenced_in_snapshot(const KlusterKeyValues *values)
{
	const ReferenceCheck *check = (const ReferenceCheck *) kluster_make_key_check(values);
	int missing = 0;

	for (int done = 0; done < check->count; done += VALUES_AT_ONCE)
		missing += lock_referenced(check, &check->values[done], Min(check->count - done, VALUES_AT_ONCE));
	return missing == 0;
}
