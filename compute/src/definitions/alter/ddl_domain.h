/*
 * ddl_domain.h: ALTER DOMAIN. PostgreSQL itself does not check the columns of foreign tables.
 */
#ifndef KLUSTER_DDL_DOMAIN_H
#define KLUSTER_DDL_DOMAIN_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* The constraints of a domain before a change, which all existing values satisfy. */
typedef struct KlusterDomain
{
	Oid type; /* InvalidOid: there is none of that name */
	bool not_null;
	List *checks;
} KlusterDomain;

/* A column of a sharded table that uses a type. */
typedef struct KlusterTypeUser
{
	Oid relid;
	AttrNumber column;
	bool within; /* values of the type are part of its values: an array, a composite type */
} KlusterTypeUser;

/* The columns of sharded tables with this type, or with a type that contains it. */
extern List *kluster_users_of_type(Oid type, bool within);

extern KlusterDomain kluster_domain(const AlterDomainStmt *statement);

/* Checks the rows against the constraints that the statement has added. */
extern void kluster_check_domain(const KlusterDomain *before);

#endif
