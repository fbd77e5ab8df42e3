/*
 * conversion.h: turns a sharded table into a partitioned one and back, only in the catalogs.
 *
 * The table keeps its OID. So all that belongs to it or depends on it stays as it is: views, grants, sequences, triggers, policies
 * and its row type. Its indexes and foreign keys are already entries without storage, as those of a partitioned table. Stored
 * queries need no change, because PostgreSQL reads the kind of their tables again whenever it uses them.
 */
#ifndef KLUSTER_CONVERSION_H
#define KLUSTER_CONVERSION_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Partitions it by a hash of the columns (String). It has no partitions yet. No shard may enforce one of its foreign keys. */
extern void kluster_make_partitioned(Oid relid, const List *columns);

/* The way back, for a table whose partitions are gone. `shard`: an id, or "all". Its indexes have no index columns yet. */
extern void kluster_make_sharded(Oid relid, const char *shard);

/* Changes nothing but the kind in pg_class. */
extern void kluster_set_relation_kind(Oid relid, char kind);

/* PostgreSQL takes a new partition for empty, and so calls its constraints valid. This corrects them. */
extern void kluster_inherit_not_valid(Oid parent, Oid partition);

/* Tells the client that a constraint loses NO INHERIT. */
extern void kluster_report_inherited_constraint(const char *table);

#endif
