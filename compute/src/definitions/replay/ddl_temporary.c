/*
 * ddl_temporary.c: temporary objects in definitions (see ddl_temporary.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "parser/analyze.h"
#include "parser/parse_type.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "definitions/replay/ddl_temporary.h"
#include "definitions/replay/named_in_constants.h"

#define TEMPORARY_SCHEMA "pg_temp"

/* InvalidOid until the session creates a temporary object. */
static Oid
own_schema(void)
{
	Oid schema;
	Oid toast;

	GetTempNamespaceState(&schema, &toast);
	return schema;
}

static bool
is_temporary_schema(const char *name)
{
	return name != NULL && (strcmp(name, TEMPORARY_SCHEMA) == 0 ||
							strncmp(name, TEMPORARY_SCHEMA "_", strlen(TEMPORARY_SCHEMA "_")) == 0);
}

static bool
is_temporary_oid(Oid relid)
{
	return OidIsValid(relid) && get_rel_persistence(relid) == RELPERSISTENCE_TEMP;
}

bool
kluster_is_temporary_relation(const RangeVar *name)
{
	return name != NULL &&
		   (name->relpersistence == RELPERSISTENCE_TEMP || is_temporary_schema(name->schemaname) ||
			is_temporary_oid(RangeVarGetRelid(name, NoLock, true)));
}

/* Does this name create a temporary object? */
static bool
becomes_temporary(const RangeVar *name)
{
	if (name->relpersistence == RELPERSISTENCE_TEMP)
		return true;
	if (name->schemaname != NULL)
		return is_temporary_schema(name->schemaname);
	return isTempNamespace(RangeVarGetCreationNamespace(name));
}

static bool
name_becomes_temporary(List *name)
{
	char *schema;
	char *object;

	DeconstructQualifiedName(name, &schema, &object);
	return becomes_temporary(makeRangeVar(schema, object, -1));
}

/* Only relations and types are searched in the temporary schema. Other objects are found there by qualified names. */
static bool
is_qualified_as_temporary(List *name)
{
	return list_length(name) > 1 && is_temporary_schema(strVal(list_nth(name, list_length(name) - 2)));
}

static bool
is_temporary_type(List *name)
{
	if (list_length(name) > 1)
		return is_qualified_as_temporary(name);
	return OidIsValid(own_schema()) &&
		   GetSysCacheOid1(TYPEOID, Anum_pg_type_typnamespace,
						   ObjectIdGetDatum(TypenameGetTypid(strVal(linitial(name))))) == own_schema();
}

static bool
names_temporary_relation(List *name)
{
	return name != NIL && kluster_is_temporary_relation(makeRangeVarFromNameList(name));
}

static void
refuse_name(const char *what)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("this statement cannot use %s", what),
					errdetail("Other compute nodes do not have the temporary objects of this session."),
					errhint("Name a permanent schema, or drop the temporary object.")));
}

/* Elsewhere the name could mean another type, and so the object of another role. */
static void
check_type_names(const List *names)
{
	const ListCell *cell;

	foreach(cell, OidIsValid(own_schema()) ? names : NIL)
	{
		const TypeName *type = lfirst(cell);

		if (type != NULL && IsA(type, TypeName) && type->names != NIL && !type->pct_type &&
			is_temporary_type(type->names))
			refuse_name(psprintf("the temporary type %s", TypeNameToString(type)));
	}
}

static bool
is_temporary_routine(const ObjectWithArgs *routine)
{
	if (is_qualified_as_temporary(routine->objname))
		return true;
	check_type_names(routine->objargs);
	return false;
}

/* They can be in any schema, and are dropped with their table. */
static bool
are_temporary_statistics(List *name)
{
	Oid statistics = OidIsValid(own_schema()) ? get_statistics_object_oid(name, true) : InvalidOid;

	return OidIsValid(statistics) &&
		   (is_qualified_as_temporary(name) || is_temporary_oid(StatisticsGetRelation(statistics, false)));
}

