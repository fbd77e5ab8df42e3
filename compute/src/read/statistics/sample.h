/*
 * sample.h: a random sample of a table on a shard.
 *
 * A small table is read completely. Of a larger one the shard reads short runs at random places of the primary key, and returns the last
 * row of each. Neighbours often have equal values, such as the lines of an order, and would make a column seem to have few distinct
 * ones. A place costs the shard much more than a row, so such a sample is smaller than PostgreSQL's. The shard reads at most about
 * twice the wanted rows, whatever the size of the table is.
 */
#ifndef KLUSTER_SAMPLE_H
#define KLUSTER_SAMPLE_H

#include "postgres.h"

#include "access/htup.h"
#include "nodes/pg_list.h"
#include "utils/relcache.h"

/* Stores up to `wanted` rows in the order of the table, and returns their number. `total` gets the size of the table. */
extern int kluster_sample(Relation relation, HeapTuple *rows, int wanted, double *total);

/* The part of a partition in the sample for its table. */
typedef struct KlusterPartSample
{
	Oid relid;	  /* is locked */
	double total; /* at first an estimate */
	int wanted;
	HeapTuple *rows; /* NULL: it needs kluster_sample() */
	int count;
} KlusterPartSample;

/* Samples those of the KlusterPartSamples for which a scan is cheaper than random places, with one request for each shard. */
extern void kluster_sample_together(const List *parts);

#endif
