/*
 * ddl_alter_step.c: one ALTER TABLE on a shard, as work that can be undone and repeated.
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "base/quote.h"
#include "definitions/tables/ddl_alter_step.h"
#include "remote/connection.h"
#include "table/mirrors.h"
#include "table/shape_text.h"

/* For a statement with several steps, and their undo. */
#define SPARE_ROW_VERSIONS 6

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
		appendStringInfo(
			&out,
			", (SELECT BIT_XOR(CAST(CONV(LEFT(SHA2(JSON_ARRAY(%s), 256), 15), 16, 10) AS UNSIGNED))"
			" FROM information_schema.%s",
			parts[i].facts, parts[i].view);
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

static int
most_row_versions(uint32 shard)
{
	return mysql_get_server_version(kluster_mysql(kluster_ddl_connection(shard))) >= 90100 ? 255 : 64;
}

/* MySQL shows the number only with the privilege PROCESS. So steps count it themselves, in an attribute that MySQL ignores. */
static int
row_versions(const KlusterTableShape *place, uint32 shard)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(
		&sql,
		"(SELECT SECONDARY_ENGINE_ATTRIBUTE ->> '$.row_versions' FROM information_schema.TABLES_EXTENSIONS");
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

KlusterWork
kluster_alter_step(const KlusterTableShape *place, uint32 shard, const KlusterShapeStep *step)
{
	char *mark = kluster_work_mark();
	/* With the mark, kluster_end_statement() finds a statement that is still running. */
	char *alter =
		psprintf("ALTER TABLE %s /* %s */", kluster_table_text(place->database, place->table), mark);
	const char *standing = kluster_work_standing_mark(shard, place->database, place->table);
	char *digest = digest_text(place);
	char *before = value_of(shard, digest);
	int versions = step->changes_row ? row_versions(place, shard) : 0;
	KlusterWork work = {.shard = shard, .database = place->database, .table = place->table, .mark = mark};

	work.sql = psprintf("%s COMMENT '%s'%s; SELECT 1 FROM DUAL WHERE %s <> '%s'; %s %s", alter, mark,
						step->changes_row ? row_versions_clause(versions + 1, shard) : "", digest, before,
						alter, step->now);
	if (step->then != NULL)
		work.sql = psprintf("%s; %s %s", work.sql, alter, step->then);
	work.undo = psprintf("%s COMMENT '%s'%s", alter, standing,
						 step->changes_row ? row_versions_clause(versions + 2, shard) : "");
	/* After a lock timeout, the mark of the first step stays: its removal would wait for the same lock. */
	if (step->back != NULL)
		work.undo = psprintf("SELECT %d FROM DUAL WHERE %s = '%s'; %s %s; %s", standing[0] == '\0' ? 2 : 1,
							 digest, before, alter, step->back, work.undo);
	return work;
}
