/*
 * ddl_parameter.c: the parameters that came with a version of the extension.
 */
#include "postgres.h"

#include "nodes/parsenodes.h"

#include "definitions/log/ddl_parameter.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_text.h"

static const struct
{
	const char *name;
	int since; /* the minor version */
} parameters[] = {
	{"kluster.key_filters", 5},		 {"kluster.max_replica_lag", 5},   {"kluster.own_writes", 5},
	{"kluster.partitions", 5},		 {"kluster.prepare_threshold", 5}, {"kluster.read_from", 5},
	{"kluster.track_statements", 6}, {"kluster.write_pass", 7},		   {"kluster.sequence_block", 9},
};

void
kluster_check_new_parameters(Node *statement)
{
	ListCell *cell;

	foreach(cell, kluster_set_clauses(statement))
	{
		const char *name = lfirst_node(VariableSetStmt, cell)->name;

		for (int i = 0; name != NULL && i < lengthof(parameters); i++)
			if (pg_strcasecmp(name, parameters[i].name) == 0 &&
				kluster_store_has_nodes_before(parameters[i].since))
				ereport(ERROR,
						(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						 errmsg("cannot store parameter \"%s\" yet", name),
						 errdetail("A compute node of the cluster has an extension before 1.%d.",
								   parameters[i].since),
						 errhint("Update and restart all compute nodes first, or use SET in the session.")));
	}
}
