/*
 * ranges.h: sends the ranges of a scan (route_text.h) with a limit for all, and receives their rows in this order.
 */
#ifndef KLUSTER_RANGES_H
#define KLUSTER_RANGES_H

#include "postgres.h"

#include "read/indexes/placement.h"
#include "read/scan.h"

typedef struct KlusterRanges
{
	KlusterScan *scan;
	List *texts;		   /* filled statements without a limit */
	const char *for_nulls; /* the range for the NULLs of a group, up to its condition; NULL: there is none */
	int fields;
	bool
		has_missing; /* the first range has the rows that are not computed, or those NULLs; the limit does not count them */
	int sent;	  /* how many of the texts */
	uint64 limit; /* 0: none */
	uint64 read;
} KlusterRanges;

/* The SELECTs of a statement. */
extern List *kluster_split_ranges(const char *sql);

/* The first portion, which is about to be sent, for another filled statement of the scan. Each of two ranges has the limit. */
extern const char *kluster_portion_like(const KlusterRanges *ranges, const char *sql);

/* In the current memory context. */
extern KlusterRanges kluster_make_ranges(KlusterScan *scan, const char *sql, int fields, bool has_missing);

/* Later statements have a range for the NULLs with this condition (null_order.h); NULL: none. In the current memory context. */
extern void kluster_set_nulls_range(KlusterRanges *ranges, const char *condition);

/* Starts from the first row. Leaves garbage in the current memory context. */
extern void kluster_send_ranges(KlusterRanges *ranges, uint64 limit);

/* The fields of the next row as one bytea, in the current memory context. So they outlive other statements on the connection. */
extern KlusterStep kluster_receive_fields(KlusterRanges *ranges, Datum *fields);

/* The values point into `fields`. */
extern void
kluster_unpack_fields(const KlusterRanges *ranges, Datum fields, char **values, unsigned long *lengths);

/* Call it when no more rows are needed. */
extern void kluster_skip_needless_rows(KlusterRanges *ranges);

#endif
