/*
 * ddl_alter_step.c: one ALTER TABLE on a shard, as work that can be undone and repeated.
 */
#include "postgres.h"

#include "access/xact.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "base/caught.h"
#include "base/quote.h"
#include "constraints/violation.h"
#include "definitions/tables/ddl_alter_step.h"
#include "definitions/tables/ddl_track.h"
#include "remote/connection.h"
#include "remote/statements/metadata.h"
#include "remote/statements/progress.h"
#include "remote/statements/script.h"
#include "table/mirrors.h"
#include "table/shape_text.h"

/* For a statement with several steps, and their undo. */
#define SPARE_ROW_VERSIONS 6

#define DIGEST "BIT_XOR(CAST(CONV(LEFT(SHA2(JSON_ARRAY(%s), 256), 15), 16, 10) AS UNSIGNED))"
#define ROW_VERSIONS "SECONDARY_ENGINE_ATTRIBUTE ->> '$.row_versions'"

/* A comment changes only the dictionary, but MySQL would refuse the first method that a script tries. */
#define MARK_METHOD ", ALGORITHM = DEFAULT"

/* What the digest covers. It leaves out the order and the defaults, which an undo does not restore. */
static const struct
{
	const char *view;
	const char *database;
	const char *facts;
} parts[] = {
	{"COLUMNS", "TABLE_SCHEMA", "COLUMN_NAME, COLUMN_TYPE, IS_NULLABLE"},
	{"STATISTICS", "TABLE_SCHEMA",
	 "INDEX_NAME, NON_UNIQUE, SEQ_IN_INDEX, COLUMN_NAME, COLLATION, EXPRESSION"},
	{"REFERENTIAL_CONSTRAINTS", "CONSTRAINT_SCHEMA", "CONSTRAINT_NAME"},
};

/* `database`: the column with its name. */
static void
append_condition(StringInfo out, const char *database, const KlusterTableShape *place)
{
	appendStringInfo(out, " WHERE %s = ", database);
	kluster_append_literal(out, place->database, strlen(place->database));
	appendStringInfoString(out, " AND TABLE_NAME = ");
	kluster_append_literal(out, place->table, strlen(place->table));
}

/* A MySQL expression for the digest of the table's definition. */
static char *
digest_text(const KlusterTableShape *place)
{
	StringInfoData out;

	initStringInfo(&out);
	appendStringInfoString(&out, "CONCAT_WS('.'");
	for (size_t i = 0; i < lengthof(parts); i++)
	{
		appendStringInfo(&out, ", (SELECT " DIGEST " FROM information_schema.%s", parts[i].facts,
						 parts[i].view);
		append_condition(&out, parts[i].database, place);
		appendStringInfoChar(&out, ')');
	}
	appendStringInfoChar(&out, ')');
	return out.data;
}

static char *
value_of(uint32 shard, const char *expression)
{
	KlusterResult *result = kluster_query(kluster_ddl_connection(shard), psprintf("SELECT %s", expression));
	char *value = NULL;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
		value = pstrdup(values[0] == NULL ? "" : values[0]);
	kluster_close(result);
	return value;
}

static unsigned long
version_of(uint32 shard)
{
	return mysql_get_server_version(kluster_mysql(kluster_ddl_connection(shard)));
}

static int
most_row_versions(uint32 shard)
{
	return version_of(shard) >= 90100 ? 255 : 64;
}

/* MySQL shows the number only with the privilege PROCESS. So steps count it themselves, in an attribute that MySQL ignores. */
static int
row_versions(const KlusterTableShape *place, uint32 shard)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "(SELECT " ROW_VERSIONS " FROM information_schema.TABLES_EXTENSIONS");
	append_condition(&sql, "TABLE_SCHEMA", place);
	return atoi(value_of(shard, psprintf("%s)", sql.data)));
}

