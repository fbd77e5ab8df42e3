/* table_keys.h: the foreign keys that a change of a table must enforce (constraints/reference_log.h). */
#ifndef KLUSTER_TABLE_KEYS_H
#define KLUSTER_TABLE_KEYS_H

#include "postgres.h"

#include "nodes/bitmapset.h"

#include "table/foreign_key_entry.h"

/* The OIDs of the keys that refer to the rows of this table. For a partitioned referencing table there is only one. */
extern List *kluster_keys_to(Oid relid);

/* The same for the keys by which its rows refer to others. */
extern List *kluster_keys_from(Oid relid);

/* The attribute numbers of all these keys, at the end that belongs to this table. */
extern Bitmapset *kluster_foreign_key_columns(Oid relid);

/* For DISABLE and ENABLE TRIGGER ALL: changes of this table then ignore the keys that it has now, or enforce them again. */
extern void kluster_switch_keys(Oid relid, bool disables);
extern bool kluster_is_disabled_key(Oid relid, Oid constraint);

/* For a new part of a table that is being distributed. */
extern void kluster_inherit_disabled_keys(Oid table, Oid part);

#endif
