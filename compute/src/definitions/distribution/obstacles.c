/*
 * obstacles.c: what keeps an existing table from being distributed or mirrored.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_policy.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_rewrite.h"
#include "catalog/pg_trigger.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "base/relation_facts.h"
#include "definitions/distribution/hash_key.h"
#include "definitions/distribution/obstacles.h"
#include "definitions/log/ddl_store.h"
#include "definitions/tables/ddl_place.h"
#include "table/foreign_key.h"
#include "table/foreign_key_entry.h"
#include "table/mirrors.h"
#include "table/part.h"
#include "table/table_shape.h"

#define NOT_PARTITIONED "A compute node with an extension before 1.9 could not keep it."

/* The columns of the catalogs that have analysed queries. */
static const struct
{
	Oid catalog;
	AttrNumber oid;
	AttrNumber tree;
} stored_queries[] = {
	{RewriteRelationId, Anum_pg_rewrite_oid, Anum_pg_rewrite_ev_action},
	{RewriteRelationId, Anum_pg_rewrite_oid, Anum_pg_rewrite_ev_qual},
	{PolicyRelationId, Anum_pg_policy_oid, Anum_pg_policy_polqual},
	{PolicyRelationId, Anum_pg_policy_oid, Anum_pg_policy_polwithcheck},
	{ProcedureRelationId, Anum_pg_proc_oid, Anum_pg_proc_prosqlbody},
};

static void
refuse(Relation table, const char *what, const char *why, const char *hint)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot distribute table \"%s\": %s", RelationGetRelationName(table), what),
					errdetail("%s", why), errhint("%s", hint)));
}

static void
check_kind(Relation table)
{
	Oid relid = RelationGetRelid(table);

	if (table->rd_rel->relkind == RELKIND_PARTITIONED_TABLE)
		refuse(
			table, "it is partitioned already",
			"Only partitions that distribute_by has made can be replaced.",
			"Create another table WITH (distribute_by = ...), and let the job repartition_tables fill it.");
	if (!kluster_is_managed(relid) || kluster_names_its_place(relid))
		refuse(table, "it only uses a table of MySQL", "This table would have to be dropped.",
			   "Create another table, and copy the rows with INSERT.");
}

static void
check_relatives(Relation table)
{
	Oid relid = RelationGetRelid(table);

	if (table->rd_rel->relispartition)
		refuse(table, "it is a partition", "Only a table of its own can become partitioned.",
			   "Detach it, distribute it, and attach it again.");
	if (has_superclass(relid) || find_inheritance_children(relid, NoLock) != NIL)
		refuse(table, "it inherits from a table, or another one from it",
			   "A partitioned table cannot take part in inheritance.",
			   "Use ALTER TABLE ... NO INHERIT first.");
	if (OidIsValid(table->rd_rel->reloftype))
		refuse(table, "it is a typed table", "Its partitions would not belong to the type.",
			   "Use ALTER TABLE ... NOT OF first.");
}

static void
check_constraints(Relation table)
{
	const TupleConstr *rules = RelationGetDescr(table)->constr;
	ListCell *cell;

	for (int i = 0; rules != NULL && i < rules->num_check; i++)
		if (rules->check[i].ccnoinherit)
			refuse(table, psprintf("its constraint \"%s\" is NO INHERIT", rules->check[i].ccname),
				   NOT_PARTITIONED, "Add the constraint again without NO INHERIT.");
	foreach(cell, kluster_own_foreign_keys(RelationGetRelid(table)))
	{
		const KlusterForeignKey *key = lfirst(cell);

		if (!OidIsValid(key->parent) && kluster_read_foreign_key_entry(key->constraint)->not_valid)
			refuse(table, psprintf("its foreign key \"%s\" is NOT VALID", key->name), NOT_PARTITIONED,
				   "Use ALTER TABLE ... VALIDATE CONSTRAINT first.");
	}
}

