/*
 * global_transaction.h: the common name of a transaction on all shards that it writes to.
 */
#ifndef KLUSTER_GLOBAL_TRANSACTION_H
#define KLUSTER_GLOBAL_TRANSACTION_H

#include "postgres.h"

typedef struct KlusterGlobalTransaction
{
	uint32 comp_id; /* the compute node that runs it */
	uint32 seconds; /* when it began, Unix time */
	uint32 local;	/* a number of this compute node */
	char name[40];	/* "<comp_id>-<seconds>-<local>": the XA id of each branch */
} KlusterGlobalTransaction;

/* Creates a unique name. */
extern void kluster_name_transaction(KlusterGlobalTransaction *transaction);

/* Reads a name. Returns false if no compute node has made it. */
extern bool kluster_parse_transaction(const char *name, KlusterGlobalTransaction *transaction);

/* The transaction's number in the commit log. */
extern uint64 kluster_transaction_number(const KlusterGlobalTransaction *transaction);

/* Did the first transaction begin after the other one? Gives any two names an order, the same on each compute node. */
extern bool kluster_is_younger(const char *name, const char *other);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_global_transaction_init(void);

#endif
