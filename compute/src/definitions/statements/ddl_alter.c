/*
 * ddl_alter.c: ALTER TABLE of sharded tables.
 *
 * PostgreSQL executes the parts that it supports for foreign tables. Keys are removed from the statement and
 * become entries in the catalogs.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/relation.h"
#include "access/sysattr.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_index.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "commands/cluster.h"
#include "commands/comment.h"
#include "commands/defrem.h"
#include "commands/tablecmds.h"
#include "definitions/alter/whole_alter.h"
#include "definitions/distribution/part_triggers.h"
#include "definitions/keys/ddl_foreign_key_switch.h"
#include "nodes/makefuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parse_coerce.h"
#include "parser/parse_type.h"
#include "parser/parse_utilcmd.h"
#include "storage/lmgr.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "base/index_parts.h"
#include "constraints/deferred_key.h"
#include "definitions/alter/alter_order.h"
#include "definitions/alter/ddl_row_type.h"
#include "definitions/alter/detached_bounds.h"
#include "definitions/distribution/bare_columns.h"
#include "definitions/distribution/new_types.h"
#include "definitions/distribution/partitions.h"
#include "definitions/distribution/protection.h"
#include "definitions/distribution/whole_table.h"
#include "definitions/keys/ddl_exclusion.h"
#include "definitions/keys/ddl_foreign_key.h"
#include "definitions/keys/ddl_foreign_key_aside.h"
#include "definitions/keys/ddl_foreign_key_partition.h"
#include "definitions/keys/ddl_foreign_key_place.h"
#include "definitions/keys/ddl_index.h"
#include "definitions/keys/ddl_unique.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/placement/attached_place.h"
#include "definitions/rewrite/rewrite.h"
#include "definitions/statements/ddl_alter.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/tables/ddl_kept.h"
#include "definitions/tables/ddl_move.h"
#include "definitions/tables/ddl_policy.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_rows.h"
#include "definitions/tables/ddl_track.h"
#include "table/foreign_key.h"
#include "table/part.h"
#include "table/partition_shard.h"
#include "table/table_shape.h"

/* A key or index to define after PostgreSQL's part of the statement. */
typedef struct Key
{
	Oid relid;
	IndexStmt *index;
	Oid exclusion;	   /* the index of an exclusion constraint, after its definition; otherwise InvalidOid */
	bool is_clustered; /* as the index that it replaces */
	bool is_identity;  /* the same for REPLICA IDENTITY */
	bool is_former;	   /* it replaces an index */
	bool has_held;	   /* ... that was valid */
	char *constraint_comment; /* on the constraint that it replaces; NULL: none */
} Key;

/* Work before and after PostgreSQL's part of the statement. */
typedef struct Alteration
{
	Oid relid;			   /* InvalidOid for ALTER TYPE, which has no `name` either */
	RangeVar *name;		   /* says whether partitions and other tables that inherit are meant as well */
	List *tables;		   /* that it can change; all are locked */
	List *keys;			   /* of Key */
	List *foreign_keys;	   /* of Constraint, to define after these */
	List *aside;		   /* foreign keys of columns that get another type */
	Oid attached;		   /* a table that becomes a partition */
	List *hidden;		   /* indexes, ... */
	List *hidden_keys;	   /* ... foreign keys ... */
	List *hidden_triggers; /* ... and triggers */
	List *identities;	   /* the commands that complete new columns */
	bool retypes;
	List *known;		   /* of the rows, before the statement */
	List *added;		   /* of String: the names of new columns */
	bool hides_kind;	   /* while types change (new_types.h) */
	AlterTableStmt *marks; /* see alter_order.h; NULL for ALTER TYPE */
	KlusterExecute execute;
} Alteration;

static void
refuse(Oid relid, const char *what)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot alter sharded table \"%s\": %s", get_rel_name(relid), what)));
}

static bool
is_key(const Constraint *constraint)
{
	return constraint->contype == CONSTR_PRIMARY || constraint->contype == CONSTR_UNIQUE ||
		   constraint->contype == CONSTR_EXCLUSION;
}

static Key *
add_key(Alteration *alteration, Oid relid, IndexStmt *index)
{
	Key *key = palloc0(sizeof(Key));

	key->relid = relid;
	key->index = index;
	alteration->keys = lappend(alteration->keys, key);
	return key;
}

static List *
elements_of(const List *names)
{
	List *elements = NIL;
	const ListCell *cell;

	foreach(cell, names)
	{
		IndexElem *element = makeNode(IndexElem);

		element->name = strVal(lfirst(cell));
		elements = lappend(elements, element);
	}
	return elements;
}

/*
 * The index of a key constraint; `column`: its only column, if the constraint belongs to a column definition.
 */
static IndexStmt *
index_for(const Constraint *constraint, const char *column)
{
	IndexStmt *index = makeNode(IndexStmt);
	List *names = constraint->keys != NIL ? constraint->keys : list_make1(makeString(pstrdup(column)));

	index->idxname = constraint->conname;
	index->unique = true;
	index->isconstraint = true;
	index->primary = constraint->contype == CONSTR_PRIMARY;
	index->deferrable = constraint->deferrable;
	index->initdeferred = constraint->initdeferred;
	index->nulls_not_distinct = constraint->nulls_not_distinct;
	index->tableSpace = constraint->indexspace;
	index->options = constraint->options;
	index->indexIncludingParams = elements_of(constraint->including);
	index->accessMethod = "btree";
	index->indexParams = elements_of(names);
	return index;
}

