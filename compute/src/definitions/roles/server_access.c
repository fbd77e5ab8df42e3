/*
 * server_access.c: refuses statements that access the server's machine.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "nodes/parsenodes.h"

#include "definitions/roles/server_access.h"

static void
require_superuser(const char *what, const char *hint)
{
	if (superuser())
		return;
	ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE), errmsg("permission denied to %s", what),
					errdetail("On a compute node only superusers may do that."),
					hint == NULL ? 0 : errhint("%s", hint)));
}

void
kluster_check_server_access(Node *statement)
{
	if (IsA(statement, LoadStmt))
		require_superuser("load a library", NULL);
	if (IsA(statement, CopyStmt) && castNode(CopyStmt, statement)->filename != NULL)
		require_superuser(castNode(CopyStmt, statement)->is_program ? "COPY to or from a program"
																	: "COPY to or from a file of the server",
						  "COPY ... FROM STDIN, COPY ... TO STDOUT and psql's \\copy work for everybody.");
}
