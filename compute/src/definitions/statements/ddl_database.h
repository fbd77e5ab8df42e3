/*
 * ddl_database.h: the template, the locale and the language of a new database.
 *
 * The copy of a user's database has two entries in the log. The first creates it closed. The second runs in it, and opens it.
 *
 * Databases of earlier versions search text with the configuration `simple`, and have stored the results. So the default of the
 * server cannot change. English, which initdb would choose, is a setting of each new database instead. It is a statement in the
 * entry of the log, which every version applies, and which a restore of an earlier log does not have.
 */
#ifndef KLUSTER_DDL_DATABASE_H
#define KLUSTER_DDL_DATABASE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "definitions/log/ddl_work.h"
#include "definitions/statements/ddl_call.h"

extern void kluster_create_database(const KlusterCall *call, CreatedbStmt *statement, KlusterLogEntry *entry);

/* ALTER DATABASE with options, which may be the second entry of a copy. */
extern void kluster_alter_database(const KlusterCall *call);

/*
 * Executes the statement if it sets the text search configuration; false for others. It checks no privileges, because the creator
 * of a database need not have those of its owner.
 */
extern bool kluster_set_text_search(const AlterDatabaseSetStmt *statement);

#endif
