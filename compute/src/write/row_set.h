/*
 * row_set.h: a set of rows, by the digests of their identifying texts (row_digest.h). Beyond work_mem it continues in a file.
 */
#ifndef KLUSTER_ROW_SET_H
#define KLUSTER_ROW_SET_H

#include "postgres.h"

#include "nodes/execnodes.h"

typedef struct KlusterRowSet KlusterRowSet;

/* It ends with the statement. */
extern KlusterRowSet *kluster_make_row_set(EState *estate);

extern bool kluster_set_has(KlusterRowSet *set, const char *text, int length);

/* False if the set had the row already. */
extern bool kluster_set_add(KlusterRowSet *set, const char *text, int length);

#endif