static void
check_triggers(Relation table)
{
	for (int i = 0; table->trigdesc != NULL && i < table->trigdesc->numtriggers; i++)
	{
		const Trigger *trigger = &table->trigdesc->triggers[i];

		if (OidIsValid(trigger->tgconstraint))
			refuse(table, psprintf("it has constraint trigger \"%s\"", trigger->tgname), NOT_PARTITIONED,
				   "Drop the trigger. You can create it on each partition afterwards.");
		if (TRIGGER_FOR_ROW(trigger->tgtype) && (trigger->tgoldtable != NULL || trigger->tgnewtable != NULL))
			refuse(table, psprintf("its row trigger \"%s\" has a transition table", trigger->tgname),
				   NOT_PARTITIONED, "Make it a trigger FOR EACH STATEMENT.");
	}
}

/* The entries for OLD, NEW, EXCLUDED and the target of an INSERT have no `inh` either. */
static bool
says_only(Node *node, void *relid)
{
	Query *query;
	ListCell *cell;

	if (node == NULL)
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, says_only, relid);
	query = castNode(Query, node);
	foreach(cell, query->rtable)
	{
		const RangeTblEntry *entry = lfirst(cell);
		bool is_changed =
			foreach_current_index(cell) + 1 == query->resultRelation && query->commandType != CMD_INSERT;

		if (entry->rtekind == RTE_RELATION && entry->relid == *(Oid *) relid && !entry->inh &&
			(entry->inFromCl || is_changed))
			return true;
	}
	return query_tree_walker(query, says_only, relid, 0);
}

static bool
uses_only(const ObjectAddress *user, Oid relid)
{
	bool found = false;

	for (size_t i = 0; !found && i < lengthof(stored_queries); i++)
	{
		Relation catalog;
		HeapTuple row;
		Datum tree = (Datum) 0;
		bool is_null = true;

		if (stored_queries[i].catalog != user->classId)
			continue;
		catalog = table_open(user->classId, AccessShareLock);
		row = get_catalog_object_by_oid(catalog, stored_queries[i].oid, user->objectId);
		if (row != NULL)
			tree = heap_getattr(row, stored_queries[i].tree, RelationGetDescr(catalog), &is_null);
		found = !is_null && says_only(stringToNode(TextDatumGetCString(tree)), &relid);
		table_close(catalog, AccessShareLock);
	}
	return found;
}

static void
check_users(Relation table)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ObjectAddresses *seen = new_object_addresses();
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&keys[0], Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_refobjid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationGetRelid(table)));
	scan = systable_beginscan(catalog, DependReferenceIndexId, true, NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Form_pg_depend dependency = (Form_pg_depend) GETSTRUCT(row);
		ObjectAddress user = {dependency->classid, dependency->objid, 0};

		if (object_address_present(&user, seen))
			continue;
		add_exact_object_address(&user, seen);
		if (uses_only(&user, RelationGetRelid(table)))
			refuse(table, psprintf("%s names it with ONLY", getObjectDescription(&user, false)),
				   "ONLY would find no rows on a compute node with an extension before 1.9.",
				   "Define the object again without ONLY.");
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
}

/* `stored`: the table, or one of its parts. */
static void
check_mirroring(const char *name, Oid stored)
{
	Relation table = table_open(stored, NoLock);
	bool has_key = OidIsValid(kluster_remote_primary_key(table));

	table_close(table, NoLock);
	if (!has_key)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot mirror table \"%s\": it needs a primary key", name),
						errdetail("All shards must find a row by the same key."),
						errhint("Add one that is not DEFERRABLE, with columns that shards can compare.")));
	if (kluster_some_are_filling())
		ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
						errmsg("cannot mirror table \"%s\" while a shard is being added", name),
						errhint("Try again when the job has ended.")));
}

