/*
 * ddl_overflow.c: decides which columns have an overflow, and how long their stand-ins are.
 */
#include "postgres.h"

#include <limits.h>

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"

#include "base/ddl_settings.h"
#include "base/quote.h"
#include "cluster/locks/table_locks.h"
#include "definitions/keys/ddl_foreign_key_place.h"
#include "definitions/keys/ddl_overflow.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_stamps.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/tables/table_size.h"
#include "remote/connection.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/foreign_key_entry.h"
#include "table/keys/overflow.h"
#include "table/mirrors.h"
#include "table/shape_change.h"
#include "table/shape_text.h"

/* A column as the catalogs have it now, and as its shards still have it. */
typedef struct Column
{
	const KlusterTableShape *table;
	const KlusterColumnShape *now;
	const KlusterTableShape *before; /* NULL for a new table */
	const KlusterColumnShape *from;	 /* NULL for a new column */
} Column;

static Column *
column_of(const KlusterTableShape *table, AttrNumber number)
{
	Column *column = palloc(sizeof(Column));

	column->table = table;
	column->now = kluster_shape_column(table, number);
	column->before = list_member_oid(kluster_tracked_tables(), table->relid)
						 ? kluster_shape_at_shards(table->relid)
						 : table;
	column->from = column->before == NULL ? NULL : kluster_shape_column(column->before, number);
	return column;
}

static Column *
read_column(Oid relid, AttrNumber number)
{
	const KlusterTableShape *table;

	LockRelationOid(relid, AccessShareLock);
	table = kluster_read_shape(relid);
	UnlockRelationOid(relid, AccessShareLock);
	return column_of(table, number);
}

/* The most characters or bytes that the MySQL column can hold; 0 if they are few, because it has no strings. */
static int
room_of(const KlusterColumnShape *column)
{
	int length;

	if (sscanf(column->type, "varchar(%d)", &length) == 1 ||
		sscanf(column->type, "varbinary(%d)", &length) == 1)
		return length;
	return strncmp(column->type, "long", strlen("long")) == 0 || column->form == KLUSTER_ARRAY ? INT_MAX : 0;
}

/* The same for its type in PostgreSQL, which must be a string. */
static int
length_of(const KlusterColumnShape *column)
{
	if (column->base_type == NAMEOID)
		return NAMEDATALEN - 1;
	return column->modifier < VARHDRSZ ? INT_MAX : column->modifier - VARHDRSZ;
}

/* The expressions and the condition of an earlier unique index would be computed from stand-ins. */
static bool
is_in_computed_key(const Column *column)
{
	StringInfoData name;

	initStringInfo(&name);
	kluster_append_identifier(&name, column->now->name);
	for (int k = 0; k < column->table->key_count; k++)
	{
		const KlusterKeyShape *key = &column->table->keys[k];

		for (int i = 0; kluster_is_computed_key(key) && i < key->source_count; i++)
			if (key->sources[i] == column->now->number)
				return true;
		if (key->condition != NULL && strstr(key->condition, name.data) != NULL)
			return true;
	}
	return false;
}

static bool
can_overflow(const Column *column)
{
	return kluster_is_string(column->now->form) && room_of(column->now) >= KLUSTER_STAND_IN_END &&
		   !is_in_computed_key(column);
}

static bool
lacks_overflow(const Column *column)
{
	return column->now->longest == 0 && can_overflow(column) && room_of(column->now) < length_of(column->now);
}

/* A rollback would lose the long values of rows that were committed for good (ddl_autocommit.h). */
static bool
may_add_overflow(const Column *column)
{
	return (column->from == NULL || !kluster_autocommit_before_ddl) && kluster_may_add_columns();
}

/* Can the column have a stand-in, or a value that would need one of this length (0: none)? */
static bool
may_have_long_values(const KlusterColumnShape *from, int longest)
{
	return from->longest > 0 || (longest > 0 && (from->has_layer || room_of(from) > longest));
}

/* Outside of the transaction, whose branch would be in the way of DDL afterwards; but with its rows. */
static bool
has_long_values(const KlusterTableShape *before, const KlusterColumnShape *from, int longest)
{
	StringInfoData name;

	if (!may_have_long_values(from, longest))
		return false;
	if (kluster_is_large(before))
		return true;
	initStringInfo(&name);
	kluster_append_identifier(&name, from->name);
	return kluster_has_row(kluster_ddl_connection(before->mirrored ? kluster_first_mirror() : before->shard),
						   psprintf("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; SELECT 1 FROM %s"
									" WHERE CHAR_LENGTH(%s) > %d OR LOCATE('" KLUSTER_STAND_IN_MARK
									"', %s) > 0 LIMIT 1",
									kluster_table_text(before->database, before->table), name.data,
									longest == 0 ? INT_MAX : longest, name.data));
}

