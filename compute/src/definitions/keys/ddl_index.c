/*
 * ddl_index.c: keys and indexes of sharded tables in PostgreSQL's catalogs.
 */
#include "postgres.h"

#include "access/amapi.h"
#include "access/attmap.h"
#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/indexing.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_am.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_index.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_opclass.h"
#include "commands/comment.h"
#include "commands/defrem.h"
#include "commands/tablecmds.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parse_utilcmd.h"
#include "partitioning/partdesc.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "base/elevation.h"
#include "base/index_parts.h"
#include "definitions/distribution/bare_columns.h"
#include "definitions/distribution/hash_key.h"
#include "definitions/distribution/partitions.h"
#include "definitions/keys/ddl_exclusion.h"
#include "definitions/keys/ddl_foreign_key.h"
#include "definitions/keys/ddl_index.h"
#include "definitions/keys/ddl_unique.h"
#include "definitions/keys/index_choice.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_kept.h"
#include "definitions/tables/ddl_track.h"
#include "index/index_column.h"
#include "table/part.h"
#include "table/table_shape.h"

static void
refuse(const char *table, const char *what)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("%s is not supported for sharded table \"%s\"", what, table)));
}

/* A partitioned table that is not temporary has sharded partitions, possibly created later. */
bool
kluster_has_own_indexes(Oid relid)
{
	if (get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE)
		return get_rel_persistence(relid) != RELPERSISTENCE_TEMP;
	return kluster_is_sharded(relid);
}

void
kluster_check_index_schema(Oid relid)
{
	if (!kluster_replaying())
		(void) LookupCreationNamespace(get_namespace_name(get_rel_namespace(relid)));
}

static const char *
method_of(const IndexStmt *statement)
{
	return statement->accessMethod == NULL ||
				   (strcmp(statement->accessMethod, "hash") == 0 && !kluster_keeps_hash_method())
			   ? "btree"
			   : statement->accessMethod;
}

static bool
has_expressions(const IndexStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->indexParams)
		if (lfirst_node(IndexElem, cell)->expr != NULL)
			return true;
	return false;
}

static void
check_index(const IndexStmt *statement, const char *table)
{
	if (statement->tableSpace != NULL && strcmp(statement->tableSpace, "pg_default") != 0)
		refuse(table, "an index with TABLESPACE");
	if (statement->indexOid != InvalidOid)
		refuse(table, "a constraint USING INDEX");
}

static const char *
label_of(const IndexElem *element)
{
	/* The copy of an index has the names that the columns had when it was created. */
	if (element->name != NULL &&
		(element->indexcolname == NULL || strcmp(element->name, element->indexcolname) == 0 ||
		 !kluster_follows_postgres()))
		return element->name;
	return element->indexcolname != NULL ? element->indexcolname : "expr";
}

/* The columns of an index have different names, also if it has a column twice. */
static char *
choose_column_name(List *others, const char *label)
{
	char *name = pstrdup(label);

	for (int i = 1; list_member(others, makeString(name)); i++)
	{
		char *number = psprintf("%d", i);

		name = psprintf("%.*s%s",
						pg_mbcliplen(label, (int) strlen(label), NAMEDATALEN - 1 - (int) strlen(number)),
						label, number);
	}
	return name;
}

/* With the columns of INCLUDE. */
static List *
choose_column_names(const IndexStmt *statement)
{
	List *names = NIL;
	ListCell *cell;

	foreach(cell, statement->indexParams)
		names = lappend(names, makeString(choose_column_name(names, label_of(lfirst_node(IndexElem, cell)))));
	foreach(cell, statement->indexIncludingParams)
		names = lappend(names, makeString(choose_column_name(names, label_of(lfirst_node(IndexElem, cell)))));
	return names;
}

/* The name that PostgreSQL would choose. */
static char *
choose_name(Relation relation, const IndexStmt *statement)
{
	StringInfoData columns;
	ListCell *cell;
	const char *label = statement->excludeOpNames != NIL ? "excl" : statement->isconstraint ? "key" : "idx";

	if (statement->primary)
		return ChooseRelationName(RelationGetRelationName(relation), NULL, "pkey",
								  RelationGetNamespace(relation), true);
	initStringInfo(&columns);
	foreach(cell, choose_column_names(statement))
	{
		if (columns.len > 0)
			appendStringInfoChar(&columns, '_');
		appendStringInfoString(&columns, strVal(lfirst(cell)));
		if (columns.len >= NAMEDATALEN)
			break;
	}
	return ChooseRelationName(RelationGetRelationName(relation), columns.data, label,
							  RelationGetNamespace(relation), statement->isconstraint);
}

