/*
 * lockers.h: the transactions with locks of the cluster, and the answers of the other compute nodes, on the metadata server.
 */
#ifndef KLUSTER_LOCKERS_H
#define KLUSTER_LOCKERS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* A row of kluster_lockers. */
typedef struct KlusterLocker
{
	uint64 token;
	uint32 comp_id;
	int pid;
	char database[NAMEDATALEN];
	bool defines; /* it runs DDL */

	int serial;	  /* increases with every change of the locks */
	char *locks;  /* see kluster_locks_text(); NULL in kluster_all_lockers() */
	int settled;  /* so many of them were granted before this change */
	uint32 first; /* the node that takes the others before all other nodes; 0: none */
	bool nowait;

	/* Only read: */
	uint64 after;	/* the newest entry of the DDL log at the last change. The names are valid after it */
	bool is_due;	/* this node need not wait for `first` */
	bool abandoned; /* another process ends the transaction, which cannot commit any more */
} KlusterLocker;

/* `replaces`: an existing row gets these values. */
extern void kluster_add_locker(const KlusterLocker *locker, bool replaces);

/* False if the transaction was abandoned. */
extern bool kluster_change_locker(const KlusterLocker *locker);

/* When this returns, the transaction has committed or never will, and stores no more intents. */
extern void kluster_abandon_locker(uint64 token);

extern void kluster_remove_locker(uint64 token);

/* The end of a SELECT that has a row unless the transaction was abandoned, and keeps it so until the commit. */
extern char *kluster_while_locker_lives(uint64 token);

/* An SQL condition: the transaction with this token has a row. */
extern char *kluster_locker_exists(const char *token);

/* NULL: it has ended. */
extern KlusterLocker *kluster_read_locker(uint64 token);
extern List *kluster_all_lockers(void);

typedef struct KlusterAnswer
{
	uint32 comp_id;
	int serial;
	int sqlstate; /* 0: the node holds the locks */
} KlusterAnswer;

/* The answer of a node that cannot apply the DDL log, and so does not know the tables. */
#define KLUSTER_CANNOT_FOLLOW ERRCODE_CANNOT_CONNECT_NOW

extern void kluster_answer_locker(uint64 token, int serial, int sqlstate);
extern List *kluster_answers(uint64 token);

/* Removes the answers of this node to transactions that have ended. `token`: only this one; 0: all. */
extern void kluster_withdraw_answers(uint64 token);

#endif
