/*
 * manager_login.h: logins of the manager and the agents.
 */
#ifndef KLUSTER_MANAGER_LOGIN_H
#define KLUSTER_MANAGER_LOGIN_H

#include "postgres.h"

struct Port;

/* For a login that has succeeded. */
extern bool kluster_is_manager(const struct Port *port);

/* Lets this session into its database despite ALLOW_CONNECTIONS false, so that jobs see all tables. template0 stays closed. */
extern void kluster_enter_closed_database(const char *database);

#endif