/* The columns of an index in the format of index_create(). */
typedef struct IndexColumns
{
	IndexInfo *info;
	List *names;
	Oid collations[INDEX_MAX_KEYS];
	Oid classes[INDEX_MAX_KEYS];
	int16 options[INDEX_MAX_KEYS];
	bool is_copy; /* of another index, whose form it keeps */
} IndexColumns;

static Form_pg_attribute
attribute_of(Relation relation, const char *name)
{
	AttrNumber number = get_attnum(RelationGetRelid(relation), name);

	if (number == InvalidAttrNumber)
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_COLUMN), errmsg("column \"%s\" does not exist", name)));
	if (number < 0)
		refuse(RelationGetRelationName(relation), psprintf("an index on system column \"%s\"", name));
	return TupleDescAttr(RelationGetDescr(relation), number - 1);
}

/* As the owner of the table, for the reason in index_parts.h. */
static void
require_immutable(Relation relation, Node *expression, const char *part)
{
	KlusterElevation owner = kluster_act_as(relation->rd_rel->relowner);

	if (contain_mutable_functions((Node *) expression_planner(copyObject((Expr *) expression))))
		ereport(ERROR, (errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
						errmsg("functions in index %s must be marked IMMUTABLE", part)));
	kluster_end_elevation(&owner);
}

static void
read_expression(Relation relation, const IndexElem *element, IndexColumns *columns, int position)
{
	Node *value = element->expr;

	columns->collations[position] = exprCollation(element->expr);
	while (IsA(value, CollateExpr))
		value = (Node *) castNode(CollateExpr, value)->arg;
	if (IsA(value, Var) && castNode(Var, value)->varattno > 0 && !columns->is_copy &&
		kluster_follows_postgres())
	{
		columns->info->ii_IndexAttrNumbers[position] = castNode(Var, value)->varattno;
		return;
	}
	/* The index has the collation itself. In earlier indexes a column alone is an expression, and the shape of its table depends on that. */
	value = element->expr;
	while (IsA(value, CollateExpr) && !IsA(castNode(CollateExpr, value)->arg, Var))
		value = (Node *) castNode(CollateExpr, value)->arg;
	require_immutable(relation, value, "expression");
	columns->info->ii_IndexAttrNumbers[position] = 0;
	columns->info->ii_Expressions = lappend(columns->info->ii_Expressions, value);
}

/* Returns the type of the column. */
static Oid
read_attribute(Relation relation, const IndexElem *element, IndexColumns *columns, int position)
{
	Form_pg_attribute attribute = attribute_of(relation, element->name);

	columns->info->ii_IndexAttrNumbers[position] = attribute->attnum;
	columns->collations[position] = attribute->attcollation;
	return attribute->atttypid;
}

/* Takes the collation from COLLATE. */
static void
read_collation(const IndexElem *element, Oid type, IndexColumns *columns, int position)
{
	if (element->collation != NIL && !type_is_collatable(type))
		ereport(ERROR, (errcode(ERRCODE_DATATYPE_MISMATCH),
						errmsg("collations are not supported by type %s", format_type_be(type))));
	if (element->collation != NIL)
		columns->collations[position] = get_collation_oid(element->collation, false);
	if (type_is_collatable(type) && !OidIsValid(columns->collations[position]) && !kluster_replaying())
		ereport(ERROR, (errcode(ERRCODE_INDETERMINATE_COLLATION),
						errmsg("could not determine which collation to use for index expression")));
}

static bool
has_order(const IndexElem *element)
{
	return element->ordering != SORTBY_DEFAULT || element->nulls_ordering != SORTBY_NULLS_DEFAULT;
}

/* `excluding`: the operator of an exclusion constraint; otherwise NIL. */
static void
read_column(Relation relation, const IndexElem *element, List *excluding, IndexColumns *columns, int position)
{
	Oid method = columns->info->ii_Am;
	Oid type;

	if (element->expr != NULL)
	{
		read_expression(relation, element, columns, position);
		type = exprType(element->expr);
	}
	else
		type = read_attribute(relation, element, columns, position);
	read_collation(element, type, columns, position);
	columns->classes[position] = ResolveOpClass(element->opclass, type, get_am_name(method), method);
	columns->options[position] = 0;
	if (excluding != NIL)
		kluster_read_exclusion(excluding, type, columns->classes[position], columns->info, position);
	if (has_order(element) && !kluster_replaying() && !GetIndexAmRoutineByAmId(method, false)->amcanorder)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("access method \"%s\" does not support an order", get_am_name(method))));
	if (method != BTREE_AM_OID)
		return;
	if (element->ordering == SORTBY_DESC)
		columns->options[position] |= INDOPTION_DESC;
	if (element->nulls_ordering == SORTBY_NULLS_FIRST ||
		(element->nulls_ordering == SORTBY_NULLS_DEFAULT && element->ordering == SORTBY_DESC))
		columns->options[position] |= INDOPTION_NULLS_FIRST;
}

