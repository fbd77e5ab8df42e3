/*
 * ddl_autocommit.c: DDL on a shard after changes of rows in the same transaction.
 */
#include "postgres.h"

#include "access/xact.h"

#include "base/ddl_settings.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/log/ddl_work.h"
#include "remote/transactions/transaction.h"
#include "constraints/deferred_key.h"
#include "write/modify.h"

static void
refuse(const char *table, const char *reason)
{
	ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
					errmsg("cannot change table \"%s\" after statements on its shard in the same transaction",
						   table),
					errdetail("%s", reason),
					errhint("Change it in a transaction of its own, or before the other statements.")));
}

void
kluster_commit_before_ddl(const char *table)
{
	if (!kluster_autocommit_before_ddl)
		refuse(table, "kluster.autocommit_before_ddl is off.");
	if (IsolationUsesXactSnapshot())
		refuse(table, "Their changes can be committed before only in READ COMMITTED.");
	if (kluster_is_changing_rows())
		refuse(table, "A function does this for a statement that changes rows itself.");
	if (kluster_work_cannot_go_back())
		refuse(
			table,
			"This transaction has dropped a key that rows violate now, so a rollback would be impossible.");
	/* The trigger would find tables that are changed in the catalogs, but not yet on their shards. */
	if (kluster_has_pending_trigger())
		refuse(table, "A deferred trigger has not run yet. SET CONSTRAINTS ALL IMMEDIATE runs it.");
	if (kluster_has_dropped_unchecked())
		refuse(table, "This transaction has dropped a deferred key before its rows were checked.");
	kluster_check_deferred_keys();
	if (kluster_commit_so_far() || GetCurrentTransactionNestLevel() > 1)
		ereport(WARNING,
				(errmsg("the rows that this transaction has changed so far are committed now"),
				 errdetail("MySQL can change table \"%s\" only outside of transactions.", table),
				 errhint("A rollback undoes the DDL, and only later changes of rows. To refuse such DDL, set "
						 "kluster.autocommit_before_ddl to off.")));
}

void
kluster_commit_computed(const char *table, bool others)
{
	if (others)
		kluster_commit_before_ddl(table);
	else
		(void) kluster_commit_so_far();
}
