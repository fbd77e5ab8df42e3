/*
 * obstacles.h: what keeps an existing table from being distributed or mirrored, or from getting another distribution.
 */
#ifndef KLUSTER_OBSTACLES_H
#define KLUSTER_OBSTACLES_H

#include "postgres.h"

#include "definitions/distribution/request.h"

/* Raises an error if the locked table has something that it could not keep. Its indexes are checked later (hash_key.h). */
extern void kluster_refuse_obstacles(Oid relid, const KlusterDistribution *distribution);

/* Raises an error if a part has a constraint or another object of its own, which rows of other parts have never met. */
extern void kluster_refuse_moves_into(Oid part);

/* For an entry of the log: raises the error that ends the sessions whose temporary tables inherit from the table (ddl_obstacle.h). */
extern void kluster_refuse_local_children(Oid relid);

#endif
