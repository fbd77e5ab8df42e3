/*
 * object_tables.c: the tables in which the shards store the large objects of a database (see object_tables.h).
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_type.h"
#include "common/pg_prng.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"

#include "base/elevation.h"
#include "cluster/advisory/advisory.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_event.h"
#include "definitions/statements/ddl_hook.h"
#include "large_objects/object_tables.h"
#include "remote/replicas/permission.h"

bool
kluster_shares_objects(void)
{
	return kluster_is_in_cluster() && !kluster_replaying();
}

bool
kluster_has_object_tables(void)
{
	AcceptInvalidationMessages();
	return OidIsValid(get_relname_relid(KLUSTER_OBJECTS_NAME, get_namespace_oid("kluster", true)));
}

static void **
copy_row(HeapTuple tuple, TupleDesc columns)
{
	void **row = palloc0(sizeof(void *) * columns->natts);

	for (int i = 0; i < columns->natts; i++)
	{
		bool is_null;
		Datum value = SPI_getbinval(tuple, columns, i + 1, &is_null);

		if (!is_null && SPI_gettypeid(columns, i + 1) == BYTEAOID)
			row[i] = DatumGetByteaPCopy(value);
		else
			row[i] = SPI_getvalue(tuple, columns, i + 1);
	}
	return row;
}

List *
kluster_object_rows(const char *sql, const bytea *bytes)
{
	MemoryContext caller = CurrentMemoryContext;
	KlusterElevation elevation = kluster_elevate();
	Oid type = BYTEAOID;
	Datum value = PointerGetDatum(bytes);
	List *rows = NIL;

	/* On replicas, the pages could be older than the version. */
	kluster_keep_to_primaries();
	SPI_connect();
	if (SPI_execute_with_args(sql, bytes != NULL, &type, &value, NULL, false, 0) < 0)
		elog(ERROR, "cannot access the large objects");
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; SPI_tuptable != NULL && i < SPI_processed; i++)
		rows = lappend(rows, copy_row(SPI_tuptable->vals[i], SPI_tuptable->tupdesc));
	SPI_finish();
	kluster_end_elevation(&elevation);
	return rows;
}

int64
kluster_object_number(const char *sql)
{
	List *rows = kluster_object_rows(sql, NULL);
	const char *value = rows == NIL ? NULL : ((char **) linitial(rows))[0];

	return value == NULL ? 0 : strtoll(value, NULL, 10);
}

const char *
kluster_object_literal(const char *text)
{
	return text == NULL ? "NULL" : quote_literal_cstr(text);
}

/*
 * The numbers begin far from those that PostgreSQL has given to the objects of dumps and of earlier versions. The start is
 * random, so that objects which are restored from another database rarely meet their numbers here.
 */
static void
create_tables(void)
{
	const char *const statements[] = {
		psprintf("CREATE SEQUENCE " KLUSTER_OBJECT_IDS " START %d MINVALUE 16384 MAXVALUE 4294967295 CYCLE",
				 (int) pg_prng_uint64_range(&pg_global_prng_state, 1000000000, 1900000000)),
		"CREATE TABLE " KLUSTER_OBJECT_PAGES
		" (id oid, page integer, bytes bytea NOT NULL, PRIMARY KEY (id, page))",
		"CREATE TABLE " KLUSTER_OBJECTS
		" (id oid PRIMARY KEY, rights text, comment text, size bigint NOT NULL, version bigint NOT NULL)",
		"ALTER EXTENSION kluster ADD SEQUENCE " KLUSTER_OBJECT_IDS,
		"ALTER EXTENSION kluster ADD FOREIGN TABLE " KLUSTER_OBJECT_PAGES,
		"ALTER EXTENSION kluster ADD FOREIGN TABLE " KLUSTER_OBJECTS,
	};

	for (int i = 0; i < lengthof(statements); i++)
		(void) kluster_object_rows(statements[i], NULL);
}

void
kluster_provide_object_tables(void)
{
	KlusterAdvisoryLock lock = {.mode = ExclusiveLock};

	if (kluster_has_object_tables())
		return;
	if (kluster_is_defining())
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("the first large object of a database cannot be created within DDL"),
						errhint("Run SELECT lo_unlink(lo_create(0)) before.")));
	SET_LOCKTAG_ADVISORY(lock.tag, MyDatabaseId, 0, 1, KLUSTER_VIEW_ROWS_KEY);
	(void) kluster_advisory_lock(&lock, false, true);
	(void) kluster_catch_up();
	if (!kluster_has_object_tables())
		kluster_without_events(create_tables);
}
