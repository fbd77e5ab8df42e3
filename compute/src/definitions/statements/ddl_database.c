/*
 * ddl_database.c: CREATE DATABASE (see ddl_database.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_database.h"
#include "catalog/pg_db_role_setting.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "executor/spi.h"
#include "nodes/makefuncs.h"
#include "parser/parser.h"
#include "storage/lmgr.h"
#include "storage/procarray.h"
#include "utils/acl.h"
#include "utils/builtins.h"

#include "base/elevation.h"
#include "base/worker.h"
#include "definitions/databases/database_copy.h"
#include "definitions/databases/database_locale.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_store.h"
#include "definitions/statements/ddl_database.h"
#include "definitions/statements/ddl_matview.h"

#define TEMPLATE "template1"
#define TEXT_SEARCH "default_text_search_config"
#define ENGLISH "pg_catalog.english"

/* The decision in both entries of a copy. */
#define COPY "copy of a database"

/* Has an operator chosen another language for the whole server, or is the template a database of an earlier version? */
static bool
has_other_language(const char *template)
{
	KlusterElevation elevation = kluster_elevate();
	bool found;

	SPI_connect();
	if (SPI_execute(
			psprintf(
				"SELECT FROM pg_file_settings WHERE applied AND name = '" TEXT_SEARCH "'"
				" AND setting NOT IN ('english', '" ENGLISH "')"
				" UNION ALL SELECT FROM pg_database WHERE oid = %u AND datname <> '" TEMPLATE
				"' AND NOT EXISTS"
				" (SELECT FROM pg_db_role_setting WHERE setdatabase = oid AND setconfig::text ~ '" TEXT_SEARCH
				"')",
				get_database_oid(template, false)),
			false, 1) != SPI_OK_SELECT)
		elog(ERROR, "cannot read the configuration files");
	found = SPI_processed > 0;
	SPI_finish();
	kluster_end_elevation(&elevation);
	return found;
}

bool
kluster_set_text_search(const AlterDatabaseSetStmt *statement)
{
	if (statement->setstmt->name == NULL || strcmp(statement->setstmt->name, TEXT_SEARCH) != 0)
		return false;
	AlterSetting(get_database_oid(statement->dbname, false), InvalidOid, statement->setstmt);
	return true;
}

/* Returns the text for the log. */
static char *
search_in_english(const char *database, const char *template, const char *creation)
{
	char *change =
		psprintf("ALTER DATABASE %s SET " TEXT_SEARCH " = '" ENGLISH "'", quote_identifier(database));

	if (has_other_language(template))
		return pstrdup(creation);
	CommandCounterIncrement();
	(void) kluster_set_text_search(
		castNode(AlterDatabaseSetStmt, linitial_node(RawStmt, raw_parser(change, RAW_PARSE_DEFAULT))->stmt));
	/* The first statement may end with a comment. */
	return psprintf("%s\n; %s", creation, change);
}

static void
set_option(CreatedbStmt *statement, const char *name, const char *value)
{
	Node *argument = (Node *) makeString(pstrdup(value));
	ListCell *cell;

	foreach(cell, statement->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, name) == 0)
		{
			lfirst_node(DefElem, cell)->arg = argument;
			return;
		}
	statement->options = lappend(statement->options, makeDefElem(pstrdup(name), argument, -1));
}

static const char *
template_of(const CreatedbStmt *statement)
{
	DefElem *option = kluster_given_option(statement->options, "template");

	return option == NULL || strcmp(defGetString(option), "template0") == 0 ? TEMPLATE : defGetString(option);
}

/* The entry is committed, so neither a session nor another version of a collation may stop it. */
static void
clear_template(CreatedbStmt *statement, const char *template)
{
	KlusterElevation elevation = kluster_elevate();
	const char *version = kluster_database_text(template, "datcollversion");

	LockSharedObject(DatabaseRelationId, get_database_oid(template, false), 0, ShareLock);
	TerminateOtherDBBackends(get_database_oid(template, false));
	kluster_end_elevation(&elevation);
	if (kluster_is_decided(COPY))
		kluster_omit_locale(statement);
	if (version != NULL && kluster_given_option(statement->options, "collation_version") == NULL)
		set_option(statement, "collation_version", version);
}

/* template1 has nothing outside of PostgreSQL, unless users have run DDL in it. */
static void
copy_if_needed(const CreatedbStmt *statement, const char *template)
{
	const char *database = statement->dbname;
	DefElem *owner = kluster_given_option(statement->options, "owner");
	bool is_usual = strcmp(template, TEMPLATE) == 0;
	KlusterSurvey survey;
	uint64 seen;

	if (is_usual && kluster_store_entries(0, PG_INT64_MAX, TEMPLATE, 1) == NIL)
		return;
	survey = kluster_read_template(template, database, &seen);
	if (is_usual && survey.tables == NIL && survey.sequences == NIL)
		return;
	/* PostgreSQL would notice it only after the rows are copied. */
	if (owner != NULL)
		(void) get_role_oid(defGetString(owner), false);
	kluster_copy_template(&survey, seen, template, database);
	kluster_decide(COPY);
}

/* The first entry cannot be for the current database, which may be the template. */
static void
log_copy(KlusterLogEntry *entry, const char *database, bool allows_connections)
{
	entry->settings = kluster_with_decisions(entry->settings);
	entry->names = (KlusterNames){NIL};
	entry->database = KLUSTER_HOME_DATABASE;
	kluster_work_log(entry);
	entry->database = database;
	entry->operation = "alter";
	entry->source = psprintf("ALTER DATABASE %s%s", quote_identifier(database),
							 allows_connections ? " ALLOW_CONNECTIONS true" : "");
	kluster_work_log(entry);
	entry->source = NULL;
}

void
kluster_create_database(const KlusterCall *call, CreatedbStmt *statement, KlusterLogEntry *entry)
{
	const char *template = template_of(statement);
	DefElem *connections = kluster_given_option(statement->options, "allow_connections");
	bool allows_connections = connections == NULL || defGetBoolean(connections);
	const KlusterLocale *locale = NULL;

	set_option(statement, "template", template);
	if (!kluster_was_permitted(call))
		copy_if_needed(statement, template);
	if (kluster_is_decided(COPY))
		set_option(statement, "allow_connections", "false");
	else
		locale = kluster_take_locale(statement, template);
	if (kluster_was_permitted(call))
		clear_template(statement, template);
	else if (locale != NULL)
		kluster_demand_locale(locale);
	kluster_pass_on(call);
	if (locale != NULL)
		kluster_set_locale(statement->dbname, locale);
	if (entry->source == NULL)
		return;
	entry->source = search_in_english(statement->dbname, template, entry->source);
	if (kluster_is_decided(COPY))
		log_copy(entry, statement->dbname, allows_connections);
}

void
kluster_alter_database(const KlusterCall *call)
{
	KlusterElevation elevation;
	ListCell *cell;

	/* First, while the role has its lent rights. */
	kluster_pass_on(call);
	if (!kluster_was_permitted(call) || !kluster_is_decided(COPY))
		return;
	elevation = kluster_elevate();
	foreach(cell, kluster_adopt_copy())
		kluster_fill_if_missed(lfirst_oid(cell), kluster_execute_part);
	kluster_end_elevation(&elevation);
}
