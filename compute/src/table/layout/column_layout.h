/*
 * column_layout.h: how a column is stored, beyond what its type says.
 *
 * A row of MySQL has less room than one of PostgreSQL (row_size.h), so columns of a wide table leave it. And the MySQL types of earlier
 * versions have no room for all sentinels (types/special_value.h).
 *
 * The column option KLUSTER_LAYOUT has the flags. Dumps do not show it. definitions/tables/ddl_layout.h decides it.
 */
#ifndef KLUSTER_COLUMN_LAYOUT_H
#define KLUSTER_COLUMN_LAYOUT_H

#include "postgres.h"

#include "access/attnum.h"

#define KLUSTER_LAYOUT "layout"

/* They are stored, so they never change. */
enum
{
	KLUSTER_WITH_ROOM = 1, /* has kluster_type_with_room() */
	KLUSTER_LONG_TEXT = 2, /* a longtext instead of a varchar, which InnoDB can keep outside of the page */
	KLUSTER_PACKED = 4,	   /* pack.h */
	KLUSTER_LAYOUTS = 8
};

extern int kluster_column_layout(Oid relid, AttrNumber number);

/* Changes only the catalogs of this compute node. */
extern void kluster_set_column_layout(Oid relid, AttrNumber number, int layout);

/* Has its type sentinels that the column cannot store? */
extern bool kluster_lacks_room(Oid relid, AttrNumber number);

/* The layouts of all columns of a table as a short text, and the opposite. */
extern char *kluster_layout_text(Oid relid);
extern void kluster_set_layouts(Oid relid, const char *text);

#endif
