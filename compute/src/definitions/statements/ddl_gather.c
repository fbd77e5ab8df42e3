/*
 * ddl_gather.c: statements that are possible for an ordinary table, but not while it is distributed.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "base/ddl_settings.h"
#include "base/relation_facts.h"
#include "definitions/distribution/dropped_key.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_claim.h"
#include "definitions/statements/ddl_event.h"
#include "definitions/statements/ddl_gather.h"
#include "table/part.h"

#define RESET "ALTER TABLE %s RESET (distribute_by)"

/* The argument of reset(). */
static Oid gathered = InvalidOid;

static void
reset(void)
{
	SPI_connect();
	(void) SPI_execute(psprintf(RESET, kluster_quoted_name(gathered)), false, 0);
	SPI_finish();
}

static void
gather(Oid relid)
{
	gathered = relid;
	kluster_without_events(reset);
}

static bool
is_own(Oid relid)
{
	return object_ownercheck(RelationRelationId, relid, GetUserId());
}

void
kluster_gather_for_drop(Node *statement)
{
	ListCell *cell;

	if (kluster_replaying() || kluster_tables_losing_key(statement) == NIL)
		return;
	/* The transaction for which this waits may give the table another key. */
	if (kluster_defining.depth == 0)
		kluster_claim(statement);
	foreach(cell, kluster_tables_losing_key(statement))
	{
		Oid relid = lfirst_oid(cell);

		if (!is_own(relid) && IsA(statement, AlterTableStmt))
			aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
		/* A statement within another one gets no entry in the log. */
		if (!is_own(relid) || kluster_defining.depth > 0)
			ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
							errmsg("this statement cannot drop a distribution column of table \"%s\"",
								   get_rel_name(relid)),
							errhint("Run " RESET " first, as its owner.", kluster_quoted_name(relid))));
		ereport(NOTICE, (errmsg("table \"%s\" loses a distribution column, so its rows move to one shard",
								get_rel_name(relid)),
						 errhint("Distribute it again with ALTER TABLE ... SET (distribute_by = ...).")));
		gather(relid);
	}
}

/* The names of the existing tables that become a parent or a child. */
static List *
relatives_in(Node *statement)
{
	List *names = NIL;
	ListCell *cell;

	if (IsA(statement, CreateStmt) || IsA(statement, CreateForeignTableStmt))
		return ((CreateStmt *) statement)->partbound == NULL ? ((CreateStmt *) statement)->inhRelations : NIL;
	foreach(cell, IsA(statement, AlterTableStmt) ? castNode(AlterTableStmt, statement)->cmds : NIL)
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_AddInherit)
			names = lappend(lappend(names, castNode(AlterTableStmt, statement)->relation),
							lfirst_node(AlterTableCmd, cell)->def);
	return names;
}

void
kluster_refuse_distributed_relatives(Node *statement)
{
	bool goes_on = kluster_test_key != KLUSTER_NO_TEST_KEY && kluster_defining.depth == 0;
	ListCell *cell;

	foreach(cell, kluster_replaying() ? NIL : relatives_in(statement))
	{
		Oid relid = kluster_named_relation(lfirst(cell));

		if (!kluster_is_distributed(relid) || get_rel_relispartition(relid) || !is_own(relid))
			continue;
		ereport(goes_on ? WARNING : ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("distributed table \"%s\" cannot take part in inheritance", get_rel_name(relid)),
				 errhint("Run " RESET " first.", kluster_quoted_name(relid))));
		gather(relid);
	}
}
