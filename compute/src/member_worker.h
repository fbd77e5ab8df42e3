/*
 * member_worker.h: the background process that keeps this compute node in step with the others.
 */
#ifndef KLUSTER_MEMBER_WORKER_H
#define KLUSTER_MEMBER_WORKER_H

/* Registers it; called once when the module is loaded. */
extern void kluster_member_worker_init(void);

#endif