static char *
row_versions_clause(int count, uint32 shard)
{
	return psprintf(", SECONDARY_ENGINE_ATTRIBUTE = '{\"row_versions\": %d}'",
					count % (most_row_versions(shard) + 1));
}

bool
kluster_has_last_row_version(const KlusterTableShape *place)
{
	uint32 shard = place->mirrored ? kluster_first_mirror() : place->shard;

	return row_versions(place, shard) + SPARE_ROW_VERSIONS >= most_row_versions(shard);
}

/* The next step of a table, and what its shard has before it. */
typedef struct Turn
{
	KlusterWork work; /* first, so that a list of turns is one of works */
	KlusterTableSteps *table;
	const KlusterShapeStep *step;
	const char *created; /* the mark of a new table whose step needs no undo; otherwise NULL */
	const char *facts[lengthof(parts) + 1]; /* the parts of the digest, and the row versions */
} Turn;

/* For the tables in one database of a shard. Its rows have the name of a table, the number of a fact, and this fact. */
static char *
facts_text(const List *turns)
{
	char *database = kluster_literal(((const Turn *) linitial(turns))->table->place->database);
	bool changes_row = false;
	StringInfoData names;
	StringInfoData sql;
	const ListCell *cell;

	initStringInfo(&names);
	initStringInfo(&sql);
	foreach(cell, turns)
	{
		const Turn *turn = lfirst(cell);

		appendStringInfo(&names, "%s%s", names.len == 0 ? "" : ", ",
						 kluster_literal(turn->table->place->table));
		changes_row = changes_row || turn->step->changes_row;
	}
	for (size_t i = 0; i < lengthof(parts); i++)
		appendStringInfo(
			&sql,
			"%sSELECT TABLE_NAME, %zu, CAST(" DIGEST
			" AS CHAR) FROM information_schema.%s WHERE %s = %s AND TABLE_NAME IN (%s) GROUP BY TABLE_NAME",
			i == 0 ? "" : " UNION ALL ", i, parts[i].facts, parts[i].view, parts[i].database, database,
			names.data);
	if (changes_row)
		appendStringInfo(
			&sql,
			" UNION ALL SELECT TABLE_NAME, %zu, CAST(" ROW_VERSIONS
			" AS CHAR) FROM information_schema.TABLES_EXTENSIONS WHERE TABLE_SCHEMA = %s AND TABLE_NAME IN (%s)",
			lengthof(parts), database, names.data);
	return sql.data;
}

/* Takes the first turn from the list, together with those in its database. */
static List *
take_neighbours(List **turns)
{
	const KlusterTableSteps *first = ((const Turn *) linitial(*turns))->table;
	List *taken = NIL;
	ListCell *cell;

	foreach(cell, *turns)
	{
		Turn *turn = lfirst(cell);

		if (turn->table->shard != first->shard ||
			strcmp(turn->table->place->database, first->place->database) != 0)
			continue;
		taken = lappend(taken, turn);
		*turns = foreach_delete_current(*turns, cell);
	}
	return taken;
}

static void
take_facts(const List *turns, KlusterResult *result)
{
	char **row;
	unsigned long *lengths;
	const ListCell *cell;

	while (kluster_fetch(result, &row, &lengths))
		foreach(cell, turns)
			if (row[2] != NULL && strcmp(((const Turn *) lfirst(cell))->table->place->table, row[0]) == 0)
				((Turn *) lfirst(cell))->facts[atoi(row[1])] = pstrdup(row[2]);
	kluster_close(result);
}

static void
ask_facts(const List *turns)
{
	List *groups = NIL;
	List *results = NIL;
	ListCell *group;
	ListCell *result;
	List *rest = NIL;
	const ListCell *cell;

	foreach(cell, turns)
		if (((const Turn *) lfirst(cell))->created == NULL)
			rest = lappend(rest, lfirst(cell));
	while (rest != NIL)
	{
		List *taken = take_neighbours(&rest);

		groups = lappend(groups, taken);
		results = lappend(results, kluster_query_start(kluster_ddl_connection(
														   ((const Turn *) linitial(taken))->table->shard),
													   facts_text(taken), GetCurrentTransactionNestLevel()));
	}
	forboth(group, groups, result, results)
		take_facts(lfirst(group), lfirst(result));
}

