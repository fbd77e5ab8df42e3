/*
 * key_values.h: the one partition of a table in which rows can satisfy some conditions.
 */
#ifndef KLUSTER_KEY_VALUES_H
#define KLUSTER_KEY_VALUES_H

#include "postgres.h"

#include "nodes/params.h"
#include "nodes/pg_list.h"
#include "utils/relcache.h"

typedef struct KlusterParameters
{
	ParamListInfo list; /* NULL: there are none */
	bool
		are_final; /* the plan runs only with these values, also with those that are not marked as constant */
} KlusterParameters;

typedef enum KlusterConfinement
{
	KLUSTER_NOT_CONFINED,
	KLUSTER_CONFINED,
	KLUSTER_NEEDS_VALUES /* parameters decide, whose values are not known */
} KlusterConfinement;

/*
 * Looks at one level of partitions. `named`, `number`: the table that the statement names, which may be above `table`, and its place
 * in the range table. `conditions`: all of them hold for the rows that count. Only equality is understood: =, IN and ANY, in AND and
 * OR, also by way of other columns.
 */
extern KlusterConfinement kluster_only_partition(Relation table, Oid named, Index number, List *conditions,
												 const KlusterParameters *parameters, Oid *partition);

#endif