/* A column of INCLUDE has no order. */
static void
read_included(Relation relation, const IndexElem *element, IndexColumns *columns, int position)
{
	if (element->expr != NULL)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("expressions are not supported in included columns")));
	if ((has_order(element) || element->collation != NIL || element->opclass != NIL) && !kluster_replaying())
		ereport(ERROR, (errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
						errmsg("an included column cannot have an order, a collation or an operator class")));
	(void) read_attribute(relation, element, columns, position);
	columns->collations[position] = InvalidOid;
	columns->classes[position] = InvalidOid;
	columns->options[position] = 0;
}

static void
read_condition(Relation relation, const IndexStmt *statement, IndexInfo *info)
{
	if (statement->whereClause == NULL)
		return;
	require_immutable(relation, statement->whereClause, "predicate");
	info->ii_Predicate = make_ands_implicit((Expr *) statement->whereClause);
}

static void
check_system_columns(Relation relation, const IndexInfo *info)
{
	Bitmapset *used = NULL;

	pull_varattnos((Node *) info->ii_Expressions, 1, &used);
	pull_varattnos((Node *) info->ii_Predicate, 1, &used);
	for (int i = FirstLowInvalidHeapAttributeNumber + 1; i < 0; i++)
		if (bms_is_member(i - FirstLowInvalidHeapAttributeNumber, used))
			refuse(RelationGetRelationName(relation), "an index on a system column");
}

static void
check_method(const IndexStmt *statement, Oid method)
{
	IndexAmRoutine *routine = GetIndexAmRoutineByAmId(method, false);
	const char *missing = NULL;

	if (statement->unique && !routine->amcanunique)
		missing = "unique indexes";
	else if (statement->indexIncludingParams != NIL && !routine->amcaninclude)
		missing = "included columns";
	else if (list_length(statement->indexParams) > 1 && !routine->amcanmulticol)
		missing = "multicolumn indexes";
	else if (statement->excludeOpNames != NIL && routine->amgettuple == NULL)
		missing = "exclusion constraints";
	if (missing != NULL)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("access method \"%s\" does not support %s", method_of(statement), missing)));
}

static void
read_columns(Relation relation, const IndexStmt *statement, IndexColumns *columns)
{
	int keys = list_length(statement->indexParams);
	int count = keys + list_length(statement->indexIncludingParams);
	Oid method = get_index_am_oid(method_of(statement), false);
	int position = 0;
	ListCell *cell;

	check_method(statement, method);

	if (count > INDEX_MAX_KEYS)
		ereport(ERROR, (errcode(ERRCODE_TOO_MANY_COLUMNS),
						errmsg("cannot use more than %d columns in an index", INDEX_MAX_KEYS)));
	columns->info = kluster_index_info(count, keys, method, statement->unique, statement->nulls_not_distinct);
	columns->names = NIL;
	foreach(cell, choose_column_names(statement))
		columns->names = lappend(columns->names, strVal(lfirst(cell)));
	foreach(cell, statement->indexParams)
	{
		List *excluding =
			statement->excludeOpNames == NIL ? NIL : list_nth_node(List, statement->excludeOpNames, position);

		read_column(relation, lfirst_node(IndexElem, cell), excluding, columns, position++);
	}
	foreach(cell, statement->indexIncludingParams)
		read_included(relation, lfirst_node(IndexElem, cell), columns, position++);
	read_condition(relation, statement, columns->info);
	check_system_columns(relation, columns->info);
}

/* Are values that are equal for column `k` of the index also equal for column `i` of the key? */
static bool
has_same_equality(Relation relation, int i, const IndexColumns *columns, int k)
{
	PartitionKey key = RelationGetPartitionKey(relation);
	Oid type = get_opclass_input_type(columns->classes[k]);

	return (columns->collations[k] == key->partcollation[i] ||
			(kluster_is_distributed(RelationGetRelid(relation)) &&
			 get_collation_isdeterministic(columns->collations[k]))) &&
		   get_opfamily_member(get_opclass_family(columns->classes[k]), type, type, BTEqualStrategyNumber) ==
			   get_opfamily_member(key->partopfamily[i], key->partopcintype[i], key->partopcintype[i],
								   key->strategy == PARTITION_STRATEGY_HASH ? HTEqualStrategyNumber
																			: BTEqualStrategyNumber);
}

