/*
 * lent_rights.h: lets a role pass the checks of privileges that another compute node has made already.
 *
 * The statement must still run as this role, which owns what it creates. PostgreSQL has no switch for its checks, so this process
 * takes the role for a superuser, by a change in its own cache. The catalogs stay as they are.
 *
 * Users' code never has these rights. It can act only by a function call, a query or a utility statement, and the first of them ends
 * the loan.
 */
#ifndef KLUSTER_LENT_RIGHTS_H
#define KLUSTER_LENT_RIGHTS_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Lends the rights to the current role for the time of `work`. */
extern void kluster_with_lent_rights(void (*work)(const void *argument), const void *argument);

extern bool kluster_is_compiled_function(Oid function);

/* Call them before each function, query and utility statement. They are cheap without a loan. */
extern void kluster_end_loan_for_function(Oid function);
extern void kluster_end_loan_for_query(void);
extern void kluster_end_loan_for_statement(Node *statement, bool is_of_function);

#endif
