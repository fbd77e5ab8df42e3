/*
 * ddl_dependencies.c: locks the objects on which new definitions depend (see ddl_dependencies.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_class.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "storage/lmgr.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/log/ddl_work.h"
#include "definitions/replay/concurrent_ddl.h"
#include "definitions/replay/ddl_temporary.h"
#include "definitions/statements/ddl_dependencies.h"

/* Of ObjectAddress, in `context`; that is NULL outside of a statement. */
static List *dependents = NIL;
static MemoryContext context = NULL;

static void
lock_exclusively(ObjectType type, Node *object)
{
	Relation relation;
	ObjectAddress address = get_object_address(type, object, &relation, AccessShareLock, true);

	/* Otherwise PostgreSQL is going to refuse the statement. */
	if (OidIsValid(address.objectId) && object_ownercheck(address.classId, address.objectId, GetUserId()))
		LockDatabaseObject(address.classId, address.objectId, 0, AccessExclusiveLock);
}

static void
lock_type(Node *names)
{
	lock_exclusively(OBJECT_TYPE, (Node *) makeTypeNameFromNameList(castNode(List, names)));
}

static bool
is_type(ObjectType type)
{
	return type == OBJECT_TYPE || type == OBJECT_DOMAIN;
}

static void
lock_revoked(const GrantStmt *statement)
{
	ObjectType type = statement->objtype;
	ListCell *cell;

	if (statement->is_grant || statement->targtype != ACL_TARGET_OBJECT)
		return;
	foreach(cell, statement->objects)
		if (is_type(type))
			lock_type(lfirst(cell));
		else if (type == OBJECT_FUNCTION || type == OBJECT_PROCEDURE || type == OBJECT_ROUTINE)
			lock_exclusively(type, lfirst(cell));
}

void
kluster_begin_dependencies(Node *statement)
{
	if (IsA(statement, RenameStmt) && is_type(castNode(RenameStmt, statement)->renameType))
		lock_type(castNode(RenameStmt, statement)->object);
	else if (IsA(statement, AlterObjectSchemaStmt) &&
			 is_type(castNode(AlterObjectSchemaStmt, statement)->objectType))
		lock_type(castNode(AlterObjectSchemaStmt, statement)->object);
	else if (IsA(statement, AlterDomainStmt))
		lock_type((Node *) castNode(AlterDomainStmt, statement)->typeName);
	else if (IsA(statement, AlterEnumStmt) && castNode(AlterEnumStmt, statement)->oldVal != NULL)
		lock_type((Node *) castNode(AlterEnumStmt, statement)->typeName);
	else if (IsA(statement, GrantStmt))
		lock_revoked(castNode(GrantStmt, statement));
	else if (IsA(statement, RenameStmt) && castNode(RenameStmt, statement)->renameType == OBJECT_SCHEMA)
		kluster_work_settle_names();
	/* Not below the transaction, because CREATE INDEX CONCURRENTLY has several. */
	kluster_forget_dependents();
	context = AllocSetContextCreate(TopMemoryContext, "kluster dependents", ALLOCSET_SMALL_SIZES);
}

void
kluster_forget_dependents(void)
{
	if (context != NULL)
		MemoryContextDelete(context);
	context = NULL;
	dependents = NIL;
}

void
kluster_note_dependent(Oid class, Oid object, int column)
{
	MemoryContext caller;
	ObjectAddress *address;

	/* The objects of an extension depend on each other. */
	if (context == NULL || creating_extension)
		return;
	caller = MemoryContextSwitchTo(context);
	address = palloc(sizeof(ObjectAddress));
	ObjectAddressSubSet(*address, class, object, column);
	dependents = lappend(dependents, address);
	MemoryContextSwitchTo(caller);
}

/* An index or a generated column can be defined only as long as its functions are immutable. */
static void
lock_immutability(Oid function, LOCKMODE mode)
{
	LockDatabaseObject(ProcedureRelationId, function, 1, mode);
}

