/*
 * catalog_row.h: changes a row of a catalog that describes something of a table, such as an index or a trigger.
 */
#ifndef KLUSTER_CATALOG_ROW_H
#define KLUSTER_CATALOG_ROW_H

#include "postgres.h"

#include "access/htup.h"

/* `row`: a changed copy. The change is visible at once, also in the cached definition of `table`. */
extern void kluster_update_catalog_row(Oid catalog, HeapTuple row, Oid table);

#endif
