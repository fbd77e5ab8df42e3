/*
 * local_object.c: large objects in the catalogs of this compute node.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/catalog.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/pg_largeobject.h"
#include "catalog/pg_largeobject_metadata.h"
#include "commands/comment.h"
#include "storage/large_object.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "large_objects/local_object.h"
#include "large_objects/object_rights.h"
#include "large_objects/object_tables.h"

typedef struct Made
{
	Oid id;
	TransactionId by; /* a rollback to a savepoint can bring a real object with this OID back */
} Made;

/* The stand-ins that were not dropped, in the memory of the transaction. */
static List *stand_ins = NIL;
static bool awaits_end = false;

static void
forget_stand_ins(void *argument)
{
	stand_ins = NIL;
	awaits_end = false;
}

static void
note_stand_in(Oid id)
{
	static MemoryContextCallback end = {forget_stand_ins};
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);
	Made *made = palloc(sizeof(Made));

	*made = (Made){id, GetCurrentTransactionId()};
	if (!awaits_end)
		MemoryContextRegisterResetCallback(TopTransactionContext, &end);
	awaits_end = true;
	stand_ins = lappend(stand_ins, made);
	MemoryContextSwitchTo(caller);
}

static Made *
find_stand_in(Oid id)
{
	ListCell *cell;

	foreach(cell, stand_ins)
	{
		Made *made = lfirst(cell);

		if (made->id == id && TransactionIdIsCurrentTransactionId(made->by))
			return made;
	}
	return NULL;
}

bool
kluster_is_stand_in(Oid id)
{
	return find_stand_in(id) != NULL;
}

static char *
local_rights(Oid id)
{
	Relation catalog = table_open(LargeObjectMetadataRelationId, AccessShareLock);
	char *rights = NULL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&key, Anum_pg_largeobject_metadata_oid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(id));
	scan = systable_beginscan(catalog, LargeObjectMetadataOidIndexId, true, NULL, 1, &key);
	if (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		bool is_null;
		Datum acl =
			heap_getattr(row, Anum_pg_largeobject_metadata_lomacl, RelationGetDescr(catalog), &is_null);

		rights = kluster_rights_text(((Form_pg_largeobject_metadata) GETSTRUCT(row))->lomowner,
									 is_null ? NULL : DatumGetAclP(acl));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return rights;
}

KlusterObject *
kluster_local_object(Oid id)
{
	char *rights = local_rights(id);
	KlusterObject *object;

	if (rights == NULL)
		return NULL;
	object = palloc(sizeof(KlusterObject));
	*object = (KlusterObject){id, rights, GetComment(id, LargeObjectRelationId, 0), .is_local = true};
	object->size = kluster_object_number(
		psprintf("SELECT page::int8 * %d + length(bytes) FROM %s WHERE id = '%u' ORDER BY page DESC LIMIT 1",
				 LOBLKSIZE, kluster_pages_of(object), id));

	/* It may have been taken over before its pages were read. */
	return LargeObjectExists(id) ? object : NULL;
}

Oid
kluster_make_stand_in(const KlusterObject *object)
{
	Relation catalog = table_open(LargeObjectMetadataRelationId, RowExclusiveLock);
	Oid id = OidIsValid(object->id) ? object->id
									: GetNewOidWithIndex(catalog, LargeObjectMetadataOidIndexId,
														 Anum_pg_largeobject_metadata_oid);
	Oid owner = kluster_rights_owner(object->rights);
	Acl *acl = kluster_rights_acl(object->rights);
	Datum values[Natts_pg_largeobject_metadata] = {ObjectIdGetDatum(id), ObjectIdGetDatum(owner),
												   PointerGetDatum(acl)};
	bool nulls[Natts_pg_largeobject_metadata] = {false, false, acl == NULL};

	CatalogTupleInsert(catalog, heap_form_tuple(RelationGetDescr(catalog), values, nulls));
	table_close(catalog, RowExclusiveLock);
	recordDependencyOnOwner(LargeObjectRelationId, id, owner);
	recordDependencyOnNewAcl(LargeObjectRelationId, id, 0, owner, acl);
	CreateComments(id, LargeObjectRelationId, 0, object->comment);
	note_stand_in(id);
	CommandCounterIncrement();
	return id;
}

void
kluster_drop_local_object(Oid id)
{
	ObjectAddress address = {LargeObjectRelationId, id};

	performDeletion(&address, DROP_CASCADE, PERFORM_DELETION_INTERNAL);
	stand_ins = list_delete_ptr(stand_ins, find_stand_in(id));
	CommandCounterIncrement();
}
