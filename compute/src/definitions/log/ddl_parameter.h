/*
 * ddl_parameter.h: keeps parameters out of the DDL log that a compute node of the cluster does not have yet.
 */
#ifndef KLUSTER_DDL_PARAMETER_H
#define KLUSTER_DDL_PARAMETER_H

#include "nodes/nodes.h"

/* Raises an error if the statement gives such a parameter to a role, a database or a function. That node could not apply it. */
extern void kluster_check_new_parameters(Node *statement);

#endif
