/*
 * ddl_subscription.c: CREATE and ALTER SUBSCRIPTION.
 *
 * PostgreSQL refuses a foreign table itself. But it looks at a partition only when the first change for it arrives.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_subscription_rel.h"
#include "commands/defrem.h"
#include "nodes/makefuncs.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/resowner.h"

#include "base/assertion.h"
#include "base/caught.h"
#include "definitions/statements/ddl_subscription.h"
#include "table/table_shape.h"

#define IMPORT_HINT \
	"A subscription cannot write to shards. Use \"kluster import\" to copy a database and follow its changes."

/* `only_new`: those that this transaction has added. */
static List *
subscribed_tables(bool only_new)
{
	Relation catalog = table_open(SubscriptionRelRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *tables = NIL;
	HeapTuple tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		if (!only_new || TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(tuple->t_data)))
			tables = lappend_oid(tables, ((Form_pg_subscription_rel) GETSTRUCT(tuple))->srrelid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return tables;
}

static bool
has_partition_on_shard(Oid relid)
{
	ListCell *cell;

	if (get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE)
		return false;
	foreach(cell, find_all_inheritors(relid, AccessShareLock, NULL))
		if (kluster_is_sharded(lfirst_oid(cell)))
			return true;
	return false;
}

/* Also for PostgreSQL's own refusal. */
static void
add_hint(void *argument)
{
	if (geterrcode() == ERRCODE_WRONG_OBJECT_TYPE)
		errhint(IMPORT_HINT);
}

static void
execute_and_check(const KlusterCall *call)
{
	ErrorContextCallback hinting = {.previous = error_context_stack, .callback = add_hint};
	ListCell *cell;

	error_context_stack = &hinting;
	kluster_pass_on(call);
	CommandCounterIncrement();
	foreach(cell, subscribed_tables(true))
		if (has_partition_on_shard(lfirst_oid(cell)))
			ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
							errmsg("cannot use relation \"%s.%s\" as logical replication target",
								   get_namespace_name(get_rel_namespace(lfirst_oid(cell))),
								   get_rel_name(lfirst_oid(cell))),
							errdetail("Its partitions are stored on shards.")));
	error_context_stack = hinting.previous;
}

static bool
creates_slot(const KlusterCall *call)
{
	ListCell *cell;

	if (!IsA(call->planned->utilityStmt, CreateSubscriptionStmt) ||
		IsInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL))
		return false;
	foreach(cell, castNode(CreateSubscriptionStmt, call->planned->utilityStmt)->options)
	{
		DefElem *option = lfirst(cell);

		if ((strcmp(option->defname, "connect") == 0 || strcmp(option->defname, "create_slot") == 0) &&
			!defGetBoolean(option))
			return false;
		if (strcmp(option->defname, "slot_name") == 0 && strcmp(defGetString(option), "none") == 0)
			return false;
	}
	return true;
}

static PlannedStmt *
without_slot(const PlannedStmt *planned)
{
	PlannedStmt *copy = (PlannedStmt *) copyObject(planned);
	CreateSubscriptionStmt *statement = castNode(CreateSubscriptionStmt, copy->utilityStmt);
	ListCell *cell;

	foreach(cell, statement->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, "create_slot") == 0)
			statement->options = foreach_delete_current(statement->options, cell);
	statement->options = lappend(statement->options, makeDefElem("create_slot", (Node *) makeInteger(0), -1));
	return copy;
}

/* No rollback drops the slot on the publisher, where it would keep all WAL. So the statement first runs without one. */
static void
rehearse(const KlusterCall *call)
{
	MemoryContext caller = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	uint32 held = InterruptHoldoffCount;
	ErrorData *volatile failure = NULL;
	KlusterCall rehearsal = *call;

	rehearsal.planned = without_slot(call->planned);
	/* Event triggers and warnings belong to the real execution. */
	rehearsal.context = PROCESS_UTILITY_SUBCOMMAND;
	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		(void) set_config_option("client_min_messages", "error", PGC_USERSET, PGC_S_SESSION, GUC_ACTION_LOCAL,
								 true, 0, false);
		execute_and_check(&rehearsal);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		failure = CopyErrorData();
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	RollbackAndReleaseCurrentSubTransaction();
	MemoryContextSwitchTo(caller);
	CurrentResourceOwner = owner;
	if (failure != NULL)
		ReThrowError(failure);
}

bool
kluster_is_subscription(Node *statement)
{
	return IsA(statement, CreateSubscriptionStmt) || IsA(statement, AlterSubscriptionStmt);
}

void
kluster_define_subscription(const KlusterCall *call)
{
	KLUSTER_ASSERT(kluster_is_subscription(call->planned->utilityStmt));
	if (creates_slot(call))
		rehearse(call);
	execute_and_check(call);
}

/* NULL if the statement adds no partition. */
static const RangeVar *
parent_in(Node *statement)
{
	if ((IsA(statement, CreateStmt) || IsA(statement, CreateForeignTableStmt)) &&
		((CreateStmt *) statement)->partbound != NULL)
		return linitial(((CreateStmt *) statement)->inhRelations);
	if (IsA(statement, AlterTableStmt))
	{
		const AlterTableStmt *alter = castNode(AlterTableStmt, statement);

		if (alter->cmds != NIL && linitial_node(AlterTableCmd, alter->cmds)->subtype == AT_AttachPartition)
			return alter->relation;
	}
	return NULL;
}

void
kluster_refuse_subscribed_partition(Node *statement)
{
	const RangeVar *name = parent_in(statement);
	List *subscribed = name == NULL ? NIL : subscribed_tables(false);
	Oid parent = subscribed == NIL ? InvalidOid : kluster_named_relation(name);
	ListCell *cell;

	if (!OidIsValid(parent) || get_rel_relkind(parent) != RELKIND_PARTITIONED_TABLE)
		return;
	foreach(cell, lcons_oid(parent, get_partition_ancestors(parent)))
		if (list_member_oid(subscribed, lfirst_oid(cell)))
			ereport(
				ERROR,
				(errcode(ERRCODE_WRONG_OBJECT_TYPE),
				 errmsg("cannot add a partition on a shard to \"%s\", which is a logical replication target",
						get_rel_name(lfirst_oid(cell))),
				 errhint(IMPORT_HINT)));
}