/* `object`: as the parser gives it for DROP, COMMENT, GRANT and others. */
static bool
is_temporary_object(ObjectType type, Node *object)
{
	if (object == NULL)
		return false;
	if (IsA(object, RangeVar))
		return kluster_is_temporary_relation(castNode(RangeVar, object));
	if (IsA(object, ObjectWithArgs))
		return is_temporary_routine(castNode(ObjectWithArgs, object));
	if (IsA(object, TypeName))
		return is_temporary_type(castNode(TypeName, object)->names);
	switch (type)
	{
		case OBJECT_TABLE:
		case OBJECT_VIEW:
		case OBJECT_INDEX:
		case OBJECT_SEQUENCE:
			/* A string is the schema of GRANT ... ON ALL TABLES. */
			return IsA(object, String) ? is_temporary_schema(strVal(object))
									   : names_temporary_relation(castNode(List, object));
		case OBJECT_COLUMN:
		case OBJECT_TABCONSTRAINT:
		case OBJECT_TRIGGER:
		case OBJECT_RULE:
		case OBJECT_POLICY:
			return names_temporary_relation(
				list_truncate(list_copy(castNode(List, object)), list_length(castNode(List, object)) - 1));
		case OBJECT_TYPE:
		case OBJECT_DOMAIN:
			return is_temporary_type(castNode(List, object));
		case OBJECT_DOMCONSTRAINT:
			/* COMMENT has the domain and the constraint, RENAME the name of the domain. */
			return IsA(linitial(castNode(List, object)), TypeName)
					   ? is_temporary_object(OBJECT_DOMAIN, linitial(castNode(List, object)))
					   : is_temporary_type(castNode(List, object));
		case OBJECT_CAST:
		case OBJECT_TRANSFORM:
			check_type_names(castNode(List, object));
			return false;
		case OBJECT_STATISTIC_EXT:
			return are_temporary_statistics(castNode(List, object));
		case OBJECT_COLLATION:
		case OBJECT_CONVERSION:
		case OBJECT_TSCONFIGURATION:
		case OBJECT_TSDICTIONARY:
			return is_qualified_as_temporary(castNode(List, object));
		case OBJECT_SCHEMA:
		case OBJECT_FUNCTION:
		case OBJECT_PROCEDURE:
		case OBJECT_ROUTINE:
			return is_temporary_schema(strVal(object));
		default:
			return false;
	}
}

static bool
is_missing_relation(ObjectType type, Node *object)
{
	return (type == OBJECT_TABLE || type == OBJECT_VIEW || type == OBJECT_INDEX || type == OBJECT_SEQUENCE) &&
		   IsA(object, List) &&
		   !OidIsValid(RangeVarGetRelid(makeRangeVarFromNameList(castNode(List, object)), NoLock, true));
}

static bool
are_temporary_objects(ObjectType type, List *objects, const char *verb)
{
	int temporary = 0;
	bool has_others = false;
	ListCell *cell;

	foreach(cell, objects)
		if (is_temporary_object(type, lfirst(cell)))
			temporary++;
		else
			has_others |= !is_missing_relation(type, lfirst(cell));
	if (temporary > 0 && has_others)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot %s temporary objects and others in one statement", verb)));
	return temporary > 0;
}

/* PostgreSQL makes a view temporary if it reads a temporary relation. */
static bool
is_temporary_view(const ViewStmt *view)
{
	RawStmt *raw = makeNode(RawStmt);

	if (becomes_temporary(view->view))
		return true;
	if (!OidIsValid(own_schema()))
		return false;
	raw->stmt = copyObject(view->query);
	return isQueryUsingTempRelation(parse_analyze_fixedparams(raw, "", NULL, 0, NULL));
}

static bool
creates_temporary(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreateStmt:
			return becomes_temporary(castNode(CreateStmt, statement)->relation);
		case T_CreateTableAsStmt:
			return becomes_temporary(castNode(CreateTableAsStmt, statement)->into->rel);
		case T_CreateSeqStmt:
			return becomes_temporary(castNode(CreateSeqStmt, statement)->sequence);
		case T_CompositeTypeStmt:
			return becomes_temporary(castNode(CompositeTypeStmt, statement)->typevar);
		case T_ViewStmt:
			return is_temporary_view(castNode(ViewStmt, statement));
		case T_CreateFunctionStmt:
			return name_becomes_temporary(castNode(CreateFunctionStmt, statement)->funcname);
		case T_CreateEnumStmt:
			return name_becomes_temporary(castNode(CreateEnumStmt, statement)->typeName);
		case T_CreateRangeStmt:
			return name_becomes_temporary(castNode(CreateRangeStmt, statement)->typeName);
		case T_CreateDomainStmt:
			return name_becomes_temporary(castNode(CreateDomainStmt, statement)->domainname);
		case T_CreateConversionStmt:
			return name_becomes_temporary(castNode(CreateConversionStmt, statement)->conversion_name);
		case T_DefineStmt:
			return name_becomes_temporary(castNode(DefineStmt, statement)->defnames);
		case T_IndexStmt:
			return kluster_is_temporary_relation(castNode(IndexStmt, statement)->relation);
		case T_CreateTrigStmt:
			return kluster_is_temporary_relation(castNode(CreateTrigStmt, statement)->relation);
		case T_RuleStmt:
			return kluster_is_temporary_relation(castNode(RuleStmt, statement)->relation);
		case T_CreatePolicyStmt:
			return kluster_is_temporary_relation(castNode(CreatePolicyStmt, statement)->table);
		case T_CreateStatsStmt:
		{
			Node *from = linitial(castNode(CreateStatsStmt, statement)->relations);
			List *name = castNode(CreateStatsStmt, statement)->defnames;

			return (name != NIL && name_becomes_temporary(name)) ||
				   (IsA(from, RangeVar) && kluster_is_temporary_relation(castNode(RangeVar, from)));
		}
		default:
			return false;
	}
}

