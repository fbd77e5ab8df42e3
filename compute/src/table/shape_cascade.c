/*
 * shape_cascade.c: checks foreign keys that would change columns in MySQL.
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/sysattr.h"
#include "catalog/partition.h"
#include "catalog/pg_type.h"
#include "nodes/bitmapset.h"
#include "nodes/nodeFuncs.h"
#include "nodes/parsenodes.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "table/deferrable_key.h"
#include "table/shape_cascade.h"

static bool
is_used_in(const KlusterForeignKey *key, const char *expression)
{
	Bitmapset *used = NULL;

	pull_varattnos(stringToNode(expression), 1, &used);
	for (int i = 0; i < key->count; i++)
		if (bms_is_member(key->columns[i] - FirstLowInvalidHeapAttributeNumber, used))
			return true;
	return bms_is_member(-FirstLowInvalidHeapAttributeNumber, used);
}

/* Does a CHECK constraint or a generated column depend on a column of the key? */
static bool
is_in_expressions(const KlusterForeignKey *key, TupleDesc descriptor)
{
	TupleConstr *constraints = descriptor->constr;

	if (constraints == NULL)
		return false;
	for (int i = 0; i < constraints->num_check; i++)
		if (is_used_in(key, constraints->check[i].ccbin))
			return true;
	for (int i = 0; i < constraints->num_defval; i++)
		if (TupleDescAttr(descriptor, constraints->defval[i].adnum - 1)->attgenerated != '\0' &&
			is_used_in(key, constraints->defval[i].adbin))
			return true;
	return false;
}

/*
 * Nobody checks exclusion constraints and deferrable keys after a cascade.
 *
 * A NULL alone causes no conflict, but an expression may change it. A deferrable key can get duplicates if only some of the
 * changed columns belong to it: rows with different references may then have the same values there.
 */
static bool
could_conflict(const KlusterForeignKey *key, const KlusterDeferrableKey *other)
{
	bool cascades = key->on_update == FKCONSTR_ACTION_CASCADE;
	Bitmapset *changed = NULL;
	Bitmapset *both = NULL;

	for (int i = 0; i < key->count; i++)
		changed = bms_add_member(changed, key->columns[i]);
	for (int i = 0; i < other->count; i++)
		if (bms_is_member(other->columns[i], changed))
			both = bms_add_member(both, other->columns[i]);
	if (both == NULL)
		return false;
	return other->has_expressions ||
		   (cascades && (other->excludes || !other->deferrable || !bms_equal(both, changed)));
}

/* A row with another value may belong to another partition, but the shard cannot move it. */
static bool
is_in_partition_key(const KlusterForeignKey *key, Oid partitioned)
{
	Relation relation = relation_open(partitioned, AccessShareLock);
	Bitmapset *columns = NULL;
	bool is;

	for (int i = 0; i < key->count; i++)
		columns =
			bms_add_member(columns, get_attnum(partitioned, get_attname(key->relid, key->columns[i], false)) -
										FirstLowInvalidHeapAttributeNumber);
	is = has_partition_attrs(relation, columns, NULL);
	relation_close(relation, AccessShareLock);
	return is;
}

static bool
has_rule_for_values(const KlusterForeignKey *key, TupleDesc descriptor)
{
	bool nullifies = key->on_delete == FKCONSTR_ACTION_SETNULL || key->on_update == FKCONSTR_ACTION_SETNULL;

	for (int i = 0; i < key->count; i++)
	{
		Form_pg_attribute column = TupleDescAttr(descriptor, key->columns[i] - 1);

		if (get_typtype(column->atttypid) == TYPTYPE_DOMAIN || (nullifies && column->attnotnull))
			return true;
	}
	return false;
}

bool
kluster_could_break_rules(const KlusterForeignKey *key)
{
	Relation relation;
	bool could;
	ListCell *cell;

	if (!kluster_sets_columns(key))
		return false;
	relation = relation_open(key->relid, AccessShareLock);
	could = is_in_expressions(key, RelationGetDescr(relation)) ||
			has_rule_for_values(key, RelationGetDescr(relation)) || is_in_partition_key(key, key->relid);
	foreach(cell, relation->rd_rel->relispartition ? get_partition_ancestors(key->relid) : NIL)
		could = could || is_in_partition_key(key, lfirst_oid(cell));
	foreach(cell, kluster_deferrable_keys(relation))
		could = could || could_conflict(key, lfirst(cell));
	relation_close(relation, NoLock);
	return could;
}
