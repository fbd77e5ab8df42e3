/*
 * lookup_choice.h: decides whether a scan gets lookups, from what lookup_plan.c has found out about the nodes above it.
 */
#ifndef KLUSTER_LOOKUP_CHOICE_H
#define KLUSTER_LOOKUP_CHOICE_H

#include "read/joins/lookups.h"

/* A nested loop or a subquery, which sets parameters for each row. */
typedef struct KlusterLoop
{
	struct KlusterLoop *outer; /* the next one above; NULL: none */
	PlanState *node;
	List *parameters; /* integers */
	List *values;	  /* their expressions in the node */
	PlanState *rows;  /* the node to read ahead; NULL: there is none, or it must not be */
	KlusterBufferKind kind;
	KlusterDemand demand;
	bool is_examined;
} KlusterLoop;

/* A source of keys whose buffer is not made yet. */
typedef struct KlusterWish
{
	KlusterKeySource *source;
	const KlusterLoop *loop;
} KlusterWish;

typedef struct KlusterFindings
{
	bool is_cursor;
	List *visited; /* plans of WITH queries */
	List *wishes;
	List *scans; /* with lookups */
} KlusterFindings;

/* What the nodes above do with the rows of a node. */
typedef struct KlusterConsumer
{
	KlusterFindings *findings;
	KlusterLoop *loop; /* the innermost one */
	KlusterDemand demand;
	bool goes_back;
	bool is_certain; /* the node runs for each row of the loop, unless its partition is pruned */
	bool uses_first_row;
	LimitState *bound; /* no row after those of this limit is used */
	List *prunings;
	KlusterPartitions *partitions; /* of the outermost Append within the loop; NULL: there is none */
} KlusterConsumer;

/* If it gets them, the findings get the scan and a wish. */
extern void kluster_choose_lookups(KlusterScan *scan, const KlusterConsumer *use);

/* The numbers of the PARAM_EXEC in an expression. */
extern Bitmapset *kluster_parameters_in(Node *expression);

#endif
