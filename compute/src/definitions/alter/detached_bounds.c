/*
 * detached_bounds.c: DETACH PARTITION CONCURRENTLY leaves the bounds of the partition as a CHECK constraint.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/heap.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "commands/tablecmds.h"
#include "nodes/makefuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parser.h"
#include "utils/partcache.h"
#include "utils/rel.h"

#include "base/elevation.h"
#include "definitions/alter/detached_bounds.h"
#include "table/part.h"

/* The bounds of a hash partition contain the OID of its table, which no other server knows. */
static bool
has_hash_bounds(Oid partition)
{
	ListCell *cell;

	foreach(cell, get_partition_ancestors(partition))
		if (kluster_has_hash_key(lfirst_oid(cell)))
			return true;
	return false;
}

/* From the parser, because the fields of a valid constraint differ between versions of PostgreSQL. */
static Constraint *
empty_check(void)
{
	RawStmt *parsed = linitial(raw_parser("CREATE TABLE t (CHECK (true))", RAW_PARSE_DEFAULT));
	Constraint *check = linitial(castNode(CreateStmt, parsed->stmt)->tableElts);

	check->raw_expr = NULL;
	return check;
}

static void
add_check(Relation partition, List *bounds)
{
	Constraint *check = empty_check();
	ListCell *cell;

	foreach(cell, find_all_inheritors(RelationGetRelid(partition), AccessExclusiveLock, NULL))
	{
		Relation table = table_open(lfirst_oid(cell), NoLock);
		List *added;

		check->cooked_expr =
			nodeToString(make_ands_explicit(map_partition_varattnos(bounds, 1, table, partition)));
		added =
			AddRelationNewConstraints(table, NIL, list_make1(check), false, table == partition, true, NULL);
		check->conname = ((CookedConstraint *) linitial(added))->name;
		table_close(table, NoLock);
		CommandCounterIncrement();
	}
}

void
kluster_keep_bounds(Oid partition)
{
	Relation table = table_open(partition, NoLock);
	KlusterElevation owner = kluster_act_as(table->rd_rel->relowner);
	List *bounds = (List *) eval_const_expressions(NULL, (Node *) RelationGetPartitionQual(table));

	if (!has_hash_bounds(partition) && !PartConstraintImpliedByRelConstraint(table, bounds))
		add_check(table, bounds);
	kluster_end_elevation(&owner);
	table_close(table, NoLock);
}
