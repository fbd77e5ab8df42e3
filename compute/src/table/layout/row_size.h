/*
 * row_size.h: the most room that a row of a table can need in MySQL.
 *
 * MySQL manual, "InnoDB Limits": 1017 columns, 65,535 bytes in a row, and 8126 of them in its page. MySQL accepts some tables whose
 * full rows it refuses.
 */
#ifndef KLUSTER_ROW_SIZE_H
#define KLUSTER_ROW_SIZE_H

#include "postgres.h"

#include "table/table_shape.h"

/* The rest is for the stamps, and for what a table has only while it is changed. */
#define KLUSTER_ROW_COLUMNS 1010
#define KLUSTER_ROW_BYTES 62000
#define KLUSTER_PAGE_BYTES 7800

typedef struct KlusterRowSize
{
	int columns;
	int in_row;
	int in_page;
	int at_worst; /* further bytes in the page: long values of the primary key, and old values of layers */
} KlusterRowSize;

/* With its layer and its overflow. */
extern KlusterRowSize kluster_column_size(const KlusterColumnShape *column);

/* Without the stamps. */
extern KlusterRowSize kluster_row_size(const KlusterTableShape *shape);

#endif