/* For statements that have a field for relations, and one for other objects. */
static bool
is_temporary_subject(ObjectType type, RangeVar *relation, Node *object)
{
	return is_temporary_object(type, relation != NULL ? (Node *) relation : object);
}

static bool
alters_temporary(Node *node)
{
	switch (nodeTag(node))
	{
		case T_AlterTableStmt:
			return kluster_is_temporary_relation(castNode(AlterTableStmt, node)->relation);
		case T_AlterSeqStmt:
			return kluster_is_temporary_relation(castNode(AlterSeqStmt, node)->sequence);
		case T_AlterPolicyStmt:
			return kluster_is_temporary_relation(castNode(AlterPolicyStmt, node)->table);
		case T_AlterFunctionStmt:
			return is_temporary_routine(castNode(AlterFunctionStmt, node)->func);
		case T_AlterOperatorStmt:
			return is_qualified_as_temporary(castNode(AlterOperatorStmt, node)->opername->objname);
		case T_AlterTSConfigurationStmt:
			return is_qualified_as_temporary(castNode(AlterTSConfigurationStmt, node)->cfgname);
		case T_AlterTSDictionaryStmt:
			return is_qualified_as_temporary(castNode(AlterTSDictionaryStmt, node)->dictname);
		case T_AlterEnumStmt:
			return is_temporary_type(castNode(AlterEnumStmt, node)->typeName);
		case T_AlterDomainStmt:
			return is_temporary_type(castNode(AlterDomainStmt, node)->typeName);
		case T_AlterStatsStmt:
			return are_temporary_statistics(castNode(AlterStatsStmt, node)->defnames);
		case T_RenameStmt:
			return is_temporary_subject(castNode(RenameStmt, node)->renameType,
										castNode(RenameStmt, node)->relation,
										castNode(RenameStmt, node)->object);
		case T_AlterOwnerStmt:
			return is_temporary_subject(castNode(AlterOwnerStmt, node)->objectType,
										castNode(AlterOwnerStmt, node)->relation,
										castNode(AlterOwnerStmt, node)->object);
		case T_AlterObjectSchemaStmt:
			return is_temporary_subject(castNode(AlterObjectSchemaStmt, node)->objectType,
										castNode(AlterObjectSchemaStmt, node)->relation,
										castNode(AlterObjectSchemaStmt, node)->object);
		case T_AlterObjectDependsStmt:
			return is_temporary_subject(castNode(AlterObjectDependsStmt, node)->objectType,
										castNode(AlterObjectDependsStmt, node)->relation,
										castNode(AlterObjectDependsStmt, node)->object);
		case T_CommentStmt:
			return is_temporary_object(castNode(CommentStmt, node)->objtype,
									   castNode(CommentStmt, node)->object);
		case T_SecLabelStmt:
			return is_temporary_object(castNode(SecLabelStmt, node)->objtype,
									   castNode(SecLabelStmt, node)->object);
		case T_GrantStmt:
			return are_temporary_objects(castNode(GrantStmt, node)->objtype,
										 castNode(GrantStmt, node)->objects, "change the privileges on");
		case T_DropStmt:
			return are_temporary_objects(castNode(DropStmt, node)->removeType,
										 castNode(DropStmt, node)->objects, "drop");
		default:
			return false;
	}
}

bool
kluster_is_temporary(Node *statement)
{
	return creates_temporary(statement) || alters_temporary(statement);
}

static void
check_like(const TableLikeClause *like)
{
	if (like->options != 0 && kluster_is_temporary_relation(like->relation))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("LIKE can copy only the columns of temporary table \"%s\"", like->relation->relname),
				 errdetail("Other compute nodes do not have this table."), errhint("Leave INCLUDING out.")));
}