static void
lock_referenced(Oid class, Oid object)
{
	ObjectAddress address = {.classId = class, .objectId = object};
	LOCKTAG tag;
	char *before;
	char *after;

	if (class == RelationRelationId)
		SET_LOCKTAG_RELATION(tag, MyDatabaseId, object);
	else
		SET_LOCKTAG_OBJECT(tag, MyDatabaseId, class, object, 0);
	if (kluster_holds_tag(&tag, AccessShareLock) || kluster_holds_tag(&tag, AccessExclusiveLock))
		return;
	before = getObjectIdentity(&address, true);
	if (class == RelationRelationId)
		LockRelationOid(object, AccessShareLock);
	else
		LockDatabaseObject(class, object, 0, AccessShareLock);
	after = getObjectIdentity(&address, true);
	if (!kluster_replaying() && (before == NULL || after == NULL || strcmp(before, after) != 0))
		kluster_fail_for_concurrent_ddl(psprintf("Another transaction has dropped or renamed %s.",
												 before != NULL ? before : "an object"));
}

/* The text of a constant depends on all types within its own. */
static void
lock_whole_type(Oid type)
{
	Oid inner = getBaseType(type) != type  ? getBaseType(type)
				: type_is_range(type)	   ? get_range_subtype(type)
				: type_is_multirange(type) ? get_multirange_range(type)
										   : get_element_type(type);
	TupleDesc fields;

	lock_referenced(TypeRelationId, type);
	if (inner >= FirstNormalObjectId)
		lock_whole_type(inner);
	if (get_typtype(type) != TYPTYPE_COMPOSITE)
		return;
	lock_referenced(RelationRelationId, get_typ_typrelid(type));
	fields = lookup_rowtype_tupdesc_copy(type, -1);
	for (int i = 0; i < fields->natts; i++)
		if (TupleDescAttr(fields, i)->atttypid >= FirstNormalObjectId)
			lock_whole_type(TupleDescAttr(fields, i)->atttypid);
}

/* The other compute nodes do not read a body that is a string. */
static bool
may_have_constants(const ObjectAddress *dependent)
{
	HeapTuple row;
	bool may;

	if (dependent->classId != ProcedureRelationId)
		return true;
	row = SearchSysCache1(PROCOID, ObjectIdGetDatum(dependent->objectId));
	KLUSTER_ASSERT(HeapTupleIsValid(row));
	may = !heap_attisnull(row, Anum_pg_proc_proargdefaults, NULL) ||
		  !heap_attisnull(row, Anum_pg_proc_prosqlbody, NULL);
	ReleaseSysCache(row);
	return may;
}

static bool
needs_immutability(const ObjectAddress *dependent)
{
	return dependent->classId == RelationRelationId ||
		   (dependent->classId == AttrDefaultRelationId &&
			get_attgenerated(dependent->objectId, (AttrNumber) dependent->objectSubId) != '\0');
}

/* A function that PostgreSQL inlines need not be declared immutable, so only a change since its check is a conflict. */
static void
keep_immutable(Oid function)
{
	HeapTuple row;
	TransactionId writer;

	lock_immutability(function, AccessShareLock);
	if (func_volatile(function) == PROVOLATILE_IMMUTABLE || !ActiveSnapshotSet())
		return;
	row = SearchSysCacheCopy1(PROCOID, ObjectIdGetDatum(function));
	writer = HeapTupleHeaderGetXmin(row->t_data);
	if (!TransactionIdIsCurrentTransactionId(writer) && XidInMVCCSnapshot(writer, GetActiveSnapshot()))
		kluster_fail_for_concurrent_ddl(
			psprintf("Another transaction has changed function %s.", get_func_name(function)));
}

/* Beyond the existence of the object. The other compute nodes have the entries in order, and need none of it. */
static void
lock_qualities(const ObjectAddress *dependent, Form_pg_depend dependency)
{
	if (kluster_replaying())
		return;
	if (dependency->refclassid == TypeRelationId && may_have_constants(dependent))
		lock_whole_type(dependency->refobjid);
	else if (dependency->refclassid == ProcedureRelationId && needs_immutability(dependent))
		keep_immutable(dependency->refobjid);
}

