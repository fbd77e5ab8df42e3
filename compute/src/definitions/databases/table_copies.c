/*
 * table_copies.c: copies the tables of a template (see table_copies.h).
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "base/fault.h"
#include "base/quote.h"
#include "definitions/atomic/shard_tables.h"
#include "definitions/databases/survey.h"
#include "definitions/databases/table_copies.h"
#include "definitions/log/ddl_work.h"
#include "definitions/tables/ddl_shards.h"
#include "remote/statements/metadata.h"
#include "remote/statements/script.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "table/shape_text.h"
#include "table/table_shape.h"

/* Of one transaction on a shard. A failover waits while a replica repeats it, and a group refuses large ones. */
#define BATCH_ROWS 10000
#define BATCH_BYTES (8 * 1024 * 1024)

#define REFERENCES " REFERENCES "
#define CHARACTER_SET "_utf8mb4"

typedef struct Copy
{
	uint32 shard;
	const char *database; /* of the copy, in MySQL */
	const char *table;
	const char *from; /* these two as kluster_table_text() */
	const char *to;
} Copy;

static char *
remote_database(const char *database, const char *schema)
{
	char *name = psprintf("%s_$$_%s", database, schema);

	if (pg_mbstrlen(name) > NAME_CHAR_LEN)
		ereport(ERROR,
				(errcode(ERRCODE_NAME_TOO_LONG),
				 errmsg("the name of the database is too long for the tables of schema \"%s\"", schema),
				 errdetail("The MySQL database would be called \"%s\"; a name may have %d characters.", name,
						   NAME_CHAR_LEN)));
	return name;
}

/* SHOW CREATE writes backslash escapes, also in a session that does not read them. Returns the end of the literal. */
static const char *
append_shown_literal(StringInfo out, const char *at)
{
	static const char letters[] = "0nrZ";
	static const char meanings[] = "\0\n\r\032";
	StringInfoData value;

	initStringInfo(&value);
	for (at++; *at != '\'' || at[1] == '\''; at++)
	{
		const char *letter = *at == '\\' ? strchr(letters, at[1]) : NULL;

		at += *at == '\\' || *at == '\'';
		KLUSTER_ASSERT(*at != '\0');
		appendStringInfoChar(&value, letter != NULL ? meanings[letter - letters] : *at);
	}
	(strlen(value.data) < value.len ? kluster_append_bytes : kluster_append_literal)(out, value.data,
																					 value.len);
	pfree(value.data);
	return at + 1;
}

/* The beginning of a foreign key's target in another schema of this database. */
static char *
reference_into(const char *database)
{
	char *text = psprintf(REFERENCES "%s", kluster_identifier(remote_database(database, "")));

	text[strlen(text) - 1] = '\0';
	return text;
}

/* The shard's own definition has what the history of the table has left, such as layers and the names of foreign keys. */
static char *
definition_of(const Copy *copy, const char *template, const char *database, const char *mark)
{
	char **shown = linitial(
		kluster_rows(kluster_ddl_connection(copy->shard), psprintf("SHOW CREATE TABLE %s", copy->from)));
	const char *reference = reference_into(template);
	const char *at = kluster_skip_quoted(strchr(shown[1], '`'));
	StringInfoData out;

	initStringInfo(&out);
	appendStringInfo(&out, "CREATE TABLE %s", copy->to);
	while (*at != '\0')
	{
		const char *end = *at == '`' ? kluster_skip_quoted(at) : at + 1;

		/* With its character set, a text would lose the binary collation of the connection. */
		if (strncmp(at, CHARACTER_SET "'", strlen(CHARACTER_SET "'")) == 0)
			end = at + strlen(CHARACTER_SET);
		else if (*at == '\'')
			end = append_shown_literal(&out, at);
		else if (strncmp(at, reference, strlen(reference)) == 0 &&
				 *kluster_skip_quoted(at + strlen(REFERENCES)) == '.')
		{
			end = kluster_skip_quoted(at + strlen(REFERENCES));
			at += strlen(reference);
			appendStringInfo(&out, "%s%.*s", reference_into(database), (int) (end - at), at);
		}
		else
			appendBinaryStringInfo(&out, at, (int) (end - at));
		at = end;
	}
	/* The last comment counts. */
	appendStringInfo(&out, " COMMENT '%s'", mark);
	return out.data;
}

