/*
 * table_copies.h: copies the tables of a template within their shards. No row passes through the compute node.
 */
#ifndef KLUSTER_TABLE_COPIES_H
#define KLUSTER_TABLE_COPIES_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* `tables`: of KlusterSurveyedTable, which nobody changes meanwhile. A rollback drops the MySQL databases of the copy. */
extern void kluster_copy_tables(const List *tables, const char *template, const char *database);

#endif
