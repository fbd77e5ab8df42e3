/*
 * crash.h: keeps advisory locks from being free too early after a crash of this compute node.
 *
 * A holder may have left prepared branches, which the manager commits later. The next holder must see their rows. Nobody knows which
 * locks the only node of a cluster had, so all wait.
 */
#ifndef KLUSTER_CRASH_H
#define KLUSTER_CRASH_H

#include "postgres.h"

/* Is it known that no such branch is left? */
extern bool kluster_is_crash_settled(void);

/* The same, but asks the shards if it is not known. */
extern bool kluster_check_crash_settled(void);

extern void kluster_await_crash_settled(void);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_crash_init(void);

#endif
