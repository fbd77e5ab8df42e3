/*
 * statement.h: executes statements. connection.h has the usual functions for this.
 */
#ifndef KLUSTER_STATEMENT_H
#define KLUSTER_STATEMENT_H

#include "remote/connection.h"

/*
 * Like kluster_execute(), but returns false if a foreign key refuses the statement. The transaction is then as
 * it was before. Call kluster_fail() to raise the error.
 */
extern bool kluster_execute_unless_linked(KlusterConnection *connection, const char *sql, uint64 *affected);

#endif