static bool
is_converted(Oid relid, AttrNumber number)
{
	const KlusterRetyping *retyping = kluster_retyping_of(relid, number);

	return retyping != NULL && !kluster_only_relabels(retyping);
}

bool
kluster_changes_stand_ins(const KlusterTableShape *before, const KlusterTableShape *after)
{
	for (int i = 0; i < after->column_count; i++)
	{
		const KlusterColumnShape *to = &after->columns[i];
		const KlusterColumnShape *from = kluster_shape_column(before, to->number);

		if (from != NULL &&
			(from->longest != to->longest || (from->longest > 0 && is_converted(after->relid, to->number))) &&
			has_long_values(before, from, to->longest))
			return true;
	}
	return false;
}

static void
set_longest(const Column *column, int longest)
{
	Oid relid = column->table->relid;

	/* Nobody may read or write with the former length. */
	LockRelationOid(relid, AccessExclusiveLock);
	if (column->before != NULL)
		kluster_spread_locks();
	kluster_track_change(relid);
	kluster_decide_overflow(relid, column->now->number, longest);
}

/* The KlusterForeignKeyEntry of those that shards enforce. `number`: 0 for all columns. */
static List *
shard_keys_of(Oid relid, AttrNumber number)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, number))
	{
		KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(lfirst_oid(cell));

		if (kluster_is_managed(key->relid) && kluster_is_managed(key->referenced) &&
			!kluster_is_compute_key(key->constraint))
			keys = lappend(keys, key);
	}
	return keys;
}

static bool
has_other_type(const Column *column)
{
	return column->from == NULL || strcmp(column->from->type, column->now->type) != 0 ||
		   column->from->base_type != column->now->base_type ||
		   column->from->modifier != column->now->modifier;
}

/* Without regard to the other side of foreign keys. An overflow that is no longer needed stays, if rows would have to be copied. */
static int
wanted_length(const Column *column)
{
	const KlusterColumnShape *now = column->now;

	if (now->longest == 0)
		return lacks_overflow(column) && has_other_type(column) && may_add_overflow(column) ? room_of(now)
																							: 0;
	if (!can_overflow(column) || length_of(now) <= Min(now->longest, room_of(now)))
		return 0;
	if (room_of(now) < length_of(now) || shard_keys_of(column->table->relid, now->number) != NIL)
		return Min(now->longest, room_of(now));
	if (column->from == NULL || column->from->longest == 0 ||
		(has_other_type(column) && !has_long_values(column->before, column->from, 0)))
		return 0;
	return now->longest;
}

static void
review_columns(Oid relid)
{
	const KlusterTableShape *table = kluster_read_shape(relid);

	for (int i = 0; i < table->column_count; i++)
	{
		const Column *column = column_of(table, table->columns[i].number);
		int wanted = wanted_length(column);

		if (wanted != kluster_longest_value(relid, column->now->number))
			set_longest(column, wanted);
	}
}

static List *
with_column(List *columns, Oid relid, AttrNumber number)
{
	ListCell *cell;

	foreach(cell, columns)
		if (((Column *) lfirst(cell))->table->relid == relid &&
			((Column *) lfirst(cell))->now->number == number)
			return columns;
	return lappend(columns, read_column(relid, number));
}

/* The column, and all that the foreign keys of its shard connect with it. */
static List *
connected_columns(Column *first)
{
	List *columns = list_make1(first);

	/* By index, because the list grows. */
	for (int at = 0; at < list_length(columns); at++)
	{
		Oid relid = ((Column *) list_nth(columns, at))->table->relid;
		AttrNumber number = ((Column *) list_nth(columns, at))->now->number;
		ListCell *cell;

		foreach(cell, shard_keys_of(relid, number))
		{
			const KlusterForeignKeyEntry *key = lfirst(cell);

			for (int i = 0; i < key->count; i++)
			{
				if (key->relid == relid && key->columns[i] == number)
					columns = with_column(columns, key->referenced, key->referenced_columns[i]);
				if (key->referenced == relid && key->referenced_columns[i] == number)
					columns = with_column(columns, key->relid, key->columns[i]);
			}
		}
	}
	return columns;
}

static int
shortest_of(const List *columns, int most)
{
	const ListCell *cell;

	foreach(cell, columns)
		if (((Column *) lfirst(cell))->now->longest > 0)
			most = Min(most, ((Column *) lfirst(cell))->now->longest);
	return most;
}

