/*
 * ddl_savepoint.c: makes it possible to undo the steps of a subtransaction that was rolled back.
 */
#include "postgres.h"

#include "access/xact.h"

#include "definitions/log/ddl_savepoint.h"
#include "definitions/log/ddl_step.h"
#include "remote/connections/footprint.h"
#include "remote/statements/branch.h"
#include "remote/transactions/transaction.h"
#include "table/shape_text.h"

static bool
has_used(KlusterConnection *branch, const KlusterIntent *intent)
{
	const KlusterFootprint *footprint = kluster_footprint(branch);
	char *text = kluster_table_text(intent->guard_database, intent->guard_table);
	ListCell *cell;

	foreach(cell, footprint->tables)
		if (strcmp(((KlusterUsedTable *) lfirst(cell))->text, text) == 0)
			return true;
	return footprint->has_any_table;
}

static void
free_for(KlusterStep *step)
{
	KlusterConnection *branch = kluster_cached_connection(KLUSTER_DATA, step->intent.shard);
	bool has_work = kluster_has_work_below(branch, PG_INT32_MAX);

	if (!branch->begun)
		return;
	if (step->creation == KLUSTER_CREATES_UNLINKED && (has_work || IsolationUsesXactSnapshot()))
	{
		if (has_used(branch, &step->intent))
		{
			step->cancelled = false;
			step->put_off = KLUSTER_DROP_TABLE;
		}
		return;
	}
	if (has_work)
		kluster_set_incomplete(true);
	kluster_discard_branch(branch);
}

void
kluster_free_for_undo(List *steps)
{
	for (int i = list_length(steps) - 1; i >= 0; i--)
	{
		KlusterStep *step = list_nth(steps, i);

		if (step->cancelled && step->intent.undo != NULL)
			free_for(step);
	}
}
