/*
 * gate_change.c: the SQL functions that close and open the gate of a database (see write_gate/write_gate.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/defrem.h"
#include "fmgr.h"
#include "foreign/foreign.h"
#include "miscadmin.h"
#include "parser/parser.h"
#include "storage/proc.h"
#include "tcop/utility.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "cluster/locks/table_locks.h"
#include "definitions/log/ddl_session.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/log/ddl_work.h"
#include "definitions/sequences/sequence_block.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_event.h"
#include "definitions/write_gate/write_gate.h"
#include "remote/statements/metadata.h"
#include "table/table_shape.h"
#include "topology/topology.h"

/* Between checks whether prepared transactions have ended. */
#define PAUSE_MICROSECONDS 5000L

/* In the order of the arguments of kluster.set_write_gate(). */
static const char *const option_names[] = {"refuses", "pass", "reason", "hint"};

PG_FUNCTION_INFO_V1(kluster_prepare_write_gate);
PG_FUNCTION_INFO_V1(kluster_set_write_gate);

static List *
prepared_on(uint32 shard)
{
	List *names = NIL;
	ListCell *cell;

	foreach(cell, kluster_rows(kluster_ddl_connection(shard), "XA RECOVER"))
		names = lappend(names, makeString(((char **) lfirst(cell))[3]));
	return names;
}

/* A transaction whose session has died in the middle of its commit has no lock any more. The manager may still commit it. */
static void
await_prepared(void)
{
	const KlusterTopology *topology = kluster_topology();
	TimestampTz since = GetCurrentTimestamp();
	List *shards = NIL;
	ListCell *cell;

	for (int i = 0; i < topology->shard_count; i++)
		shards = lappend_oid(shards, topology->shards[i].id);
	foreach(cell, shards)
	{
		List *open = prepared_on(lfirst_oid(cell));

		while (open != NIL)
		{
			if (LockTimeout > 0 && TimestampDifferenceExceeds(since, GetCurrentTimestamp(), LockTimeout))
				ereport(ERROR, (errcode(ERRCODE_LOCK_NOT_AVAILABLE),
								errmsg("transaction %s is prepared on shard %u, and has not ended",
									   strVal(linitial(open)), lfirst_oid(cell)),
								errhint("The cluster manager ends it. Check that it runs, and try again.")));
			pg_usleep(PAUSE_MICROSECONDS);
			CHECK_FOR_INTERRUPTS();
			open = list_intersection(open, prepared_on(lfirst_oid(cell)));
		}
	}
}

/* This waits for silent compute nodes, for jobs that keep DDL out, and for other changes of the gate. */
static void
begin_change(void)
{
	if (!superuser())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("only a superuser may change whether a database accepts writes")));
	PreventCommandIfReadOnly("set_write_gate()");
	if (!kluster_is_in_cluster())
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("only a database of a cluster can refuse writes")));
	kluster_work_begin();
	if (kluster_store_has_nodes_before(7))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("a compute node of the cluster has an extension before 1.7"),
						errdetail("It could not refuse writes."),
						errhint("Update and restart all compute nodes first.")));
	if (kluster_take_locks(list_make1(kluster_write_gate_lock(false)), false))
		(void) kluster_catch_up();
}

Datum
kluster_prepare_write_gate(PG_FUNCTION_ARGS)
{
	begin_change();
	await_prepared();
	PG_RETURN_VOID();
}

static bool
has_option(List *options, const char *name)
{
	ListCell *cell;

	foreach(cell, options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, name) == 0)
			return true;
	return false;
}

/* NULL if there is nothing to change. */
static char *
statement_for(char **values)
{
	List *present = GetForeignServerByName(KLUSTER_SERVER, false)->options;
	StringInfoData clauses;

	initStringInfo(&clauses);
	for (int i = 0; i < lengthof(option_names); i++)
	{
		bool is_set = has_option(present, option_names[i]);
		const char *separator = clauses.len == 0 ? "" : ", ";

		if (values[i] != NULL)
			appendStringInfo(&clauses, "%s%s %s %s", separator, is_set ? "SET" : "ADD", option_names[i],
							 quote_literal_cstr(values[i]));
		else if (is_set)
			appendStringInfo(&clauses, "%sDROP %s", separator, option_names[i]);
	}
	return clauses.len == 0 ? NULL : psprintf("ALTER SERVER " KLUSTER_SERVER " OPTIONS (%s)", clauses.data);
}

/* No hook sees the statement, so neither the gate nor an event trigger can refuse it. */
static void
execute_and_log(const char *source)
{
	KlusterLogEntry entry = {.object_name = KLUSTER_SERVER,
							 .schema = "",
							 .object_type = "others",
							 .operation = "alter",
							 .source = source,
							 .settings = kluster_session_settings()};
	Node *statement = linitial_node(RawStmt, raw_parser(source, RAW_PARSE_DEFAULT))->stmt;

	(void) AlterForeignServer(castNode(AlterForeignServerStmt, statement));
	CommandCounterIncrement();
	kluster_note_events(&entry);
	kluster_work_log(&entry);
}

Datum
kluster_set_write_gate(PG_FUNCTION_ARGS)
{
	char *values[lengthof(option_names)] = {NULL};
	bool closes;
	char *source;

	for (int i = 0; i < lengthof(option_names); i++)
		values[i] = PG_ARGISNULL(0) || PG_ARGISNULL(i) ? NULL : text_to_cstring(PG_GETARG_TEXT_PP(i));
	closes = values[0] != NULL && strcmp(values[0], KLUSTER_REFUSES_WRITES) == 0;
	if (values[0] != NULL && !closes && strcmp(values[0], KLUSTER_REFUSES_DDL) != 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("refuses: \"%s\" is not '" KLUSTER_REFUSES_WRITES "', '" KLUSTER_REFUSES_DDL
							   "' or NULL",
							   values[0])));
	begin_change();
	/* Writers need not notice that DDL is allowed again. */
	if (values[0] != NULL || kluster_has_no_writers())
		(void) kluster_take_locks(list_make1(kluster_write_gate_lock(true)), false);
	if (closes)
		await_prepared();
	source = statement_for(values);
	if (source != NULL)
		execute_and_log(source);
	if (closes)
		kluster_forget_blocks();
	PG_RETURN_VOID();
}
