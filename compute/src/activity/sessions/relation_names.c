/*
 * relation_names.c: the names of tables that sessions of any database wait for (see relation_names.h).
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/dsm.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/timeout.h"
#include "utils/timestamp.h"

#include "activity/sessions/inquiry.h"
#include "activity/sessions/relation_names.h"
#include "base/compat.h"
#include "base/quote.h"
#include "base/worker.h"

/* In ms. The catalogs of the other database may be locked. */
#define NAMING_MILLISECONDS 500
#define PAUSE_MILLISECONDS 2

/* Between the names of database and schema in that of a MySQL database. */
#define SEPARATOR "_$$_"

extern PGDLLEXPORT void kluster_namer_main(Datum argument);

/* In dynamic shared memory. */
typedef struct Order
{
	NameData database;
	volatile bool is_done;
	int count;
	struct
	{
		Oid relid;
		char name[4 * NAMEDATALEN + 8];
	} relations[FLEXIBLE_ARRAY_MEMBER];
} Order;

/* Takes no lock. NULL if the relation is gone, or not committed yet. */
static char *
name_of(Oid relid)
{
	char *schema = get_namespace_name(get_rel_namespace(relid));
	char *name = get_rel_name(relid);

	return schema == NULL || name == NULL ? NULL : quote_qualified_identifier(schema, name);
}

static void
give_up(void)
{
	(void) kill(MyProcPid, SIGTERM);
}

void
kluster_namer_main(Datum argument)
{
	dsm_handle handle;
	dsm_segment *segment;
	Order *order;

	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	memcpy(&handle, MyBgworkerEntry->bgw_extra, sizeof(handle));
	if ((segment = dsm_attach(handle)) == NULL)
		return;
	order = dsm_segment_address(segment);
	enable_timeout_after(RegisterTimeout(USER_TIMEOUT, give_up), NAMING_MILLISECONDS);
	kluster_connect_worker(NameStr(order->database));
	StartTransactionCommand();
	for (int i = 0; i < order->count; i++)
	{
		const char *name = name_of(order->relations[i].relid);

		strlcpy(order->relations[i].name, name == NULL ? "" : name, sizeof(order->relations[i].name));
	}
	CommitTransactionCommand();
	pg_write_barrier();
	order->is_done = true;
}

/* All of `wanted` are in this database. */
static void
ask_namer(const char *database, List *wanted, TimestampTz until)
{
	Order *order;
	dsm_segment *segment =
		dsm_create(offsetof(Order, relations) + list_length(wanted) * sizeof(order->relations[0]), 0);
	dsm_handle handle = dsm_segment_handle(segment);
	KlusterErrand errand = {"kluster_namer_main", "namer", database, &handle, sizeof(handle)};

	order = dsm_segment_address(segment);
	namestrcpy(&order->database, database);
	order->is_done = false;
	order->count = list_length(wanted);
	for (int i = 0; i < order->count; i++)
		order->relations[i].relid = ((KlusterWantedName *) list_nth(wanted, i))->relid;
	if (kluster_start_worker(&errand))
		while (!order->is_done && GetCurrentTimestamp() < until)
			kluster_pause_inquiry(PAUSE_MILLISECONDS);
	for (int i = 0; i < order->count && order->is_done; i++)
	{
		pg_read_barrier();
		if (order->relations[i].name[0] != '\0')
			*((KlusterWantedName *) list_nth(wanted, i))->name = pstrdup(order->relations[i].name);
	}
	dsm_detach(segment);
}

void
kluster_find_relation_names(List *wanted)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), NAMING_MILLISECONDS);
	List *others = NIL;
	ListCell *cell;
	ListCell *database;

	foreach(cell, wanted)
	{
		const KlusterWantedName *one = lfirst(cell);

		if (!OidIsValid(one->database) || one->database == MyDatabaseId)
			*one->name = name_of(one->relid);
		else
			others = list_append_unique_oid(others, one->database);
	}
	foreach(database, others)
	{
		const char *name = get_database_name(lfirst_oid(database));
		List *there = NIL;

		foreach(cell, wanted)
			if (((KlusterWantedName *) lfirst(cell))->database == lfirst_oid(database))
				there = lappend(there, lfirst(cell));
		if (name != NULL && GetCurrentTimestamp() < until)
			ask_namer(name, there, until);
	}
}

char *
kluster_name_of_shard_table(const char *home, const char *database, const char *table)
{
	const char *separator = home != NULL && strncmp(database, home, strlen(home)) == 0
								? strstr(database + strlen(home), SEPARATOR)
								: strstr(database, SEPARATOR);

	/* Options of a foreign table can name any table of the shard. */
	if (separator == NULL)
		return psprintf("%s.%s", kluster_identifier(database), kluster_identifier(table));
	return quote_qualified_identifier(separator + strlen(SEPARATOR), table);
}