/*
 * Otherwise a key must contain all columns of the partition key, as in PostgreSQL.
 */
static void
check_partition_key(Relation relation, const IndexStmt *statement, const IndexColumns *columns)
{
	PartitionKey key;

	if (relation->rd_rel->relkind != RELKIND_PARTITIONED_TABLE)
		return;
	if (statement->excludeOpNames != NIL && !kluster_acts_as_ordinary(RelationGetRelid(relation)))
		refuse(RelationGetRelationName(relation), "an exclusion constraint of a partitioned table");
	if (!statement->unique || kluster_may_be_distributed(RelationGetRelid(relation)))
		return;
	key = RelationGetPartitionKey(relation);
	for (int i = 0; i < key->partnatts; i++)
	{
		bool found = false;
		const char *kind = statement->primary ? "PRIMARY KEY" : "UNIQUE";

		if (key->partattrs[i] == 0)
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("unsupported %s constraint with partition key definition", kind),
					 errdetail("%s constraints cannot be used when partition keys include expressions.",
							   kind)));
		for (int k = 0; k < columns->info->ii_NumIndexKeyAttrs; k++)
			found = found || (columns->info->ii_IndexAttrNumbers[k] == key->partattrs[i] &&
							  (kluster_replaying() || has_same_equality(relation, i, columns, k)));
		if (!found)
			ereport(
				ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("unique constraint on partitioned table must include all partitioning columns"),
				 errdetail(
					 "%s constraint on table \"%s\" lacks column \"%s\" which is part of the partition key.",
					 kind, RelationGetRelationName(relation),
					 get_attname(RelationGetRelid(relation), key->partattrs[i], false)),
				 key->strategy == PARTITION_STRATEGY_HASH
					 ? errhint(
						   "Each partition checks only its own rows. Add the column to the constraint, or create the table WITH (distribute_by = ...).")
					 : 0));
	}
}

static void
require_not_null_children(Oid relid, const IndexStmt *statement)
{
	ListCell *child;
	ListCell *cell;

	foreach(child, find_inheritance_children(relid, AccessExclusiveLock))
		foreach(cell, statement->indexParams)
		{
			const char *name = lfirst_node(IndexElem, cell)->name;
			HeapTuple tuple = SearchSysCacheCopyAttName(lfirst_oid(child), name);

			/* PostgreSQL has an SQLSTATE for this only with USING INDEX. */
			if (HeapTupleIsValid(tuple) && !((Form_pg_attribute) GETSTRUCT(tuple))->attnotnull)
				ereport(ERROR, (errcode(statement->transformed ? ERRCODE_INVALID_TABLE_DEFINITION
															   : ERRCODE_INTERNAL_ERROR),
								errmsg("column \"%s\" of table \"%s\" is not marked NOT NULL", name,
									   get_rel_name(lfirst_oid(child)))));
		}
}

static void
set_not_null(Oid relid, const IndexStmt *statement)
{
	/* Unlike partitions, they can lack the NOT NULL of the table. */
	bool has_heirs = kluster_is_sharded(relid) && find_inheritance_children(relid, NoLock) != NIL &&
					 statement->relation != NULL && statement->relation->inh;
	List *commands = NIL;
	ListCell *cell;

	foreach(cell, statement->indexParams)
	{
		const char *name = lfirst_node(IndexElem, cell)->name;
		AlterTableCmd *command;
		HeapTuple tuple = SearchSysCacheAttName(relid, name);
		bool already = HeapTupleIsValid(tuple) && ((Form_pg_attribute) GETSTRUCT(tuple))->attnotnull;

		if (HeapTupleIsValid(tuple))
			ReleaseSysCache(tuple);
		if (already && !(has_heirs && kluster_follows_postgres()))
			continue;
		command = makeNode(AlterTableCmd);
		command->subtype = AT_SetNotNull;
		command->name = pstrdup(name);
		commands = lappend(commands, command);
	}
	if (commands != NIL)
	{
		bool is_only = statement->relation != NULL && !statement->relation->inh;

		if (KLUSTER_KEY_NEEDS_NOT_NULL_CHILDREN && is_only)
		{
			if (!kluster_replaying())
				require_not_null_children(relid, statement);

			/* An entry of an earlier PostgreSQL may have left a child that is no partition without the constraint. */
			is_only = kluster_replaying() && get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE;
		}
		AlterTableInternal(relid, commands,
						   !(is_only && kluster_follows_new_rule("only this table", has_subclass(relid))));
		CommandCounterIncrement();
	}
}

