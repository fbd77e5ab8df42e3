/*
 * ddl_failure.h: entries of the definitions log that cannot be applied on this compute node.
 *
 * Such an entry blocks all later ones. It is shown by kluster.ddl_failure(), and retried with growing delays. If its error
 * is a lasting one, the node gives up: it keeps clients out, and the manager makes it anew. Until then an administrator can repair the
 * cause, or skip the entry with kluster.skip_ddl(), which is recorded in kluster.ddl_skipped.
 */
#ifndef KLUSTER_DDL_FAILURE_H
#define KLUSTER_DDL_FAILURE_H

#include "postgres.h"

#include "datatype/timestamp.h"

typedef struct KlusterDdlFailure
{
	uint64 id; /* of the entry; 0: none fails */
	int attempts;
	int lasting; /* the attempts among them whose errors do not pass by themselves */
	TimestampTz since;
	TimestampTz next; /* earliest time of the next attempt */
	char database[NAMEDATALEN];
	char statement[1024]; /* both cut when they are longer */
	char error[1024];
} KlusterDdlFailure;

extern KlusterDdlFailure kluster_ddl_failure(void);

extern void kluster_ddl_note_failure(uint64 id, const char *database, const char *statement,
									 const char *error, bool is_lasting);

/* Can the next attempt succeed without a repair? */
extern bool kluster_is_passing_error(int code);

extern bool kluster_ddl_has_given_up(void);

/* Removes a failure when the node has applied all entries up to `applied`. */
extern void kluster_ddl_forget_failure(uint64 applied);

/* Is it too early to retry the entries after this one? */
extern bool kluster_ddl_has_to_pause(uint64 after);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_ddl_failure_init(void);

#endif
