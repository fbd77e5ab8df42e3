/*
 * ddl_database.c: the template, the locale and the language of a new database.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/pg_database.h"
#include "catalog/pg_db_role_setting.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "executor/spi.h"
#include "parser/parser.h"
#include "utils/builtins.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/elevation.h"
#include "definitions/statements/ddl_database.h"

#define TEMPLATE "template1"
#define TEXT_SEARCH "default_text_search_config"
#define ENGLISH "pg_catalog.english"

static HeapTuple
database_row(const char *name)
{
	HeapTuple row = SearchSysCacheCopy1(DATABASEOID, ObjectIdGetDatum(get_database_oid(name, false)));

	if (!HeapTupleIsValid(row))
		elog(ERROR, "database \"%s\" is not in the catalogs", name);
	return row;
}

/* `column`: the collation or the ctype of a database. */
static const char *
allowed_locale(const char *wanted, AttrNumber column)
{
	bool is_null;
	char *usual = TextDatumGetCString(SysCacheGetAttr(DATABASEOID, database_row(TEMPLATE), column, &is_null));

	if (strcmp(wanted, "C") == 0 || strcmp(wanted, "POSIX") == 0)
		return "C";
	if (strcmp(wanted, usual) != 0)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("a database of the cluster cannot have the locale \"%s\"", wanted),
						errdetail("Databases of the cluster have the locale \"%s\" or \"C\".", usual),
						errhint("Leave LOCALE, LC_COLLATE and LC_CTYPE out.")));
	return usual;
}

/* Tools name template0 because PostgreSQL demands it for a locale of one's own. */
static void
adapt_template(DefElem *option, const char *name)
{
	if (strcmp(name, TEMPLATE) != 0 && strcmp(name, "template0") != 0)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("a database of the cluster cannot be a copy of database \"%s\"", name),
						errhint("Leave TEMPLATE out.")));
	option->arg = (Node *) makeString(pstrdup(TEMPLATE));
}

KlusterLocale
kluster_adapt_database(CreatedbStmt *statement)
{
	KlusterLocale locale = {NULL, NULL};
	ListCell *cell;

	foreach(cell, statement->options)
	{
		DefElem *option = lfirst_node(DefElem, cell);
		const char *value = option->arg == NULL ? NULL : defGetString(option);
		bool is_both = strcmp(option->defname, "locale") == 0;
		bool is_collate = strcmp(option->defname, "lc_collate") == 0;
		bool is_ctype = strcmp(option->defname, "lc_ctype") == 0;

		if (value == NULL)
			continue;
		if (strcmp(option->defname, "template") == 0)
			adapt_template(option, value);
		if (is_collate || (is_both && locale.collate == NULL))
			locale.collate = allowed_locale(value, Anum_pg_database_datcollate);
		if (is_ctype || (is_both && locale.ctype == NULL))
			locale.ctype = allowed_locale(value, Anum_pg_database_datctype);
		/* The same as DEFAULT. */
		if (is_both || is_collate || is_ctype)
			option->arg = NULL;
	}
	return locale;
}

void
kluster_set_locale(const char *database, const KlusterLocale *locale)
{
	Datum values[Natts_pg_database] = {0};
	bool nulls[Natts_pg_database] = {false};
	bool replaces[Natts_pg_database] = {false};
	Relation catalog;
	HeapTuple row;

	if (locale->collate == NULL && locale->ctype == NULL)
		return;
	if (locale->collate != NULL)
		values[Anum_pg_database_datcollate - 1] = CStringGetTextDatum(locale->collate);
	if (locale->ctype != NULL)
		values[Anum_pg_database_datctype - 1] = CStringGetTextDatum(locale->ctype);
	replaces[Anum_pg_database_datcollate - 1] = locale->collate != NULL;
	replaces[Anum_pg_database_datctype - 1] = locale->ctype != NULL;
	CommandCounterIncrement();
	catalog = table_open(DatabaseRelationId, RowExclusiveLock);
	row = heap_modify_tuple(database_row(database), RelationGetDescr(catalog), values, nulls, replaces);
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, NoLock);
}

/* Has an operator chosen another language for the whole server? */
static bool
has_other_language(void)
{
	KlusterElevation elevation = kluster_elevate();
	bool found;

	SPI_connect();
	if (SPI_execute("SELECT FROM pg_file_settings WHERE applied AND name = '" TEXT_SEARCH "'"
					" AND setting NOT IN ('english', '" ENGLISH "')",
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

char *
kluster_search_in_english(const char *database, const char *creation)
{
	char *change =
		psprintf("ALTER DATABASE %s SET " TEXT_SEARCH " = '" ENGLISH "'", quote_identifier(database));

	if (has_other_language())
		return pstrdup(creation);
	CommandCounterIncrement();
	(void) kluster_set_text_search(
		castNode(AlterDatabaseSetStmt, linitial_node(RawStmt, raw_parser(change, RAW_PARSE_DEFAULT))->stmt));
	/* The first statement may end with a comment. */
	return psprintf("%s\n; %s", creation, change);
}