/* With the mark, kluster_end_statement() finds a statement that is still running. */
static char *
alter_text(const KlusterWork *work)
{
	return psprintf("ALTER TABLE %s /* %s */", kluster_table_text(work->database, work->table), work->mark);
}

static bool
is_empty(const KlusterTableSteps *table)
{
	return value_of(table->shard,
					psprintf("1 FROM %s LIMIT 1",
							 kluster_table_text(table->place->database, table->place->table))) == NULL;
}

/*
 * Can one statement make the change and write the mark? For a new column MySQL then rebuilds the table, which costs an empty one no
 * more than either statement alone. Other changes must not end the snapshots of others, as a rebuild and a new column do.
 */
static bool
takes_mark_along(const Turn *turn)
{
	if (turn->step->is_only_indexes)
		return version_of(turn->table->shard) >= 90700;
	return turn->step->changes_row && *kluster_find_outside(turn->step->now, "ADD COLUMN ") != '\0' &&
		   kluster_has_exclusive_lock(turn->table->place->relid) && is_empty(turn->table);
}

static void
plan_with_undo(Turn *turn)
{
	const KlusterShapeStep *step = turn->step;
	KlusterWork *work = &turn->work;
	char *alter = alter_text(work);
	const char *standing = kluster_work_standing_mark(work->shard, work->database, work->table);
	char *digest = digest_text(turn->table->place);
	char *before = psprintf("%s.%s.%s", turn->facts[0], turn->facts[1], turn->facts[2]);
	int versions = atoi(turn->facts[lengthof(parts)]);
	const char *count = step->changes_row ? row_versions_clause(versions + 1, work->shard) : "";

	work->sql = psprintf("SELECT 1 FROM DUAL WHERE %s <> '%s'; %s %s", digest, before, alter, step->now);
	if (takes_mark_along(turn))
		work->sql = psprintf("%s, COMMENT '%s'%s", work->sql, work->mark, count);
	else
		work->sql = psprintf("%s COMMENT '%s'%s" MARK_METHOD "; %s", alter, work->mark, count, work->sql);
	if (step->then != NULL)
		work->sql = psprintf("%s; %s %s", work->sql, alter, step->then);
	work->undo = psprintf("%s COMMENT '%s'%s", alter, standing,
						  step->changes_row ? row_versions_clause(versions + 2, work->shard) : "");
	/* After a lock timeout, the mark of the first step stays: its removal would wait for the same lock. */
	if (step->back != NULL)
		work->undo = psprintf("SELECT %d FROM DUAL WHERE %s = '%s'; %s %s; %s", standing[0] == '\0' ? 2 : 1,
							  digest, before, alter, step->back, work->undo);
	if (step == llast(turn->table->steps))
		work->doubts = turn->table->doubts;
}

/* A rebuild leaves no row versions to count, except that of a column that the commit drops. */
static void
plan_without_undo(Turn *turn)
{
	bool drops_later = turn->work.put_off != NULL;
	uint32 shard = turn->table->shard;

	turn->work.sql =
		psprintf("%s %s%s", alter_text(&turn->work), turn->step->now,
				 drops_later ? row_versions_clause(row_versions(turn->table->place, shard) + 1, shard) : "");
	if (turn->step->changes_row)
		turn->work.sql = psprintf("%s, FORCE", turn->work.sql);
}

