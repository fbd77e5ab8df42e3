/*
 * survey.c: reads the catalogs of another database (see survey.h). The answer is a temporary file.
 */
#include "postgres.h"

#include <fcntl.h>

#include "access/xact.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/buffile.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "base/stored_option.h"
#include "base/worker.h"
#include "definitions/databases/survey.h"
#include "definitions/sequences/sequence_store.h"
#include "table/table_shape.h"

#define ANSWER "survey"

/* The applier of another CREATE DATABASE ends all processes in its template. */
#define ATTEMPTS 10

extern PGDLLEXPORT void kluster_survey_main(Datum argument);

typedef struct Order
{
	char database[NAMEDATALEN];
	FileSet files;
} Order;

/* Begins a list of the answer with the number of its elements. */
static const SPITupleTable *
begin_list(BufFile *file, const char *query)
{
	if (SPI_execute(query, true, 0) != SPI_OK_SELECT)
		elog(ERROR, "cannot read the catalogs of a template");
	BufFileWrite(file, &SPI_tuptable->numvals, sizeof(uint64));
	return SPI_tuptable;
}

static void
write_tables(BufFile *file)
{
	const SPITupleTable *rows = begin_list(
		file,
		"SELECT ftrelid FROM pg_foreign_table JOIN pg_class c ON c.oid = ftrelid JOIN pg_foreign_server s ON s.oid = ftserver"
		" WHERE srvname = 'kluster' AND relpersistence <> 't' AND ('managed=true' = ANY (ftoptions)"
		" OR NOT EXISTS (SELECT FROM unnest(ftoptions) one WHERE one ^@ 'remote_database=')) ORDER BY relnamespace, ftrelid");

	for (uint64 i = 0; i < rows->numvals; i++)
	{
		Oid relid = atooid(SPI_getvalue(rows->vals[i], rows->tupdesc, 1));
		const KlusterTableShape *place = kluster_read_place(relid);
		KlusterSurveyedTable table = {.shard = place->shard};

		table.is_mapped = !kluster_is_managed(relid) || strcmp(place->table, place->label) != 0 ||
						  kluster_stored_table_option(relid, "remote_database") != NULL;
		namestrcpy(&table.schema, get_namespace_name(get_rel_namespace(relid)));
		namestrcpy(&table.name, place->label);
		BufFileWrite(file, &table, sizeof(table));
	}
}

static void
write_sequences(BufFile *file)
{
	const SPITupleTable *rows =
		begin_list(file, "SELECT relid, " KLUSTER_COPIED_KEY
						 " FROM kluster.sequences JOIN pg_sequence ON seqrelid = relid");

	for (uint64 i = 0; i < rows->numvals; i++)
	{
		KlusterSurveyedSequence one = {
			kluster_read_sequence(atooid(SPI_getvalue(rows->vals[i], rows->tupdesc, 1)))};

		namestrcpy(&one.copied_key, SPI_getvalue(rows->vals[i], rows->tupdesc, 2));
		BufFileWrite(file, &one, sizeof(one));
	}
}

void
kluster_survey_main(Datum argument)
{
	Order order;
	BufFile *file;

	memcpy(&order, MyBgworkerEntry->bgw_extra, sizeof(order));
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	kluster_connect_worker(order.database);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	/* The file is gone if the statement was cancelled. */
	file = BufFileOpenFileSet(&order.files, ANSWER, O_RDWR, false);
	SPI_connect();
	write_tables(file);
	write_sequences(file);
	SPI_finish();
	BufFileClose(file);
	PopActiveSnapshot();
	CommitTransactionCommand();
}

/* False if the answer ends too early. */
static bool
read_list(BufFile *file, Size size, List **elements)
{
	uint64 count;

	*elements = NIL;
	if (BufFileRead(file, &count, sizeof(count)) != sizeof(count))
		return false;
	for (; count > 0; count--)
	{
		*elements = lappend(*elements, palloc(size));
		if (BufFileRead(file, llast(*elements), size) != size)
			return false;
	}
	return true;
}

static bool
ask(Order *order, KlusterSurvey *survey)
{
	BufFile *file;
	bool is_complete;

	BufFileClose(BufFileCreateFileSet(&order->files, ANSWER));
	(void) kluster_run_worker(&(KlusterErrand){.function = "kluster_survey_main",
											   .what = "survey",
											   .database = order->database,
											   .order = order,
											   .length = sizeof(Order)});
	file = BufFileOpenFileSet(&order->files, ANSWER, O_RDONLY, false);
	is_complete = read_list(file, sizeof(KlusterSurveyedTable), &survey->tables) &&
				  read_list(file, sizeof(KlusterSurveyedSequence), &survey->sequences);
	BufFileClose(file);
	return is_complete;
}

KlusterSurvey
kluster_survey(const char *database)
{
	Order order = {0};
	KlusterSurvey survey;

	strlcpy(order.database, database, NAMEDATALEN);
	FileSetInit(&order.files);
	PG_TRY();
	{
		for (int attempt = 1; !ask(&order, &survey); attempt++)
			if (attempt == ATTEMPTS)
				ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
								errmsg("could not read the catalogs of the template"),
								errhint("See the log of the compute node, and try again.")));
	}
	PG_FINALLY();
	{
		FileSetDeleteAll(&order.files);
	}
	PG_END_TRY();
	return survey;
}
