/*
 * ddl_database.h: the template and the locale of a new database.
 *
 * Every database is a copy of template1, which is template0 with this extension. PostgreSQL gives another locale only
 * to copies of template0, because the indexes of a template could have another order. C and POSIX have the order of the
 * template's C.UTF-8, so they are set after the copy.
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

#endif