static void
plan_turn(Turn *turn)
{
	KlusterTableSteps *table = turn->table;

	table->mark = turn->created != NULL ? turn->created : kluster_work_mark();
	turn->work = (KlusterWork){.shard = table->shard,
							   .options = KLUSTER_SCRIPT_FRESH,
							   .database = table->place->database,
							   .table = table->place->table,
							   .mark = table->mark,
							   .put_off = turn->step == llast(table->steps) ? table->put_off : NULL};
	if (turn->created != NULL)
		plan_without_undo(turn);
	else
		plan_with_undo(turn);
	if (table->skips_foreign_keys)
		turn->work.sql =
			psprintf("SET SESSION foreign_key_checks = 0; %s; SET SESSION foreign_key_checks = 1",
					 turn->work.sql);
}

/* Without a digest the step cannot start again, like CREATE TABLE itself. So it must be one statement, and a short one. */
static const char *
mark_of_new_table(const Turn *turn)
{
	const KlusterTableShape *place = turn->table->place;
	uint32 shard = turn->table->shard;
	List *referenced = NIL;
	const char *mark;

	for (int i = 0; i < place->foreign_key_count; i++)
		referenced = lappend(referenced, kluster_table_text(place->foreign_keys[i].database,
															place->foreign_keys[i].table));
	mark = kluster_work_extend_creation(shard, place->database, place->table, referenced);
	return mark != NULL && turn->step->then == NULL && is_empty(turn->table) ? mark : NULL;
}

static void
do_turns(const List *turns)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	const KlusterWork *volatile running = NULL;

	PG_TRY();
	{
		kluster_work_do_all(turns, &running);
	}
	PG_CATCH();
	{
		ErrorData *error;

		if (running == NULL)
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		error = CopyErrorData();
		kluster_dismiss_error(held);
		kluster_raise_unfit_rows(((const Turn *) running)->table->place->relid, error->sqlerrcode,
								 error->message);
		ReThrowError(error);
	}
	PG_END_TRY();
}

/* A step that rebuilds a new table can build the indexes of the next one too. */
static void
join_next_step(Turn *turn, int round)
{
	List *steps = list_copy(turn->table->steps);
	const KlusterShapeStep *next = round + 1 < list_length(steps) ? list_nth(steps, round + 1) : NULL;
	KlusterShapeStep *both;

	if (!turn->step->changes_row || next == NULL || !next->adds_key || next->then != NULL)
		return;
	both = palloc(sizeof(KlusterShapeStep));
	*both = (KlusterShapeStep){.now = psprintf("%s, %s", turn->step->now, next->now), .changes_row = true};
	lfirst(list_nth_cell(steps, round)) = both;
	turn->table->steps = list_delete_nth_cell(steps, round + 1);
	turn->step = both;
}

static List *
turns_of(const List *tables, int round)
{
	List *turns = NIL;
	const ListCell *cell;

	foreach(cell, tables)
	{
		KlusterTableSteps *table = lfirst(cell);
		Turn *turn;

		if (round >= list_length(table->steps))
			continue;
		turn = palloc(sizeof(Turn));
		*turn = (Turn){.table = table, .step = list_nth(table->steps, round), .facts = {"0", "0", "0", "0"}};
		turn->created = mark_of_new_table(turn);
		if (turn->created != NULL)
			join_next_step(turn, round);
		turns = lappend(turns, turn);
	}
	return turns;
}

KlusterTableSteps *
kluster_table_steps(const KlusterTableShape *place, uint32 shard, List *steps)
{
	KlusterTableSteps *table = palloc(sizeof(KlusterTableSteps));

	*table = (KlusterTableSteps){place, shard, steps};
	return table;
}

void
kluster_do_steps(const List *tables)
{
	List *turns;
	ListCell *cell;

	for (int round = 0; (turns = turns_of(tables, round)) != NIL; round++)
	{
		const Turn *first = linitial(turns);

		/* A dropped table still loses its foreign keys. */
		if (get_rel_name(first->table->place->relid) != NULL)
			kluster_progress_begin(first->table->place->relid,
								   first->step->adds_key ? "building an index" : "changing the table");
		ask_facts(turns);
		foreach(cell, turns)
			plan_turn(lfirst(cell));
		do_turns(turns);
	}
}
