/*
 * ddl_decision.h: what a statement has decided from the rows on the shards, as a part of its entry in the log.
 *
 * Other compute nodes apply an entry later, maybe years later, and must come to the same catalogs. Entries of earlier
 * versions have no decisions. A compute node of an earlier version cannot apply an entry that has some.
 */
#ifndef KLUSTER_DDL_DECISION_H
#define KLUSTER_DDL_DECISION_H

#include "postgres.h"

#include "access/attnum.h"

/* The name among the settings of an entry (ddl_session.h). */
#define KLUSTER_DECIDED "decided"

/* Call it before a statement is executed or applied. */
extern void kluster_forget_decisions(void);

/* Can all compute nodes apply decisions? Not for an entry of the log. */
extern bool kluster_may_decide(void);

/* Do they also write the invisible columns for indexes and keys (index/index_column.h)? */
extern bool kluster_may_add_columns(void);

/* Records a decision of the running statement. */
extern void kluster_decide(const char *decision);

/* Has the running statement, or the entry that is being applied, this decision? */
extern bool kluster_is_decided(const char *decision);

/*
 * For rules of version 1.9 that change the catalogs, such as those for the names of constraints. Later entries of the log may rely
 * on the result, so every compute node chooses as the one that ran the statement.
 */
extern bool kluster_follows_new_rule(const char *decision, bool is_wanted);

/* Call it only where the catalogs would differ from those of PostgreSQL otherwise, as they did before version 1.9. */
#define kluster_follows_postgres() kluster_follows_new_rule("as in PostgreSQL", true)

/* The rest of its first decision with this beginning; NULL if it has none. */
extern const char *kluster_decision_after(const char *beginning);

/* The settings of an entry together with the decisions. */
extern const char *kluster_with_decisions(const char *settings);

/* Reads one of them from an entry. */
extern void kluster_read_decision(const char *value);

/* Adds or removes the layer of a column (table/layer.h): on this compute node now, and on the others with the entry. */
extern void kluster_decide_layer(Oid relid, AttrNumber number, bool has_layer);

/* Gives the other compute nodes the layouts that the columns of a table have at the end of the statement. */
extern void kluster_decide_layouts(Oid relid);

/* The same for the length of a column's stand-ins (table/keys/overflow.h); 0 removes its overflow. */
extern void kluster_decide_overflow(Oid relid, AttrNumber number, int longest);

/* The same for a table whose rows are in another MySQL table now: older snapshots cannot read it any more. */
extern void kluster_decide_rewritten(Oid relid);

/* Records that the compute nodes have taken a foreign key over (ddl_foreign_key_place.h). */
extern void kluster_decide_compute_key(Oid constraint);

/* The OIDs of these keys for the entry that is being applied, as far as they exist yet. */
extern List *kluster_decided_compute_keys(void);

/* Call it after the statement of an entry. */
extern void kluster_apply_decisions(void);

#endif
