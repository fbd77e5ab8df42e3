/*
 * ddl_foreign_key_aside.c: foreign keys of a column that gets another type.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_constraint.h"
#include "commands/comment.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "definitions/keys/ddl_foreign_key.h"
#include "definitions/keys/ddl_foreign_key_aside.h"
#include "definitions/tables/ddl_retype.h"
#include "table/foreign_key.h"

typedef struct Aside
{
	Oid relid;
	Constraint *definition;
	char *comment; /* NULL: none */
} Aside;

static Aside *
set_aside(const KlusterForeignKey *key)
{
	Aside *aside = palloc(sizeof(Aside));
	ObjectAddress object;

	/* Checked before the lock, because a waiting lock request already blocks others. */
	if (!object_ownercheck(RelationRelationId, key->relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(key->relid));
	LockRelationOid(key->relid, AccessExclusiveLock);
	aside->relid = key->relid;
	aside->definition = kluster_constraint_definition(key->constraint);
	/* PostgreSQL marks a rebuilt key in this way. */
	aside->definition->old_pktable_oid = key->referenced;
	aside->comment = GetComment(key->constraint, ConstraintRelationId, 0);
	ObjectAddressSet(object, ConstraintRelationId, key->constraint);
	performDeletion(&object, DROP_RESTRICT, PERFORM_DELETION_INTERNAL);
	CommandCounterIncrement();
	return aside;
}

List *
kluster_set_foreign_keys_aside(Oid relid, const char *column)
{
	AttrNumber number = get_attnum(relid, column);
	List *aside = NIL;
	List *keys;

	/* Asked again each time, because a key takes the entries of its partitions with it. */
	while (number > 0 && (keys = kluster_foreign_keys_of(relid, number)) != NIL)
		aside =
			lappend(aside, set_aside(kluster_defined_foreign_key(kluster_foreign_key(linitial_oid(keys)))));
	return aside;
}

List *
kluster_set_references_aside(Oid relid, Oid index)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
	{
		KlusterForeignKey *key = kluster_foreign_key(lfirst_oid(cell));

		if (key->index == index && !OidIsValid(key->parent))
			keys = lappend(keys, key);
	}
	foreach(cell, keys)
		lfirst(cell) = set_aside(lfirst(cell));
	return keys;
}

List *
kluster_restore_foreign_keys(const List *aside)
{
	List *entries = NIL;
	const ListCell *cell;

	foreach(cell, aside)
	{
		const Aside *key = lfirst(cell);
		List *created = kluster_define_foreign_key(key->relid, key->definition, true);

		if (key->comment != NULL)
			CreateComments(linitial_oid(created), ConstraintRelationId, 0, key->comment);
		entries = list_concat(entries, created);
	}
	kluster_note_restored_keys(entries);
	return entries;
}
