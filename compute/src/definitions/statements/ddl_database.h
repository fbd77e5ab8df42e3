/*
 * ddl_database.h: the template, the locale and the language of a new database.
 *
 * Every database is a copy of template1, which is template0 with this extension. PostgreSQL gives another locale only
 * to copies of template0, because the indexes of a template could have another order. C and POSIX have the order of the
 * template's C.UTF-8, so they are set after the copy.
 *
 * Databases of earlier versions search text with the configuration `simple`, and have stored the results. So the default of the
 * server cannot change. English, which initdb would choose, is a setting of each new database instead. It is a statement in the
 * entry of the log, which every version applies, and which a restore of an earlier log does not have.
 */
#ifndef KLUSTER_DDL_DATABASE_H
#define KLUSTER_DDL_DATABASE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* NULL: that of the template. */
typedef struct KlusterLocale
{
	const char *collate;
	const char *ctype;
} KlusterLocale;

/* Checks the statement, and changes it to a plain copy of template1. Returns the locale that it has asked for. */
extern KlusterLocale kluster_adapt_database(CreatedbStmt *statement);

/* For a database that this transaction has created. */
extern void kluster_set_locale(const char *database, const KlusterLocale *locale);

/* For a database that this transaction has created with the statement `creation`. Returns the text for the log. */
extern char *kluster_search_in_english(const char *database, const char *creation);

/*
 * Executes the statement if it sets the text search configuration; false for others. It checks no privileges, because the creator
 * of a database need not have those of its owner.
 */
extern bool kluster_set_text_search(const AlterDatabaseSetStmt *statement);

#endif
