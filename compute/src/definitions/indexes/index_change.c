/*
 * index_change.c: adds and drops index columns on the shards.
 */
#include "postgres.h"

#include "access/table.h"
#include "storage/lmgr.h"

#include "base/ddl_settings.h"
#include "base/quote.h"
#include "cluster/locks/table_locks.h"
#include "definitions/indexes/index_change.h"
#include "definitions/indexes/index_rows.h"
#include "definitions/log/ddl_work.h"
#include "definitions/tables/ddl_alter_step.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/tables/long_build.h"
#include "index/codec/terms.h"
#include "index/virtual_key.h"
#include "remote/statements/progress.h"
#include "table/shape_text.h"

/* A guess, for the time of a build. */
#define TERMS_OF_ROW 50

typedef void (*Describe)(StringInfo out, const KlusterIndexColumn *column);

static void
append_name(StringInfo out, const KlusterIndexColumn *column)
{
	kluster_append_identifier(out, column->name);
}

/* One clause of ALTER TABLE for each column. */
static char *
clauses(const List *columns, const char *words, Describe describe)
{
	StringInfoData out;
	const ListCell *cell;

	initStringInfo(&out);
	foreach(cell, columns)
	{
		appendStringInfo(&out, "%s%s", out.len == 0 ? "" : ", ", words);
		describe(&out, lfirst(cell));
	}
	return out.data;
}

static KlusterShapeStep *
copy_step(KlusterShapeStep step)
{
	return memcpy(palloc(sizeof(step)), &step, sizeof(step));
}

static List *
add_steps(List *tables, const KlusterTableShape *shape, List *steps)
{
	ListCell *cell;

	foreach(cell, kluster_shards_of(shape))
		tables = lappend(tables, kluster_table_steps(shape, (uint32) lfirst_int(cell), steps));
	return tables;
}

/* One at a time, because MySQL would copy the table for a multi-valued index together with another change. */
static List *
index_steps(const List *columns)
{
	List *steps = NIL;
	const ListCell *cell;

	foreach(cell, columns)
		steps = lappend(steps, copy_step((KlusterShapeStep){.now = clauses(list_make1(lfirst(cell)), "ADD ",
																		   kluster_append_index_column_key),
															.back = clauses(list_make1(lfirst(cell)),
																			"DROP INDEX ", append_name),
															.adds_key = true}));
	return steps;
}

static List *
of_kind(const List *columns, KlusterIndexKind kind)
{
	List *found = NIL;
	const ListCell *cell;

	foreach(cell, columns)
		if (((const KlusterIndexColumn *) lfirst(cell))->kind == kind)
			found = lappend(found, lfirst(cell));
	return found;
}

/* The terms of a row share their room, so the other columns have less of it now. Mirrors have equal rows. */
static List *
with_overfull_terms(const KlusterTableShape *shape, const List *columns)
{
	List *all = list_copy(columns);
	const ListCell *cell;

	if (of_kind(columns, KLUSTER_TERMS) == NIL)
		return all;
	foreach(cell, of_kind(kluster_other_index_columns(shape->index_columns, columns), KLUSTER_TERMS))
	{
		const KlusterIndexColumn *other = lfirst(cell);

		if (kluster_has_row(kluster_ddl_connection((uint32) linitial_int(kluster_shards_of(shape))),
							psprintf("SELECT 1 FROM %s WHERE JSON_LENGTH(`%s`) > %d LIMIT 1",
									 kluster_table_text(shape->database, shape->table), other->name,
									 kluster_share_of_terms(other->definition))))
			all = lappend(all, lfirst(cell));
	}
	return all;
}

static void
append_with_first_entry(StringInfo out, const KlusterIndexColumn *column)
{
	kluster_append_index_column(out, column);
	if (kluster_begins_outside(column))
		appendStringInfoString(out, " DEFAULT ''");
}

static void
append_lasting_default(StringInfo out, const KlusterIndexColumn *column)
{
	appendStringInfo(out, "`%s` SET DEFAULT NULL", column->name);
}

static KlusterShapeStep *
column_step(const List *columns, bool has_rows)
{
	List *partial = NIL;
	const ListCell *cell;

	foreach(cell, has_rows ? columns : NIL)
		if (kluster_begins_outside(lfirst(cell)))
			partial = lappend(partial, lfirst(cell));
	return copy_step(
		(KlusterShapeStep){.now = clauses(columns, "ADD COLUMN ",
										  has_rows ? append_with_first_entry : kluster_append_index_column),
						   .then = partial == NIL ? NULL
												  : clauses(partial, "ALTER COLUMN ", append_lasting_default),
						   .back = clauses(columns, "DROP COLUMN ", append_name),
						   .changes_row = true});
}

/* Digests, so that a duplicate is refused while its values are at hand. Terms, if their build would be a long statement. */
static List *
indexed_while_empty(KlusterTableShape *shape, const List *columns)
{
	List *terms = of_kind(columns, KLUSTER_TERMS);

	return list_concat(of_kind(columns, KLUSTER_DIGEST),
					   terms != NIL && kluster_is_long_build(list_make1(shape), TERMS_OF_ROW) ? terms : NIL);
}