/* Parts of the statements that copy a table in the order of its primary key. */
typedef struct Batches
{
	const char *columns;
	const char *bytes; /* of a row, roughly */
	const char *key;
	const char *backwards;
	const char *variables; /* for the last key that was copied */
	const char *behind;	   /* the condition for later keys */
} Batches;

static const char *
joined(const char *list, const char *separator, const char *next)
{
	return list == NULL ? next : psprintf("%s%s%s", list, separator, next);
}

static Batches
plan_batches(const Copy *copy)
{
	Batches parts = {0};
	const char *same = NULL;
	ListCell *cell;

	foreach(cell, kluster_stored_columns(copy->shard, copy->from))
	{
		const char *name = ((const KlusterStoredColumn *) lfirst(cell))->name;

		parts.columns = joined(parts.columns, ", ", name);
		parts.bytes = joined(parts.bytes, ", ", psprintf("LENGTH(%s)", name));
	}
	foreach(cell, kluster_rows(kluster_ddl_connection(copy->shard),
							   psprintf("SHOW KEYS FROM %s WHERE Key_name = 'PRIMARY'", copy->from)))
	{
		const char *name = kluster_identifier(((char **) lfirst(cell))[4]);
		const char *variable = psprintf("@copied%d", foreach_current_index(cell));

		parts.key = joined(parts.key, ", ", name);
		parts.backwards = joined(parts.backwards, ", ", psprintf("%s DESC", name));
		parts.variables = joined(parts.variables, ", ", variable);
		parts.behind =
			joined(parts.behind, " OR ", joined(same, " AND ", psprintf("%s > %s", name, variable)));
		same = joined(same, " AND ", psprintf("%s = %s", name, variable));
	}
	if (parts.key == NULL)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("table %s has lost its primary key in MySQL", copy->from)));
	return parts;
}

/* The locks wait for branches whose commit is decided, but whose session has died. */
static char *
next_rows(const Copy *copy, const Batches *parts, const char *condition, uint64 count)
{
	return psprintf("FROM %s FORCE INDEX (PRIMARY) WHERE %s ORDER BY %s LIMIT " UINT64_FORMAT " FOR SHARE",
					copy->from, condition, parts->key, count);
}

/* How many of the next `most` rows fit into a batch; `most` if all do. */
static uint64
batch_size(KlusterConnection *connection, const Copy *copy, const Batches *parts, const char *condition,
		   uint64 most)
{
	KlusterResult *result = kluster_query(connection, psprintf("SELECT %s %s", parts->bytes,
															   next_rows(copy, parts, condition, most)));
	uint64 bytes = 0;
	uint64 rows = 0;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		rows += bytes < BATCH_BYTES;
		for (int i = 0; i < kluster_columns(result); i++)
			bytes += kluster_number_of(values[i]);
	}
	kluster_close(result);
	return bytes < BATCH_BYTES ? most : rows;
}

/* All in one session, which has the variables. By the mark, others find the statement if this backend dies. */
static void
copy_rows(const Copy *copy, const char *mark)
{
	Batches parts = plan_batches(copy);
	KlusterConnection *connection = kluster_ddl_connection(copy->shard);
	uint64 session = kluster_connection_number(connection);
	uint64 wanted = BATCH_ROWS;

	for (const char *condition = "TRUE";; condition = parts.behind)
	{
		uint64 copied;

		wanted = batch_size(connection, copy, &parts, condition, Min(wanted * 2, BATCH_ROWS));
		kluster_execute(
			connection,
			psprintf("INSERT /*+ SET_VAR(foreign_key_checks = 0) */ /* %s */ INTO %s (%s) SELECT %s %s", mark,
					 copy->to, parts.columns, parts.columns, next_rows(copy, &parts, condition, wanted)),
			&copied);
		if (kluster_connection_number(connection) != session)
			ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
							errmsg("the connection to shard %u was lost during the copy", copy->shard),
							errhint("Try again.")));
		kluster_fault("template_rows");
		if (copied < wanted)
			return;
		kluster_execute(connection,
						psprintf("SELECT %s INTO %s FROM %s FORCE INDEX (PRIMARY) ORDER BY %s LIMIT 1",
								 parts.key, parts.variables, copy->to, parts.backwards),
						NULL);
	}
}