static void
check_constraint(Oid relid, Constraint *constraint)
{
	const char *unsupported = kluster_unsupported_demand(constraint);

	if (is_key(constraint) && constraint->indexname == NULL)
		kluster_check_index_schema(relid);
	if (is_key(constraint) && !kluster_replaying() &&
		list_length(list_union(NIL, constraint->keys)) < list_length(constraint->keys))
		ereport(ERROR, (errcode(ERRCODE_DUPLICATE_COLUMN),
						errmsg("a column appears twice in a key of table \"%s\"", get_rel_name(relid))));
	if (unsupported != NULL)
		refuse(relid, unsupported);
	if (constraint->contype == CONSTR_EXCLUSION && get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE &&
		!kluster_acts_as_ordinary(relid))
		refuse(relid, "exclusion constraints are not supported on partitioned tables");
	kluster_let_parts_inherit(relid, constraint);
}

/* Equal keys in the definition of a column become one. Its keys begin at position `first`. */
static void
add_column_key(Alteration *alteration, int first, IndexStmt *index)
{
	ListCell *cell;

	for_each_from(cell, alteration->keys, first)
	{
		IndexStmt *other = ((Key *) lfirst(cell))->index;

		if (other->deferrable != index->deferrable || other->initdeferred != index->initdeferred ||
			other->nulls_not_distinct != index->nulls_not_distinct || (other->primary && index->primary) ||
			!kluster_follows_postgres())
			continue;
		if (other->idxname == NULL || (index->primary && index->idxname != NULL))
			other->idxname = index->idxname;
		other->primary = other->primary || index->primary;
		return;
	}
	(void) add_key(alteration, alteration->relid, index);
}

static void
take_column_keys(Alteration *alteration, ColumnDef *column)
{
	List *rest = NIL;
	int first = list_length(alteration->keys);
	bool follows_key = false;
	ListCell *cell;

	foreach(cell, column->constraints)
	{
		Constraint *constraint = lfirst_node(Constraint, cell);

		check_constraint(alteration->relid, constraint);
		follows_key = is_key(constraint) || constraint->contype == CONSTR_FOREIGN ||
					  (follows_key && kluster_is_timing(constraint));
		if (!follows_key)
			rest = lappend(rest, constraint);
		if (!follows_key || kluster_is_timing(constraint))
			continue;
		kluster_take_timing(column->constraints, constraint);
		if (is_key(constraint))
			add_column_key(alteration, first, index_for(constraint, column->colname));
		else
			alteration->foreign_keys =
				lappend(alteration->foreign_keys, kluster_column_foreign_key(constraint, column->colname));
	}
	column->constraints = rest;
}

static void
prepare_column(Alteration *alteration, const AlterTableCmd *command)
{
	ColumnDef *column = castNode(ColumnDef, command->def);
	String *name = makeString(column->colname);
	AlterTableCmd *identity;

	if (command->missing_ok && (get_attnum(alteration->relid, column->colname) != InvalidAttrNumber ||
								(list_member(alteration->added, name) && kluster_follows_postgres())))
		return;
	alteration->added = lappend(alteration->added, name);
	take_column_keys(alteration, column);
	identity = kluster_take_identity(alteration->relid, column);
	if (identity != NULL)
		alteration->identities = lappend(alteration->identities, identity);
}

static bool
is_column(Node *expression, const char *name)
{
	ColumnRef *reference = IsA(expression, ColumnRef) ? castNode(ColumnRef, expression) : NULL;

	return reference != NULL && list_length(reference->fields) == 1 &&
		   IsA(linitial(reference->fields), String) && strcmp(strVal(linitial(reference->fields)), name) == 0;
}

/*
 * Does a cast keep every value that a direct cast to the new type gives? (1.5::int)::text is not 1.5::text.
 */
static bool
keeps_values(const TypeCast *cast, const ColumnDef *definition)
{
	Oid type;
	Oid new_type;
	int32 modifier;
	int32 new_modifier;

	typenameTypeIdAndMod(NULL, cast->typeName, &type, &modifier);
	typenameTypeIdAndMod(NULL, definition->typeName, &new_type, &new_modifier);
	return type == TEXTOID || (modifier < 0 && type == VARCHAROID) ||
		   (type == new_type && (modifier < 0 || modifier == new_modifier));
}

/* Is it a chain of casts like column::text::type that gives the same value as a direct cast? */
static bool
is_cast(const AlterTableCmd *command, Node *expression)
{
	if (expression == NULL || is_column(expression, command->name))
		return true;
	return IsA(expression, TypeCast) &&
		   keeps_values(castNode(TypeCast, expression), castNode(ColumnDef, command->def)) &&
		   is_cast(command, castNode(TypeCast, expression)->arg);
}

