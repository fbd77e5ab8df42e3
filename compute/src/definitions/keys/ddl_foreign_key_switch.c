/* ddl_foreign_key_switch.c: DISABLE and ENABLE TRIGGER ALL for foreign keys. */
#include "postgres.h"

#include "access/table.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "definitions/keys/ddl_foreign_key_switch.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "table/deferrable_key.h"
#include "table/foreign_key.h"
#include "table/part.h"
#include "table/table_keys.h"
#include "table/table_shape.h"

/* PostgreSQL checks these with system triggers too. Here they stay in force, also for a superuser. */
static void
refuse_for_deferrable_keys(Oid relid)
{
	Relation table = table_open(relid, AccessShareLock);
	ListCell *cell;

	foreach(cell, kluster_is_managed(relid) ? kluster_deferrable_keys(table) : NIL)
		if (((const KlusterDeferrableKey *) lfirst(cell))->deferrable)
			ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
							errmsg("permission denied: \"Unique_ConstraintTrigger_%u\" is a system trigger",
								   ((const KlusterDeferrableKey *) lfirst(cell))->constraint)));
	table_close(table, AccessShareLock);
}

static void
switch_table(Oid relid, bool disables)
{
	const List *keys = kluster_foreign_keys_of(relid, 0);

	if (!kluster_replaying() && !superuser())
		refuse_for_deferrable_keys(relid);
	if (keys == NIL)
		return;
	if (!kluster_replaying() && !superuser())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("permission denied: \"RI_ConstraintTrigger_%c_%u\" is a system trigger",
							   kluster_keys_to(relid) != NIL ? 'a' : 'c', linitial_oid(keys))));
	if (!disables || kluster_follows_new_rule("disabled keys", true))
		kluster_switch_keys(relid, disables);
	else if (!kluster_replaying())
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("the foreign keys of table \"%s\" cannot be disabled", get_rel_name(relid)),
						errhint("Update all compute nodes first.")));
}

void
kluster_switch_key_triggers(Oid relid, bool recurses, bool disables)
{
	bool has_partitions =
		kluster_is_distributed(relid) || (recurses && get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE);
	ListCell *cell;

	foreach(cell,
			has_partitions ? find_all_inheritors(relid, ShareRowExclusiveLock, NULL) : list_make1_oid(relid))
		switch_table(lfirst_oid(cell), disables);
}
