/*
 * stored_topology.c: publishes the stored topology after the start of the server.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/spi.h"
#include "utils/builtins.h"
#include "utils/fmgrprotos.h"
#include "utils/snapmgr.h"

#include "base/compat.h"
#include "topology/stored_topology.h"
#include "topology/topology_json.h"
#include "topology/topology_shared.h"

/* Publishes the stored document, if there is one. The extension may not exist yet. */
static void
publish_stored_topology(void)
{
	SPI_connect();
	if (SPI_execute("SELECT FROM pg_catalog.pg_extension WHERE extname = 'kluster'", true, 1) !=
		SPI_OK_SELECT)
		elog(ERROR, "cannot read pg_extension");
	if (SPI_processed == 1)
	{
		if (SPI_execute("SELECT document::text, generation::text FROM kluster.topology", true, 1) !=
			SPI_OK_SELECT)
			elog(ERROR, "cannot read kluster.topology");
		if (SPI_processed == 1)
		{
			char *document = SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1);
			char *generation = SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 2);
			Jsonb *parsed = DatumGetJsonbP(DirectFunctionCall1(jsonb_in, CStringGetDatum(document)));

			kluster_publish_topology(document, strlen(document), strtoull(generation, NULL, 10),
									 kluster_read_topology(parsed)->refuses);
		}
	}
	SPI_finish();
}

void
kluster_publish_stored_topology(void)
{
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	publish_stored_topology();
	PopActiveSnapshot();
	CommitTransactionCommand();
	kluster_note_topology_loaded();
}
