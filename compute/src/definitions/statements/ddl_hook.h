/*
 * ddl_hook.h: intercepts utility statements and applies schema changes to the whole cluster.
 */
#ifndef KLUSTER_DDL_HOOK_H
#define KLUSTER_DDL_HOOK_H

/* Registers the hook; called once when the module is loaded. */
extern void kluster_ddl_hook_init(void);

#endif
