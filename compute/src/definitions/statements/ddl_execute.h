/*
 * ddl_execute.h: the query of CREATE TABLE ... AS EXECUTE.
 */
#ifndef KLUSTER_DDL_EXECUTE_H
#define KLUSTER_DDL_EXECUTE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* The prepared SELECT, analysed, with the values of the arguments in place of its parameters. */
extern Query *kluster_executed_query(const ExecuteStmt *statement);

#endif
