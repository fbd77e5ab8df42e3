/*
 * key_set.h: the keys of one side of a join, in a part of work_mem, and the conditions by which a shard compares a column with them.
 *
 * A condition is true for each value that equals a key, and for few others. It is a list of the keys, or a bitmap in which a number
 * that is computed from each key sets one bit. Keys that exceed their memory are only kept as such a bitmap.
 */
#ifndef KLUSTER_KEY_SET_H
#define KLUSTER_KEY_SET_H

#include "postgres.h"

#include "nodes/execnodes.h"

#include "types/value.h"

typedef struct KlusterKeySet KlusterKeySet;

/*
 * `codec`: of the columns that it is compared with. `type`: of the keys, which differs from theirs only among integers. `most_text`:
 * bytes of a condition. The set must be emptied before its first use.
 */
extern KlusterKeySet *kluster_make_key_set(KlusterCodec *codec, Oid type, Size most_bytes, Size most_text);
extern void kluster_empty_key_set(KlusterKeySet *set);

/* Uses the current memory context for temporary data. */
extern void kluster_add_key(KlusterKeySet *set, Datum key);

/* The rows that a condition is wanted for. */
typedef struct KlusterKeyDemand
{
	const char *column;
	double rows;
	double distinct;		 /* values of the column, within the bounds ... */
	double all_distinct;	 /* ... and in all partitions */
	ExprState *bounds;		 /* of the partition; NULL: it can have any key */
	ExprContext *context;	 /* for them, with a virtual scan tuple ... */
	AttrNumber bound_column; /* ... in which they read this attribute */
} KlusterKeyDemand;

typedef enum KlusterKeysForm
{
	KLUSTER_KEYS_NOT_SENT, /* they would cost more than they save, or have no text */
	KLUSTER_KEYS_NONE,	   /* no row can match */
	KLUSTER_KEYS_LIST,
	KLUSTER_KEYS_BITMAP
} KlusterKeysForm;

typedef struct KlusterKeyCondition
{
	KlusterKeysForm form;
	const char *text; /* NULL if they are not sent */
	double keys;	  /* at least so many */
	double share;	  /* of the rows, that is expected to pass */
} KlusterKeyCondition;

extern KlusterKeyCondition kluster_key_condition(const KlusterKeySet *set, const KlusterKeyDemand *demand);

#endif
