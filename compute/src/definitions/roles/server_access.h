/*
 * server_access.h: only superusers can access programs, files and libraries of the server's machine.
 *
 * This also applies to members of roles like pg_execute_server_program, because a program that they start
 * would run as the engines' user.
 */
#ifndef KLUSTER_SERVER_ACCESS_H
#define KLUSTER_SERVER_ACCESS_H

#include "postgres.h"

#include "nodes/nodes.h"

extern void kluster_check_server_access(Node *statement);

#endif
