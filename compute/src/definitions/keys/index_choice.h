/*
 * index_choice.h: decides which index columns an index gets (index/index_column.h), and takes this to the other compute nodes.
 */
#ifndef KLUSTER_INDEX_CHOICE_H
#define KLUSTER_INDEX_CHOICE_H

#include "postgres.h"

#include "utils/relcache.h"

/* For an index that the running statement has created or renews. Without a decision it stays an earlier index. */
extern void kluster_choose_index_columns(Oid index);

/* After a column of a table and of its children has got this name (index/virtual_key.h). */
extern void kluster_note_renamed_column(Oid relid, const char *name);

/* Does the statement create indexes of the method hash? Earlier versions made B-trees of them. */
extern bool kluster_keeps_hash_method(void);

/* Is it an earlier index that would get another shape now? */
extern bool kluster_gains_by_renewal(Relation index);

/* The first column of the index whose contents this server would compute differently; NULL if there is none. */
extern const struct KlusterIndexColumn *kluster_outdated_column(Relation index);

/* Can neither the shard nor an index column serve the index? */
extern bool kluster_is_unusable(Relation index);

/* Tells the client if a new index makes no query faster. */
extern void kluster_warn_about_index(Oid index);

#endif
