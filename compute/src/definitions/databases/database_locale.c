/*
 * database_locale.c: the locale of a new database (see database_locale.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "cluster/locks/demands.h"
#include "cluster/locks/table_locks.h"
#include "definitions/databases/database_locale.h"
#include "definitions/log/ddl_store.h"

/* Since PostgreSQL 16. */
#define RULES_COLUMN "daticurules"
/* Since 17, together with the provider builtin. */
#define NAME_COLUMN "datlocale"

static bool
has_column(const char *column)
{
	return get_attnum(DatabaseRelationId, column) != InvalidAttrNumber;
}

static const char *
name_column(void)
{
	return has_column(NAME_COLUMN) ? NAME_COLUMN : "daticulocale";
}

static HeapTuple
database_row(const char *name)
{
	HeapTuple row = SearchSysCacheCopy1(DATABASEOID, ObjectIdGetDatum(get_database_oid(name, false)));

	if (!HeapTupleIsValid(row))
		elog(ERROR, "database \"%s\" is not in the catalogs", name);
	return row;
}

char *
kluster_database_text(const char *database, const char *column)
{
	bool is_null = true;
	Datum value = has_column(column) ? SysCacheGetAttr(DATABASEOID, database_row(database),
													   get_attnum(DatabaseRelationId, column), &is_null)
									 : 0;

	return is_null ? NULL : TextDatumGetCString(value);
}

DefElem *
kluster_given_option(const List *options, const char *name)
{
	const ListCell *cell;

	foreach(cell, options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, name) == 0 && lfirst_node(DefElem, cell)->arg != NULL)
			return lfirst(cell);
	return NULL;
}

/* The option stays as DEFAULT, so PostgreSQL still refuses it if it is repeated or unknown. */
static const char *
take(CreatedbStmt *statement, const char *name, const char *otherwise)
{
	DefElem *option = kluster_given_option(statement->options, name);
	const char *value = option == NULL ? otherwise : defGetString(option);

	if (option != NULL)
		option->arg = NULL;
	return value;
}

/* PostgreSQL 17 refuses these options for another provider even as DEFAULT. A repeated one stays, so that it is refused. */
static const char *
take_away(CreatedbStmt *statement, const char *name)
{
	DefElem *option = kluster_given_option(statement->options, name);
	const char *value = take(statement, name, NULL);

	if (kluster_given_option(statement->options, name) == NULL)
		statement->options = list_delete_ptr(statement->options, option);
	return value;
}

static char
provider_named(const char *name)
{
	if (pg_strcasecmp(name, "icu") == 0)
		return COLLPROVIDER_ICU;
	if (pg_strcasecmp(name, "builtin") == 0 && has_column(NAME_COLUMN))
		return KLUSTER_BUILTIN_PROVIDER;
	if (pg_strcasecmp(name, "libc") != 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
						errmsg("unrecognized locale provider: %s", name)));
	return COLLPROVIDER_LIBC;
}

static const char *
take_category(CreatedbStmt *statement, const char *option, const char *both, const char *usual)
{
	const char *name = take(statement, option, both != NULL ? both : usual);

	kluster_require_locale(COLLPROVIDER_LIBC, name);
	return strcmp(name, "POSIX") == 0 ? "C" : name;
}

static void
take_provider(CreatedbStmt *statement, KlusterLocale *locale, const char *both)
{
	const char *icu = take_away(statement, "icu_locale");
	const char *builtin = take_away(statement, "builtin_locale");

	locale->provider = provider_named(take(statement, "locale_provider", "libc"));
	locale->rules = take(statement, "icu_rules", NULL);
	if (((icu != NULL || locale->rules != NULL) && locale->provider != COLLPROVIDER_ICU) ||
		(builtin != NULL && locale->provider != KLUSTER_BUILTIN_PROVIDER))
		ereport(ERROR, (errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
						errmsg("an option of the locale belongs to another LOCALE_PROVIDER")));
	if (locale->provider == COLLPROVIDER_LIBC)
		return;
	/* As since PostgreSQL 16, but with the user's spelling: an entry of the log must mean the same to all versions. */
	locale->name = icu != NULL ? icu : builtin != NULL ? builtin : both;
	if (locale->name == NULL)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("%s locale must be specified",
							   locale->provider == COLLPROVIDER_ICU ? "ICU" : "builtin")));
	if (locale->provider == KLUSTER_BUILTIN_PROVIDER && strcmp(locale->name, "C.UTF8") == 0)
		locale->name = "C.UTF-8";
	kluster_require_locale(locale->provider, locale->name);
}

