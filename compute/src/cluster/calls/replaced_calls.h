/*
 * replaced_calls.h: takes the functions for advisory locks, pg_notify() and NOTIFY to the whole cluster.
 *
 * As for nextval() (sequence_support.c), a support function replaces each call by one of the function with the same name and
 * arguments in schema kluster.
 */
#ifndef KLUSTER_REPLACED_CALLS_H
#define KLUSTER_REPLACED_CALLS_H

#include "postgres.h"

#include "fmgr.h"
#include "nodes/nodes.h"

/* The function with the same name and arguments in another schema; InvalidOid: none. */
extern Oid kluster_namesake(Oid function, const char *schema);

/* For a function that replaces one of PostgreSQL: checks the privilege for that one, which an administrator may have revoked. */
extern void kluster_check_replaced_call(const FmgrInfo *function);

/* Does this process repeat a statement that has taken its locks and sent its notifications on another compute node? */
extern bool (*kluster_repeats_statement)(void);

/* Executes the statement if it is NOTIFY, and returns true then. */
extern bool kluster_execute_notify(Node *statement);

/* What another utility statement means for listening and advisory locks. */
typedef enum KlusterSessionChange
{
	KLUSTER_NO_CHANGE,
	KLUSTER_LISTENS,
	KLUSTER_UNLISTENS,
	KLUSTER_UNLISTENS_ALL,
	KLUSTER_DISCARDS_ALL
} KlusterSessionChange;

/* Call the first before the statement, which may not exist afterwards, and the second after it. */
extern KlusterSessionChange kluster_session_change(Node *statement);
extern void kluster_follow_session_change(KlusterSessionChange change);

#endif
