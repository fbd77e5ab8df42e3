/*
 * kept.h: the statements that the server of a connection keeps prepared (prepared.h).
 */
#ifndef KLUSTER_KEPT_H
#define KLUSTER_KEPT_H

#include "remote/connections/state.h"

typedef struct KlusterKept
{
	char *sql; /* NULL: this place is free */
	uint32 hash;
	uint64 used_at;		   /* number of this statement on the connection */
	bool refused;		   /* it is sent as text */
	MYSQL_STMT *statement; /* NULL: none */
	bool is_prepared;
} KlusterKept;

/* Counts a use of the statement. Returns its place from the use number `threshold` on, if the connection has one for it. */
extern KlusterKept *
kluster_find_kept(KlusterConnection *connection, const char *sql, int length, int threshold);

/* Lets the server release the statement. `mysql`: NULL if the connection is closed. */
extern void kluster_close_kept(MYSQL *mysql, KlusterKept *kept);

/* Releases the statements of a connection that was closed. */
extern void kluster_forget_kept(KlusterConnection *connection);

#endif