static void
check_allowed(Relation relation, const IndexStmt *statement)
{
	ListCell *cell;

	if (!object_ownercheck(RelationRelationId, RelationGetRelid(relation), GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, get_relkind_objtype(relation->rd_rel->relkind),
					   RelationGetRelationName(relation));
	/* Earlier versions accepted it. */
	if (statement->unique && !kluster_replaying() && relation->rd_rel->relkind == RELKIND_FOREIGN_TABLE &&
		!kluster_is_sharded(RelationGetRelid(relation)))
		ereport(ERROR,
				(errcode(ERRCODE_WRONG_OBJECT_TYPE),
				 errmsg("partition \"%s\" cannot have a unique index", RelationGetRelationName(relation)),
				 errdetail("It is a foreign table of another server, which would not enforce the index.")));
	if (!statement->primary)
		return;
	foreach(cell, RelationGetIndexList(relation))
	{
		HeapTuple tuple = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(lfirst_oid(cell)));
		bool primary = ((Form_pg_index) GETSTRUCT(tuple))->indisprimary;

		ReleaseSysCache(tuple);
		if (primary)
			ereport(ERROR, (errcode(ERRCODE_INVALID_TABLE_DEFINITION),
							errmsg("multiple primary keys for table \"%s\" are not allowed",
								   RelationGetRelationName(relation))));
	}
}

static void
mark_constraint_deferrable(Oid constraint, bool deferred)
{
	Relation catalog = table_open(ConstraintRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(constraint));

	((Form_pg_constraint) GETSTRUCT(tuple))->condeferrable = true;
	((Form_pg_constraint) GETSTRUCT(tuple))->condeferred = deferred;
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	heap_freetuple(tuple);
	table_close(catalog, RowExclusiveLock);
}

static void
mark_index_deferrable(Oid index)
{
	Relation catalog = table_open(IndexRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(index));

	((Form_pg_index) GETSTRUCT(tuple))->indimmediate = false;
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	/* The table's entry says which index is the primary key. */
	CacheInvalidateRelcacheByRelid(((Form_pg_index) GETSTRUCT(tuple))->indrelid);
	heap_freetuple(tuple);
	table_close(catalog, RowExclusiveLock);
}

/* Not for ON ONLY, as written by pg_dump: it creates and attaches the partitions' indexes separately. */
static bool
is_for_partitions(const IndexStmt *statement)
{
	return statement->relation == NULL || statement->relation->inh;
}

static void
check_usage_of_types(Relation relation, const IndexInfo *info)
{
	ListCell *cell;

	foreach(cell, list_concat_copy(info->ii_Expressions, info->ii_Predicate))
		kluster_require_usage_of_types(lfirst(cell), RelationGetRelid(relation));
}

static Oid
create_entry(Relation relation, IndexStmt *written, Oid parent_index, Oid parent_constraint, Oid *constraint)
{
	/* Copied, because each partition needs the statement as it was written: its columns have other numbers. */
	const IndexStmt *statement = transformIndexStmt(RelationGetRelid(relation), copyObject(written), NULL);
	IndexColumns columns = {.is_copy = written->transformed};
	bits16 flags = INDEX_CREATE_SKIP_BUILD | INDEX_CREATE_PARTITIONED;
	char *name = statement->idxname != NULL ? statement->idxname : choose_name(relation, statement);
	Oid index;

	read_columns(relation, statement, &columns);
	/* Not for the copy in a partition, or an index that ALTER TABLE creates again. */
	if (!kluster_replaying() && !OidIsValid(parent_index) && !statement->reset_default_tblspc)
		check_usage_of_types(relation, columns.info);
	check_partition_key(relation, statement, &columns);
	if (statement->isconstraint)
		flags |= INDEX_CREATE_ADD_CONSTRAINT;
	if (statement->primary)
		flags |= INDEX_CREATE_IS_PRIMARY;
	/* PostgreSQL makes it valid when the indexes of all partitions are attached. Until then nothing may rely on it. */
	if (relation->rd_rel->relkind == RELKIND_PARTITIONED_TABLE && !is_for_partitions(statement) &&
		RelationGetPartitionDesc(relation, true)->nparts > 0)
		flags |= INDEX_CREATE_INVALID;
	index = index_create(relation, name, InvalidOid, parent_index, parent_constraint, InvalidOid,
						 columns.info, columns.names, columns.info->ii_Am, InvalidOid, columns.collations,
						 columns.classes, KLUSTER_INDEX_OPTIONS(columns.options),
						 kluster_index_parameters(columns.info->ii_Am, (Datum) 0, statement->options, false),
						 flags, 0, false, false, constraint);
	/* Not by index_create(), which would add a trigger that checks rows of PostgreSQL. */
	if (statement->deferrable)
	{
		mark_index_deferrable(index);
		mark_constraint_deferrable(*constraint, statement->initdeferred);
	}
	return index;
}

