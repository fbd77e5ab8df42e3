/*
 * hash_key.c: the columns by which a table can be distributed.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/hash.h"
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

#define OTHER_COLUMN "Choose another column, or change the type of this one."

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
	if (!OidIsValid(GetDefaultOpClass(type, HASH_AM_OID)) ||
		!OidIsValid(lookup_type_cache(getBaseType(type), TYPECACHE_HASH_EXTENDED_PROC)->hash_extended_proc))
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

/* Values that the index takes for equal must have equal hashes. */
static bool
has_part(Relation index, PartitionKey key, int part)
{
	Oid equality = get_opfamily_member(key->partopfamily[part], key->partopcintype[part],
									   key->partopcintype[part], HTEqualStrategyNumber);

	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (index->rd_index->indkey.values[i] == key->partattrs[part] &&
			index->rd_indcollation[i] == key->partcollation[part] &&
			get_opfamily_member(index->rd_opfamily[i], index->rd_opcintype[i], index->rd_opcintype[i],
								BTEqualStrategyNumber) == equality)
			return true;
	return false;
}

static void
check_index(Relation table, Relation index)
{
	PartitionKey key = RelationGetPartitionKey(table);

	if (index->rd_index->indisexclusion)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot distribute table \"%s\": it has exclusion constraint \"%s\"",
							   RelationGetRelationName(table), RelationGetRelationName(index)),
						errdetail("A partitioned table cannot have one."),
						errhint("Drop the constraint. You can add it to each partition afterwards.")));
	for (int i = 0; index->rd_index->indisunique && i < key->partnatts; i++)
		if (key->partattrs[i] != 0 && !has_part(index, key, i))
			ereport(
				ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot distribute table \"%s\": its %s \"%s\" lacks column \"%s\"",
						RelationGetRelationName(table),
						index->rd_index->indisprimary ? "primary key" : "unique key",
						RelationGetRelationName(index),
						get_attname(RelationGetRelid(table), key->partattrs[i], false)),
				 errdetail(
					 "Each partition checks only its own rows, so rows with equal keys must be in the same one."),
				 errhint(
					 "Add the column to the key, without another collation or operator class. Or distribute "
					 "the table by a column of the key.")));
}

void
kluster_check_partitioned_keys(Oid relid)
{
	Relation table = table_open(relid, NoLock);
	ListCell *cell;

	foreach(cell, RelationGetIndexList(table))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		check_index(table, index);
		index_close(index, AccessShareLock);
	}
	table_close(table, NoLock);
}
