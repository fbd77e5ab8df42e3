/*
 * demands.c: locales and templates on every compute node (see demands.h).
 */
#include "postgres.h"

#include "catalog/pg_collation.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "storage/procarray.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "cluster/locks/demands.h"

#define INSTALL_HINT \
	"Install it on the machines of all compute nodes and restart these, or use LOCALE_PROVIDER icu."

void
kluster_require_locale(char provider, const char *name)
{
	/* The empty name means the environment of each server. */
	if (provider == COLLPROVIDER_LIBC &&
		(*name == '\0' || !check_locale(LC_COLLATE, name, NULL) || !check_locale(LC_CTYPE, name, NULL)))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE), errmsg("invalid locale name: \"%s\"", name),
						errhint(INSTALL_HINT)));
	if ((provider == KLUSTER_BUILTIN_PROVIDER &&
		 get_attnum(DatabaseRelationId, "datlocale") == InvalidAttrNumber) ||
		(provider == KLUSTER_ICU_WITH_RULES &&
		 get_attnum(DatabaseRelationId, "daticurules") == InvalidAttrNumber))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("locale \"%s\" needs a later version of PostgreSQL", name)));
	/* This opens the locale. */
	(void) get_collation_actual_version(provider == KLUSTER_ICU_WITH_RULES ? COLLPROVIDER_ICU : provider,
										name);
}

static KlusterLock *
demand(uint32 kind, const char *name)
{
	KlusterLock *lock = palloc(sizeof(KlusterLock));

	*lock = (KlusterLock){.mode = ShareLock, .schema = pstrdup(""), .name = pstrdup(name), .key = kind};
	return lock;
}

KlusterLock *
kluster_locale_demand(char provider, const char *name)
{
	return demand((uint32) provider, name);
}

KlusterLock *
kluster_template_demand(const char *database)
{
	return demand(DatabaseRelationId, database);
}

void
kluster_fail_for_used_template(const char *database, const char *detail)
{
	ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
					errmsg("source database \"%s\" is being accessed by other users", database),
					errdetail("%s", detail)));
}

void
kluster_check_demand(const KlusterLock *lock)
{
	int sessions;
	int prepared;

	if (lock->schema == NULL || *lock->schema != '\0')
		return;
	if (!kluster_locks_database(lock))
		kluster_require_locale((char) lock->key, lock->name);
	else if (CountOtherDBBackends(get_database_oid(lock->name, false), &sessions, &prepared))
		kluster_fail_for_used_template(
			lock->name,
			psprintf("This compute node has %d other session(s) and %d prepared transaction(s) in it.",
					 sessions, prepared));
}

void
kluster_raise_unmet_demand(int sqlstate, const char *name, uint32 comp_id)
{
	if (name != NULL && sqlstate == ERRCODE_OBJECT_IN_USE)
		kluster_fail_for_used_template(name, psprintf("Compute node %u has a session in it.", comp_id));
	if (name != NULL && sqlstate == ERRCODE_WRONG_OBJECT_TYPE)
		ereport(ERROR,
				(errcode(sqlstate), errmsg("compute node %u does not have the locale \"%s\"", comp_id, name),
				 errhint(INSTALL_HINT)));
}
