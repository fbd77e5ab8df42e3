/*
 * rewrite.c: an ALTER TABLE that changes every row.
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "constraints/violation.h"
#include "definitions/distribution/obstacles.h"
#include "definitions/keys/ddl_overflow.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_work.h"
#include "definitions/rewrite/rewrite.h"
#include "definitions/rewrite/rewrite_attempt.h"
#include "definitions/rewrite/rewrite_copy.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/rewrite/rewrite_pace.h"
#include "definitions/rewrite/rewrite_spread.h"
#include "definitions/sequences/sequence.h"
#include "definitions/sequences/sequence_session.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_layer.h"
#include "definitions/tables/ddl_layout.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/ddl_swap.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/tables/long_build.h"
#include "definitions/tables/table_size.h"
#include "remote/statements/progress.h"
#include "table/foreign_key.h"
#include "table/part.h"
#include "table/shape_foreign_key.h"

#define BATCH_ROWS 2000

typedef struct Batch
{
	const KlusterRewrite *rewrite;
	KlusterRows rows;
	bool is_repeated;
	KlusterWritten written;
} Batch;

/* The copy gets only committed rows, and MySQL would wait for this transaction itself. */
static void
free_table(const KlusterRewrite *rewrite)
{
	List *tables = list_make1(rewrite->before);
	ListCell *cell;
	ListCell *shard;

	/* A partitioned table has no place. Its partitions have foreign keys of their own, so they are in the list. */
	foreach(cell, kluster_linked_tables(rewrite->after->relid))
		if (kluster_is_sharded(lfirst_oid(cell)))
			tables = lappend(tables, kluster_read_place(lfirst_oid(cell)));
	foreach(shard, kluster_shards_of(rewrite->before))
		foreach(cell, tables)
			kluster_free_for_ddl((uint32) lfirst_int(shard), lfirst(cell), lfirst(cell));
}

/* Those that are needed for the rows that are there. */
static List *
choose_rewrites(List *rewrites)
{
	List *chosen = NIL;
	ListCell *cell;

	if (kluster_is_online())
		return kluster_match_online(rewrites);
	foreach(cell, rewrites)
	{
		KlusterRewrite *rewrite = lfirst(cell);

		kluster_refuse_if_moving(rewrite->before, rewrite->after);
		free_table(rewrite);
		if (rewrite->need == KLUSTER_ALWAYS ||
			(rewrite->need == KLUSTER_IF_ROWS ? kluster_has_rows(rewrite->before)
											  : kluster_are_large(list_make1(rewrite->before))))
		{
			kluster_refuse_shard_triggers(rewrite->before);
			chosen = lappend(chosen, rewrite);
		}
	}
	return chosen;
}

/* After a lost connection, nobody knows which rows the copy has got. */
static void
copy_batch(void *argument)
{
	Batch *batch = argument;

	if (batch->is_repeated)
		kluster_delete_from_copy(batch->rewrite, &batch->rows);
	else
		batch->rows.up_to = kluster_key_ahead(batch->rewrite, batch->rows.after, BATCH_ROWS);
	batch->is_repeated = true;
	batch->written = (KlusterWritten){0};
	kluster_insert_into_copy(batch->rewrite, &batch->rows, &batch->written);
}

static void
fill_copy(const KlusterRewrite *rewrite, KlusterPace *pace)
{
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext former = NULL;
	const List *after = NIL;

	KLUSTER_ASSERT(!rewrite->keeps_unique);
	do
	{
		/* The end of a range is needed until the next one is done. */
		MemoryContext own = AllocSetContextCreate(caller, "kluster rewrite", ALLOCSET_DEFAULT_SIZES);
		Batch batch = {.rewrite = rewrite, .rows.after = after};
		ErrorData *error;

		MemoryContextSwitchTo(own);
		error = kluster_try_through_failover(copy_batch, &batch);
		if (error != NULL && batch.written.is_writing)
			kluster_raise_unfit_rows(kluster_refusing_table(rewrite, error->message), error->sqlerrcode,
									 error->message);
		if (error != NULL)
			ReThrowError(error);
		kluster_progress_add(batch.written.rows);
		kluster_keep_pace(pace, kluster_written_shards(rewrite));
		after = batch.rows.up_to;
		if (former != NULL)
			MemoryContextDelete(former);
		former = own;
	} while (after != NIL);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(former);
}

static void
create_copies(const List *rewrites)
{
	uint64 rows = 0;
	const ListCell *cell;

	kluster_progress_begin(((const KlusterRewrite *) linitial(rewrites))->relid, "copying rows");
	foreach(cell, rewrites)
	{
		KlusterRewrite *rewrite = lfirst(cell);

		rewrite->shards = kluster_shards_of(rewrite->before);
		rows += kluster_estimated_rows(rewrite->before);
	}
	foreach(cell, kluster_copies_of(rewrites))
		kluster_create_copy(lfirst(cell));
	kluster_progress_report("copying rows", 0, rows);
}

static bool
is_linked(const KlusterRewrite *rewrite)
{
	return rewrite->before->foreign_key_count > 0 || kluster_foreign_keys_of(rewrite->after->relid, 0) != NIL;
}

