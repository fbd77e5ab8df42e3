/*
 * kept.h: the statements that the server of a connection keeps prepared (prepared.h).
 */
#ifndef KLUSTER_KEPT_H
#define KLUSTER_KEPT_H

#include "remote/connection.h"

typedef struct KlusterKept
{
	char *sql; /* NULL: this place is free */
	uint32 hash;
	uint64 used_at;		   /* number of this statement on the connection */
	bool refused;		   /* it is sent as text */
	MYSQL_STMT *statement; /* NULL: none */
	bool is_prepared;
} KlusterKept;

/* The statements of one connection. */
typedef struct KlusterKeptSet KlusterKeptSet;

/* `room`: how many statements the server allows it. */
extern KlusterKeptSet *kluster_begin_kept(MYSQL *mysql, int room);

/* Counts a use of the statement. Returns its place from the use number `threshold` on, if there is one for it. */
extern KlusterKept *kluster_find_kept(KlusterKeptSet *set, const char *sql, int length, int threshold);

/* Lets the server release the statement. `mysql`: NULL if the connection is closed. */
extern void kluster_close_kept(MYSQL *mysql, KlusterKept *kept);

/* Releases the statements of a connection that was closed. `set` may be NULL. */
extern void kluster_forget_kept(KlusterKeptSet *set);

#endif
