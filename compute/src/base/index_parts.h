/*
 * index_parts.h: the expressions and the condition of an index.
 *
 * PostgreSQL simplifies them when they are read for the first time, which calls functions that the owner of the table has
 * chosen. These must not run as a superuser who only maintains the table, so they run as the owner.
 */
#ifndef KLUSTER_INDEX_PARTS_H
#define KLUSTER_INDEX_PARTS_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/relcache.h"

/* NIL if the index has only columns. */
extern List *kluster_index_expressions(Relation index);

/* The parts of the condition, which are joined by AND; NIL if the index has all rows. */
extern List *kluster_index_predicate(Relation index);

/*
 * Does the index enforce nothing, and have only plain columns?
 * This needs no lock, so it is much cheaper than opening the index.
 */
extern bool kluster_is_unconcerned_index(Oid index);

#endif