KlusterLocale *
kluster_take_locale(CreatedbStmt *statement, const char *template)
{
	const List *written = copyObject(statement->options);
	KlusterLocale *locale = palloc0(sizeof(KlusterLocale));
	const char *both = take(statement, "locale", NULL);
	DefElem *version = kluster_given_option(statement->options, "collation_version");

	locale->version = version == NULL ? NULL : defGetString(version);
	locale->collate =
		take_category(statement, "lc_collate", both, kluster_database_text(template, "datcollate"));
	locale->ctype = take_category(statement, "lc_ctype", both, kluster_database_text(template, "datctype"));
	take_provider(statement, locale, both);
	check_encoding_locale_matches(PG_UTF8, locale->collate, locale->ctype);
	return equal(written, statement->options) ? NULL : locale;
}

void
kluster_omit_locale(CreatedbStmt *statement)
{
	static const char *const options[] = {"locale",		"lc_collate", "lc_ctype",	   "locale_provider",
										  "icu_locale", "icu_rules",  "builtin_locale"};

	for (size_t i = 0; i < lengthof(options); i++)
		statement->options =
			list_delete_ptr(statement->options, kluster_given_option(statement->options, options[i]));
}

/* Every compute node has these, and every version accepts them. */
static bool
is_usual(const char *name)
{
	return strcmp(name, "C") == 0 || strcmp(name, "C.UTF-8") == 0;
}

/* One at a time, because an answer does not say which one is missing. */
static void
demand(char provider, const char *name)
{
	if (provider != COLLPROVIDER_LIBC || !is_usual(name))
		(void) kluster_take_locks(list_make1(kluster_locale_demand(provider, name)), false);
}

void
kluster_demand_locale(const KlusterLocale *locale)
{
	if ((locale->name != NULL || !is_usual(locale->collate) || !is_usual(locale->ctype)) &&
		kluster_store_has_nodes_before(9))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("a database cannot have this locale while a compute node has an earlier version"),
				 errhint("Complete the update of the cluster.")));
	demand(COLLPROVIDER_LIBC, locale->collate);
	demand(COLLPROVIDER_LIBC, locale->ctype);
	if (locale->name != NULL)
		demand(locale->rules != NULL ? KLUSTER_ICU_WITH_RULES : locale->provider, locale->name);
}

void
kluster_demand_collation(const DefineStmt *statement)
{
	static const char *const options[] = {"locale", "lc_collate", "lc_ctype"};
	DefElem *provider = kluster_given_option(statement->definition, "provider");

	if (provider != NULL && provider_named(defGetString(provider)) != COLLPROVIDER_LIBC)
		return;
	for (size_t i = 0; i < lengthof(options); i++)
	{
		DefElem *option = kluster_given_option(statement->definition, options[i]);
		const char *name = option == NULL ? "C" : defGetString(option);

		/* PostgreSQL answers for one that this node lacks. */
		if (check_locale(LC_COLLATE, name, NULL) || check_locale(LC_CTYPE, name, NULL))
			demand(COLLPROVIDER_LIBC, name);
	}
}

static HeapTuple
with_text(Relation catalog, HeapTuple row, const char *column, const char *text)
{
	int number = get_attnum(DatabaseRelationId, column);
	bool is_null = text == NULL;
	Datum value = is_null ? 0 : CStringGetTextDatum(text);

	return heap_modify_tuple_by_cols(row, RelationGetDescr(catalog), 1, &number, &value, &is_null);
}

void
kluster_set_locale(const char *database, const KlusterLocale *locale)
{
	Relation catalog = table_open(DatabaseRelationId, RowExclusiveLock);
	HeapTuple row;

	CommandCounterIncrement();
	row = with_text(catalog, database_row(database), "datcollate", locale->collate);
	row = with_text(catalog, row, "datctype", locale->ctype);
	row = with_text(catalog, row, name_column(), locale->name);
	row =
		with_text(catalog, row, "datcollversion",
				  locale->version != NULL
					  ? locale->version
					  : get_collation_actual_version(locale->provider,
													 locale->name != NULL ? locale->name : locale->collate));
	if (locale->rules != NULL)
		row = with_text(catalog, row, RULES_COLUMN, locale->rules);
	((Form_pg_database) GETSTRUCT(row))->datlocprovider = locale->provider;
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, NoLock);
}