/* The type of the column after such a chain; each cast must exist. */
static Oid
type_of_casts(Oid relid, const AlterTableCmd *command, Node *expression)
{
	TypeCast *cast;
	Oid from;
	Oid to;

	if (is_column(expression, command->name))
		return get_atttype(relid, get_attnum(relid, command->name));
	cast = castNode(TypeCast, expression);
	from = type_of_casts(relid, command, cast->arg);
	to = typenameTypeId(NULL, cast->typeName);
	if (!can_coerce_type(1, &from, &to, COERCION_EXPLICIT))
		ereport(ERROR, (errcode(ERRCODE_CANNOT_COERCE),
						errmsg("cannot cast type %s to %s", format_type_be(from), format_type_be(to))));
	return to;
}

/* Checks that the cast exists. PostgreSQL does not check this for foreign tables. */
static void
check_cast(Oid relid, const AlterTableCmd *command)
{
	ColumnDef *definition = castNode(ColumnDef, command->def);
	Node *casts = definition->raw_default;
	AttrNumber number = get_attnum(relid, command->name);
	Oid from;
	Oid to;

	if (number <= 0)
		return;
	if (!is_cast(command, casts))
		refuse(
			relid,
			"if it or a table that inherits from it is foreign or temporary, USING can only contain casts of the column "
			"to the new type, also by way of text");
	from = casts == NULL ? get_atttype(relid, number) : type_of_casts(relid, command, casts);
	to = typenameTypeId(NULL, definition->typeName);
	if (!can_coerce_type(1, &from, &to, COERCION_ASSIGNMENT))
		kluster_refuse_conversion(command, to, -1);
}

/* PostgreSQL checks the cast of a partitioned table itself, and would pass USING on to the partitions. */
static bool
lacks_direct_cast(Oid relid, const AlterTableCmd *command)
{
	AttrNumber number = get_attnum(relid, command->name);
	Oid from = number <= 0 ? InvalidOid : get_atttype(relid, number);
	Oid to = typenameTypeId(NULL, castNode(ColumnDef, command->def)->typeName);

	return OidIsValid(from) && !can_coerce_type(1, &from, &to, COERCION_ASSIGNMENT);
}

static bool
has_expressions(Relation index)
{
	return kluster_index_expressions(index) != NIL || kluster_index_predicate(index) != NIL;
}

/* The statement that creates the index again, and the constraint to which it belongs. */
static IndexStmt *
definition_of(Relation relation, Relation index, Oid *constraint)
{
	AttrMap *same;
	IndexStmt *statement;

	/* As text, because analysed expressions would keep the former types of their columns, and so would operators. */
	if (index->rd_index->indisexclusion && (has_expressions(index) || kluster_follows_postgres()))
	{
		*constraint = get_index_constraint(RelationGetRelid(index));
		return kluster_index_for_exclusion(kluster_constraint_definition(*constraint));
	}
	if (has_expressions(index))
		return castNode(
			IndexStmt,
			linitial_node(RawStmt, pg_parse_query(pg_get_indexdef_string(RelationGetRelid(index))))->stmt);
	same = make_attrmap(RelationGetDescr(relation)->natts);
	for (int i = 0; i < same->maplen; i++)
		same->attnums[i] = (AttrNumber) (i + 1);
	statement = generateClonedIndexStmt(NULL, index, same, constraint);
	statement->idxname = pstrdup(RelationGetRelationName(index));
	/* The collation of the column changes together with its type. */
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		IndexElem *element = list_nth(statement->indexParams, i);
		Form_pg_attribute column =
			TupleDescAttr(RelationGetDescr(relation), index->rd_index->indkey.values[i] - 1);

		element->indexcolname = NULL;
		if (element->collation != NIL && index->rd_indcollation[i] == column->attcollation &&
			kluster_follows_postgres())
			element->collation = NIL;
	}
	return statement;
}

/* Removes an index. Returns the statement that creates it again. */
static IndexStmt *
take_index(Relation relation, Relation index)
{
	Oid constraint = InvalidOid;
	IndexStmt *statement = definition_of(relation, index, &constraint);
	ObjectAddress object;

	if (OidIsValid(constraint))
		ObjectAddressSet(object, ConstraintRelationId, constraint);
	else
		ObjectAddressSet(object, RelationRelationId, RelationGetRelid(index));
	index_close(index, NoLock);
	performDeletion(&object, DROP_RESTRICT, PERFORM_DELETION_INTERNAL);
	return statement;
}

static bool
uses_column(Relation index, AttrNumber column)
{
	Bitmapset *used = NULL;

	for (int i = 0; i < index->rd_index->indnatts; i++)
		if (index->rd_index->indkey.values[i] == column)
			return true;
	pull_varattnos((Node *) kluster_index_expressions(index), 1, &used);
	pull_varattnos((Node *) kluster_index_predicate(index), 1, &used);
	return bms_is_member(column - FirstLowInvalidHeapAttributeNumber, used);
}

