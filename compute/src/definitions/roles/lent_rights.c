/*
 * lent_rights.c: privileges that are not checked a second time (see lent_rights.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc_tables.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "base/execute_privilege.h"
#include "definitions/roles/lent_rights.h"

/* In the cache; NULL: nothing is lent. */
static Form_pg_authid borrower = NULL;
static bool is_superuser = false;

/* A restricted operation refuses even to check a value of these parameters, as ALTER ROLE ... SET does. */
static void
allow_role_parameters(bool allows)
{
	static const char *const names[] = {"role", "session_authorization"};

	for (size_t i = 0; i < lengthof(names); i++)
	{
		int *flags = &kluster_string_parameter(names[i])->gen.flags;

		*flags = allows ? *flags & ~GUC_NOT_WHILE_SEC_REST : *flags | GUC_NOT_WHILE_SEC_REST;
	}
}

static void
set_lent(bool is_lent)
{
	borrower->rolsuper = is_lent || is_superuser;
	allow_role_parameters(is_lent);
	/* PostgreSQL remembers its last answer, but in single-user mode not that for the first superuser. */
	(void) superuser_arg(IsUnderPostmaster ? BOOTSTRAP_SUPERUSERID : ROLE_PG_MONITOR);
}

static void
end_loan(void)
{
	if (borrower != NULL)
		set_lent(false);
	borrower = NULL;
}

void
kluster_with_lent_rights(void (*work)(const void *argument), const void *argument)
{
	HeapTuple row = SearchSysCache1(AUTHOID, ObjectIdGetDatum(GetUserId()));

	KLUSTER_ASSERT(MyBackendType == B_BG_WORKER || !IsUnderPostmaster);
	if (!HeapTupleIsValid(row))
		elog(ERROR, "cache lookup failed for role %u", GetUserId());
	end_loan();
	borrower = (Form_pg_authid) GETSTRUCT(row);
	is_superuser = borrower->rolsuper;
	PG_TRY();
	{
		set_lent(true);
		work(argument);
	}
	PG_FINALLY();
	{
		end_loan();
	}
	PG_END_TRY();
	ReleaseSysCache(row);
}

bool
kluster_is_compiled_function(Oid function)
{
	Oid language = GetSysCacheOid1(PROCOID, Anum_pg_proc_prolang, ObjectIdGetDatum(function));

	return language == INTERNALlanguageId || language == ClanguageId;
}

/* The extension reads and writes its own tables as this role (base/elevation.h). */
static bool
is_own_work(void)
{
	return GetUserId() == BOOTSTRAP_SUPERUSERID;
}

/* Casts and operators of constants are computed in many definitions. They use no rights. */
void
kluster_end_loan_for_function(Oid function)
{
	if (borrower == NULL || (kluster_is_compiled_function(function) &&
							 (is_own_work() || func_volatile(function) == PROVOLATILE_IMMUTABLE)))
		return;
	end_loan();
	/* PostgreSQL has checked it just before. */
	kluster_require_execute(function);
}

void
kluster_end_loan_for_query(void)
{
	if (borrower != NULL && !is_own_work())
		end_loan();
}

static bool
resets_all(const Node *clause)
{
	return clause != NULL && IsA(clause, VariableSetStmt) &&
		   ((const VariableSetStmt *) clause)->kind == VAR_RESET_ALL;
}

/* These do something else for a superuser, or would store the cached row of the role. */
static bool
depends_on_rights(Node *statement)
{
	ListCell *cell;

	switch (nodeTag(statement))
	{
		case T_GrantStmt:
		case T_DropOwnedStmt:
		case T_CreateRoleStmt:
		case T_AlterRoleStmt:
		case T_CreateExtensionStmt:
		case T_AlterExtensionStmt:
			return true;
		case T_RenameStmt:
			return castNode(RenameStmt, statement)->renameType == OBJECT_ROLE;
		case T_AlterRoleSetStmt:
			return resets_all((Node *) castNode(AlterRoleSetStmt, statement)->setstmt);
		case T_AlterDatabaseSetStmt:
			return resets_all((Node *) castNode(AlterDatabaseSetStmt, statement)->setstmt);
		case T_AlterFunctionStmt:
			foreach(cell, castNode(AlterFunctionStmt, statement)->actions)
				if (resets_all(lfirst_node(DefElem, cell)->arg))
					return true;
			return false;
		default:
			return false;
	}
}

void
kluster_end_loan_for_statement(Node *statement, bool is_of_function)
{
	if (borrower != NULL && (is_of_function || depends_on_rights(statement)))
		end_loan();
}
