/*
 * kept.h: the statements that a connection remembers, so that its server can keep them prepared (prepared.h).
 */
#ifndef KLUSTER_KEPT_H
#define KLUSTER_KEPT_H

#include "remote/connection.h"

/* Maximum number of values; a primary key in MySQL has at most 16 columns. */
#define KLUSTER_LOOKUP_VALUES 16

typedef struct KlusterKept
{
	char *sql; /* NULL: this place is free */
	uint32 hash;
	uint64 used_at; /* number of this execution in the backend */
	int uses;
	bool refused;		   /* the shard cannot prepare it, or a column needs the text form */
	MYSQL_STMT *statement; /* NULL: not prepared */
	int64 values[KLUSTER_LOOKUP_VALUES];
} KlusterKept;

/* Finds the statement, or gives it the place of the one that was not used for the longest time. `all`: NULL at first. */
extern KlusterKept *kluster_find_kept(KlusterKept **all, MYSQL *mysql, const char *sql);

/* Lets the server release the statement. */
extern void kluster_close_kept(MYSQL *mysql, KlusterKept *kept);

/* Releases the statements of a connection that was closed. */
extern void kluster_forget_kept(KlusterKept *all);

#endif