/* Removes an index, which is created again later with its comments. */
static Key *
add_again(Alteration *alteration, Relation relation, Relation index)
{
	Oid constraint = get_index_constraint(RelationGetRelid(index));
	char *comment = GetComment(RelationGetRelid(index), RelationRelationId, 0);
	char *constraint_comment =
		OidIsValid(constraint) ? GetComment(constraint, ConstraintRelationId, 0) : NULL;
	bool is_clustered = index->rd_index->indisclustered;
	bool is_valid = index->rd_index->indisvalid;
	bool is_identity = index->rd_index->indisreplident && kluster_follows_postgres();
	Key *key = add_key(alteration, RelationGetRelid(relation), take_index(relation, index));

	key->index->idxcomment = comment;
	/* PostgreSQL marks a rebuilt index in this way. */
	key->index->reset_default_tblspc = true;
	key->is_clustered = is_clustered;
	key->is_identity = is_identity;
	key->is_former = true;
	key->has_held = is_valid;
	key->constraint_comment = constraint_comment;
	return key;
}

/*
 * Removes the indexes of the column, which are created again later. PostgreSQL would rebuild them, which is
 * not possible for foreign tables.
 */
static void
set_keys_aside(Alteration *alteration, Oid relid, const char *column)
{
	Relation relation = relation_open(relid, AccessExclusiveLock);
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
	{
		Relation index = index_open(lfirst_oid(cell), AccessExclusiveLock);

		/* The index of a partition goes and comes with the index of its parent. */
		if (uses_column(index, get_attnum(relid, column)) && !index->rd_rel->relispartition)
			(void) add_again(alteration, relation, index);
		else
			index_close(index, NoLock);
	}
	relation_close(relation, NoLock);
	CommandCounterIncrement();
}

/* The table, and the tables that inherit its columns. */
static List *
retyped_tables(const Alteration *alteration, Oid relid)
{
	return alteration->name == NULL || alteration->name->inh
			   ? find_all_inheritors(relid, AccessExclusiveLock, NULL)
			   : list_make1_oid(relid);
}

/* Before all other commands, because USING can read a column that they drop. */
static void
plan_type_change(Alteration *alteration, Oid relid, const AlterTableCmd *command)
{
	List *tables = retyped_tables(alteration, relid);
	ColumnDef *definition = castNode(ColumnDef, command->def);
	/* Entries of the log were checked when they were defined. */
	bool is_planned = kluster_replaying() ||
					  kluster_plan_retyping(tables, command, is_cast(command, definition->raw_default));

	if (!is_planned)
		check_cast(relid, command);
	if (get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE &&
		(lacks_direct_cast(relid, command) || kluster_is_distribution_column(tables, command->name)))
	{
		if (is_planned && alteration->name != NULL && kluster_follows_new_rule("types as foreign", true))
			alteration->hides_kind = true;
		else if (lacks_direct_cast(relid, command))
			refuse(
				relid,
				"the type of a column of this partitioned table can only be changed to one that needs no USING");
	}
	definition->raw_default = NULL;
}

static void
prepare_type_change(Alteration *alteration, Oid relid, const AlterTableCmd *command)
{
	List *tables = retyped_tables(alteration, relid);
	ListCell *cell;

	KLUSTER_ASSERT(castNode(ColumnDef, command->def)->raw_default == NULL);
	alteration->retypes = true;
	foreach(cell, tables)
		alteration->aside =
			list_concat(alteration->aside, kluster_set_foreign_keys_aside(lfirst_oid(cell), command->name));
	foreach(cell, tables)
		set_keys_aside(alteration, lfirst_oid(cell), command->name);
}

/* Does the index have the order, collation and operator class that a constraint would give it? */
static bool
has_usual_order(Relation relation, Relation index)
{
	bool is_null;
	oidvector *classes = (oidvector *) DatumGetPointer(
		SysCacheGetAttr(INDEXRELID, index->rd_indextuple, Anum_pg_index_indclass, &is_null));

	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		Form_pg_attribute column =
			TupleDescAttr(RelationGetDescr(relation), index->rd_index->indkey.values[i] - 1);

		if (index->rd_indoption[i] != 0 || index->rd_indcollation[i] != column->attcollation ||
			classes->values[i] != GetDefaultOpClass(column->atttypid, index->rd_rel->relam))
			return false;
	}
	return true;
}

static void
check_usable(Relation relation, Relation index)
{
	const char *name = RelationGetRelationName(index);

	if (index->rd_index->indrelid != RelationGetRelid(relation))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("index \"%s\" does not belong to table \"%s\"", name,
							   RelationGetRelationName(relation))));
	if (OidIsValid(get_index_constraint(RelationGetRelid(index))))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("index \"%s\" is already associated with a constraint", name)));
	if (!index->rd_index->indisvalid)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("index \"%s\" is not valid", name)));
	if (!index->rd_index->indisunique || !kluster_is_plain_index(index))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("\"%s\" is not a unique index on columns and for all rows", name),
						errdetail("Cannot create a primary key or unique constraint using such an index.")));
	/* Version 1.1 accepted such indexes. */
	if (!kluster_replaying() && !has_usual_order(relation, index))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("index \"%s\" does not have the order of a constraint", name),
						errdetail("Cannot create a primary key or unique constraint using such an index.")));
}

