/*
 * ddl_define.h: executes each kind of statement that concerns the whole cluster.
 */
#ifndef KLUSTER_DDL_DEFINE_H
#define KLUSTER_DDL_DEFINE_H

#include "postgres.h"

#include "definitions/log/ddl_work.h"
#include "definitions/statements/ddl_call.h"

/* Executes a statement that must be applied to the whole cluster. */
extern void kluster_define(const KlusterCall *call, KlusterLogEntry *entry);

extern void kluster_alter_enum(const KlusterCall *call, AlterEnumStmt *statement);

#endif
