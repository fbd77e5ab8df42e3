/*
 * unique_check.c: checks a deferrable key after rows were written.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "remote/connection.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "constraints/key_text.h"
#include "table/table_connection.h"
#include "constraints/unique_check.h"
#include "constraints/violation.h"

/* Values per query. */
#define VALUES_AT_ONCE 500

typedef struct UniqueCheck
{
	KlusterKeyCheck check; /* first, so that it is found from there */
	Oid relid;
	Oid index;
	uint32 shard;
	char *name; /* of the index in MySQL, quoted */
	KlusterKeySide side;
	int count;
	char **values;
} UniqueCheck;

/*
 * Names the index, because MySQL would read a small table without it, and wait for rows with other values that other
 * transactions have written.
 */
static char *
query(const UniqueCheck *check, int first, bool locks)
{
	const KlusterKeySide *side = &check->side;
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT %s FROM %s FORCE INDEX (%s) WHERE ", side->columns, side->table,
					 check->name);
	kluster_append_is_one_of(&sql, side, &check->values[first], Min(check->count - first, VALUES_AT_ONCE));
	appendStringInfo(&sql, " GROUP BY %s HAVING COUNT(*) > 1%s", side->columns, locks ? " FOR SHARE" : "");
	return sql.data;
}

/* `row`: the values of the key. */
static void
raise_duplicate(const UniqueCheck *check, char **row, unsigned long *lengths)
{
	Relation relation = table_open(check->relid, AccessShareLock);
	Relation index = index_open(check->index, AccessShareLock);
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS] = {false};

	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		Form_pg_attribute column =
			TupleDescAttr(RelationGetDescr(relation), index->rd_index->indkey.values[i] - 1);

		values[i] =
			kluster_read_value(kluster_codec(column->atttypid, column->atttypmod), row[i], lengths[i]);
	}
	kluster_raise_duplicate(relation, index, BuildIndexValueDescription(index, values, nulls));
}

static bool
find_duplicates(const UniqueCheck *check, bool locks, bool raises)
{
	for (int done = 0; done < check->count; done += VALUES_AT_ONCE)
	{
		KlusterResult *result = kluster_query(kluster_connection_for(check->relid, check->shard,
																	 locks ? KLUSTER_WRITE : KLUSTER_READ),
											  query(check, done, locks));
		char **row;
		unsigned long *lengths;
		bool found = kluster_fetch(result, &row, &lengths);

		if (found && raises)
			raise_duplicate(check, row, lengths);
		kluster_close(result);
		if (found)
			return true;
	}
	return false;
}

static void
run(const KlusterKeyCheck *check)
{
	(void) find_duplicates((const UniqueCheck *) check, true, true);
}

/*
 * First without locks. If there is another row, both this transaction and others may still change it, and locks that
 * several of them share would cause deadlocks.
 */
static bool
finds(const KlusterKeyCheck *check)
{
	return find_duplicates((const UniqueCheck *) check, false, false) ||
		   find_duplicates((const UniqueCheck *) check, true, false);
}

KlusterKeyCheck *
kluster_make_unique_check(const KlusterWrittenKey *written)
{
	const KlusterDeferrableKey *key = written->key;
	UniqueCheck *check = palloc0(sizeof(UniqueCheck));
	StringInfoData name;

	initStringInfo(&name);
	kluster_append_identifier(&name, key->name);
	check->check.constraint = key->constraint;
	check->check.run = run;
	check->check.finds = finds;
	check->relid = written->relid;
	check->index = key->index;
	check->shard = kluster_reading_shard(kluster_table(written->relid)->shard);
	check->name = name.data;
	check->side = kluster_key_side(written->relid, key->columns, key->count);
	check->count = written->count;
	check->values = kluster_distinct_values(&written->text, &check->count);
	return &check->check;
}