static void
check_part(Relation table, Oid partition)
{
	const char *name = RelationGetRelationName(table);
	const char *own = kluster_own_column_rule(partition);
	ObjectAddress object;

	if (!OidIsValid(kluster_table_of_part(partition)))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot change the distribution of table \"%s\": you have added its partition \"%s\"",
						name, get_rel_name(partition)),
				 errdetail("All partitions would be replaced."),
				 errhint("Detach it, or hand it over with SET (partitions = <the present number>).")));
	if (kluster_has_own_object(partition, &object))
		own = OidIsValid(object.classId) ? getObjectDescription(&object, false) : "a comment";
	if (own != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
				 errmsg("cannot change the distribution of table \"%s\": %s belongs to its partition \"%s\"",
						name, own, get_rel_name(partition)),
				 errdetail("All partitions are replaced, so it would be lost."),
				 errhint("Drop it, or define it for the table.")));
}

/* The new partitions would enforce it, although the rows may violate it. */
static void
check_valid_keys(Relation table)
{
	ListCell *cell;

	foreach(cell, RelationGetIndexList(table))
		if (!get_index_isvalid(lfirst_oid(cell)))
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("cannot change the distribution of table \"%s\": its index \"%s\" is not valid",
							RelationGetRelationName(table), get_rel_name(lfirst_oid(cell))),
					 errhint("Drop the index, or complete it with REINDEX.")));
}

static void
check_distributed(Relation table, const KlusterDistribution *distribution)
{
	List *partitions = find_inheritance_children(RelationGetRelid(table), NoLock);
	const char *name = RelationGetRelationName(table);
	ListCell *cell;

	if (kluster_store_has_nodes_before(9))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("cannot change the distribution of table \"%s\" yet", name),
						errdetail("A compute node of the cluster has an extension before 1.9."),
						errhint("Update and restart all compute nodes first.")));
	foreach(cell, partitions)
		check_part(table, lfirst_oid(cell));
	check_valid_keys(table);
	kluster_check_key_columns_of(table, distribution->columns);
	if (distribution->partitions == 0 && table->rd_rel->relispartition)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot reset the distribution of table \"%s\": it is a partition", name),
						errhint("Detach it, reset its distribution, and attach it again.")));
	if (distribution->mirrors)
		check_mirroring(name, linitial_oid(partitions));
}

static void
check_undistributed(Relation table, const KlusterDistribution *distribution)
{
	Oid relid = RelationGetRelid(table);

	check_kind(table);
	if (distribution->partitions == 0 && kluster_read_place(relid)->mirrored)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("table \"%s\" is mirrored already", RelationGetRelationName(table))));
	if (distribution->partitions == 0)
		check_mirroring(RelationGetRelationName(table), relid);
	else
	{
		if (distribution->columns == NIL)
			refuse(table, "the statement names no key", "The rows get their partitions by a hash of the key.",
				   "Add distribute_by = column.");
		kluster_check_key_columns_of(table, distribution->columns);
		check_relatives(table);
		if (kluster_store_has_nodes_before(9))
		{
			check_constraints(table);
			check_triggers(table);
			check_users(table);
		}
	}
}

void
kluster_refuse_obstacles(Oid relid, const KlusterDistribution *distribution)
{
	Relation table = table_open(relid, NoLock);

	if (kluster_is_distributed(relid))
		check_distributed(table, distribution);
	else
		check_undistributed(table, distribution);
	table_close(table, NoLock);
}

void
kluster_refuse_moves_into(Oid part)
{
	ObjectAddress object;

	if (kluster_has_own_object(part, &object) && OidIsValid(object.classId))
		ereport(
			ERROR,
			(errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
			 errmsg(
				 "cannot change the type of a distribution column of table \"%s\": %s belongs to its partition \"%s\"",
				 get_rel_name(kluster_table_of_part(part)), getObjectDescription(&object, false),
				 get_rel_name(part)),
			 errdetail("The partition would get other rows."),
			 errhint("Drop it, or define it for the table.")));
}

void
kluster_refuse_local_children(Oid relid)
{
	StringInfoData names;
	ListCell *cell;

	initStringInfo(&names);
	foreach(cell, find_inheritance_children(relid, NoLock))
		appendStringInfo(&names, " %s", kluster_quoted_name(lfirst_oid(cell)));
	if (names.len > 0)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot distribute table \"%s\": tables of this compute node inherit from it",
							   get_rel_name(relid)),
						errdetail("These are:%s.", names.data)));
}
