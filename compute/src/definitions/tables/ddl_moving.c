/*
 * ddl_moving.c: refuses schema changes of tables that a job is moving to another shard.
 */
#include "postgres.h"

#include "catalog/partition.h"
#include "lib/stringinfo.h"
#include "utils/lsyscache.h"

#include "base/caught.h"
#include "base/quote.h"
#include "cluster/locks/table_locks.h"
#include "definitions/log/ddl_work.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/log/ddl_store.h"

static void
refuse_for(const char *label, const KlusterMove *move)
{
	ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
					errmsg("cannot execute DDL on \"%s\": job %s is moving table \"%s\" to another shard",
						   label, move->job, move->table),
					errhint("Try again when the job has ended.")));
}

/* `condition`: of MySQL, on table_database and table_name. */
static void
refuse(const char *label, const char *condition)
{
	KlusterMove move;

	if (kluster_store_find_move(condition, &move))
		refuse_for(label, &move);
}

static void
append_table(StringInfo condition, const char *database, const char *table)
{
	appendStringInfoString(condition, condition->len == 0 ? "(table_database, table_name) IN ((" : ", (");
	kluster_append_literal(condition, database, strlen(database));
	appendStringInfoString(condition, ", ");
	kluster_append_literal(condition, table, strlen(table));
	appendStringInfoChar(condition, ')');
}

void
kluster_refuse_if_any_moving(const List *befores, const List *afters)
{
	StringInfoData condition;
	const ListCell *cell;
	KlusterMove move;

	initStringInfo(&condition);
	foreach(cell, befores)
	{
		const KlusterTableShape *before = lfirst(cell);

		/* Mirrored tables never move, and no job knows a new one. */
		if (!before->mirrored && !kluster_work_has_created(before->shard, before->database, before->table))
			append_table(&condition, before->database, before->table);
	}
	foreach(cell, afters)
	{
		const KlusterTableShape *after = lfirst(cell);

		for (int i = 0; i < after->foreign_key_count; i++)
			if (!kluster_work_has_created(after->shard, after->foreign_keys[i].database,
										  after->foreign_keys[i].table))
				append_table(&condition, after->foreign_keys[i].database, after->foreign_keys[i].table);
	}
	if (condition.len > 0 && kluster_store_find_move(psprintf("%s)", condition.data), &move))
		refuse_for(list_length(befores) > 1
					   ? move.table
					   : ((const KlusterTableShape *) linitial(befores != NIL ? befores : afters))->label,
				   &move);
}

void
kluster_refuse_if_moving(const KlusterTableShape *before, const KlusterTableShape *after)
{
	kluster_refuse_if_any_moving(before == NULL ? NIL : list_make1(unconstify(KlusterTableShape *, before)),
								 after == NULL ? NIL : list_make1(unconstify(KlusterTableShape *, after)));
}

static bool
find_moving(List *locks, KlusterMove *move)
{
	StringInfoData condition;
	ListCell *cell;

	initStringInfo(&condition);
	foreach(cell, locks)
	{
		const KlusterLock *lock = lfirst(cell);

		if (lock->schema != NULL && lock->mode >= ShareLock && !kluster_has_lock(lock))
			append_table(&condition, kluster_remote_database(lock->schema), lock->name);
	}
	return condition.len > 0 && kluster_store_find_move(psprintf("%s)", condition.data), move);
}

bool
kluster_take_locks_unless_moving(List *locks)
{
	MemoryContext caller = CurrentMemoryContext;
	uint32 held = InterruptHoldoffCount;
	volatile bool has_taken = false;
	KlusterMove move;

	if (!find_moving(locks, &move))
		return kluster_take_locks(locks, false);
	PG_TRY();
	{
		has_taken = kluster_take_locks(locks, true);
	}
	PG_CATCH();
	{
		if (geterrcode() != ERRCODE_LOCK_NOT_AVAILABLE)
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
		refuse_for(move.table, &move);
	}
	PG_END_TRY();
	return has_taken;
}

static void
append_whole_name(StringInfo condition, const char *database, const char *table)
{
	char *name = psprintf("%s.%s", database, table);

	kluster_append_literal(condition, name, strlen(name));
}

bool
kluster_is_followed(const KlusterTableShape *place)
{
	StringInfoData condition;
	KlusterMove move;
	ListCell *cell;

	initStringInfo(&condition);
	append_table(&condition, place->database, place->table);
	appendStringInfoString(&condition, ") OR table_database IS NULL AND table_name IN (");
	append_whole_name(&condition, place->database, place->table);
	foreach(cell, get_rel_relispartition(place->relid) ? get_partition_ancestors(place->relid) : NIL)
	{
		appendStringInfoString(&condition, ", ");
		append_whole_name(&condition,
						  kluster_remote_database(get_namespace_name(get_rel_namespace(lfirst_oid(cell)))),
						  get_rel_name(lfirst_oid(cell)));
	}
	appendStringInfoChar(&condition, ')');
	return kluster_store_find_move(condition.data, &move);
}

void
kluster_refuse_if_moving_from(const char *database)
{
	char *prefix = psprintf("%s_$$_", database);
	StringInfoData condition;

	initStringInfo(&condition);
	appendStringInfoString(&condition, "LOCATE(");
	kluster_append_literal(&condition, prefix, strlen(prefix));
	appendStringInfoString(&condition, ", table_database) = 1");
	refuse(database, condition.data);
}
