/*
 * view_format.h: the rows of a materialized view as bytes.
 *
 * Each row begins with 'R', and 'E' follows the last one. A value is 'N' for NULL, or 'V', its text and a zero byte. The text is
 * PostgreSQL's, with fixed settings; binary forms can contain OIDs, which differ between compute nodes. The bytes are cut into parts.
 */
#ifndef KLUSTER_VIEW_FORMAT_H
#define KLUSTER_VIEW_FORMAT_H

#include "postgres.h"

#include "access/tupdesc.h"
#include "utils/relcache.h"
#include "utils/tuplestore.h"

#include "remote/connection.h"

/* A part is a row with one bytea. */
extern TupleDesc kluster_view_part_columns(void);

extern void kluster_write_view_parts(Relation view, Tuplestorestate *parts);

/* Raises serialization_failure if the parts end early, because they were deleted meanwhile. */
extern void kluster_read_view_parts(KlusterResult *parts, TupleDesc columns, Tuplestorestate *rows);

#endif
