/*
 * inquiry.h: statements for several MySQL servers at once, with a deadline.
 *
 * They use connections of their own (remote/replicas/probe.h), and a failure raises no error. So they work in any transaction, also
 * while this compute node may not use tables, and one frozen server delays no other.
 */
#ifndef KLUSTER_INQUIRY_H
#define KLUSTER_INQUIRY_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "nodes/pg_list.h"

#include "remote/replicas/probe.h"

/* In ms; the time for the shards, and that for the other compute nodes. */
#define KLUSTER_INQUIRY_MILLISECONDS 2000

/* For queries that may take long. The server must give up too, because it does not notice that the connection is closed. */
#define KLUSTER_SELECT_IN_TIME \
	"SELECT /*+ MAX_EXECUTION_TIME(" CppAsString2(KLUSTER_INQUIRY_MILLISECONDS) ") */ "

typedef struct KlusterInquiry
{
	KlusterProbe probe;				   /* the caller sets its queries */
	List *rows[KLUSTER_PROBE_QUERIES]; /* of each query; a row is an array of texts */
	const char *failure;			   /* NULL: none. Nothing is sent after one */
	MemoryContextCallback closing;
} KlusterInquiry;

/* For the primary of a shard, and for the metadata server. The connection ends with the current memory context. */
extern KlusterInquiry *kluster_shard_inquiry(uint32 shard);
extern KlusterInquiry *kluster_metadata_inquiry(void);

/* The deadline for an inquiry that begins now. */
extern TimestampTz kluster_inquiry_end(void);

/* Sends the queries of all, and waits for the answers. */
extern void kluster_inquire(List *inquiries, TimestampTz until);

/* The same for one server and a list of statements. Returns the rows of the last one; NIL after a failure. */
extern List *kluster_inquire_of(KlusterInquiry *inquiry, List *statements, TimestampTz until);

/* Sleeps; can be interrupted. */
extern void kluster_pause_inquiry(long milliseconds);

#endif
