/*
 * ddl_domain.c: ALTER DOMAIN and the rows of sharded tables.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_type.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "definitions/alter/ddl_domain.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/tables/ddl_rows.h"
#include "table/table_shape.h"

static bool
is_not_null(Oid type)
{
	HeapTuple tuple = SearchSysCache1(TYPEOID, ObjectIdGetDatum(type));
	bool not_null = HeapTupleIsValid(tuple) && ((Form_pg_type) GETSTRUCT(tuple))->typnotnull;

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return not_null;
}

KlusterDomain
kluster_domain(const AlterDomainStmt *statement)
{
	KlusterDomain domain = {.type =
								LookupTypeNameOid(NULL, makeTypeNameFromNameList(statement->typeName), true)};

	if (!OidIsValid(domain.type))
		return domain;
	domain.not_null = is_not_null(domain.type);
	domain.checks = kluster_valid_checks(InvalidOid, domain.type);
	/* Unlike that of a table, VALIDATE CONSTRAINT reads the rows for a valid check too. */
	if (statement->subtype == 'V')
		domain.checks =
			list_delete_oid(domain.checks, get_domain_constraint_oid(domain.type, statement->name, true));
	return domain;
}

List *
kluster_users_of_type(Oid type, bool within)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple tuple;
	List *users = NIL;

	ScanKeyInit(&keys[0], Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(TypeRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_refobjid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(type));
	scan = systable_beginscan(catalog, DependReferenceIndexId, true, NULL, 2, keys);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_depend form = (Form_pg_depend) GETSTRUCT(tuple);
		KlusterTypeUser *user;

		if (form->classid == TypeRelationId)
			users =
				list_concat(users, kluster_users_of_type(form->objid, within || get_typtype(form->objid) !=
																					TYPTYPE_DOMAIN));
		if (form->classid != RelationRelationId || form->objsubid <= 0)
			continue;
		if (!kluster_is_sharded(form->objid))
		{
			/* A column of a composite type or view, whose rows can be values of a column. */
			if (OidIsValid(get_rel_type_id(form->objid)))
				users = list_concat(users, kluster_users_of_type(get_rel_type_id(form->objid), true));
			continue;
		}
		user = palloc(sizeof(KlusterTypeUser));
		user->relid = form->objid;
		user->column = (AttrNumber) form->objsubid;
		user->within = within;
		users = lappend(users, user);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return users;
}

static void
refuse_rows(const KlusterTypeUser *user, int code, const char *words)
{
	Relation relation = relation_open(user->relid, NoLock);

	ereport(ERROR,
			(errcode(code),
			 errmsg("column \"%s\" of table \"%s\" contains %s",
					get_attname(user->relid, user->column, false), RelationGetRelationName(relation), words),
			 errtablecol(relation, user->column)));
}

static Expr *
column_of(const KlusterTypeUser *user)
{
	Var *column = makeVar(1, user->column, InvalidOid, -1, InvalidOid, 0);

	get_atttypetypmodcoll(user->relid, user->column, &column->vartype, &column->vartypmod,
						  &column->varcollid);
	return (Expr *) column;
}

static Expr *
has_value(const KlusterTypeUser *user)
{
	NullTest *test = makeNode(NullTest);

	test->arg = column_of(user);
	test->nulltesttype = IS_NOT_NULL;
	return (Expr *) test;
}

/* Replaces VALUE by the column. */
static Node *
with_column(Node *node, void *user)
{
	if (node == NULL || !IsA(node, CoerceToDomainValue))
		return expression_tree_mutator(node, with_column, user);
	return (Node *) makeRelabelType(column_of(user), exprType(node), exprTypmod(node), exprCollation(node),
									COERCE_EXPLICIT_CAST);
}

static void
check_user(KlusterTypeUser *user, const KlusterDomain *before, const KlusterDomain *after)
{
	ListCell *cell;

	if (user->within)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot alter type \"%s\" because column \"%s.%s\" uses it",
							   format_type_be(before->type), get_rel_name(user->relid),
							   get_attname(user->relid, user->column, false))));
	if (after->not_null && !before->not_null && kluster_violates(user->relid, has_value(user)))
		refuse_rows(user, ERRCODE_NOT_NULL_VIOLATION, "null values");
	foreach(cell, after->checks)
		if (!list_member_oid(before->checks, lfirst_oid(cell)) &&
			kluster_violates(user->relid,
							 (Expr *) with_column((Node *) kluster_check_condition(lfirst_oid(cell)), user)))
			refuse_rows(user, ERRCODE_CHECK_VIOLATION, "values that violate the new constraint");
}

void
kluster_check_domain(const KlusterDomain *before)
{
	KlusterDomain after = {.type = before->type};
	ListCell *cell;

	CommandCounterIncrement();
	after.not_null = is_not_null(before->type);
	after.checks = kluster_valid_checks(InvalidOid, before->type);
	if ((before->not_null || !after.not_null) && list_difference_oid(after.checks, before->checks) == NIL)
		return;
	foreach(cell, kluster_users_of_type(before->type, false))
	{
		KlusterTypeUser *user = lfirst(cell);

		/* Waits for transactions that write with the old constraints of the domain. */
		LockRelationOid(user->relid, ShareLock);
		if (!kluster_replaying())
			check_user(user, before, &after);
	}
}
