/*
 * assigned_keys.h: the columns of foreign keys in an UPDATE of one row that the shard computes.
 *
 * Mappers assign all columns, and those of keys mostly keep their values. So the statement is tried under this condition. Only otherwise
 * the row is read, and its change is logged (reference_log.h).
 */
#ifndef KLUSTER_ASSIGNED_KEYS_H
#define KLUSTER_ASSIGNED_KEYS_H

#include "postgres.h"

#include "write/sending/targets.h"

typedef struct KlusterAssignedKeys
{
	Relation relation;
	Bitmapset *assigned;	/* attribute numbers at either end of foreign keys ... */
	TupleTableSlot *values; /* ... and what they get */
} KlusterAssignedKeys;

/* The UPDATE, which has a WHERE clause, for a row that has these values already. */
extern const char *kluster_keeping_keys(const KlusterAssignedKeys *keys, const char *sql);

/* Call it just before the change is sent. Locks its row, and sets its `references` and `rows`. */
extern void kluster_log_assigned_keys(const KlusterAssignedKeys *keys, KlusterChange *change);

#endif