/* Foreign keys choose the oldest index. So when one is created again, its younger duplicates must be too. */
static void
set_duplicates_aside(Alteration *alteration, Relation relation, Relation first)
{
	int count = first->rd_index->indnkeyatts;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
	{
		Oid other = lfirst_oid(cell);
		Relation index = index_open(other, AccessExclusiveLock);

		if (other > RelationGetRelid(first) && index->rd_index->indisunique &&
			kluster_is_plain_index(index) && !index->rd_rel->relispartition &&
			index->rd_index->indnkeyatts == count &&
			memcmp(index->rd_index->indkey.values, first->rd_index->indkey.values, sizeof(int16) * count) ==
				0 &&
			!OidIsValid(get_index_constraint(other)) && get_index_ref_constraints(other) == NIL)
			(void) add_again(alteration, relation, index);
		else
			index_close(index, NoLock);
	}
}

/* The key of a constraint USING INDEX. It replaces the index, with the name of the constraint. */
static void
add_key_from_index(Alteration *alteration, const Constraint *constraint)
{
	Oid relid = alteration->relid;
	Relation relation = relation_open(relid, AccessExclusiveLock);
	Oid found = get_relname_relid(constraint->indexname, RelationGetNamespace(relation));
	Relation index;
	IndexStmt *key;

	if (!OidIsValid(found))
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_OBJECT),
						errmsg("index \"%s\" does not exist", constraint->indexname)));
	if (relation->rd_rel->relkind == RELKIND_PARTITIONED_TABLE && !kluster_acts_as_ordinary(relid))
		refuse(relid, "ADD CONSTRAINT USING INDEX is not supported on partitioned tables");
	index = index_open(found, AccessExclusiveLock);
	check_usable(relation, index);
	if (kluster_follows_postgres())
	{
		alteration->aside = list_concat(alteration->aside, kluster_set_references_aside(relid, found));
		set_duplicates_aside(alteration, relation, index);
	}
	key = (kluster_follows_postgres() ? add_again(alteration, relation, index)
									  : add_key(alteration, relid, take_index(relation, index)))
			  ->index;
	relation_close(relation, NoLock);
	CommandCounterIncrement();
	key->isconstraint = true;
	key->primary = constraint->contype == CONSTR_PRIMARY;
	key->deferrable = constraint->deferrable;
	key->initdeferred = constraint->initdeferred;
	if (constraint->conname != NULL)
		key->idxname = constraint->conname;
}

/* CLUSTER has no effect in a shard, but the catalogs and dumps show the chosen index. `name`: NULL for none. */
static void
mark_clustered(Oid relid, const char *name)
{
	Relation relation = relation_open(relid, AccessExclusiveLock);
	Oid index = name == NULL ? InvalidOid : get_relname_relid(name, RelationGetNamespace(relation));

	if (name != NULL && (!OidIsValid(index) || !list_member_oid(RelationGetIndexList(relation), index)))
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_OBJECT),
						errmsg("index \"%s\" for table \"%s\" does not exist", name, get_rel_name(relid))));
	if (name != NULL && !kluster_replaying())
		check_index_is_clusterable(relation, index, AccessShareLock);
	kluster_mark_clustered(relation, index);
	relation_close(relation, NoLock);
	CommandCounterIncrement();
}

static void
attach(Alteration *alteration, const AlterTableCmd *command)
{
	PartitionCmd *partition = castNode(PartitionCmd, command->def);

	alteration->attached =
		RangeVarGetRelidExtended(partition->name, AccessExclusiveLock, 0, RangeVarCallbackOwnsRelation, NULL);
	kluster_check_attachable(alteration->relid, alteration->attached);
	kluster_track_change_of_all(alteration->attached, AccessExclusiveLock);
	alteration->hidden = kluster_hide_indexes(alteration->relid);
	alteration->hidden_keys = kluster_hide_foreign_keys(alteration->relid);
	alteration->hidden_triggers = kluster_hide_triggers(alteration->relid, false);
}

/* PostgreSQL would look for the triggers of the inherited foreign keys, which sharded tables do not have. */
static void
prepare_detach(Oid relid, const AlterTableCmd *command)
{
	Oid partition = RangeVarGetRelid(castNode(PartitionCmd, command->def)->name, AccessExclusiveLock, true);

	if (OidIsValid(partition) && get_rel_relispartition(partition) &&
		get_partition_parent(partition, true) == relid)
		kluster_keep_foreign_keys(partition);
}

/* PostgreSQL would drop the indexes of the column, and not create them again for foreign tables. */
static void
check_new_expression(const Alteration *alteration, const char *column)
{
	ListCell *table;
	ListCell *cell;

	foreach(table, alteration->known)
	{
		Relation relation = relation_open(((KlusterKnown *) lfirst(table))->relid, NoLock);
		AttrNumber number = get_attnum(RelationGetRelid(relation), column);

		foreach(cell, number > 0 ? RelationGetIndexList(relation) : NIL)
		{
			Relation index = index_open(lfirst_oid(cell), AccessShareLock);

			if (uses_column(index, number))
				refuse(alteration->relid, "SET EXPRESSION is not supported for a column with an index");
			index_close(index, AccessShareLock);
		}
		relation_close(relation, NoLock);
	}
}

