/*
 * ddl_grantor.c: the order in which roles become grantors (see ddl_grantor.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_auth_members.h"
#include "catalog/pg_database.h"
#include "catalog/pg_foreign_data_wrapper.h"
#include "catalog/pg_foreign_server.h"
#include "catalog/pg_language.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/statements/ddl_grantor.h"

#define RANKED "ranked grantors"

static const struct
{
	ObjectType type;
	Oid catalog;
} granted[] = {{OBJECT_TABLE, RelationRelationId},
			   {OBJECT_TABLE, AttributeRelationId},
			   {OBJECT_SEQUENCE, RelationRelationId},
			   {OBJECT_FUNCTION, ProcedureRelationId},
			   {OBJECT_PROCEDURE, ProcedureRelationId},
			   {OBJECT_ROUTINE, ProcedureRelationId},
			   {OBJECT_TYPE, TypeRelationId},
			   {OBJECT_DOMAIN, TypeRelationId},
			   {OBJECT_SCHEMA, NamespaceRelationId},
			   {OBJECT_DATABASE, DatabaseRelationId},
			   {OBJECT_LANGUAGE, LanguageRelationId},
			   {OBJECT_FDW, ForeignDataWrapperRelationId},
			   {OBJECT_FOREIGN_SERVER, ForeignServerRelationId}};

/* There is a choice only if the object belongs to another role, and a role of the user has a grant option. */
static List *
with_rivals(List *rivals, const Acl *list, Oid owner)
{
	for (int i = 0; owner != GetUserId() && i < ACL_NUM(list); i++)
	{
		AclItem item = ACL_DAT(list)[i];

		if (ACLITEM_GET_GOPTIONS(item) != ACL_NO_RIGHTS && has_privs_of_role(GetUserId(), item.ai_grantee))
			rivals = list_append_unique_oid(list_append_unique_oid(rivals, owner), item.ai_grantee);
	}
	return rivals;
}

/* `object`: InvalidOid for all. */
static List *
with_rivals_in(List *rivals, Oid class, Oid object)
{
	bool of_columns = class == AttributeRelationId;
	AttrNumber privileges = of_columns ? Anum_pg_attribute_attacl : get_object_attnum_acl(class);
	Relation catalog = table_open(class, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&key, of_columns ? Anum_pg_attribute_attrelid : get_object_attnum_oid(class),
				BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(object));
	scan = systable_beginscan(catalog, of_columns ? AttributeRelidNumIndexId : get_object_oid_index(class),
							  OidIsValid(object), NULL, OidIsValid(object) ? 1 : 0, &key);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		bool is_null;
		Datum list = heap_getattr(row, privileges, RelationGetDescr(catalog), &is_null);
		Oid owner;

		if (is_null)
			continue;
		if (of_columns)
			owner = GetSysCacheOid1(RELOID, Anum_pg_class_relowner,
									ObjectIdGetDatum(((Form_pg_attribute) GETSTRUCT(row))->attrelid));
		else
			owner = DatumGetObjectId(
				heap_getattr(row, get_object_attnum_owner(class), RelationGetDescr(catalog), &is_null));
		rivals = with_rivals(rivals, DatumGetAclP(list), owner);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return rivals;
}

/* The roles among which PostgreSQL may choose. More do no harm, so only the names of relations are looked up. */
static List *
rivals_of(Node *statement)
{
	const GrantStmt *grant = IsA(statement, GrantStmt) ? castNode(GrantStmt, statement) : NULL;
	List *rivals = NIL;
	ListCell *cell;

	for (size_t i = 0; i < lengthof(granted); i++)
	{
		if (grant != NULL && grant->objtype != granted[i].type)
			continue;
		if (grant != NULL && grant->objects != NIL && IsA(linitial(grant->objects), RangeVar))
			foreach(cell, grant->objects)
				rivals = with_rivals_in(rivals, granted[i].catalog, kluster_named_relation(lfirst(cell)));
		else
			rivals = with_rivals_in(rivals, granted[i].catalog, InvalidOid);
	}
	return rivals;
}

static Oid
role_in(const CatCTup *membership)
{
	return ((Form_pg_auth_members) GETSTRUCT(&membership->tuple))->roleid;
}

/* The user, and all roles of which it is a member. */
static List *
roles_of_user(void)
{
	List *roles = list_make1_oid(GetUserId());

	for (int next = 0; next < list_length(roles); next++)
	{
		CatCList *memberships =
			SearchSysCacheList1(AUTHMEMMEMROLE, ObjectIdGetDatum(list_nth_oid(roles, next)));

		for (int i = 0; i < memberships->n_members; i++)
			roles = list_append_unique_oid(roles, role_in(memberships->members[i]));
		ReleaseSysCacheList(memberships);
	}
	return roles;
}

static char *
rank_label(Oid role)
{
	const char *name = GetUserNameFromId(role, true);

	return psprintf("rank of %s: ", quote_identifier(name == NULL ? "" : name));
}

/* Also of the roles that lead to the rivals. */
static void
decide_ranks(const List *rivals)
{
	ListCell *role;
	const ListCell *rival;

	if (rivals == NIL || !kluster_follows_new_rule(RANKED, true))
		return;
	foreach(role, roles_of_user())
		foreach(rival, rivals)
			if (is_member_of_role_nosuper(lfirst_oid(role), lfirst_oid(rival)))
			{
				kluster_decide(psprintf("%s%u", rank_label(lfirst_oid(role)), lfirst_oid(role)));
				break;
			}
}

static Oid
rank_of(CatCTup *const *membership)
{
	const char *rank = kluster_decision_after(rank_label(role_in(*membership)));

	return rank == NULL ? OID_MAX : atooid(rank);
}

static int
compare_ranks(const void *one, const void *other)
{
	return oid_cmp(&(Oid){rank_of(one)}, &(Oid){rank_of(other)});
}

/* PostgreSQL also remembers the result of its last search. */
static void
forget_order(void)
{
	SysCacheInvalidate(AUTHMEMMEMROLE, 0);
	CallSyscacheCallbacks(AUTHMEMROLEMEM, 0);
}

static void
pass_on_ranked(const KlusterCall *call)
{
	List *sorted = NIL;
	ListCell *cell;

	forget_order();
	foreach(cell, roles_of_user())
	{
		CatCList *memberships = SearchSysCacheList1(AUTHMEMMEMROLE, ObjectIdGetDatum(lfirst_oid(cell)));
		Size bytes = sizeof(CatCTup *) * memberships->n_members;
		/* In a copy, because a comparison can fail. */
		CatCTup **copy = memcpy(palloc(bytes), memberships->members, bytes);

		qsort(copy, memberships->n_members, sizeof(CatCTup *), compare_ranks);
		memcpy(memberships->members, copy, bytes);
		sorted = lappend(sorted, memberships);
	}
	kluster_pass_on(call);
	foreach(cell, sorted)
	{
		/* PostgreSQL may have read them again. The applier repeats the entry. */
		if (((CatCList *) lfirst(cell))->dead)
			ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
							errmsg("memberships have changed while grantors were chosen")));
		ReleaseSysCacheList(lfirst(cell));
	}
	forget_order();
}

void
kluster_pass_on_with_grantors(const KlusterCall *call)
{
	if (!kluster_replaying() && !superuser())
		decide_ranks(rivals_of(call->planned->utilityStmt));
	if (kluster_replaying() && kluster_is_decided(RANKED))
		pass_on_ranked(call);
	else
		kluster_pass_on(call);
}
