/*
 * object_statements.h: utility statements that concern large objects.
 *
 * PostgreSQL executes GRANT, REVOKE, COMMENT, ALTER LARGE OBJECT, REASSIGN OWNED and DROP OWNED on stand-ins in its catalogs. What
 * it has done to them is then done on the shards. So its rules and messages hold in every version.
 */
#ifndef KLUSTER_OBJECT_STATEMENTS_H
#define KLUSTER_OBJECT_STATEMENTS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

typedef struct KlusterObjectWork
{
	List *stand_ins;
	List *roles;	/* names that are dropped or changed */
	char *new_name; /* NULL: they are dropped */
} KlusterObjectWork;

/* Call them before and after each utility statement. */
extern KlusterObjectWork kluster_begin_object_statement(Node *statement, const char *source);
extern void kluster_end_object_statement(const KlusterObjectWork *work);

#endif