static void
lock_tables(const KlusterRewrite *rewrite)
{
	ListCell *cell;

	LockRelationOid(rewrite->after->relid, AccessExclusiveLock);
	foreach(cell, kluster_linked_tables(rewrite->after->relid))
		LockRelationOid(lfirst_oid(cell), ShareRowExclusiveLock);
}

static void
put_aside(KlusterRewrite *rewrite)
{
	ListCell *cell;

	KLUSTER_ASSERT(kluster_has_exclusive_lock(rewrite->after->relid));
	KLUSTER_ASSERT(rewrite->shards != NIL);
	rewrite->aside = kluster_passing_table("kluster_dropped");
	foreach(cell, rewrite->shards)
		kluster_put_aside(rewrite->before, (uint32) lfirst_int(cell), &rewrite->aside, is_linked(rewrite));
	rewrite->source = rewrite->aside.table;
}

static void
put_new_in_place(const KlusterRewrite *copy)
{
	ListCell *cell;

	foreach(cell, copy->shards)
	{
		uint32 shard = (uint32) lfirst_int(cell);

		if (kluster_work_drops(shard, copy->after->database, copy->after->table))
			kluster_work_set_aside(shard, copy->after->database, copy->after->table);
		kluster_finish_copy(copy, shard);
		kluster_put_in_place(copy->after, shard, &copy->copy, NULL, false);
	}
}

static void
put_in_place(const KlusterRewrite *rewrite)
{
	ListCell *cell;

	KLUSTER_ASSERT(rewrite->aside.table != NULL && rewrite->source == rewrite->aside.table);
	foreach(cell, rewrite->shards)
	{
		kluster_finish_copy(rewrite, (uint32) lfirst_int(cell));
		kluster_put_in_place(rewrite->after, (uint32) lfirst_int(cell), &rewrite->copy, &rewrite->aside,
							 is_linked(rewrite));
	}
	foreach(cell, rewrite->targets)
	{
		const KlusterCounter *counter = ((const KlusterTarget *) lfirst(cell))->counter;

		if (counter != NULL && counter->is_used)
		{
			Oid sequence = get_relname_relid(counter->name, counter->namespace);

			kluster_sequence_used_up_to(sequence, counter->last);
			kluster_note_next_value(kluster_known_sequence(sequence), counter->last);
		}
	}
}

static void
replace_tables(const List *rewrites)
{
	KlusterPace *pace = kluster_begin_pace();
	ListCell *cell;

	KLUSTER_ASSERT(!kluster_replaying() && !kluster_is_rehearsal());
	foreach(cell, rewrites)
		lock_tables(lfirst(cell));
	if (!kluster_is_online())
		create_copies(rewrites);
	foreach(cell, rewrites)
	{
		/* Again, because an expression may have used the shard. */
		if (kluster_is_online())
			free_table(lfirst(cell));
		put_aside(lfirst(cell));
	}
	if (kluster_is_online())
		kluster_copy_last_changes();
	else
	{
		foreach(cell, rewrites)
			fill_copy(lfirst(cell), pace);
		foreach(cell, kluster_copies_of(rewrites))
			kluster_analyze_copy(lfirst(cell));
	}
	foreach(cell, rewrites)
		free_table(lfirst(cell));
	foreach(cell, kluster_copies_of(rewrites))
	{
		const KlusterRewrite *copy = lfirst(cell);

		if (copy->is_new)
			put_new_in_place(copy);
		else
			put_in_place(copy);
	}
}

/* The copy gets the foreign keys that need no check. New ones are added afterwards, like those of other tables. */
static KlusterTableShape *
shape_for_copy(const KlusterTableShape *before)
{
	KlusterTableShape *after = kluster_read_shape(before->relid);
	KlusterTableShape *shape = kluster_common_foreign_keys(after, before);

	for (int i = 0; i < after->foreign_key_count; i++)
	{
		const KlusterForeignKeyShape *key = &after->foreign_keys[i];

		/* Another table of this statement may not have its new type yet. */
		if (kluster_is_kept_key(key->constraint) &&
			(key->refers_to == after->relid || kluster_shape_at_shards(key->refers_to) == NULL))
			shape->foreign_keys[shape->foreign_key_count++] = *key;
	}
	return shape;
}

/* The rewrites of all parts of a table whose rows get other hashes. */
static List *
plan_moves(Oid relid, const List *known, List **counters)
{
	List *parts = kluster_parts_by_remainder(relid);
	KlusterSpread *spread = kluster_begin_spread(relid, list_length(parts));
	const ListCell *part;
	const ListCell *cell;

	foreach(part, parts)
	{
		KlusterTableShape *before = kluster_shape_at_shards(lfirst_oid(part));

		KLUSTER_ASSERT(before != NULL);
		kluster_refuse_moves_into(before->relid);
		foreach(cell, known)
			if (((const KlusterKnown *) lfirst(cell))->relid == before->relid)
				(void) kluster_plan_rewrite(before, shape_for_copy(before), lfirst(cell), KLUSTER_ALWAYS,
											counters, spread);
	}
	kluster_complete_spread(spread);
	return spread->sources;
}

