/*
 * pack.h: the columns for which a row of InnoDB has no room.
 *
 * Their values are strings in one invisible JSON object, the pack, which InnoDB can keep outside of the page. Each has a virtual column
 * with its name and type. So all that reads the table finds the right values, and only writers know the pack. The compute node checks
 * NOT NULL.
 *
 * The member for column 7 is "c7", with bytes in hexadecimal. An INSERT leaves NULLs out, and stores the number of the last column as
 * "n". A later column has its initial value as long as the row lacks its member.
 */
#ifndef KLUSTER_PACK_H
#define KLUSTER_PACK_H

#include "postgres.h"

#include "table/table_shape.h"

#define KLUSTER_PACK "kluster$pack"
#define KLUSTER_PACK_TEXT "`" KLUSTER_PACK "` json NULL INVISIBLE"

static inline bool
kluster_is_packed(const KlusterColumnShape *column)
{
	return (column->layout & KLUSTER_PACKED) != 0;
}

extern bool kluster_has_pack(const KlusterTableShape *shape);

/* The definition of the virtual column. */
extern char *kluster_packed_column_text(const KlusterColumnShape *column);

/* Writes the expression for the pack of one row. */
typedef struct KlusterPacking
{
	StringInfo out;
	bool is_update; /* then it keeps the members that are not added */
} KlusterPacking;

/* `last`: the number of the table's last column. */
extern void kluster_begin_packing(const KlusterPacking *packing, int last);

/* `literal`: what an ordinary column would get. */
extern void kluster_add_to_pack(const KlusterPacking *packing, AttrNumber number, const char *literal);
extern void kluster_end_packing(const KlusterPacking *packing);

#endif
