/*
 * demands.h: what a statement demands of every compute node before it goes into the DDL log.
 *
 * A demand travels as the lock of a relation whose schema has no name. Versions before 1.9 find no such relation, and ignore it.
 */
#ifndef KLUSTER_DEMANDS_H
#define KLUSTER_DEMANDS_H

#include "postgres.h"

#include "cluster/locks/lock.h"

/* Providers of locales that PostgreSQL 15 lacks. The second one is only a demand. */
#define KLUSTER_BUILTIN_PROVIDER 'b'
#define KLUSTER_ICU_WITH_RULES 'r'

/* Has this server the locale? `provider`: as in pg_collation. */
extern void kluster_require_locale(char provider, const char *name);

/* The same for all compute nodes that answer. */
extern KlusterLock *kluster_locale_demand(char provider, const char *name);

/* No session may be in this database, and new ones wait until the end of the transaction. */
extern KlusterLock *kluster_template_demand(const char *database);

extern void kluster_fail_for_used_template(const char *database, const char *detail);

/* Raises an error if this server does not meet a demand that was taken. Has no effect for other locks. */
extern void kluster_check_demand(const KlusterLock *lock);

/* Raises the error for another node's answer about `name`, if it is the refusal of a demand. */
extern void kluster_raise_unmet_demand(int sqlstate, const char *name, uint32 comp_id);

#endif
