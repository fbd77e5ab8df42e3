/*
 * called_shards.c: finds the shards of the tables that functions name, and keeps them until a definition changes.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "utils/lsyscache.h"

#include "base/catalog_cache.h"
#include "read/expressions/called_shards.h"
#include "read/expressions/function_search.h"
#include "read/expressions/named_objects.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "table/table_shape.h"

typedef struct Forecast
{
	Oid function; /* first, as the key */
	bool is_opaque;
	List *shards; /* as the tables name them */
} Forecast;

static Forecast
make_forecast(Oid function)
{
	FuncExpr *call = makeFuncExpr(function, VOIDOID, NIL, InvalidOid, InvalidOid, COERCE_EXPLICIT_CALL);
	KlusterReliance reliance = kluster_search_functions(list_make1(call));
	/* PostgreSQL's own get their query as an argument. */
	Forecast forecast = {function, reliance.is_opaque || function < FirstNormalObjectId, NIL};
	uint32 shard;
	ListCell *cell;

	foreach(cell, kluster_named_objects(reliance.words).tables)
		if (kluster_is_sharded(lfirst_oid(cell)) && kluster_peek_at_shard(lfirst_oid(cell), &shard))
			forecast.shards = list_append_unique_oid(forecast.shards, shard);
	return forecast;
}

static Forecast
forecast_of(Oid function)
{
	static KlusterCatalogCache cache = {"shards of functions", sizeof(Oid), sizeof(Forecast)};
	Forecast *cached = kluster_find_cached(&cache, &function);
	Forecast forecast;
	MemoryContext caller;

	if (cached != NULL)
		return *cached;
	forecast = make_forecast(function);
	caller = MemoryContextSwitchTo(cache.context);
	forecast.shards = list_copy(forecast.shards);
	MemoryContextSwitchTo(caller);
	*(Forecast *) kluster_add_cached(&cache, &function) = forecast;
	return forecast;
}

List *
kluster_called_shards(KlusterCalls calls)
{
	List *functions;
	List *shards = NIL;
	ListCell *cell;
	ListCell *shard;

	if (!kluster_last_stable_calls(calls, &functions))
		return kluster_readable_shards();
	foreach(cell, functions)
	{
		Forecast forecast = forecast_of(lfirst_oid(cell));

		if (forecast.is_opaque)
			return kluster_readable_shards();
		foreach(shard, forecast.shards)
			shards = list_append_unique_oid(shards, kluster_reading_shard(lfirst_oid(shard)));
	}
	return shards;
}
