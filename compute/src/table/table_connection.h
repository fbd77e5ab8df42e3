/*
 * table_connection.h: chooses the connection for changes of a table.
 */
#ifndef KLUSTER_TABLE_CONNECTION_H
#define KLUSTER_TABLE_CONNECTION_H

#include "postgres.h"

#include "remote/connection.h"

/* The connection for a statement that writes to the table, or locks rows of it. */
extern KlusterConnection *kluster_connection_for(Oid relation, uint32 shard, KlusterAccess access);

#endif
