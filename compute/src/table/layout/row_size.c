/*
 * row_size.c: adds up the columns of a shape.
 */
#include "postgres.h"

#include <limits.h>

#include "index/virtual_key.h"
#include "table/layout/key_size.h"
#include "table/layout/pack.h"
#include "table/layout/row_size.h"
#include "table/shape_text.h"
#include "types/stand_in.h"

/* A longer column can be stored outside of the page. */
#define SHORT_BYTES 255
#define LONG_BYTES_IN_PAGE 41
#define BLOB_BYTES_IN_ROW 12

static void
count_type(KlusterRowSize *size, const char *type, bool is_stored)
{
	int bytes = kluster_type_bytes(type);

	size->columns++;
	size->in_row += bytes == INT_MAX ? BLOB_BYTES_IN_ROW : bytes + 2;
	if (is_stored)
		size->in_page += bytes > SHORT_BYTES ? LONG_BYTES_IN_PAGE : bytes + 1;
}

static void
count_column(KlusterRowSize *size, const KlusterColumnShape *column)
{
	count_type(size, column->type, !kluster_is_packed(column));
	for (int part = 0; column->has_layer && part < 3; part++)
		count_type(size, kluster_stored_type(column), true);
	/* The catalogs do not have the former type. Its room is counted as that of three longtexts above. */
	if (column->has_layer && kluster_is_string(column->form))
		size->at_worst += SHORT_BYTES + 3 - 3 * LONG_BYTES_IN_PAGE;
	if (column->longest > 0)
		count_type(size, "longblob", true);
}

KlusterRowSize
kluster_column_size(const KlusterColumnShape *column)
{
	KlusterRowSize size = {0};

	count_column(&size, column);
	return size;
}

KlusterRowSize
kluster_row_size(const KlusterTableShape *shape)
{
	const KlusterKeyShape *primary = kluster_shape_primary(shape);
	KlusterRowSize size = {0};
	const ListCell *cell;

	for (int i = 0; i < shape->column_count; i++)
		count_column(&size, &shape->columns[i]);
	if (kluster_has_pack(shape))
		count_type(&size, "json", true);
	foreach(cell, shape->index_columns)
		count_type(&size, kluster_index_column_type(((const KlusterIndexColumn *) lfirst(cell))->kind), true);
	foreach(cell, kluster_virtual_keys(shape->index_columns))
		count_type(&size, "tinyint", true);
	for (int i = 0; primary != NULL && i < primary->column_count; i++)
	{
		const KlusterColumnShape *column = kluster_shape_column(shape, primary->columns[i]);
		int bytes = column == NULL ? 0 : Min(kluster_type_bytes(column->type), KLUSTER_INDEX_BYTES);

		size.at_worst += bytes > SHORT_BYTES ? bytes + 2 - LONG_BYTES_IN_PAGE : 0;
	}
	return size;
}
