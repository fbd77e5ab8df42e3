/*
 * elevation.c: temporarily runs code as the extension's owner.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "utils/guc.h"

#include "base/elevation.h"

KlusterElevation
kluster_elevate(void)
{
	KlusterElevation elevation;

	GetUserIdAndSecContext(&elevation.user, &elevation.context);
	elevation.settings = NewGUCNestLevel();
	SetUserIdAndSecContext(BOOTSTRAP_SUPERUSERID, elevation.context | SECURITY_LOCAL_USERID_CHANGE);
	(void) set_config_option("search_path", "pg_catalog, pg_temp", PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	return elevation;
}

KlusterElevation
kluster_act_as(Oid role)
{
	KlusterElevation elevation;

	GetUserIdAndSecContext(&elevation.user, &elevation.context);
	elevation.settings = NewGUCNestLevel();
	SetUserIdAndSecContext(role, elevation.context | SECURITY_RESTRICTED_OPERATION);
	return elevation;
}

void
kluster_end_elevation(const KlusterElevation *elevation)
{
	AtEOXact_GUC(false, elevation->settings);
	SetUserIdAndSecContext(elevation->user, elevation->context);
}
