/*
 * ddl_kept.h: definitions that PostgreSQL refuses for foreign tables although they concern no rows.
 *
 * They are only kept in the catalogs, where tools and dumps find them.
 */
#ifndef KLUSTER_DDL_KEPT_H
#define KLUSTER_DDL_KEPT_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "utils/relcache.h"

/* Executes a part of ALTER TABLE for a sharded table; false if it is not one of these definitions. */
extern bool kluster_keep_definition(Oid relid, const AlterTableCmd *command);

/* New tables have the replica identity DEFAULT, and PostgreSQL shows another one as something special. */
extern void kluster_keep_default_identity(Oid relid);

/* Checks the storage parameters of an index, and returns them in the format of pg_class.reloptions. */
extern Datum kluster_index_parameters(Oid method, Datum former, List *parameters, bool reset);

/* ALTER INDEX ... SET and RESET. */
extern void kluster_keep_index_parameters(Oid index, List *parameters, bool reset);

/* Checks and stores the parameters of the operator class for a column of a new index. */
extern void kluster_keep_class_parameters(Oid index, AttrNumber number, List *parameters);

/* For an index that takes the place of the replica identity. */
extern void kluster_keep_identity_index(Oid index);

/* Call it when a locked table has got another owner. PostgreSQL expects no indexes on foreign tables. */
extern void kluster_keep_owner_of_indexes(Oid relid);

#endif
