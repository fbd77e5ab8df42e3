/*
 * ddl_publication.c: CREATE and ALTER PUBLICATION.
 *
 * A compute node has no logical log unless an operator turns it on. Until then nobody can subscribe, as in PostgreSQL,
 * and the publications that dumps and migrations contain do no harm.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "utils/lsyscache.h"

#include "base/caught.h"
#include "definitions/statements/ddl_publication.h"
#include "table/part.h"
#include "table/table_shape.h"

static void
report(int level)
{
	ereport(level, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("tables on shards cannot be published"),
					errdetail("Their changes are not in the log of PostgreSQL."),
					errhint("Read the binary logs of the shards instead.")));
}

typedef struct Published
{
	bool sharded; /* a table on a shard */
	bool groups;  /* all tables, or those of a schema, or partitions */
} Published;

static Published
published_in(List *objects)
{
	Published found = {false, false};
	ListCell *cell;

	foreach(cell, objects)
	{
		const PublicationTable *table = lfirst_node(PublicationObjSpec, cell)->pubtable;
		Oid relid = table == NULL ? InvalidOid : RangeVarGetRelid(table->relation, NoLock, true);

		found.sharded = found.sharded || (OidIsValid(relid) && kluster_is_sharded(relid)) ||
						kluster_is_distributed(relid);
		found.groups = found.groups || table == NULL || get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE;
	}
	return found;
}

static Published
published_by(Node *statement)
{
	if (IsA(statement, AlterPublicationStmt))
	{
		const AlterPublicationStmt *alter = castNode(AlterPublicationStmt, statement);

		return published_in(alter->action == AP_DropObjects ? NIL : alter->pubobjects);
	}
	if (castNode(CreatePublicationStmt, statement)->for_all_tables)
		return (Published){.groups = true};
	return published_in(castNode(CreatePublicationStmt, statement)->pubobjects);
}

bool
kluster_is_publication(Node *statement)
{
	return IsA(statement, CreatePublicationStmt) || IsA(statement, AlterPublicationStmt);
}

void
kluster_define_publication(Node *statement, void (*execute)(const void *argument), const void *argument)
{
	uint32 held = InterruptHoldoffCount;
	Published published = published_by(statement);
	MemoryContext caller = CurrentMemoryContext;

	PG_TRY();
	{
		execute(argument);
	}
	PG_CATCH();
	{
		/* PostgreSQL refuses foreign tables, and filters for partitioned ones, with this code, after it has checked privileges and the publication. */
		if (!published.sharded || geterrcode() != ERRCODE_INVALID_PARAMETER_VALUE)
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
		report(ERROR);
	}
	PG_END_TRY();
	if (published.groups)
		report(XLogLogicalInfoActive() ? ERROR : WARNING);
}
