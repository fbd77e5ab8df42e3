/* lock_text.c: the parts of the statements that lock rows. */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/locking/lock_text.h"
#include "remote/transactions/isolation.h"

char *
kluster_locked_keys(const KlusterRowLocker *locker)
{
	char *list = linitial(locker->keys);

	for (int i = 1; i < list_length(locker->keys); i++)
		list = psprintf("%s,%s", list, (char *) list_nth(locker->keys, i));
	return list;
}

List *
kluster_key_parts(const char *key)
{
	List *parts = NIL;

	while (*key != '\0')
	{
		const char *end = kluster_find_outside(key, ",");

		parts = lappend(parts, pnstrdup(key, end - key));
		key = *end == '\0' ? end : end + 1;
	}
	return parts;
}

/* In this form the shard can keep the statement prepared. */
static void
append_equalities(StringInfo out, const KlusterRowLocker *locker, const KlusterFoundRow *row, bool with_birth)
{
	ListCell *name;
	ListCell *part;

	forboth(name, locker->keys, part, kluster_key_parts(row->key))
		appendStringInfo(out, "%s%s = %s", out->len == 0 ? "" : " AND ", (char *) lfirst(name),
						 (char *) lfirst(part));
	if (with_birth)
		appendStringInfo(out, " AND `" KLUSTER_BIRTH "` = " INT64_FORMAT, row->birth);
}

char *
kluster_found_condition(const KlusterRowLocker *locker, const List *rows, int tests)
{
	bool with_birth = (tests & KLUSTER_WITH_BIRTH) != 0 && locker->table->has_stamps;
	StringInfoData out;

	initStringInfo(&out);
	if (list_length(rows) == 1 && (tests & KLUSTER_AS_RANGE) == 0)
	{
		append_equalities(&out, locker, linitial(rows), with_birth);
		return out.data;
	}
	appendStringInfo(&out, "(%s%s) IN (", kluster_locked_keys(locker), with_birth ? "," KLUSTER_BIRTH : "");
	/* MySQL takes a list of one item for an equality. */
	for (int i = 0; i < Max(list_length(rows), 2); i++)
	{
		const KlusterFoundRow *row = list_nth(rows, i % list_length(rows));

		appendStringInfo(&out, "%s(%s", i == 0 ? "" : ",", row->key);
		if (with_birth)
			appendStringInfo(&out, "," INT64_FORMAT, row->birth);
		appendStringInfoChar(&out, ')');
	}
	appendStringInfoChar(&out, ')');
	return out.data;
}

char *
kluster_lock_clause(LockClauseStrength strength, LockWaitPolicy policy)
{
	return psprintf(" FOR %s%s", strength >= LCS_FORNOKEYUPDATE ? "UPDATE" : "SHARE",
					policy == LockWaitBlock	 ? ""
					: policy == LockWaitSkip ? " SKIP LOCKED"
											 : " NOWAIT");
}

/* A transaction that has given up its snapshots can read no row without its lock. */
bool
kluster_locks_only_keys(const KlusterRowLocker *locker)
{
	return locker->strength == LCS_FORKEYSHARE && locker->table->has_key_lock &&
		   (!IsolationUsesXactSnapshot() || kluster_uses_snapshots());
}

/* BETWEEN makes a range (KLUSTER_AS_RANGE). */
static char *
same_key(const KlusterRowLocker *locker, const char *inner, const char *outer, bool as_range)
{
	StringInfoData out;
	ListCell *cell;

	initStringInfo(&out);
	foreach(cell, locker->keys)
	{
		const char *name = lfirst(cell);

		appendStringInfo(&out, "%s%s.%s %s %s.%s", out.len == 0 ? "" : " AND ", inner, name,
						 as_range ? "BETWEEN" : "=", outer, name);
		if (as_range)
			appendStringInfo(&out, " AND %s.%s", outer, name);
	}
	return out.data;
}

char *
kluster_entry_lock_text(const KlusterRowLocker *locker, const char *alias, LockClauseStrength strength,
						LockWaitPolicy policy)
{
	return psprintf("(SELECT 1 FROM %s AS k FORCE INDEX (" KLUSTER_KEY_LOCK ") WHERE k." KLUSTER_BIRTH
					" = %s." KLUSTER_BIRTH " AND %s%s) IS NOT NULL",
					locker->name, alias, same_key(locker, "k", alias, false),
					kluster_lock_clause(strength, policy));
}

/* A subquery up to its WHERE, which compares the row `l` with that of the locker. */
static char *
comparison(const KlusterRowLocker *locker, const Bitmapset *columns)
{
	StringInfoData out;

	initStringInfo(&out);
	appendStringInfoString(&out, "SELECT /*+ INDEX(l PRIMARY) */ TRUE");
	if (locker->table->has_stamps)
		appendStringInfo(&out, " AND l." KLUSTER_BIRTH " = %s." KLUSTER_BIRTH, locker->alias);
	if (locker->table->has_stamps && locker->strength != LCS_FORKEYSHARE)
		appendStringInfo(&out, " AND l." KLUSTER_ROW_VERSION " = %s." KLUSTER_ROW_VERSION, locker->alias);
	for (int column = -1; (column = bms_next_member(columns, column)) >= 0;)
		if (!list_member_int(locker->key_numbers, column))
		{
			const char *name = kluster_identifier(kluster_column_name(locker->relid, (AttrNumber) column));

			appendStringInfo(&out, " AND l.%s <=> %s.%s", name, locker->alias, name);
		}
	appendStringInfo(&out, " FROM %s AS l WHERE", locker->name);
	return out.data;
}

static Bitmapset *
all_columns(Oid relid)
{
	Relation relation = table_open(relid, NoLock);
	Bitmapset *columns = NULL;

	for (int i = 0; i < RelationGetDescr(relation)->natts; i++)
		if (!TupleDescAttr(RelationGetDescr(relation), i)->attisdropped)
			columns = bms_add_member(columns, i + 1);
	table_close(relation, NoLock);
	return columns;
}

char *
kluster_in_snapshot_text(const KlusterRowLocker *locker)
{
	const Bitmapset *columns = locker->strength == LCS_FORKEYSHARE ? kluster_protected_columns(locker->relid)
																   : all_columns(locker->relid);

	return psprintf("(%s %s LIMIT 1) IS TRUE", comparison(locker, columns),
					same_key(locker, "l", locker->alias, false));
}

char *
kluster_attempt_text(const KlusterRowLocker *locker, LockClauseStrength strength, const Bitmapset *compared)
{
	bool needs_both = strength == LCS_FORUPDATE && locker->table->has_key_lock;

	if (kluster_locks_only_keys(locker))
		return kluster_entry_lock_text(locker, locker->alias, strength, LockWaitSkip);
	return psprintf("(%s %s%s%s%s) IS TRUE", comparison(locker, compared),
					same_key(locker, "l", locker->alias, needs_both), needs_both ? " AND " : "",
					needs_both ? kluster_entry_lock_text(locker, "l", strength, LockWaitSkip) : "",
					kluster_lock_clause(strength, LockWaitSkip));
}