/* Prepares a subcommand; false if PostgreSQL must not execute it. */
static bool
prepare_command(Alteration *alteration, AlterTableCmd *command)
{
	if (KLUSTER_SETS_EXPRESSION(command))
		check_new_expression(alteration, command->name);
	switch (command->subtype)
	{
		case AT_AddColumn:
			prepare_column(alteration, command);
			return true;
		case AT_AddConstraint:
		{
			Constraint *constraint = castNode(Constraint, command->def);

			check_constraint(alteration->relid, constraint);
			if (constraint->contype == CONSTR_FOREIGN)
			{
				alteration->foreign_keys = lappend(alteration->foreign_keys, constraint);
				return false;
			}
			if (constraint->contype == CONSTR_EXCLUSION)
				(void) add_key(alteration, alteration->relid, kluster_index_for_exclusion(constraint));
			else if (is_key(constraint) && constraint->indexname != NULL)
				add_key_from_index(alteration, constraint);
			else if (is_key(constraint))
				(void) add_key(alteration, alteration->relid, index_for(constraint, NULL));
			return !is_key(constraint);
		}
		case AT_ValidateConstraint:
			kluster_before_validation(alteration->relid, command->name);
			return true;
		case AT_AlterConstraint:
			if (kluster_altered_timing(command) == NULL && !kluster_replaying())
				refuse(alteration->relid, "ALTER CONSTRAINT can change only whether a key is deferred");
			return !kluster_alter_foreign_key(alteration->relid, command);
		case AT_AlterColumnType:
			prepare_type_change(alteration, alteration->relid, command);
			return true;
		case AT_AttachPartition:
			if (get_rel_relkind(alteration->relid) != RELKIND_PARTITIONED_TABLE)
				kluster_refuse_partition(get_rel_name(alteration->relid));
			attach(alteration, command);
			return true;
		case AT_DetachPartition:
			prepare_detach(alteration->relid, command);
			return true;
		case AT_EnableRowSecurity:
		case AT_DisableRowSecurity:
		case AT_ForceRowSecurity:
		case AT_NoForceRowSecurity:
			if (get_rel_relkind(alteration->relid) != RELKIND_FOREIGN_TABLE)
				return true;
			kluster_set_row_security(alteration->relid, command->subtype);
			CommandCounterIncrement();
			return false;
		case AT_SetRelOptions:
		case AT_ResetRelOptions:
			kluster_alter_shard(alteration->relid, command);
			if (command->def == NULL)
				return false;
			if (get_rel_relkind(alteration->relid) != RELKIND_FOREIGN_TABLE &&
				!kluster_covers_parts(alteration->relid))
				return command->subtype == AT_SetRelOptions ||
					   kluster_partition_shard(alteration->relid) == NULL;
			if (command->subtype == AT_SetRelOptions && !kluster_replaying())
				kluster_check_storage_parameters(castNode(List, command->def));
			if (kluster_follows_postgres())
				kluster_store_parameters(alteration->relid, castNode(List, command->def),
										 command->subtype == AT_ResetRelOptions);
			return false;
		case AT_SetLogged:
		case AT_SetUnLogged:
			return (get_rel_relkind(alteration->relid) != RELKIND_FOREIGN_TABLE &&
					!kluster_covers_parts(alteration->relid)) ||
				   !kluster_keep_definition(alteration->relid, command);
		case AT_ClusterOn:
		case AT_DropCluster:
			if (get_rel_relkind(alteration->relid) != RELKIND_FOREIGN_TABLE &&
				!kluster_acts_as_ordinary(alteration->relid))
				return command->subtype == AT_ClusterOn || !kluster_covers_parts(alteration->relid);
			mark_clustered(alteration->relid, command->name);
			return false;
		case AT_SetAccessMethod:
			return (command->name != NULL && strcmp(command->name, "heap") != 0) ||
				   !(kluster_is_sharded(alteration->relid) ? kluster_follows_postgres()
														   : kluster_acts_as_ordinary(alteration->relid));
		case AT_EnableTrigAll:
		case AT_DisableTrigAll:
			kluster_switch_key_triggers(alteration->relid, alteration->name == NULL || alteration->name->inh,
										command->subtype == AT_DisableTrigAll);
			return true;
		default:
			return get_rel_relkind(alteration->relid) != RELKIND_FOREIGN_TABLE ||
				   !kluster_keep_definition(alteration->relid, command);
	}
}

/* Leaves only the commands in the statement that PostgreSQL has executed. */
static void
execute_commands(Alteration *alteration, AlterTableStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->cmds)
		if (!prepare_command(alteration, lfirst_node(AlterTableCmd, cell)))
			statement->cmds = foreach_delete_current(statement->cmds, cell);
	/* PostgreSQL adds the columns first in any case. */
	statement->cmds = list_concat(statement->cmds, alteration->identities);
	alteration->identities = NIL;
	if (statement->cmds != NIL)
		alteration->execute((Node *) statement);
	CommandCounterIncrement();
	kluster_validate_in_parts(alteration->relid, statement->cmds);
}

static void
change_types_as_foreign(Alteration *alteration, AlterTableStmt *types)
{
	ListCell *cell;

	foreach(cell, types->cmds)
		prepare_type_change(alteration, alteration->relid, lfirst(cell));
	kluster_change_types(retyped_tables(alteration, alteration->relid), types, alteration->execute);
}

