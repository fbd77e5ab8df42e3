/*
 * shared_memory.h: memory that the processes of a server share.
 */
#ifndef KLUSTER_SHARED_MEMORY_H
#define KLUSTER_SHARED_MEMORY_H

#include "postgres.h"

/*
 * Reserves `size` bytes and a lock `tranche` (NULL: none). Call it once for each area when the module is
 * loaded. `begin` is called in every process that attaches, under AddinShmemInitLock; it creates or finds the
 * area.
 */
extern void kluster_share(Size size, const char *tranche, void (*begin)(void));

/*
 * Reserves a slot of `size` bytes, all zero at first, for each process that can run transactions. `*slots` gets the address of
 * the array, which has MaxBackends slots in the order of PostgreSQL's array of processes.
 */
extern void kluster_share_slots(const char *name, Size size, void **slots);

/* The index of this process in such an array. */
extern int kluster_own_slot(void);

/* The process of a slot; 0: none. */
extern int kluster_pid_of_slot(int slot);

#endif
