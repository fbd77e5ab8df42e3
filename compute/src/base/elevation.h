/*
 * elevation.h: access to the extension's own tables and sequences for users without permission.
 *
 * Meanwhile names and operators are searched only in pg_catalog. Otherwise an operator `=` from a user's
 * schema could be executed as the superuser.
 */
#ifndef KLUSTER_ELEVATION_H
#define KLUSTER_ELEVATION_H

#include "postgres.h"

/* State to restore afterwards. After an error the end of the (sub)transaction restores it. */
typedef struct KlusterElevation
{
	Oid user;
	int context;
	int settings;
} KlusterElevation;

extern KlusterElevation kluster_elevate(void);

/*
 * Continues as another role, which may have fewer privileges, to call functions that this role has chosen. They cannot
 * become the user of the session again.
 */
extern KlusterElevation kluster_act_as(Oid role);

extern void kluster_end_elevation(const KlusterElevation *elevation);

#endif
