/*
 * part.h: the partitions that `distribute_by` generates, which are called the parts of their table.
 *
 * The user has written one table, so whatever names it covers its parts. Partitions that the user has written behave as in
 * PostgreSQL.
 *
 * The mark of a part is a second dependency on the table, beside the one that every partition has. PostgreSQL removes both when the
 * partition is detached, and writes neither into a dump. There a comment is the mark (dump.h).
 */
#ifndef KLUSTER_PART_H
#define KLUSTER_PART_H

#include "postgres.h"

#include "nodes/pg_list.h"

extern void kluster_mark_as_part(Oid table, Oid partition);

/* InvalidOid if the relation is no part. */
extern Oid kluster_table_of_part(Oid relid);

/* Their OIDs; takes no locks. NIL for any other relation. */
extern List *kluster_table_parts(Oid relid);

/* Does the relation have parts? */
extern bool kluster_is_distributed(Oid relid);

extern bool kluster_has_hash_key(Oid relid);

/* Is this a session of the manager or of an agent? They move, copy and restore each part by itself. */
extern bool kluster_manages_parts(void);

#endif
