/*
 * owner_query.c: queries on the rows of a table for its definition.
 */
#include "postgres.h"

#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"

#include "base/relation_facts.h"
#include "definitions/tables/owner_query.h"

/*
 * Continues as the owner of the table if a superuser changes it, because constraints may call functions of
 * other users. The restricted operation prevents them from becoming superuser again. An error ends it too.
 *
 * Row level security must not hide rows, also not from an owner for whom it is forced.
 */
void
kluster_become_owner(Oid relid)
{
	Oid user;
	int context;

	GetUserIdAndSecContext(&user, &context);
	if (superuser_arg(user))
	{
		user = kluster_owner_of(relid);
		context |= SECURITY_RESTRICTED_OPERATION;
	}
	SetUserIdAndSecContext(user, context | SECURITY_NOFORCE_RLS);
}

static uint64
run(Oid relid, const char *sql, TupleTableSlot *row)
{
	SPIPlanPtr plan;
	uint64 found;
	Oid user;
	int context;

	PushActiveSnapshot(GetTransactionSnapshot());
	GetUserIdAndSecContext(&user, &context);
	kluster_become_owner(relid);
	SPI_connect();
	plan = SPI_prepare(sql, 0, NULL);
	if (plan == NULL || SPI_execute_plan(plan, NULL, NULL, false, 1) != SPI_OK_SELECT)
		elog(ERROR, "cannot execute: %s", sql);
	found = SPI_processed;
	if (found > 0 && row != NULL)
		ExecStoreHeapTuple(SPI_copytuple(SPI_tuptable->vals[0]), row, true);
	SPI_finish();
	SetUserIdAndSecContext(user, context);
	PopActiveSnapshot();
	return found;
}

static void
turn_off(const char *setting)
{
	(void) set_config_option(setting, "off", PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
}

uint64
kluster_read_as_owner(Oid relid, const char *sql, TupleTableSlot *row)
{
	int settings = NewGUCNestLevel();
	uint64 found;

	/* With constraint exclusion, PostgreSQL would not search for rows that violate the new constraint. */
	turn_off("constraint_exclusion");
	/* The shards may not have the index columns yet that this statement has put into the catalogs. */
	turn_off("enable_indexscan");
	turn_off("enable_bitmapscan");
	found = run(relid, sql, row);
	AtEOXact_GUC(true, settings);
	return found;
}
