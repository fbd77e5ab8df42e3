/*
 * ddl_parameter.c: the parameters that came with a version of the extension.
 */
#include "postgres.h"

#include "nodes/parsenodes.h"

#include "definitions/log/ddl_parameter.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_text.h"

typedef struct Version
{
	const char *name;
	bool (*is_missing)(void); /* on a compute node of the cluster */
} Version;

static const Version v1_5 = {"1.5", kluster_store_has_nodes_before_1_5};
static const Version v1_6 = {"1.6", kluster_store_has_nodes_before_1_6};
static const Version v1_7 = {"1.7", kluster_store_has_nodes_before_1_7};

static const struct
{
	const char *name;
	const Version *since;
} parameters[] = {
	{"kluster.key_filters", &v1_5},		 {"kluster.max_replica_lag", &v1_5},   {"kluster.own_writes", &v1_5},
	{"kluster.partitions", &v1_5},		 {"kluster.prepare_threshold", &v1_5}, {"kluster.read_from", &v1_5},
	{"kluster.track_statements", &v1_6}, {"kluster.write_pass", &v1_7},
};

void
kluster_check_new_parameters(Node *statement)
{
	ListCell *cell;

	foreach(cell, kluster_set_clauses(statement))
	{
		const char *name = lfirst_node(VariableSetStmt, cell)->name;

		for (int i = 0; name != NULL && i < lengthof(parameters); i++)
			if (pg_strcasecmp(name, parameters[i].name) == 0 && parameters[i].since->is_missing())
				ereport(ERROR,
						(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						 errmsg("cannot store parameter \"%s\" yet", name),
						 errdetail("A compute node of the cluster has an extension before %s.",
								   parameters[i].since->name),
						 errhint("Update and restart all compute nodes first, or use SET in the session.")));
	}
}