/* A new key must not take the name of one that is set aside. Among these, foreign keys must find constraints first. */
static List *
former_keys_first(List *keys)
{
	List *former = NIL;
	int constraints = 0;
	ListCell *cell;

	foreach(cell, keys)
	{
		Key *key = lfirst(cell);

		if (key->is_former)
			former =
				list_insert_nth(former, key->index->isconstraint ? constraints++ : list_length(former), key);
	}
	return former != NIL && list_length(keys) > 1 && kluster_follows_postgres() ? list_union_ptr(former, keys)
																				: keys;
}

static void
check_added_columns(const Alteration *alteration)
{
	ListCell *table;
	ListCell *cell;

	foreach(table, kluster_replaying() ? NIL : alteration->tables)
		foreach(cell, alteration->added)
			kluster_check_added_column(lfirst_oid(table), strVal(lfirst(cell)));
}

static void
check_exclusions(const List *keys)
{
	const ListCell *cell;

	/* Entries of the log were checked when they were defined. */
	foreach(cell, kluster_replaying() ? NIL : keys)
	{
		const Key *key = lfirst(cell);

		if (OidIsValid(key->exclusion))
			kluster_check_exclusion(key->relid, key->exclusion, ShareLock);
	}
}

/* Is the attachment the statement in the log, and not a part of another one? */
static bool
is_logged_attachment(void)
{
	const AlterTableStmt *statement = (const AlterTableStmt *) kluster_defining.current->planned->utilityStmt;

	return kluster_defining.depth == 1 && IsA(statement, AlterTableStmt) && statement->cmds != NIL &&
		   linitial_node(AlterTableCmd, statement->cmds)->subtype == AT_AttachPartition;
}

static void
finish(Alteration *alteration)
{
	List *references = NIL;
	ListCell *cell;

	if (OidIsValid(alteration->attached))
	{
		kluster_show_indexes(alteration->hidden);
		kluster_show_foreign_keys(alteration->hidden_keys);
		kluster_inherit_triggers(alteration->hidden_triggers, alteration->attached);
		if (is_logged_attachment())
		{
			kluster_place_attached(alteration->attached);
			kluster_take_dumped_part(alteration->relid, alteration->attached,
									 kluster_defining.current->planned, kluster_defining.current->source);
		}
		kluster_inherit_indexes(alteration->relid, alteration->attached);
		kluster_note_global_keys_of(alteration->relid);
		references = kluster_inherit_foreign_keys(alteration->relid, alteration->attached);
	}
	/* The shard may keep the index of the dropped key for the new one, so that nobody would check its rows. */
	if (alteration->keys != NIL && kluster_has_dropped_unchecked())
		ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
						errmsg("cannot replace a key while a check of its rows is deferred"),
						errhint("Run SET CONSTRAINTS ALL IMMEDIATE first.")));
	foreach(cell, former_keys_first(alteration->keys))
	{
		Key *key = lfirst(cell);
		bool excludes = key->index->excludeOpNames != NIL;
		Oid index;

		key->index->relation = key->relid == alteration->relid ? alteration->name : NULL;
		kluster_free_index_name(key->relid, key->index->idxname);
		index = key->has_held ? kluster_define_unchecked_index(key->relid, key->index)
							  : kluster_define_index(key->relid, key->index);
		if (key->has_held && alteration->retypes)
			kluster_note_retyped_key(index);
		key->exclusion = excludes ? index : InvalidOid;
		if (key->is_clustered)
			mark_clustered(key->relid, get_rel_name(index));
		if (key->is_identity)
			kluster_keep_identity_index(index);
		if (key->constraint_comment != NULL)
			CreateComments(get_index_constraint(index), ConstraintRelationId, 0, key->constraint_comment);
	}
	references = list_concat(references, kluster_restore_foreign_keys(alteration->aside));
	foreach(cell, alteration->foreign_keys)
		references = list_concat(references,
								 kluster_define_foreign_key(alteration->relid, lfirst_node(Constraint, cell),
															alteration->name->inh));
	if (alteration->marks != NULL)
		execute_commands(alteration, alteration->marks);
	foreach(cell, alteration->tables)
		kluster_review_keys(lfirst_oid(cell));
	foreach(cell,
			OidIsValid(alteration->attached) ? find_all_inheritors(alteration->attached, NoLock, NULL) : NIL)
		kluster_review_keys(lfirst_oid(cell));
	kluster_rewrite_tables(alteration->known);
	kluster_rewrite_outgrown_tables();
	kluster_announce_long_builds();
	/*
	 * New columns must exist on the shards before rows are checked. Later they could not be added in some
	 * isolation levels, because the table was read.
	 */
	kluster_track_settle();
	if (OidIsValid(alteration->attached))
		kluster_check_attached_partition(alteration->relid, alteration->attached);
	kluster_check_rows(alteration->known);
	check_exclusions(alteration->keys);
	kluster_check_references(references);
}

/* As in PostgreSQL, except for partitions: their keys and indexes change in one transaction. */
static LOCKMODE
lock_for(const AlterTableStmt *statement)
{
	if (kluster_has_command(statement->cmds, AT_AttachPartition) ||
		kluster_has_command(statement->cmds, AT_DetachPartition))
		return AccessExclusiveLock;
	return AlterTableGetLockLevel(statement->cmds);
}

