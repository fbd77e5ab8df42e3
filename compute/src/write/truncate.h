/*
 * truncate.h: empties tables within the transaction.
 */
#ifndef KLUSTER_TRUNCATE_H
#define KLUSTER_TRUNCATE_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* All other tables that refer to these must be empty. */
extern void kluster_delete_all_rows(const List *relids);

#endif