/* Does the column store each of its values like one with stand-ins of this length? */
static bool
agrees_with(const KlusterColumnShape *column, int longest)
{
	return column->longest == longest || (column->longest == 0 && room_of(column) <= longest);
}

static bool
can_agree(const Column *column, int longest)
{
	if (agrees_with(column->now, longest))
		return true;
	if (!can_overflow(column) || (column->now->longest == 0 && !may_add_overflow(column)))
		return false;
	return column->from == NULL || kluster_rewrites_column(column->from, column->now) ||
		   !has_long_values(column->before, column->from, longest);
}

static bool
can_all_agree(const List *columns, int longest)
{
	const ListCell *cell;

	foreach(cell, columns)
		if (!can_agree(lfirst(cell), longest))
			return false;
	return true;
}

static bool
take_over(const KlusterForeignKeyEntry *key)
{
	kluster_take_over_key(key->constraint);
	kluster_decide_compute_key(key->constraint);
	return true;
}

/* Returns whether something has changed. */
static bool
review_pair(const KlusterForeignKeyEntry *key, int part)
{
	int own = kluster_longest_value(key->relid, key->columns[part]);
	int referenced = kluster_longest_value(key->referenced, key->referenced_columns[part]);
	List *columns;
	int longest;
	ListCell *cell;

	/* InnoDB wants the same type on both sides. */
	if (kluster_lacks_room(key->relid, key->columns[part]) !=
		kluster_lacks_room(key->referenced, key->referenced_columns[part]))
		return take_over(key);
	if (own == referenced ||
		(own == 0 && agrees_with(read_column(key->relid, key->columns[part])->now, referenced)) ||
		(referenced == 0 &&
		 agrees_with(read_column(key->referenced, key->referenced_columns[part])->now, own)))
		return false;
	columns = connected_columns(read_column(key->relid, key->columns[part]));
	longest = shortest_of(columns, INT_MAX);
	if (!can_all_agree(columns, longest))
		return take_over(key);
	foreach(cell, columns)
		if (!agrees_with(((Column *) lfirst(cell))->now, longest))
			set_longest(lfirst(cell), longest);
	return true;
}

/* Stops at the first change. */
static bool
review_foreign_keys(const List *tables)
{
	const ListCell *table;
	ListCell *cell;

	foreach(table, tables)
		foreach(cell, shard_keys_of(lfirst_oid(table), 0))
			for (int i = 0; i < ((KlusterForeignKeyEntry *) lfirst(cell))->count; i++)
				if (review_pair(lfirst(cell), i))
					return true;
	return false;
}

/* It ends, because in each round stand-ins become shorter, or a foreign key leaves the shard. */
void
kluster_review_overflows(void)
{
	List *tables;
	ListCell *cell;

	CommandCounterIncrement();
	foreach(cell, kluster_replaying() ? kluster_decided_compute_keys() : NIL)
		kluster_take_over_key(lfirst_oid(cell));
	do
	{
		kluster_review_stamps();
		tables = NIL;
		foreach(cell, kluster_tracked_tables())
			if (kluster_is_managed(lfirst_oid(cell)))
				tables = lappend_oid(tables, lfirst_oid(cell));
		foreach(cell, tables)
			review_columns(lfirst_oid(cell));
	} while (review_foreign_keys(tables));
}

/* The Columns that get an overflow. */
static List *
upgraded_columns(Oid relid, bool is_gentle)
{
	const KlusterTableShape *table;
	List *upgraded = NIL;

	if (kluster_replaying() || !kluster_is_managed(relid))
		return NIL;
	table = kluster_read_shape(relid);
	for (int i = 0; i < table->column_count; i++)
	{
		Column *column = column_of(table, table->columns[i].number);
		List *connected;

		if (!lacks_overflow(column) || !may_add_overflow(column))
			continue;
		connected = is_gentle ? connected_columns(column) : NIL;
		if (can_all_agree(connected, shortest_of(connected, room_of(column->now))))
			upgraded = lappend(upgraded, column);
	}
	return upgraded;
}

bool
kluster_lacks_overflows(Oid relid, bool is_gentle)
{
	return upgraded_columns(relid, is_gentle) != NIL;
}

void
kluster_upgrade_overflows(Oid relid, bool is_gentle)
{
	ListCell *cell;

	CommandCounterIncrement();
	foreach(cell, upgraded_columns(relid, is_gentle))
		set_longest(lfirst(cell), room_of(((Column *) lfirst(cell))->now));
}
