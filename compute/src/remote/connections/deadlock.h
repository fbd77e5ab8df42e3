/*
 * deadlock.h: ends deadlocks over several servers.
 */
#ifndef KLUSTER_DEADLOCK_H
#define KLUSTER_DEADLOCK_H

#include "remote/connections/state.h"

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_deadlock_init(void);

/*
 * Call it at least every KLUSTER_LOOK_MILLISECONDS while a statement waits for this connection. Raises deadlock_detected if
 * this transaction must end so that others can continue. Returns false if it is enough to give way (giving_way.h); the
 * connection must be closed then.
 */
extern bool kluster_check_deadlock(KlusterConnection *connection);

/* The same while another connection waits in place of this one, where InnoDB sees no cycle. */
extern void kluster_check_wait_aside(const KlusterConnection *connection, TimestampTz since);

extern void kluster_raise_deadlock(const KlusterConnection *connection);

extern bool kluster_has_several_branches(void);

/* Tells the worker whether this session is replacing its row locks by table locks. It is then the last to become a victim. */
extern void kluster_show_precedence(bool has_precedence);
extern bool kluster_has_precedence_in_slot(int slot);

/* For other waits of this session: must it end the one that has begun at this time? */
extern bool kluster_is_deadlock_victim(TimestampTz since);

/* Starts the worker, or keeps it searching for a moment. */
extern void kluster_ask_for_deadlock_search(void);

/* Tells the worker the name that this session's transaction has on the shards; "": it has none. */
extern void kluster_show_transaction(const char *name);

/* That name for a slot (shared_memory.h); NULL: none. */
extern const char *kluster_transaction_in_slot(int slot);

/* The name of a session of this compute node whose transaction has none. */
extern char *kluster_session_name(int pid);

/* For the worker: replaces the list of transactions (String nodes) that must end. `yielding`: those that wait for one with
 * precedence. `searched_at`: when its search began. */
extern void kluster_list_victims(List *victims, List *yielding, TimestampTz searched_at);

/* For the worker: has somebody asked for a search within this time? */
extern bool kluster_has_somebody_waited(int milliseconds);

/* ... a backend with several branches? */
extern bool kluster_has_waited_on_shards(int milliseconds);

/* Records whether there is a worker. Returns whether there was one before. */
extern bool kluster_set_deadlock_worker(bool has_worker);

/* For the victim of a deadlock: raises a serialization failure if it has locked rows that it has only read, as PostgreSQL never does. */
extern void kluster_blame_read_locks(const KlusterConnection *connection);

#endif
