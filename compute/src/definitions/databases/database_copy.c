/*
 * database_copy.c: copies a template (see database_copy.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/dependency.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "catalog/pg_namespace.h"
#include "commands/dbcommands.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/syscache.h"

#include "base/worker.h"
#include "cluster/locks/demands.h"
#include "cluster/locks/table_locks.h"
#include "definitions/databases/database_copy.h"
#include "definitions/databases/table_copies.h"
#include "definitions/log/ddl_snapshot.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/log/ddl_work.h"
#include "definitions/sequences/sequence_block.h"
#include "definitions/tables/ddl_moving.h"

static void
check_request(const char *template, const char *database)
{
	HeapTuple role = SearchSysCacheCopy1(AUTHOID, ObjectIdGetDatum(GetUserId()));
	HeapTuple row = SearchSysCacheCopy1(DATABASEOID, ObjectIdGetDatum(get_database_oid(template, true)));

	if (!superuser() && !(HeapTupleIsValid(role) && ((Form_pg_authid) GETSTRUCT(role))->rolcreatedb))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE), errmsg("permission denied to create database")));
	if (!HeapTupleIsValid(row))
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_DATABASE),
						errmsg("template database \"%s\" does not exist", template)));
	if (!((Form_pg_database) GETSTRUCT(row))->datistemplate &&
		!has_privs_of_role(GetUserId(), ((Form_pg_database) GETSTRUCT(row))->datdba))
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("permission denied to copy database \"%s\"", template)));
	if (OidIsValid(get_database_oid(database, true)))
		ereport(ERROR,
				(errcode(ERRCODE_DUPLICATE_DATABASE), errmsg("database \"%s\" already exists", database)));
	if (strcmp(template, KLUSTER_HOME_DATABASE) == 0)
		kluster_fail_for_used_template(template,
									   "The background processes of the compute nodes always use it.");
}

KlusterSurvey
kluster_read_template(const char *template, const char *database, uint64 *seen)
{
	/* Keeps DROP DATABASE away. */
	KlusterLock *scope = kluster_database_scope(template);

	scope->mode = AccessShareLock;
	(void) kluster_take_locks(list_make1(scope), false);
	*seen = kluster_catch_up();
	check_request(template, database);
	return kluster_survey(template);
}

/* Unused values are given back first, so that the copy continues without a gap. The manager deletes what a rollback leaves. */
static void
copy_positions(const List *sequences, Oid template)
{
	List *positions = NIL;
	const ListCell *cell;

	foreach(cell, sequences)
	{
		const KlusterSurveyedSequence *one = lfirst(cell);
		KlusterPosition *position = palloc0(sizeof(KlusterPosition));

		kluster_close_block_in(template, one->sequence.relid);
		kluster_read_position(&one->sequence, &position->value, &position->given);
		position->key = psprintf(UINT64_FORMAT "%s", kluster_work_token(), NameStr(one->copied_key));
		positions = lappend(positions, position);
	}
	kluster_store_positions(positions);
}

void
kluster_copy_template(const KlusterSurvey *survey, uint64 seen, const char *template, const char *database)
{
	KlusterLock *demand = kluster_template_demand(template);

	if (kluster_store_has_nodes_before(9))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("database \"%s\" cannot be copied while a compute node has an earlier version",
							   template),
						errhint("Complete the update of the cluster.")));
	(void) kluster_take_locks(list_make1(demand), false);
	kluster_refuse_if_moving_from(template);
	kluster_end_readers_of(template);
	kluster_check_demand(demand);
	/* The survey would be outdated, and no applier could get into the template any more. */
	if (kluster_store_entries(seen, PG_INT64_MAX, template, 1) != NIL)
		kluster_fail_for_used_template(template, "Another session has just run DDL in it.");
	kluster_copy_tables(survey->tables, template, database);
	copy_positions(survey->sequences, get_database_oid(template, false));
}

/* A session can copy its own database. Only its compute node would have these objects, and no session would ever drop them. */
static void
drop_temporary_objects(void)
{
	const SPITupleTable *schemas;

	if (SPI_execute("SELECT oid FROM pg_namespace WHERE nspname ^@ 'pg_temp_'", false, 0) != SPI_OK_SELECT)
		elog(ERROR, "cannot read pg_namespace");
	schemas = SPI_tuptable;
	for (uint64 i = 0; i < schemas->numvals; i++)
	{
		ObjectAddress schema = {NamespaceRelationId,
								atooid(SPI_getvalue(schemas->vals[i], schemas->tupdesc, 1))};

		performDeletion(&schema, DROP_CASCADE,
						PERFORM_DELETION_INTERNAL | PERFORM_DELETION_QUIETLY |
							PERFORM_DELETION_SKIP_ORIGINAL | PERFORM_DELETION_SKIP_EXTENSIONS);
	}
}

/* The gate for writes is like a setting of the database, which PostgreSQL does not copy either. */
List *
kluster_adopt_copy(void)
{
	MemoryContext caller = CurrentMemoryContext;
	List *views = NIL;

	SPI_connect();
	drop_temporary_objects();
	if (SPI_execute(
			psprintf(
				"UPDATE kluster.sequences SET id = " UINT64_FORMAT " || " KLUSTER_COPIED_KEY ";"
				" UPDATE pg_foreign_server SET srvoptions = NULL WHERE srvname = 'kluster' AND srvoptions IS NOT NULL;"
				" SELECT relid FROM kluster.view_contents JOIN pg_class ON oid = relid",
				kluster_work_token()),
			false, 0) != SPI_OK_SELECT)
		elog(ERROR, "cannot complete the copy of a database");
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < SPI_processed; i++)
		views = lappend_oid(views, atooid(SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 1)));
	SPI_finish();
	return views;
}
