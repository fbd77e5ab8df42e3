/*
 * script.h: runs DDL on a shard, so that it keeps other sessions waiting as little as MySQL allows.
 *
 * A script consists of statements, separated by "; ".
 *
 * - An ALTER TABLE that names no ALGORITHM gets the cheapest ALGORITHM and LOCK that MySQL accepts for it.
 * - A statement that waits for a metadata lock makes all later statements on its table wait. So it is interrupted after a
 *   moment, and repeated after a pause.
 * - A SELECT is a question. If it returns a number, so many of the next statements are skipped. A script with a question
 *   must be written so that it can start again at any point. It does so after a failover or a lost connection.
 */
#ifndef KLUSTER_SCRIPT_H
#define KLUSTER_SCRIPT_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Options. */
#define KLUSTER_SCRIPT_UNCHECKED 0x01 /* without foreign_key_checks */
#define KLUSTER_SCRIPT_LENIENT 0x02	  /* values that do not fit are converted */
#define KLUSTER_SCRIPT_CLEANUP 0x04	  /* undoes or completes a statement, so lock_timeout does not apply */
#define KLUSTER_SCRIPT_WHOLE 0x08	  /* a transaction, which is sent as it is */
#define KLUSTER_SCRIPT_FRESH 0x10	  /* it has not run before, and its questions only serve a repetition */

extern void kluster_run_script(uint32 shard, const char *script, int options);

typedef struct KlusterScript
{
	uint32 shard;
	const char *text;
	enum
	{
		KLUSTER_SCRIPT_NEW,
		KLUSTER_SCRIPT_DONE,
		KLUSTER_SCRIPT_FAILED
	} state;
} KlusterScript;

/*
 * Runs the new KlusterScripts on all shards at once, and in their order on each. Their questions are not asked, so they may only serve
 * a repetition. Nothing is repeated here: after a failure no further script begins, and kluster_run_script() has to take over the one
 * that has failed. A script without a question can only be taken over if it has missed a lock. Otherwise its error is raised.
 */
extern void kluster_try_scripts(const List *scripts, int options);

#endif
