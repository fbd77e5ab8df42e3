/*
 * ddl_fill.c: new columns that get another value in each existing row.
 */
#include "postgres.h"

#include "access/relation.h"
#include "lib/stringinfo.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/relation_facts.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_fill.h"
#include "definitions/tables/ddl_rows.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/tables/ddl_value.h"
#include "definitions/tables/owner_query.h"
#include "table/table_shape.h"

/* The assignments of the UPDATE; empty if all new columns have the same value in each row. */
static char *
assignments(const KlusterKnown *known)
{
	Relation relation = relation_open(known->relid, NoLock);
	TupleDesc columns = RelationGetDescr(relation);
	StringInfoData out;

	initStringInfo(&out);
	for (int i = known->column_count; i < columns->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(columns, i);

		if (!column->attisdropped && kluster_differs_by_row(relation, column->attnum))
			appendStringInfo(&out, "%s%s = DEFAULT", out.len == 0 ? "" : ", ",
							 quote_identifier(NameStr(column->attname)));
	}
	relation_close(relation, NoLock);
	return out.data;
}

static bool
needs_values(const KlusterKnown *known)
{
	return kluster_is_managed(known->relid) && assignments(known)[0] != '\0';
}

/* A table without rows is not touched: later DDL of the transaction would have to commit before. */
static bool
fill(const KlusterKnown *known)
{
	if (!needs_values(known) || !kluster_has_rows(kluster_read_place(known->relid)))
		return false;
	kluster_update_as_owner(known->relid, psprintf("UPDATE ONLY %s SET %s", kluster_quoted_name(known->relid),
												   assignments(known)));
	return true;
}

static bool
is_needed(const List *known)
{
	const ListCell *cell;

	foreach(cell, known)
		if (needs_values(lfirst(cell)))
			return true;
	return false;
}

void
kluster_fill_new_columns(const List *known, bool adds_keys)
{
	bool was_used;
	bool has_filled = false;
	const ListCell *cell;

	if (!is_needed(known))
		return;
	kluster_track_settle();
	was_used = kluster_uses_shards();
	foreach(cell, known)
		has_filled = fill(lfirst(cell)) || has_filled;
	if (has_filled && adds_keys)
		kluster_commit_computed(get_rel_name(((const KlusterKnown *) linitial(known))->relid), was_used);
}
