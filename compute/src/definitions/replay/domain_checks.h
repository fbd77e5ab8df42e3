/*
 * domain_checks.h: lets the constants of an entry pass the checks of their domains, as they have on the first compute node.
 *
 * A check may depend on the session or on rows. PostgreSQL has no switch for it, so the catalogs say TRUE for the time of the entry.
 */
#ifndef KLUSTER_DOMAIN_CHECKS_H
#define KLUSTER_DOMAIN_CHECKS_H

#include "nodes/pg_list.h"

/* Only this transaction sees it. It must give the result to the next function, or roll back. */
extern List *kluster_suspend_domain_checks(void);

/* Raises an error if a check is gone, because PostgreSQL may have defined it anew from the catalogs. */
extern void kluster_resume_domain_checks(const List *suspended);

#endif