/* PostgreSQL reports a default by its column. */
static Oid
oid_of(const ObjectAddress *dependent)
{
	return dependent->classId == AttrDefaultRelationId
			   ? GetAttrDefaultOid(dependent->objectId, (AttrNumber) dependent->objectSubId)
			   : dependent->objectId;
}

static void
lock_for(Relation catalog, const ObjectAddress *dependent, const char *source)
{
	Oid object = oid_of(dependent);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(dependent->classId));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(object));
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, lengthof(keys), keys);
	while ((row = systable_getnext(scan)) != NULL)
	{
		Form_pg_depend dependency = (Form_pg_depend) GETSTRUCT(row);

		if (dependency->deptype == DEPENDENCY_NORMAL && dependency->refobjid >= FirstNormalObjectId &&
			TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(row->t_data)))
		{
			if (source != NULL && (strstr(source, psprintf("'%u'::reg", dependency->refobjid)) != NULL ||
								   strstr(source, psprintf("('%u')", dependency->refobjid)) != NULL))
				ereport(ERROR,
						(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						 errmsg("a definition cannot name an object by its OID %u", dependency->refobjid),
						 errdetail("Each compute node has its own OIDs."), errhint("Write the name.")));
			lock_referenced(dependency->refclassid, dependency->refobjid);
			lock_qualities(dependent, dependency);
		}
	}
	systable_endscan(scan);
}

/* The object that has the name may be gone when the other compute nodes come to the entry. */
static bool
was_skipped(const Node *statement)
{
	if (dependents != NIL)
		return false;
	switch (nodeTag(statement))
	{
		case T_CreateStmt:
		case T_CreateForeignTableStmt:
		case T_IndexStmt:
		case T_CreateSeqStmt:
		case T_CreateStatsStmt:
		case T_CreateExtensionStmt:
		case T_CreateForeignServerStmt:
		case T_CreateUserMappingStmt:
			return true;
		case T_CreateTableAsStmt:
			return ((const CreateTableAsStmt *) statement)->objtype == OBJECT_MATVIEW;
		case T_DefineStmt:
			return ((const DefineStmt *) statement)->if_not_exists;
		default:
			return false;
	}
}

static bool
may_change_function(const Node *statement)
{
	return IsA(statement, AlterFunctionStmt) ||
		   (IsA(statement, CreateFunctionStmt) && ((const CreateFunctionStmt *) statement)->replace);
}

static bool
keeps_expressions(const Node *statement)
{
	return IsA(statement, RenameStmt) || IsA(statement, AlterOwnerStmt) ||
		   IsA(statement, AlterObjectSchemaStmt) || IsA(statement, AlterFunctionStmt);
}

void
kluster_check_dropped_default(Oid object)
{
	ListCell *cell;

	foreach(cell, kluster_replaying() ? NIL : dependents)
	{
		const ObjectAddress *dependent = lfirst(cell);

		if (dependent->classId == AttrDefaultRelationId && oid_of(dependent) == object)
			kluster_check_temporary_constants(false, (ObjectAddress){AttrDefaultRelationId, object, 0});
	}
}

void
kluster_lock_dependencies(const Node *statement, KlusterLogEntry *entry)
{
	Relation catalog;
	ListCell *cell;

	CommandCounterIncrement();
	catalog = table_open(DependRelationId, AccessShareLock);
	foreach(cell, dependents)
	{
		const ObjectAddress *dependent = lfirst(cell);

		lock_for(catalog, dependent, entry->source);
		if (!kluster_replaying() && !keeps_expressions(statement))
			kluster_check_temporary_constants(IsA(statement, DefineStmt),
											  (ObjectAddress){dependent->classId, oid_of(dependent), 0});
		if (dependent->classId == ProcedureRelationId && may_change_function(statement) &&
			func_volatile(dependent->objectId) != PROVOLATILE_IMMUTABLE)
			lock_immutability(dependent->objectId, AccessExclusiveLock);
	}
	table_close(catalog, AccessShareLock);
	if (was_skipped(statement))
		entry->source = NULL;
	else if (entry->source != NULL)
		kluster_complete_names(&entry->names, dependents);
	kluster_forget_dependents();
}
