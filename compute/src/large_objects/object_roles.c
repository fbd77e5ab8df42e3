/*
 * object_roles.c: roles that are dropped or renamed. A session cannot open the tables of other databases, so it asks the shards.
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "base/quote.h"
#include "large_objects/object_rights.h"
#include "large_objects/object_roles.h"
#include "large_objects/object_tables.h"
#include "remote/connection.h"
#include "remote/connections/footprint.h"
#include "remote/statements/metadata.h"
#include "remote/transactions/isolation.h"
#include "topology/topology.h"

#define SCHEMA_SUFFIX "_$$_kluster"

static void
follow_in(uint32 shard, const char *database, const char *name, const char *new_name)
{
	char *token = kluster_role_token(name);
	StringInfoData table;
	char *search;
	KlusterConnection *connection;

	initStringInfo(&table);
	kluster_append_identifier(&table, database);
	appendStringInfoString(&table, ".`" KLUSTER_OBJECTS_NAME "`");
	search = psprintf("FROM %s WHERE LOCATE('%s', rights) > 0", table.data, token);

	/* The snapshot of this transaction may lack objects, and only this transaction sees its own. */
	if (!kluster_has_row(kluster_ddl_connection(shard), psprintf("SELECT 1 %s LIMIT 1", search)) &&
		!kluster_has_row(kluster_connection(shard, KLUSTER_READ), psprintf("SELECT 1 %s LIMIT 1", search)))
		return;
	connection = kluster_connection(shard, KLUSTER_WRITE);
	if (kluster_number_of(kluster_value(connection, psprintf("SELECT COUNT(*) %s FOR UPDATE", search))) == 0)
		return;
	if (new_name == NULL)
		ereport(ERROR, (errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
						errmsg("role \"%s\" cannot be dropped because some objects depend on it", name),
						errdetail("It has large objects, or privileges for them, in database %.*s.",
								  (int) (strlen(database) - strlen(SCHEMA_SUFFIX)), database)));
	kluster_before_write(&(KlusterWrite){.shard = shard});
	kluster_note_user_text(connection, true);
	kluster_execute(
		connection,
		psprintf("UPDATE %s SET rights = REPLACE(rights, '%s', '%s') WHERE LOCATE('%s', rights) > 0",
				 table.data, token, kluster_role_token(new_name), token),
		NULL);
}

void
kluster_follow_role_in_objects(const char *name, const char *new_name)
{
	const KlusterTopology *topology = kluster_topology();
	char *databases = psprintf(
		"SELECT TABLE_SCHEMA FROM information_schema.TABLES WHERE TABLE_NAME = '" KLUSTER_OBJECTS_NAME
		"' AND RIGHT(TABLE_SCHEMA, %zu) = '" SCHEMA_SUFFIX "'",
		strlen(SCHEMA_SUFFIX));
	ListCell *cell;

	for (int i = 0; i < topology->shard_count; i++)
		foreach(cell, kluster_rows(kluster_ddl_connection(topology->shards[i].id), databases))
			follow_in(topology->shards[i].id, ((char **) lfirst(cell))[0], name, new_name);
}
