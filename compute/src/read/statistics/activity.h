/*
 * activity.h: what this compute node knows about the size and the changes of each table, in shared memory.
 *
 * Sessions add to it when they commit (tally.h), and the planner reads it (estimate.c). Background processes sum the changes of all
 * compute nodes and carry out the tasks (definitions/statistics/schedule.h). All of it may be lost.
 */
#ifndef KLUSTER_ACTIVITY_H
#define KLUSTER_ACTIVITY_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "nodes/pg_list.h"

/* Bits. For a database, LOAD looks for news and CHECK for tables without statistics. */
typedef enum KlusterStatisticsTask
{
	KLUSTER_TO_PUBLISH = 1, /* give the statistics of this node to the others */
	KLUSTER_TO_LOAD = 2,	/* take those of another node */
	KLUSTER_TO_CHECK = 4,	/* take a sample if statistics are missing or outdated */
	KLUSTER_TO_SAMPLE = 8,	/* take one if none are stored, because DDL has deleted them */
	KLUSTER_TO_RESET = 16	/* tell the others that TRUNCATE has reset the size */
} KlusterStatisticsTask;

typedef struct KlusterActivity
{
	Oid database;
	Oid relid;	 /* InvalidOid: the database itself */
	uint64 name; /* kluster_name_hash(); set whenever `unsent` grows */

	bool has_base;
	float4 analyzed;	/* the pg_class.reltuples on which `rows` is based */
	double rows;		/* now */
	double reported;	/* by the shard, when it was asked last; -1: not since the last sample */
	TimestampTz ask_at; /* when the shard is asked again */
	int ask_pause;		/* in ms */

	int64 unsent; /* changed rows that the metadata server does not know */
	int64 sum;	  /* those that it knew last; for a database, its number of publications */
	TimestampTz changed_at;
	TimestampTz sampled_at;
	int sample_pause; /* in ms */

	int tasks;
	int begun; /* tasks that have not ended well yet */
	TimestampTz not_before;
	int retry_pause; /* in ms */
} KlusterActivity;

/* The name of a table on the metadata server, never 0. Compute nodes have different OIDs. */
extern uint64 kluster_name_hash(const char *schema, const char *table);
extern uint64 kluster_name_hash_of(Oid relid);

/* Finds or creates an entry; never fails. Nothing that can wait or fail may happen until it is unlocked. */
extern KlusterActivity *kluster_lock_activity(Oid database, Oid relid);
extern void kluster_unlock_activity(void);

/* Copies the entry of a table in this database; false if there is none. */
extern bool kluster_peek_activity(Oid relid, KlusterActivity *copy);

/* Copies of the entries for which `is_wanted` is true. */
extern List *kluster_activities(bool (*is_wanted)(const KlusterActivity *, TimestampTz now));

extern void kluster_forget_activity(Oid database, Oid relid);

/* Returns false if there is no room for the entry. */
extern bool kluster_order_tasks(Oid database, Oid relid, int tasks);

/* The rest is for locked entries or copies. */

/* The number of changed rows above which the statistics are outdated. */
extern double kluster_change_limit(const KlusterActivity *activity);

/* Begins to count the rows at pg_class.reltuples. */
extern void kluster_rebase_activity(KlusterActivity *activity, float4 analyzed);

/* Records new statistics. `changes`: what the metadata server has counted since their sample. */
extern void kluster_note_statistics(KlusterActivity *activity, float4 analyzed, int64 changes);

/* Twice the pause, from a second up to autovacuum_naptime; in ms. */
extern int kluster_longer_pause(int pause);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_activity_init(void);

#endif