static bool
installs_as_temporary(const CreateExtensionStmt *extension)
{
	const List *path = fetch_search_path(false);
	const ListCell *cell;

	foreach(cell, extension->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, "schema") == 0)
			return is_temporary_schema(defGetString(lfirst(cell)));
	return path != NIL && isTempNamespace(linitial_oid(path));
}

void
kluster_check_temporary_sources(Node *statement)
{
	ListCell *cell;

	if (IsA(statement, CreateExtensionStmt) ? installs_as_temporary(castNode(CreateExtensionStmt, statement))
											: IsA(statement, CreateForeignTableStmt) &&
												  becomes_temporary(((CreateStmt *) statement)->relation))
		refuse_name("the temporary schema");
	if (IsA(statement, CreateSchemaStmt))
		foreach(cell, castNode(CreateSchemaStmt, statement)->schemaElts)
			kluster_check_temporary_sources(lfirst(cell));
	if (IsA(statement, CreateStmt))
		foreach(cell, castNode(CreateStmt, statement)->tableElts)
			if (IsA(lfirst(cell), TableLikeClause))
				check_like(lfirst(cell));
	if (IsA(statement, CreateTrigStmt) &&
		kluster_is_temporary_relation(castNode(CreateTrigStmt, statement)->constrrel))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("a trigger of a permanent table cannot name a temporary table"),
						errhint("Leave FROM out.")));
}

/* The rows of pg_depend that refer to an object or to its columns. */
static List *
dependents_of(Relation catalog, Oid class, Oid object)
{
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;
	List *found = NIL;

	ScanKeyInit(&keys[0], Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(class));
	ScanKeyInit(&keys[1], Anum_pg_depend_refobjid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(object));
	scan = systable_beginscan(catalog, DependReferenceIndexId, true, NULL, 2, keys);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
		found = lappend(found, GETSTRUCT(heap_copytuple(row)));
	systable_endscan(scan);
	return found;
}

static ObjectAddress
dependent(Form_pg_depend dependency)
{
	return (ObjectAddress){dependency->classid, dependency->objid, 0};
}

static void
refuse_dependency(ObjectAddress permanent, ObjectAddress temporary)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("%s cannot depend on temporary %s", getObjectDescription(&permanent, false),
						   getObjectDescription(&temporary, false)),
					errdetail("Other compute nodes do not have the temporary objects of this session."),
					errhint("Create both objects in the schema pg_temp, or none of them.")));
}

/* The objects in the schema, and their parts. `uses`: gets the rows of pg_depend by which any object needs one of them. */
static ObjectAddresses *
temporary_objects(List **uses)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ObjectAddresses *temporary = new_object_addresses();
	List *members = dependents_of(catalog, NamespaceRelationId, own_schema());
	ListCell *cell;

	for (int i = 0; i < list_length(members); i++)
	{
		ObjectAddress member = dependent(list_nth(members, i));

		if (object_address_present(&member, temporary))
			continue;
		add_exact_object_address(&member, temporary);
		foreach(cell, dependents_of(catalog, member.classId, member.objectId))
		{
			if (((Form_pg_depend) lfirst(cell))->deptype == DEPENDENCY_NORMAL)
				*uses = lappend(*uses, lfirst(cell));
			else
				members = lappend(members, lfirst(cell));
		}
	}
	table_close(catalog, AccessShareLock);
	return temporary;
}

void
kluster_check_temporary_dependents(void)
{
	List *uses = NIL;
	const ObjectAddresses *temporary = OidIsValid(own_schema()) ? temporary_objects(&uses) : NULL;
	ListCell *cell;

	foreach(cell, uses)
	{
		Form_pg_depend use = lfirst(cell);
		ObjectAddress user = dependent(use);

		if (!object_address_present(&user, temporary))
			refuse_dependency(user, (ObjectAddress){use->refclassid, use->refobjid, 0});
	}
}

void
kluster_check_temporary_constants(bool is_new_aggregate, ObjectAddress definition)
{
	List *named = OidIsValid(own_schema()) ? kluster_named_in_constants(&definition, is_new_aggregate) : NIL;
	List *uses = NIL;
	const ObjectAddresses *temporary = named == NIL ? NULL : temporary_objects(&uses);
	ListCell *cell;

	foreach(cell, named)
	{
		const ObjectAddress *object = lfirst(cell);

		if (object->classId == NamespaceRelationId ? isTempOrTempToastNamespace(object->objectId)
												   : object_address_present(object, temporary) &&
														 !object_address_present(&definition, temporary))
			refuse_dependency(definition, *object);
	}
}