/* A constraint changes in the partitions in spite of ONLY. */
static bool
reaches_children(Oid relid, const AlterTableStmt *statement)
{
	ListCell *cell;

	foreach(cell, get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE ? statement->cmds : NIL)
	{
		AlterTableType kind = lfirst_node(AlterTableCmd, cell)->subtype;

		if (kind == AT_AlterConstraint || kind == AT_ValidateConstraint || kind == AT_DropConstraint)
			return true;
	}
	return statement->relation == NULL || statement->relation->inh;
}

/* Tables are locked for a moment only, so this is done without the two transactions that PostgreSQL needs. */
static void
detach_at_once(const Alteration *alteration, PartitionCmd *command)
{
	Oid partition = linitial_oid(alteration->tables);

	if (command->concurrent && partition != alteration->relid && kluster_follows_postgres())
		kluster_keep_bounds(partition);
	command->concurrent = false;
}

/* Locks and tracks the tables that the statement can change, and returns them. ATTACH and DETACH leave the other partitions alone. */
static List *
track_altered(Oid relid, const AlterTableStmt *statement)
{
	Node *first = statement->cmds == NIL ? NULL : linitial_node(AlterTableCmd, statement->cmds)->def;

	if (first != NULL && IsA(first, PartitionCmd))
	{
		Oid partition = RangeVarGetRelid(castNode(PartitionCmd, first)->name, NoLock, true);

		if (get_rel_relispartition(partition) && get_partition_parent(partition, true) == relid)
		{
			kluster_track_change_of_all(partition, AccessExclusiveLock);
			return find_all_inheritors(partition, NoLock, NULL);
		}
	}
	else if (reaches_children(relid, statement))
	{
		kluster_track_change_of_all(relid, lock_for(statement));
		return find_all_inheritors(relid, NoLock, NULL);
	}
	else
		kluster_track_change(relid);
	return list_make1_oid(relid);
}

void
kluster_alter_table(Oid relid, AlterTableStmt *statement, const char *source, KlusterExecute execute)
{
	Alteration alteration = {.relid = relid, .name = statement->relation, .execute = execute};
	AlterTableStmt *later;
	ListCell *cell;

	/* Checked before the lock, because a waiting lock request already blocks others. */
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, get_relkind_objtype(get_rel_relkind(relid)), get_rel_name(relid));
	LockRelationOid(relid, lock_for(statement));
	kluster_name_whole_table(relid, statement->relation,
							 kluster_has_command(statement->cmds, AT_AddConstraint));
	if (kluster_is_distributed(relid))
		kluster_strip_table_name((Node *) statement->cmds, relid);
	alteration.tables = track_altered(relid, statement);
	if (kluster_has_command(statement->cmds, AT_DetachPartition))
		detach_at_once(&alteration,
					   castNode(PartitionCmd, linitial_node(AlterTableCmd, statement->cmds)->def));
	alteration.known = kluster_known_of_tables(alteration.tables);
	foreach(cell, statement->cmds)
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_AlterColumnType)
			plan_type_change(&alteration, relid, lfirst(cell));
	execute_commands(&alteration, kluster_take_drops(relid, statement));
	alteration.marks = kluster_take_marks(statement);
	later = kluster_take_later_defaults(statement);
	if (alteration.hides_kind)
	{
		execute_commands(&alteration, kluster_take_promotions(statement));
		change_types_as_foreign(&alteration, kluster_take_types(statement));
	}
	execute_commands(&alteration, statement);
	check_added_columns(&alteration);
	if (kluster_has_command(statement->cmds, AT_ChangeOwner))
		kluster_keep_owner_of_indexes(relid);
	kluster_pass_on_protection(relid, statement->cmds);
	finish(&alteration);
	foreach(cell, statement->cmds)
		if (KLUSTER_SETS_EXPRESSION(lfirst_node(AlterTableCmd, cell)))
			kluster_check_generated_values(alteration.known, lfirst_node(AlterTableCmd, cell)->name);
	if (later->cmds != NIL)
		execute((Node *) later);
}

void
kluster_alter_typed_tables(const List *typed, const KlusterCall *call, const List *commands)
{
	Alteration alteration = {.relid = InvalidOid};
	const ListCell *table;
	const ListCell *cell;

	foreach(table, typed)
		alteration.tables =
			list_concat_unique_oid(alteration.tables,
								   find_all_inheritors(lfirst_oid(table), AccessExclusiveLock, NULL));
	alteration.known = kluster_known_of_tables(alteration.tables);

	/* Earlier versions did not check this. */
	foreach(table, kluster_replaying() ? NIL : alteration.tables)
		kluster_check_row_type(lfirst_oid(table), commands);
	foreach(cell, commands)
		foreach(table, lfirst_node(AlterTableCmd, cell)->subtype == AT_AlterColumnType ? typed : NIL)
		{
			plan_type_change(&alteration, lfirst_oid(table), lfirst(cell));
			prepare_type_change(&alteration, lfirst_oid(table), lfirst(cell));
		}
	kluster_pass_on(call);
	CommandCounterIncrement();
	finish(&alteration);
}
