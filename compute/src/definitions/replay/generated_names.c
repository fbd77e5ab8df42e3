/*
 * generated_names.c: locks the objects whose names PostgreSQL has tried first (see generated_names.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_type.h"
#include "common/string.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "definitions/replay/concurrent_ddl.h"
#include "definitions/replay/generated_names.h"

/* A name of this length with multibyte characters may have lost letters for its number. It keeps more than a third of them at its beginning. */
#define LONG_NAME (NAMEDATALEN - 8)
#define KEPT_LETTERS (NAMEDATALEN / 3)

typedef struct Parts
{
	int stem;		   /* its length */
	const char *label; /* NULL: PostgreSQL chooses no such name */
	int number;
} Parts;

static Parts
parts_of(const char *name)
{
	static const char *const labels[] = {"_idx",  "_key",	"_pkey", "_fkey",
										 "_excl", "_check", "_seq",	 "_null"};
	const char *label = strrchr(name, '_');
	size_t length = label == NULL ? 0 : strcspn(label, "0123456789");

	for (size_t i = 0; label != NULL && i < lengthof(labels); i++)
		if (strlen(labels[i]) == length && strncmp(label, labels[i], length) == 0)
			return (Parts){(int) (label - name), labels[i], atoi(label + length)};
	return (Parts){0};
}

static bool
may_be_cut(const char *name)
{
	return strlen(name) >= (pg_is_ascii(name) ? NAMEDATALEN - 1 : LONG_NAME);
}

/* The two names have the same beginning. */
static bool
may_precede(const char *other, const char *name)
{
	Parts earlier = parts_of(other);
	Parts later = parts_of(name);

	return earlier.label == later.label && earlier.number < later.number &&
		   (may_be_cut(name) ? strlen(other) >= LONG_NAME - 2 : earlier.stem == later.stem);
}

/* A statement about the table can rename, move or drop its parts without a lock of their own. */
static void
keep_relation(Form_pg_class relation)
{
	Oid table = IndexGetRelation(relation->oid, true);

	if (OidIsValid(table))
		LockRelationOid(table, AccessShareLock);
	LockRelationOid(relation->oid, OidIsValid(table) ? ShareUpdateExclusiveLock : AccessShareLock);
}

static void
keep_constraint(Form_pg_constraint constraint)
{
	if (OidIsValid(constraint->conrelid))
		LockRelationOid(constraint->conrelid, AccessShareLock);
	else
		LockDatabaseObject(TypeRelationId, constraint->contypid, 0, AccessShareLock);
}

/* The rows of a catalog whose names can come before this one. The index begins with the name. */
static List *
candidates_in(Oid class, Oid index, const char *name)
{
	char *beginning = pnstrdup(name, may_be_cut(name) ? KEPT_LETTERS : parts_of(name).stem);
	AttrNumber column = get_object_attnum_name(class);
	Relation catalog = table_open(class, AccessShareLock);
	List *found = NIL;
	NameData first = {{0}};
	NameData last;
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;
	bool is_null;

	namestrcpy(&first, beginning);
	last = first;
	NameStr(last)[strlen(beginning)] = (char) UCHAR_MAX;
	ScanKeyInit(&keys[0], column, BTGreaterEqualStrategyNumber, F_NAMEGE, NameGetDatum(&first));
	ScanKeyInit(&keys[1], column, BTLessStrategyNumber, F_NAMELT, NameGetDatum(&last));
	scan = systable_beginscan(catalog, index, true, NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
		if (may_precede(
				NameStr(*DatumGetName(heap_getattr(row, column, RelationGetDescr(catalog), &is_null))), name))
			found = lappend(found, GETSTRUCT(heap_copytuple(row)));
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

/* Returns their number before the wait for the locks. */
static int
lock_predecessors(const char *name, Oid schema)
{
	List *relations = candidates_in(RelationRelationId, ClassNameNspIndexId, name);
	List *constraints = candidates_in(ConstraintRelationId, ConstraintNameNspIndexId, name);
	ListCell *cell;

	foreach(cell, relations)
		if (((Form_pg_class) lfirst(cell))->relnamespace == schema)
			keep_relation(lfirst(cell));
		else
			relations = foreach_delete_current(relations, cell);
	foreach(cell, constraints)
		if (((Form_pg_constraint) lfirst(cell))->connamespace == schema)
			keep_constraint(lfirst(cell));
		else
			constraints = foreach_delete_current(constraints, cell);
	return list_length(relations) + list_length(constraints);
}

void
kluster_keep_predecessors(const char *name, Oid schema)
{
	int before = parts_of(name).number <= 0 ? 0 : lock_predecessors(name, schema);

	if (before > 0 && lock_predecessors(name, schema) < before)
		kluster_fail_for_concurrent_ddl(
			psprintf("Another transaction has freed a name that comes before \"%s\".", name));
}