static void
add_columns(const List *shapes, const List *added)
{
	List *first = NIL;
	List *last = NIL;
	List *filled = NIL;
	const ListCell *shape;
	const ListCell *columns;

	forboth(shape, shapes, columns, added)
	{
		bool has_rows;
		List *early;

		if (lfirst(columns) == NIL)
			continue;
		has_rows = kluster_has_rows(lfirst(shape));
		if (has_rows)
		{
			/* They would take the new contents for changes of the rows. */
			kluster_refuse_shard_triggers(lfirst(shape));
			filled = lappend(filled, lfirst(shape));
		}
		early = has_rows ? indexed_while_empty(lfirst(shape), lfirst(columns)) : lfirst(columns);
		first = add_steps(first, lfirst(shape),
						  lcons(column_step(lfirst(columns), has_rows), index_steps(early)));
		last = add_steps(last, lfirst(shape), index_steps(list_difference_ptr(lfirst(columns), early)));
	}
	kluster_do_steps(first);
	forboth(shape, shapes, columns, added)
		if (list_member_ptr(filled, lfirst(shape)))
			kluster_fill_index_columns(lfirst(shape), with_overfull_terms(lfirst(shape), lfirst(columns)));
	kluster_do_steps(last);
}

/*
 * With kluster.autocommit_before_ddl, a rollback keeps rows that were written without the dropped columns. So it makes all rows
 * "not computed". A digest would enforce nothing then, so such rows are not committed.
 */
static void
prepare_rollback(KlusterWork *drop, const KlusterTableShape *shape, const List *columns)
{
	char *table = kluster_table_text(shape->database, shape->table);
	StringInfoData undo;
	const ListCell *cell;

	initStringInfo(&undo);
	foreach(cell, columns)
	{
		const KlusterIndexColumn *column = lfirst(cell);

		if (column->kind == KLUSTER_DIGEST)
			drop->doubts = list_make1("LIMIT 1");
		else
			appendStringInfo(&undo, "UPDATE %s SET `%s` = DEFAULT; ", table, column->name);
	}
	drop->mark = kluster_work_mark();
	drop->sql = psprintf("ALTER TABLE %s COMMENT '%s'", table, drop->mark);
	drop->undo = psprintf("%sALTER TABLE %s COMMENT '%s'", undo.data, table,
						  kluster_work_standing_mark(drop->shard, shape->database, shape->table));
}

/* In several statements, because MySQL would rebuild the table for one that drops both indexes and columns. */
static List *
plan_drop(const KlusterTableShape *shape, uint32 shard, const List *columns)
{
	List *works = NIL;

	for (int i = 0; i <= list_length(columns); i++)
	{
		KlusterWork *drop = palloc(sizeof(KlusterWork));

		*drop = (KlusterWork){.shard = shard,
							  .database = shape->database,
							  .table = shape->table,
							  .put_off =
								  i < list_length(columns)
									  ? clauses(list_make1(list_nth(columns, i)), "DROP INDEX ", append_name)
									  : clauses(columns, "DROP COLUMN ", append_name)};
		works = lappend(works, drop);
	}
	if (kluster_autocommit_before_ddl)
		prepare_rollback(llast(works), shape, columns);
	return works;
}

/* Virtual ones change together with the keys (table/shape_change.h). */
static List *
other_stored(const List *columns, const List *others)
{
	return kluster_without_virtual(kluster_other_index_columns(columns, others));
}

void
kluster_change_index_columns(const List *befores, const List *afters)
{
	List *changed = NIL;
	List *added = NIL; /* for each of these a list of columns */
	List *dropped = NIL;
	List *drops = NIL;
	const ListCell *former;
	const ListCell *shape;
	const ListCell *cell;

	forboth(former, befores, shape, afters)
	{
		const KlusterTableShape *before = lfirst(former);
		KlusterTableShape *after = lfirst(shape);
		List *more = other_stored(after->index_columns, before->index_columns);
		List *fewer = other_stored(before->index_columns, after->index_columns);

		if (more == NIL && fewer == NIL)
			continue;
		LockRelationOid(after->relid, fewer != NIL ? AccessExclusiveLock : ShareLock);
		foreach(cell, more == NIL ? NIL : kluster_tracked_acting())
			LockRelationOid(lfirst_oid(cell), ShareLock);
		changed = lappend(changed, after);
		added = lappend(added, more);
		dropped = lappend(dropped, fewer);
	}
	if (changed == NIL)
		return;
	kluster_spread_locks();
	kluster_refuse_if_any_moving(befores, afters);
	forboth(shape, changed, former, dropped)
		foreach(cell, kluster_shards_of(lfirst(shape)))
		{
			kluster_free_for_ddl((uint32) lfirst_int(cell), lfirst(shape), lfirst(shape));
			if (lfirst(former) != NIL)
				drops =
					list_concat(drops, plan_drop(lfirst(shape), (uint32) lfirst_int(cell), lfirst(former)));
		}
	kluster_work_do_all(drops, NULL);
	add_columns(changed, added);
}

bool
kluster_adds_index_columns(void)
{
	bool adds = false;
	ListCell *cell;

	foreach(cell, kluster_tracked_tables())
	{
		const KlusterTableShape *before = kluster_shape_at_shards(lfirst_oid(cell));
		Relation table = table_open(lfirst_oid(cell), NoLock);

		adds = adds ||
			   (before != NULL && other_stored(kluster_index_columns(table), before->index_columns) != NIL);
		table_close(table, NoLock);
	}
	return adds;
}
