/* row_list.h: lists the rows on which a read depends, and compares them with the committed ones (read_set.h). */
#ifndef KLUSTER_ROW_LIST_H
#define KLUSTER_ROW_LIST_H

#include "postgres.h"

#include "remote/transactions/read_set.h"

/* From the snapshot. NULL if there are too many, or if the table has no stamps. */
extern KlusterRowList *kluster_list_rows(const KlusterRead *read, Oid relid);

/* Has no other transaction committed a change of the rows, or added one? It waits for nobody. */
extern bool kluster_is_list_current(const KlusterRowList *list);

/* Does this text for MySQL compute something that can fail? */
extern bool kluster_has_arithmetic(const char *text);

#endif
