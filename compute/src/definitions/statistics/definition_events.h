/*
 * definition_events.h: what DDL means for statistics. The compute node of the client acts for all.
 *
 * A name that becomes free loses its rows on the metadata server, so that the next table with it does not inherit them. A renamed
 * table is published again. A new index may need a sample.
 */
#ifndef KLUSTER_DEFINITION_EVENTS_H
#define KLUSTER_DEFINITION_EVENTS_H

#include "postgres.h"

#include "catalog/objectaccess.h"

extern void kluster_note_for_statistics(ObjectAccessType access, Oid class, Oid object, int column);

/* Before the commit, while the tables are locked. If it fails after all, only the compute nodes have their statistics. */
extern void kluster_settle_statistics(void);

#endif
