/*
 * own_tables.h: keeps the extension's own tables from the members of pg_read_all_data and pg_write_all_data.
 *
 * PostgreSQL takes these tables for users' data. But the topology has the passwords of the shards, and the other tables are catalogs.
 */
#ifndef KLUSTER_OWN_TABLES_H
#define KLUSTER_OWN_TABLES_H

#include "nodes/pg_list.h"

/* For the hook after PostgreSQL's check of privileges. */
extern bool kluster_permits_own_tables(const List *permissions, bool raises);

#endif
