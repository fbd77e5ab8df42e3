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

#include "catalog/objectaddress.h"
#include "nodes/parsenodes.h"

extern void kluster_mark_as_part(Oid table, Oid partition);

/* InvalidOid if the relation is no part. */
extern Oid kluster_table_of_part(Oid relid);

/* For messages: the name of the relation, or of its table if it is a part. */
extern char *kluster_whole_name(Oid relid);

/* Their OIDs; takes no locks. NIL for any other relation. */
extern List *kluster_table_parts(Oid relid);

/* The same in the order of the remainders; NIL unless there is one for each remainder of one modulus. */
extern List *kluster_parts_by_remainder(Oid relid);

/* NULL if it is gone, or no partition any more. */
extern const PartitionBoundSpec *kluster_bound_of(Oid part);

/*
 * Has the part something that does not come from its table, or does something else depend on it? `object` gets the first one, or
 * InvalidObjectAddress for a comment. It can be NULL.
 */
extern bool kluster_has_own_object(Oid part, ObjectAddress *object);

/* Describes a NOT NULL or a default that the part has and its table has not; NULL: none. */
extern const char *kluster_own_column_rule(Oid part);

/* Does the relation have parts? */
extern bool kluster_is_distributed(Oid relid);

extern bool kluster_has_hash_key(Oid relid);

/* Is this a session of the manager or of an agent? They move, copy and restore each part by itself. */
extern bool kluster_manages_parts(void);

#endif