/* Sessions that do not know the index yet can write meanwhile, unless it has index columns (index_change.h). */
static LOCKMODE
lock_for(const IndexStmt *statement)
{
	return statement->concurrent ? ShareUpdateExclusiveLock : ShareLock;
}

static Oid define(Oid relid, IndexStmt *statement, Oid parent_index, Oid parent_constraint);

static Oid matching_index(Relation partition, const IndexStmt *wanted, Oid parent, bool must_be_valid);
static void adopt_index(Oid partition, Oid child, Oid parent);

/* An index that the partition has already, and that can become a part of the new one; InvalidOid if there is none. */
static Oid
existing_index(Oid partition, const IndexStmt *statement, Oid parent)
{
	Relation relation = relation_open(partition, NoLock);
	Oid found = matching_index(relation, statement, parent, false);

	relation_close(relation, NoLock);
	return !statement->isconstraint || OidIsValid(get_relation_idx_constraint_oid(partition, found))
			   ? found
			   : InvalidOid;
}

/* An index that lacks partitions makes those above it incomplete too. */
static void
invalidate_above(Oid index)
{
	ListCell *cell;

	foreach(cell, get_partition_ancestors(index))
		index_set_state_flags(lfirst_oid(cell), INDEX_DROP_CLEAR_VALID);
	CommandCounterIncrement();
}

/* Analysed expressions have the numbers of the columns, which may be others in a partition. */
static IndexStmt *
statement_for_partition(Oid partition, IndexStmt *statement, Oid parent)
{
	Relation from;
	Relation to;
	Relation index;

	if (!statement->transformed || (statement->whereClause == NULL && !has_expressions(statement)) ||
		!kluster_follows_postgres())
		return copyObject(statement);
	index = index_open(parent, NoLock);
	from = relation_open(index->rd_index->indrelid, NoLock);
	to = relation_open(partition, NoLock);
	statement =
		generateClonedIndexStmt(NULL, index,
								kluster_map_columns(RelationGetDescr(to), RelationGetDescr(from)), NULL);
	relation_close(to, NoLock);
	relation_close(from, NoLock);
	index_close(index, NoLock);
	return statement;
}

static void
define_for_partition(Oid partition, IndexStmt *statement, Oid index, Oid constraint)
{
	IndexStmt *copy = statement_for_partition(partition, statement, index);
	Oid existing = existing_index(partition, statement, index);

	/* A rebuilt index has taken its copies with it, so this one is the partition's own. */
	if (OidIsValid(existing) && !(statement->reset_default_tblspc && kluster_follows_postgres()))
	{
		adopt_index(partition, existing, index);
		if (!get_index_isvalid(existing))
			invalidate_above(existing);
		return;
	}
	/* Not for an index that ALTER TABLE creates again. */
	if (!statement->reset_default_tblspc && !statement->transformed &&
		!OidIsValid(kluster_table_of_part(partition)))
		kluster_check_index_schema(partition);
	copy->idxname = NULL;
	copy->if_not_exists = false;
	kluster_track_change(partition);
	(void) define(partition, copy, index, constraint);
}

static Oid
define(Oid relid, IndexStmt *statement, Oid parent_index, Oid parent_constraint)
{
	Relation relation;
	Oid constraint = InvalidOid;
	Oid index;
	List *partitions;
	ListCell *cell;

	if (statement->primary)
		set_not_null(relid, statement);
	relation = relation_open(relid, lock_for(statement));
	check_allowed(relation, statement);
	index = create_entry(relation, statement, parent_index, parent_constraint, &constraint);
	partitions = relation->rd_rel->relkind == RELKIND_PARTITIONED_TABLE && is_for_partitions(statement)
					 ? find_inheritance_children(relid, lock_for(statement))
					 : NIL;
	relation_close(relation, NoLock);
	CommandCounterIncrement();
	foreach(cell, statement->indexParams)
		if (lfirst_node(IndexElem, cell)->opclassopts != NIL && kluster_follows_postgres())
			kluster_keep_class_parameters(index, (AttrNumber) (foreach_current_index(cell) + 1),
										  lfirst_node(IndexElem, cell)->opclassopts);
	kluster_choose_index_columns(index);
	if (partitions != NIL)
		kluster_strip_table_name((Node *) statement, relid);
	foreach(cell, partitions)
		define_for_partition(lfirst_oid(cell), statement, index, constraint);
	return index;
}

