/* ddl_foreign_key_switch.h: DISABLE and ENABLE TRIGGER ALL for foreign keys, which have no triggers here. */
#ifndef KLUSTER_DDL_FOREIGN_KEY_SWITCH_H
#define KLUSTER_DDL_FOREIGN_KEY_SWITCH_H

#include "postgres.h"

/* `recurses`: to its partitions. */
extern void kluster_switch_key_triggers(Oid relid, bool recurses, bool disables);

#endif
