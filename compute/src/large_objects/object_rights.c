/*
 * object_rights.c: the owner and the privileges of a large object (see object_rights.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/snapmgr.h"

#include "large_objects/object_rights.h"
#include "remote/transactions/isolation.h"

PG_FUNCTION_INFO_V1(kluster_large_object_owner);
PG_FUNCTION_INFO_V1(kluster_large_object_acl);

/* The bits of a letter. Those of PostgreSQL depend on its version. */
static const AclMode bits[] = {ACL_SELECT, ACL_UPDATE, ACL_GRANT_OPTION_FOR(ACL_SELECT),
							   ACL_GRANT_OPTION_FOR(ACL_UPDATE)};

char *
kluster_role_token(const char *name)
{
	char *digits = palloc0(2 * strlen(name) + 1);

	hex_encode(name, strlen(name), digits);
	return psprintf("<%s>", digits);
}

KlusterLock *
kluster_role_name_lock(const char *name, LOCKMODE mode)
{
	return kluster_name_lock(psprintf("large objects of role %s", name), mode);
}

/* The role may have another name after the wait, or be gone. */
static char *
kept_name(Oid role)
{
	char *name;

	do
	{
		name = GetUserNameFromId(role, false);
		kluster_acquire(kluster_role_name_lock(name, KLUSTER_USES_NAME), false);
		AcceptInvalidationMessages();
	} while (strcmp(name, GetUserNameFromId(role, false)) != 0);
	return name;
}

static char *
token_of(Oid role)
{
	return kluster_role_token(role == ACL_ID_PUBLIC ? "" : kept_name(role));
}

char *
kluster_rights_text(Oid owner, const Acl *acl)
{
	StringInfoData out;

	initStringInfo(&out);
	appendStringInfo(&out, "%s%s", token_of(owner), acl == NULL ? "" : "=");
	for (int i = 0; acl != NULL && i < ACL_NUM(acl); i++)
	{
		const AclItem *item = &ACL_DAT(acl)[i];
		char letter = 'A';

		for (int bit = 0; bit < lengthof(bits); bit++)
			letter += (item->ai_privs & bits[bit]) != 0 ? 1 << bit : 0;
		appendStringInfo(&out, "%s%s%c", token_of(item->ai_grantee), token_of(item->ai_grantor), letter);
	}
	return out.data;
}

static void
require_form(bool holds)
{
	if (!holds)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_TEXT_REPRESENTATION), errmsg("invalid rights of a large object")));
}

/* The rows of a snapshot have the names of its time, and those of this transaction have the present ones. */
static Oid
role_named(const char *name)
{
	Oid present = get_role_oid(name, true);
	Oid former;
	Relation catalog;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	if (!kluster_uses_snapshots() || !ActiveSnapshotSet())
		return present;
	catalog = table_open(AuthIdRelationId, AccessShareLock);
	ScanKeyInit(&key, Anum_pg_authid_rolname, BTEqualStrategyNumber, F_NAMEEQ, CStringGetDatum(name));
	scan = systable_beginscan(catalog, AuthIdRolnameIndexId, true, GetActiveSnapshot(), 1, &key);
	row = systable_getnext(scan);
	former = HeapTupleIsValid(row) ? ((Form_pg_authid) GETSTRUCT(row))->oid : present;
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	if (OidIsValid(present) && present != former)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("could not serialize access, because another role has got the name \"%s\"", name),
				 errhint("Run the transaction again.")));
	return former;
}

/* Returns false if the role does not exist. */
static bool
read_role(const char **text, Oid *role)
{
	const char *end = strchr(*text, '>');
	char *name;

	require_form(**text == '<' && end != NULL);
	name = palloc0(end - *text);
	hex_decode(*text + 1, end - *text - 1, name);
	*text = end + 1;
	*role = *name == '\0' ? ACL_ID_PUBLIC : role_named(name);
	return *name == '\0' || OidIsValid(*role);
}

Oid
kluster_rights_owner(const char *rights)
{
	Oid owner;

	return read_role(&rights, &owner) ? owner : BOOTSTRAP_SUPERUSERID;
}

Acl *
kluster_rights_acl(const char *rights)
{
	const char *text = strchr(rights, '=');
	Datum *items;
	int count = 0;

	if (text++ == NULL)
		return NULL;
	items = palloc(sizeof(Datum) * strlen(text));
	for (; *text != '\0'; text++)
	{
		AclItem *item = palloc0(sizeof(AclItem));

		if (read_role(&text, &item->ai_grantee))
			items[count++] = PointerGetDatum(item);
		if (!read_role(&text, &item->ai_grantor))
			item->ai_grantor = kluster_rights_owner(rights);
		require_form(*text >= 'A');
		for (int bit = 0; bit < lengthof(bits); bit++)
			item->ai_privs |= ((*text - 'A') & (1 << bit)) != 0 ? bits[bit] : 0;
	}
	return count == 0 ? make_empty_acl()
					  : construct_array(items, count, ACLITEMOID, sizeof(AclItem), false, TYPALIGN_INT);
}

bool
kluster_rights_allow(const char *rights, Oid role, AclMode privileges)
{
	Oid owner = kluster_rights_owner(rights);
	Acl *acl = kluster_rights_acl(rights);

	return superuser_arg(role) || aclmask(acl == NULL ? acldefault(OBJECT_LARGEOBJECT, owner) : acl, role,
										  owner, privileges, ACLMASK_ANY) != 0;
}

Datum
kluster_large_object_owner(PG_FUNCTION_ARGS)
{
	PG_RETURN_OID(kluster_rights_owner(text_to_cstring(PG_GETARG_TEXT_PP(0))));
}

Datum
kluster_large_object_acl(PG_FUNCTION_ARGS)
{
	Acl *acl = kluster_rights_acl(text_to_cstring(PG_GETARG_TEXT_PP(0)));

	fcinfo->isnull = acl == NULL;
	PG_RETURN_ACL_P(acl);
}