/* PostgreSQL finds the errors of a definition before IF NOT EXISTS skips it. */
static void
check_skipped(Oid relid, const IndexStmt *statement)
{
	Relation relation = relation_open(relid, NoLock);

	read_columns(relation, transformIndexStmt(relid, (IndexStmt *) copyObject(statement), NULL),
				 &(IndexColumns){.is_copy = true});
	relation_close(relation, NoLock);
}

Oid
kluster_define_index(Oid relid, IndexStmt *statement)
{
	Oid index = kluster_define_unchecked_index(relid, statement);

	if (OidIsValid(index) && is_for_partitions(statement))
		kluster_note_global_key(index);
	return index;
}

Oid
kluster_define_unchecked_index(Oid relid, IndexStmt *statement)
{
	Oid index;

	check_index(statement, get_rel_name(relid));
	/* Checked before the lock, because a waiting lock request already blocks others. */
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, get_relkind_objtype(get_rel_relkind(relid)), get_rel_name(relid));
	LockRelationOid(relid, lock_for(statement));
	if (statement->if_not_exists && statement->idxname != NULL &&
		OidIsValid(get_relname_relid(statement->idxname, get_rel_namespace(relid))))
	{
		if (!kluster_replaying())
			check_skipped(relid, statement);
		ereport(NOTICE, (errcode(ERRCODE_DUPLICATE_TABLE),
						 errmsg("relation \"%s\" already exists, skipping", statement->idxname)));
		return InvalidOid;
	}
	kluster_track_change(relid);
	index = define(relid, statement, InvalidOid, InvalidOid);
	if (statement->idxcomment != NULL)
		CreateComments(index, RelationRelationId, 0, statement->idxcomment);
	if (!kluster_replaying() && !statement->reset_default_tblspc && kluster_is_distributed(relid))
		kluster_admit_index(index);
	if (!kluster_replaying())
		kluster_warn_about_index(index);
	return index;
}

static const IndexElem *
column_at(const IndexStmt *statement, int position)
{
	int keys = list_length(statement->indexParams);

	return position < keys ? list_nth_node(IndexElem, statement->indexParams, position)
						   : list_nth_node(IndexElem, statement->indexIncludingParams, position - keys);
}

/* Entries of the log from earlier versions must choose as they did then. */
static bool
matches_earlier_index(Relation partition, Relation index, const IndexStmt *wanted)
{
	Form_pg_index form = index->rd_index;
	bool same =
		form->indisunique == wanted->unique && form->indnullsnotdistinct == wanted->nulls_not_distinct &&
		form->indnkeyatts == list_length(wanted->indexParams) &&
		form->indnatts == form->indnkeyatts + list_length(wanted->indexIncludingParams) &&
		(form->indisunique || kluster_has_index_at_shard(index)) && kluster_index_predicate(index) == NIL &&
		kluster_index_expressions(index) == NIL && wanted->whereClause == NULL && !has_expressions(wanted);

	for (int i = 0; same && i < form->indnatts; i++)
		same = strcmp(get_attname(RelationGetRelid(partition), form->indkey.values[i], false),
					  column_at(wanted, i)->name) == 0;
	return same;
}

static IndexInfo *
info_of(Relation index)
{
	/* BuildIndexInfo() would simplify them with the role of the session. */
	(void) kluster_index_expressions(index);
	(void) kluster_index_predicate(index);
	return BuildIndexInfo(index);
}

static bool
matches_index(Relation partition, Relation index, Oid parent_oid)
{
	Relation parent = index_open(parent_oid, AccessShareLock);
	Relation table = relation_open(parent->rd_index->indrelid, AccessShareLock);
	bool same = CompareIndexInfo(info_of(index), info_of(parent), index->rd_indcollation,
								 parent->rd_indcollation, index->rd_opfamily, parent->rd_opfamily,
								 kluster_map_columns(RelationGetDescr(partition), RelationGetDescr(table)));

	relation_close(table, NoLock);
	index_close(parent, NoLock);
	return same;
}

/* An index of the partition that can be attached to `parent`, which `wanted` describes; InvalidOid if there is none. */
static Oid
matching_index(Relation partition, const IndexStmt *wanted, Oid parent, bool must_be_valid)
{
	ListCell *cell;

	foreach(cell, RelationGetIndexList(partition))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);
		Form_pg_index form = index->rd_index;
		bool same = (form->indisprimary || !wanted->primary) && !form->indisexclusion &&
					form->indimmediate == !wanted->deferrable && !index->rd_rel->relispartition &&
					(kluster_is_earlier_index(parent) && kluster_is_earlier_index(lfirst_oid(cell))
						 ? matches_earlier_index(partition, index, wanted)
						 : matches_index(partition, index, parent));

		if (same && form->indisprimary != wanted->primary)
			same = kluster_follows_postgres();
		if (same && ((must_be_valid && !form->indisvalid) ||
					 (wanted->isconstraint && !OidIsValid(get_index_constraint(lfirst_oid(cell))))))
			same = !kluster_follows_postgres();
		index_close(index, AccessShareLock);
		if (same)
			return lfirst_oid(cell);
	}
	return InvalidOid;
}

