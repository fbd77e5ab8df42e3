/*
 * giving_way.h: ends a deadlock that one PostgreSQL would not have, without an error.
 *
 * A transaction that runs DDL after changes of rows replaces its row locks by locks of their tables (ddl_autocommit.h). A statement
 * that waits for such a row has locked the table already, so each waits for the other. Two migrators do this, if each begins by
 * inserting the number of its migration. If the statement is the first of its transaction on the shards, it has had no effect. So it
 * lets the other transaction have the tables first, and is sent again.
 */
#ifndef KLUSTER_GIVING_WAY_H
#define KLUSTER_GIVING_WAY_H

#include "postgres.h"

/* Releases the weak locks of this session on foreign tables, and takes them again. False if a definition may have changed meanwhile. */
extern bool kluster_give_way(void);

#endif
