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
#include "remote/statements/progress.h"
#include "table/shape_text.h"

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

static void
alter_shards(const KlusterTableShape *shape, const KlusterShapeStep *step)
{
	ListCell *cell;

	foreach(cell, kluster_shards_of(shape))
	{
		KlusterWork alter = kluster_alter_step(shape, (uint32) lfirst_int(cell), step);

		kluster_do_alter(&alter, shape->relid);
	}
}

/* One at a time, because MySQL would copy the table for a multi-valued index together with another change. */
static void
build_index(const KlusterTableShape *shape, KlusterIndexColumn *column)
{
	KlusterShapeStep step = {.now = clauses(list_make1(column), "ADD ", kluster_append_index_column_key),
							 .back = clauses(list_make1(column), "DROP INDEX ", append_name)};

	kluster_progress_begin(shape->relid, "building an index");
	alter_shards(shape, &step);
}

static void
build_indexes(const KlusterTableShape *shape, const List *columns, bool of_digests)
{
	const ListCell *cell;

	foreach(cell, columns)
		if ((((const KlusterIndexColumn *) lfirst(cell))->kind == KLUSTER_DIGEST) == of_digests)
			build_index(shape, lfirst(cell));
}

/* The terms of a row share their room, so the other columns have less of it now. */
static List *
with_other_terms(const KlusterTableShape *shape, const List *columns)
{
	List *all = list_copy(columns);
	bool has_terms = false;
	const ListCell *cell;

	foreach(cell, columns)
		has_terms = has_terms || ((const KlusterIndexColumn *) lfirst(cell))->kind == KLUSTER_TERMS;
	foreach(cell, has_terms ? shape->index_columns : NIL)
		if (((const KlusterIndexColumn *) lfirst(cell))->kind == KLUSTER_TERMS)
			all = list_append_unique_ptr(all, lfirst(cell));
	return all;
}

/* Digests are indexed first, so that a duplicate is refused while its values are at hand. */
static void
add_columns(KlusterTableShape *shape, const List *columns)
{
	KlusterShapeStep step = {.now = clauses(columns, "ADD COLUMN ", kluster_append_index_column),
							 .back = clauses(columns, "DROP COLUMN ", append_name),
							 .changes_row = true};

	alter_shards(shape, &step);
	build_indexes(shape, columns, true);
	if (kluster_has_rows(shape))
	{
		/* They would take the new contents for changes of the rows. */
		kluster_refuse_shard_triggers(shape);
		kluster_fill_index_columns(shape, with_other_terms(shape, columns));
	}
	build_indexes(shape, columns, false);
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
static void
drop_columns(const KlusterTableShape *shape, uint32 shard, const List *columns)
{
	KlusterWork drop = {.shard = shard, .database = shape->database, .table = shape->table};
	const ListCell *cell;

	foreach(cell, columns)
	{
		drop.put_off = clauses(list_make1(lfirst(cell)), "DROP INDEX ", append_name);
		kluster_work_do(&drop);
	}
	drop.put_off = clauses(columns, "DROP COLUMN ", append_name);
	if (kluster_autocommit_before_ddl)
		prepare_rollback(&drop, shape, columns);
	kluster_work_do(&drop);
}

void
kluster_change_index_columns(const KlusterTableShape *before, KlusterTableShape *after)
{
	List *added = kluster_other_index_columns(after->index_columns, before->index_columns);
	List *dropped = kluster_other_index_columns(before->index_columns, after->index_columns);
	const ListCell *cell;

	if (added == NIL && dropped == NIL)
		return;
	LockRelationOid(after->relid, dropped != NIL ? AccessExclusiveLock : ShareLock);
	foreach(cell, added == NIL ? NIL : kluster_tracked_acting())
		LockRelationOid(lfirst_oid(cell), ShareLock);
	kluster_spread_locks();
	kluster_refuse_if_moving(before, after);
	foreach(cell, kluster_shards_of(after))
	{
		kluster_free_for_ddl((uint32) lfirst_int(cell), after, after);
		if (dropped != NIL)
			drop_columns(after, (uint32) lfirst_int(cell), dropped);
	}
	if (added != NIL)
		add_columns(after, added);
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

		adds = adds || (before != NULL && kluster_other_index_columns(kluster_index_columns(table),
																	  before->index_columns) != NIL);
		table_close(table, NoLock);
	}
	return adds;
}