static void
adopt_index(Oid partition, Oid child, Oid parent)
{
	Relation index = index_open(child, AccessExclusiveLock);
	Oid child_constraint = get_relation_idx_constraint_oid(partition, child);
	Oid parent_constraint = get_relation_idx_constraint_oid(IndexGetRelation(parent, false), parent);

	KLUSTER_ASSERT(index->rd_index->indrelid == partition && !index->rd_rel->relispartition);
	IndexSetParentIndex(index, parent);
	if (OidIsValid(child_constraint) && OidIsValid(parent_constraint))
		ConstraintSetParentConstraint(child_constraint, parent_constraint, partition);
	index_close(index, NoLock);
	CommandCounterIncrement();
}

void
kluster_inherit_indexes(Oid parent, Oid partition)
{
	Relation from = relation_open(parent, AccessShareLock);
	Relation to = relation_open(partition, NoLock);
	AttrMap *map = kluster_map_columns(RelationGetDescr(to), RelationGetDescr(from));
	ListCell *cell;

	foreach(cell, RelationGetIndexList(from))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);
		IndexStmt *statement = generateClonedIndexStmt(NULL, index, map, NULL);
		Oid constraint = get_relation_idx_constraint_oid(parent, lfirst_oid(cell));
		Oid matching = matching_index(to, statement, lfirst_oid(cell), true);

		index_close(index, NoLock);
		if (OidIsValid(matching))
		{
			adopt_index(partition, matching, lfirst_oid(cell));
			continue;
		}
		kluster_track_change(partition);
		kluster_note_global_key(define(partition, statement, lfirst_oid(cell), constraint));
	}
	relation_close(to, NoLock);
	relation_close(from, NoLock);
}

static void
set_live(List *indexes, bool live)
{
	Relation catalog = table_open(IndexRelationId, RowExclusiveLock);
	ListCell *cell;

	foreach(cell, indexes)
	{
		HeapTuple tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(lfirst_oid(cell)));

		((Form_pg_index) GETSTRUCT(tuple))->indislive = live;
		CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
		CacheInvalidateRelcacheByRelid(((Form_pg_index) GETSTRUCT(tuple))->indrelid);
		heap_freetuple(tuple);
	}
	table_close(catalog, RowExclusiveLock);
	if (indexes != NIL)
		CommandCounterIncrement();
}

List *
kluster_hide_indexes(Oid parent)
{
	Relation relation = relation_open(parent, ShareUpdateExclusiveLock);
	List *indexes = RelationGetIndexList(relation);

	relation_close(relation, NoLock);
	set_live(indexes, false);
	return indexes;
}

void
kluster_show_indexes(List *hidden)
{
	CommandCounterIncrement();
	set_live(hidden, true);
}

static bool
excludes(Oid oid)
{
	HeapTuple row = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(oid));

	return row != NULL && ((Form_pg_index) GETSTRUCT(row))->indisexclusion;
}

/* The definitions name the columns, whose numbers may differ. */
static bool
is_same_exclusion(Oid one, Oid other)
{
	Constraint *first = kluster_constraint_definition(get_index_constraint(one));
	Constraint *second = kluster_constraint_definition(get_index_constraint(other));

	first->conname = second->conname;
	first->options = second->options;
	return equal(first, second);
}

bool
kluster_attach_exclusion(Oid parent, Oid child)
{
	Oid table = IndexGetRelation(parent, true);
	Oid partition = IndexGetRelation(child, true);
	List *partitions;
	List *attached;
	ListCell *cell;

	if (!excludes(parent) || !excludes(child) || get_rel_relispartition(child) ||
		!kluster_acts_as_ordinary(table))
		return false;
	partitions = find_inheritance_children(table, AccessExclusiveLock);
	attached = find_inheritance_children(parent, NoLock);
	foreach(cell, attached)
		if (IndexGetRelation(lfirst_oid(cell), false) == partition)
			return false;
	if (!list_member_oid(partitions, partition) || !is_same_exclusion(parent, child))
		return false;
	adopt_index(partition, child, parent);
	if (list_length(attached) + 1 == list_length(partitions) && !get_index_isvalid(parent))
		index_set_state_flags(parent, INDEX_CREATE_SET_VALID);
	CacheInvalidateRelcacheByRelid(table);
	return true;
}
