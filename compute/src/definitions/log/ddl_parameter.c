/*
 * ddl_parameter.c: the parameters that came with a version of the extension.
 */
#include "postgres.h"

#include "nodes/parsenodes.h"

#include "definitions/log/ddl_parameter.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_text.h"

static const char *const since_1_5[] = {
	"kluster.key_filters", "kluster.max_replica_lag",	"kluster.own_writes",
	"kluster.partitions",  "kluster.prepare_threshold", "kluster.read_from",
};

void
kluster_check_new_parameters(Node *statement)
{
	ListCell *cell;

	foreach(cell, kluster_set_clauses(statement))
	{
		const char *name = lfirst_node(VariableSetStmt, cell)->name;

		for (int i = 0; name != NULL && i < lengthof(since_1_5); i++)
			if (pg_strcasecmp(name, since_1_5[i]) == 0 && kluster_store_has_nodes_before_1_5())
				ereport(ERROR,
						(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						 errmsg("cannot store parameter \"%s\" yet", name),
						 errdetail("A compute node of the cluster has an extension before 1.5."),
						 errhint("Update and restart all compute nodes first, or use SET in the session.")));
	}
}