static List *
add_copies(List *copies, const KlusterSurveyedTable *table, const char *template, const char *database)
{
	KlusterTableShape place = {.shard = table->shard, .mirrored = table->shard == KLUSTER_ALL_SHARDS};
	const char *name = NameStr(table->name);
	ListCell *cell;

	if (table->is_mapped)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("foreign table \"%s\" of the template cannot be copied", name),
			 errhint(
				 "Define it with the option remote_database and without managed. Both databases then use the same MySQL table.")));
	foreach(cell, kluster_shards_of(&place))
	{
		Copy *copy = palloc(sizeof(Copy));

		*copy = (Copy){(uint32) lfirst_int(cell), remote_database(database, NameStr(table->schema)), name};
		if (place.mirrored && kluster_is_filling(copy->shard))
			ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
							errmsg("cannot copy database \"%s\" while shard %u gets the mirrored tables",
								   template, copy->shard),
							errhint("Try again when the job has ended.")));
		copy->from = kluster_table_text(remote_database(template, NameStr(table->schema)), name);
		copy->to = kluster_table_text(copy->database, name);
		copies = lappend(copies, copy);
	}
	return copies;
}

/* One step for each MySQL database. The mark of its first table shows whose it is. */
static List *
add_database(List *works, const Copy *copy, const char *mark)
{
	KlusterWork *work;
	const ListCell *cell;

	foreach(cell, works)
		if (((KlusterWork *) lfirst(cell))->shard == copy->shard &&
			strcmp(((KlusterWork *) lfirst(cell))->database, copy->database) == 0)
			return works;
	if (kluster_has_row(kluster_ddl_connection(copy->shard),
						psprintf("SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s LIMIT 1",
								 kluster_literal(copy->database))))
		ereport(ERROR, (errcode(ERRCODE_DUPLICATE_DATABASE),
						errmsg("shard %u has tables in the MySQL database \"%s\" already", copy->shard,
							   copy->database)));
	work = palloc(sizeof(KlusterWork));
	*work = (KlusterWork){.shard = copy->shard,
						  .sql = kluster_create_database_text(copy->database),
						  .undo = psprintf("DROP DATABASE IF EXISTS %s", kluster_identifier(copy->database)),
						  .database = copy->database,
						  .table = copy->table,
						  .mark = mark};
	return lappend(works, work);
}

static void
run_all(const List *scripts)
{
	const ListCell *cell;

	kluster_try_scripts(scripts, KLUSTER_SCRIPT_UNCHECKED);
	foreach(cell, scripts)
	{
		const KlusterScript *script = lfirst(cell);

		if (script->state != KLUSTER_SCRIPT_DONE)
			kluster_run_script(script->shard, script->text, KLUSTER_SCRIPT_UNCHECKED);
	}
}

void
kluster_copy_tables(const List *tables, const char *template, const char *database)
{
	const char *mark = kluster_work_mark();
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster copy", ALLOCSET_DEFAULT_SIZES);
	List *copies = NIL;
	List *works = NIL;
	List *scripts = NIL;
	const ListCell *cell;

	foreach(cell, tables)
		copies = add_copies(copies, lfirst(cell), template, database);
	foreach(cell, copies)
	{
		const Copy *copy = lfirst(cell);
		KlusterScript *script = palloc(sizeof(KlusterScript));

		*script = (KlusterScript){copy->shard, definition_of(copy, template, database, mark)};
		scripts = lappend(scripts, script);
		works = add_database(works, copy, mark);
	}
	kluster_work_do_all(works, NULL);
	run_all(scripts);
	foreach(cell, copies)
	{
		const Copy *copy = lfirst(cell);
		MemoryContext caller = MemoryContextSwitchTo(scratch);

		if (kluster_has_row(kluster_ddl_connection(copy->shard),
							psprintf("SELECT 1 FROM %s LIMIT 1 FOR SHARE", copy->from)))
			copy_rows(copy, mark);
		MemoryContextSwitchTo(caller);
		MemoryContextReset(scratch);
	}
	MemoryContextDelete(scratch);
}
