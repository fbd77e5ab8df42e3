/*
 * hash_key.c: the columns by which a table can be distributed.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/pg_am.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "parser/parse_coerce.h"
#include "parser/parse_type.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"
#include "utils/typcache.h"

#include "definitions/distribution/hash_key.h"
#include "definitions/log/ddl_store.h"
#include "table/dump.h"
#include "table/global_key.h"

#define OTHER_COLUMN "Choose another column, or change the type of this one."

static bool
has_hash(Oid type)
{
	return OidIsValid(GetDefaultOpClass(type, HASH_AM_OID)) &&
		   OidIsValid(lookup_type_cache(getBaseType(type), TYPECACHE_HASH_EXTENDED_PROC)->hash_extended_proc);
}

/* `type`: InvalidOid if there is no such column. */
static void
check_column(const char *table, const char *column, Oid type, bool is_generated)
{
	if (!OidIsValid(type))
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_COLUMN),
				 errmsg("cannot distribute table \"%s\": it has no column \"%s\"", table, column),
				 errhint("Name one of its columns. A name with capital letters needs double quotes.")));
	if (is_generated)
		ereport(ERROR, (errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
						errmsg("cannot distribute table \"%s\" by generated column \"%s\"", table, column),
						errdetail("The partition of a row is chosen before such a column is computed."),
						errhint("Use the columns from which it is computed.")));
	if (!has_hash(type))
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errmsg("cannot distribute table \"%s\" by column \"%s\"", table, column),
				 errdetail("Type %s has no hash function.", format_type_be(type)), errhint(OTHER_COLUMN)));
}

static const ColumnDef *
definition_of(const CreateStmt *statement, const char *column)
{
	const ListCell *cell;

	foreach(cell, statement->tableElts)
		if (strcmp(lfirst_node(ColumnDef, cell)->colname, column) == 0)
			return lfirst(cell);
	return NULL;
}

void
kluster_check_new_key_columns(const CreateStmt *statement, const List *columns)
{
	const ListCell *cell;

	/* The statement does not have the columns that it inherits. PostgreSQL checks those. */
	foreach(cell, statement->inhRelations == NIL ? columns : NIL)
	{
		const ColumnDef *column = definition_of(statement, strVal(lfirst(cell)));

		check_column(statement->relation->relname, strVal(lfirst(cell)),
					 column == NULL ? InvalidOid : typenameTypeId(NULL, column->typeName),
					 column != NULL && column->generated != '\0');
	}
}

void
kluster_check_key_columns_of(Relation table, const List *columns)
{
	const ListCell *cell;

	foreach(cell, columns)
	{
		AttrNumber number = get_attnum(RelationGetRelid(table), strVal(lfirst(cell)));
		Form_pg_attribute column = number <= 0 ? NULL : TupleDescAttr(RelationGetDescr(table), number - 1);

		check_column(RelationGetRelationName(table), strVal(lfirst(cell)),
					 column == NULL ? InvalidOid : column->atttypid,
					 column != NULL && column->attgenerated != '\0');
	}
}

static bool hashes_oids(Oid type);

static bool
has_field_with_oids(Oid type)
{
	TupleDesc fields = lookup_rowtype_tupdesc_copy(type, -1);

	for (int i = 0; i < fields->natts; i++)
		if (!TupleDescAttr(fields, i)->attisdropped && hashes_oids(TupleDescAttr(fields, i)->atttypid))
			return true;
	return false;
}

/* The values of enumerations and of types like regclass are OIDs of the catalogs. */
static bool
hashes_oids(Oid type)
{
	check_stack_depth();
	type = getBaseType(type);
	switch (get_typtype(type))
	{
		case TYPTYPE_ENUM:
			return true;
		case TYPTYPE_COMPOSITE:
			return has_field_with_oids(type);
		case TYPTYPE_RANGE:
			return hashes_oids(get_range_subtype(type));
		case TYPTYPE_MULTIRANGE:
			return hashes_oids(get_multirange_range(type));
		default:
			if (OidIsValid(get_element_type(type)))
				return hashes_oids(get_element_type(type));
			return type != OIDOID && type != INT4OID && IsBinaryCoercible(type, OIDOID);
	}
}

bool
kluster_can_distribute_by(Oid type)
{
	return has_hash(type) && !hashes_oids(type);
}

void
kluster_check_stable_hash(Oid relid)
{
	Relation table = table_open(relid, NoLock);
	PartitionKey key = RelationGetPartitionKey(table);

	/* An operator class of the user may hash the label instead. */
	for (int i = 0; key->strategy == PARTITION_STRATEGY_HASH && i < key->partnatts; i++)
		if (key->partopfamily[i] < FirstNormalObjectId && hashes_oids(key->parttypid[i]))
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("cannot distribute table \"%s\" by a hash of type %s",
							RelationGetRelationName(table), format_type_be(key->parttypid[i])),
					 errdetail(
						 "PostgreSQL hashes the OIDs of its values, which differ between compute nodes."),
					 errhint("Choose another column, or use PARTITION BY LIST.")));
	table_close(table, NoLock);
}

static void
check_index(Relation table, Relation index)
{
	int missing = kluster_missing_key_part(table, index);
	AttrNumber column = missing < 0 ? 0 : RelationGetPartitionKey(table)->partattrs[missing];

	if (index->rd_index->indisexclusion && kluster_store_has_nodes_before(9))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot distribute table \"%s\": it has exclusion constraint \"%s\"",
							   RelationGetRelationName(table), RelationGetRelationName(index)),
						errdetail("A compute node of the cluster has an extension before 1.9."),
						errhint("Update and restart all compute nodes first.")));
	if (missing < 0)
		return;
	if (kluster_store_has_nodes_before(9))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("key \"%s\" of distributed table \"%s\" must contain the distribution column for now",
						RelationGetRelationName(index), RelationGetRelationName(table)),
				 errdetail("A compute node of the cluster has an extension before 1.9."),
				 errhint("Update and restart all compute nodes first.")));
	if (!kluster_restores_dump())
		ereport(
			NOTICE,
			(errmsg("each new value of key \"%s\" is checked on all shards", RelationGetRelationName(index)),
			 column == 0
				 ? errdetail("Table \"%s\" is distributed by an expression.", RelationGetRelationName(table))
				 : errdetail("The key lacks column \"%s\", by which table \"%s\" is distributed.",
							 get_attname(RelationGetRelid(table), column, false),
							 RelationGetRelationName(table)),
			 errhint(
				 "Inserts take longer with each partition, and need all shards. A key that contains the column has no such cost.")));
}

void
kluster_admit_index(Oid oid)
{
	Relation index = index_open(oid, AccessShareLock);
	Relation table = table_open(index->rd_index->indrelid, NoLock);

	check_index(table, index);
	table_close(table, NoLock);
	index_close(index, AccessShareLock);
}

void
kluster_check_partitioned_keys(Oid relid)
{
	Relation table = table_open(relid, NoLock);
	ListCell *cell;

	foreach(cell, RelationGetIndexList(table))
		kluster_admit_index(lfirst_oid(cell));
	table_close(table, NoLock);
}
