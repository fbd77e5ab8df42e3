/*
 * database_locale.h: the locale of a new database.
 *
 * template0 lacks this extension, so template1 takes its place. PostgreSQL gives another locale only to copies of template0, because
 * the indexes of a template could have another order. So the locale is checked here, and set after the copy.
 */
#ifndef KLUSTER_DATABASE_LOCALE_H
#define KLUSTER_DATABASE_LOCALE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

typedef struct KlusterLocale
{
	char provider;
	const char *collate;
	const char *ctype;
	const char *name;	 /* for other providers than the C library; otherwise NULL */
	const char *rules;	 /* of ICU; NULL: none */
	const char *version; /* NULL: that of this machine */
} KlusterLocale;

/* Checks the locale of the statement, and leaves the defaults in its place. NULL if it names none. */
extern KlusterLocale *kluster_take_locale(CreatedbStmt *statement, const char *template);

/* For a copy in the log. It has the locale of its template, whose name later versions of PostgreSQL would spell differently. */
extern void kluster_omit_locale(CreatedbStmt *statement);

/* Raises an error if another compute node could not apply it. */
extern void kluster_demand_locale(const KlusterLocale *locale);

/* The same for CREATE COLLATION. */
extern void kluster_demand_collation(const DefineStmt *statement);

/* For a database that this transaction has created. */
extern void kluster_set_locale(const char *database, const KlusterLocale *locale);

/* A text in pg_database; NULL also if this version of PostgreSQL has no such column. */
extern char *kluster_database_text(const char *database, const char *column);

/* The option with this name, unless it is DEFAULT. */
extern DefElem *kluster_given_option(const List *options, const char *name);

#endif
