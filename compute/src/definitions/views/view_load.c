/*
 * view_load.c: reads the stored rows of a materialized view (see view_load.h).
 */
#include "postgres.h"

#include "funcapi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "parser/analyze.h"
#include "tcop/tcopprot.h"
#include "utils/lsyscache.h"

#include "definitions/roles/lent_rights.h"
#include "definitions/views/view_format.h"
#include "definitions/views/view_load.h"
#include "definitions/views/view_rows.h"
#include "remote/statements/metadata.h"
#include "table/mirrors.h"
#include "table/shape_text.h"
#include "table/table_shape.h"

PG_FUNCTION_INFO_V1(kluster_stored_view_rows);

static int64 loaded_content = 0;

/* The MySQL database in which kluster_has_view_content() has found it. */
static char source_database[NAME_CHAR_LEN * MAX_MULTIBYTE_CHAR_LEN + 1];

/* InvalidOid when the query has been planned. */
static Oid unplanned_view = InvalidOid;

/* The queries of functions, as in the condition of an index, are planned under another one. */
static const ErrorContextCallback *context_of_refresh = NULL;

/* Not through the foreign table, because a compute node that catches up cannot use tables yet. */
static char *
parts_of(const char *database, int64 content)
{
	return psprintf("%s WHERE content = " INT64_FORMAT, kluster_table_text(database, KLUSTER_VIEW_ROWS),
					content);
}

static bool
has_content(KlusterConnection *connection, const char *database, int64 content)
{
	/* A later entry may drop the database. */
	char *table = psprintf(
		"SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = '" KLUSTER_VIEW_ROWS
		"'",
		kluster_literal(database));

	return kluster_value(connection, table) != NULL &&
		   kluster_value(connection, psprintf("SELECT 1 FROM %s AND part = 0 FOR SHARE",
											  parts_of(database, content))) != NULL;
}

/*
 * A later copy of this database may still need the content. It is loaded now, while the types are those with which it was written.
 * A copy that is under way has fewer parts. NULL: no database has it.
 */
static const char *
copy_with_content(KlusterConnection *connection, int64 content)
{
	StringInfoData counts;
	ListCell *cell;

	initStringInfo(&counts);
	foreach(cell,
			kluster_rows(
				connection,
				"SELECT TABLE_SCHEMA FROM information_schema.TABLES WHERE TABLE_NAME = '" KLUSTER_VIEW_ROWS
				"' AND SUBSTRING_INDEX(TABLE_SCHEMA, '_$$_', -1) = 'kluster'"))
	{
		const char *database = ((char **) lfirst(cell))[0];

		appendStringInfo(&counts, "%sSELECT %s AS name, COUNT(*) AS parts FROM %s",
						 counts.len > 0 ? " UNION ALL " : "", kluster_literal(database),
						 parts_of(database, content));
	}
	if (counts.len == 0)
		return NULL;
	return kluster_value(
		connection,
		psprintf("SELECT name FROM (%s) AS counts WHERE parts > 0 ORDER BY parts DESC LIMIT 1", counts.data));
}

bool
kluster_has_view_content(int64 content)
{
	KlusterConnection *connection = kluster_ddl_connection(kluster_first_mirror());
	const char *own = kluster_remote_database("kluster");
	const char *database =
		has_content(connection, own, content) ? own : copy_with_content(connection, content);

	if (database != NULL)
		strlcpy(source_database, database, sizeof(source_database));
	return database != NULL;
}

void
kluster_load_view_next(Oid view, int64 content)
{
	loaded_content = content;
	context_of_refresh = error_context_stack;
	unplanned_view = content == 0 ? InvalidOid : view;
}

Query *
kluster_loading_query(Query *query)
{
	const char *text = "SELECT * FROM kluster.stored_view_rows($1)";
	const RangeTblFunction *source;
	Oid type;

	if (!OidIsValid(unplanned_view) || error_context_stack != context_of_refresh)
		return query;
	type = get_rel_type_id(unplanned_view);
	unplanned_view = InvalidOid;
	query = parse_analyze_fixedparams(linitial_node(RawStmt, pg_parse_query(text)), text, &type, 1, NULL);
	source = linitial_node(RangeTblFunction, linitial_node(RangeTblEntry, query->rtable)->functions);
	castNode(FuncExpr, source->funcexpr)->args = list_make1(makeNullConst(type, -1, InvalidOid));
	return query;
}

static void
read_content(const void *argument)
{
	const ReturnSetInfo *result = argument;
	KlusterResult *parts = kluster_query(kluster_ddl_connection(kluster_first_mirror()),
										 psprintf("SELECT bytes FROM %s ORDER BY part",
												  parts_of(source_database, loaded_content)));

	loaded_content = 0;
	kluster_read_view_parts(parts, result->setDesc, result->setResult);
	kluster_close(parts);
}

Datum
kluster_stored_view_rows(PG_FUNCTION_ARGS)
{
	if (loaded_content == 0)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("only the process that applies the DDL log can call this function")));
	InitMaterializedSRF(fcinfo, MAT_SRF_USE_EXPECTED_DESC);
	/* A regclass can name a table in a schema that is closed to the owner of the view. */
	kluster_with_lent_rights(read_content, fcinfo->resultinfo);
	return (Datum) 0;
}