/*
 * The former shapes of the tables that need a copy for an index (long_build.h). If one build is long, all count: the others would be made
 * under the lock of the switch. Sizes change during a copy, so its rehearsal decides.
 */
static List *
long_builds(void)
{
	bool is_decided = kluster_is_online() && !kluster_is_rehearsal();
	List *befores = NIL;
	ListCell *cell;

	foreach(cell, kluster_tracked_tables())
	{
		Oid relid = lfirst_oid(cell);
		KlusterTableShape *before = kluster_shape_at_shards(relid);

		if (before == NULL || get_rel_name(relid) == NULL ||
			(is_decided && !kluster_is_copied_online(relid)) ||
			!kluster_builds_index(before, kluster_read_shape(relid)))
			continue;
		befores = lappend(befores, before);
	}
	return is_decided || kluster_is_long_build(befores, 1) ? befores : NIL;
}

static List *
plan_rewrites(const List *known)
{
	List *rewrites = NIL;
	List *counters = NIL;
	List *moving = NIL;
	List *building = kluster_is_online() ? long_builds() : NIL;
	const ListCell *cell;

	foreach(cell, known)
	{
		const KlusterKnown *table = lfirst(cell);
		KlusterTableShape *before = kluster_shape_at_shards(table->relid);
		KlusterRewrite *rewrite;

		if (before == NULL)
			continue;
		if (kluster_retyping_moves_rows(table->relid))
		{
			moving = list_append_unique_oid(moving, kluster_table_of_part(table->relid));
			continue;
		}
		rewrite = kluster_plan_rewrite(before, shape_for_copy(before), table,
									   list_member_ptr(building, before) ? KLUSTER_IF_LARGE : KLUSTER_NEVER,
									   &counters, NULL);
		if (rewrite != NULL)
			rewrites = lappend(rewrites, rewrite);
	}
	foreach(cell, moving)
		rewrites = list_concat(rewrites, plan_moves(lfirst_oid(cell), known, &counters));
	return rewrites;
}

void
kluster_rewrite_tables(const List *known)
{
	MemoryContext caller = MemoryContextSwitchTo(kluster_track_context());
	List *rewrites;
	ListCell *cell;

	kluster_review_overflows();
	rewrites = choose_rewrites(plan_rewrites(known));
	MemoryContextSwitchTo(caller);
	if (rewrites == NIL)
		return;
	foreach(cell, rewrites)
		kluster_track_replacement(((const KlusterRewrite *) lfirst(cell))->after);
	kluster_settle_dropped_keys();
	replace_tables(rewrites);
	foreach(cell, rewrites)
	{
		kluster_note_checked(known, lfirst(cell));
		kluster_end_retypings(((const KlusterRewrite *) lfirst(cell))->after->relid);
		kluster_decide_rewritten(((const KlusterRewrite *) lfirst(cell))->after->relid);
		kluster_remove_layers(((const KlusterRewrite *) lfirst(cell))->before);
	}
}

void
kluster_spread_table(Oid relid, const List *former, const List *tables)
{
	MemoryContext caller = MemoryContextSwitchTo(kluster_track_context());
	List *shapes = NIL;
	List *rewrites;
	const ListCell *cell;

	kluster_review_overflows();
	foreach(cell, former)
		kluster_untrack(((const KlusterTableShape *) lfirst(cell))->relid);
	foreach(cell, tables)
	{
		shapes = lappend(shapes, kluster_read_shape(lfirst_oid(cell)));
		kluster_untrack(lfirst_oid(cell));
	}
	rewrites = choose_rewrites(kluster_plan_spreading(relid, former, shapes));
	MemoryContextSwitchTo(caller);
	kluster_settle_dropped_keys();
	replace_tables(rewrites);
}

static bool
is_outgrown(const KlusterTableShape *before)
{
	const KlusterTableShape *after = kluster_read_shape(before->relid);

	return kluster_outgrows_layers(before, after) || kluster_changes_layout(before, after) ||
		   kluster_changes_stand_ins(before, after);
}

void
kluster_rewrite_outgrown_tables(void)
{
	List *known = NIL;
	ListCell *cell;

	kluster_review_overflows();
	foreach(cell, kluster_tracked_tables())
	{
		const KlusterTableShape *before = kluster_shape_at_shards(lfirst_oid(cell));

		if (before != NULL && get_rel_name(before->relid) != NULL && is_outgrown(before))
			known = lappend(known, linitial(kluster_known_of_rows(before->relid)));
	}
	if (known != NIL)
		kluster_rewrite_tables(known);
}

void
kluster_announce_long_builds(void)
{
	List *befores = kluster_is_online() ? NIL : long_builds();

	if (befores != NIL)
		ereport(
			NOTICE,
			(errmsg("a failover must wait while the replicas repeat the build of an index on table \"%s\"",
					get_rel_name(((const KlusterTableShape *) linitial(befores))->relid)),
			 errhint("CREATE INDEX CONCURRENTLY avoids this.")));
}
