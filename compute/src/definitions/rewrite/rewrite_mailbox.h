/*
 * rewrite_mailbox.h: passes orders from another session of this compute node to a statement, and its answers back.
 *
 * Both are lists of texts. The other session calls kluster.order_rewrite(), which waits for the answer.
 */
#ifndef KLUSTER_REWRITE_MAILBOX_H
#define KLUSTER_REWRITE_MAILBOX_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterMailbox KlusterMailbox;

/* The end of the statement closes it, also after an error. */
extern KlusterMailbox *kluster_open_mailbox(void);
extern void kluster_close_mailbox(KlusterMailbox *mailbox);

/* By this number others find it. It is not 0. */
extern uint32 kluster_mailbox_number(const KlusterMailbox *mailbox);

/* The number may be used again later, so senders must know this token too. */
extern void kluster_address_mailbox(KlusterMailbox *mailbox, uint64 token);

/* The order that has no answer yet. NIL if there is none; then it has waited for at most this time. */
extern List *kluster_next_order(KlusterMailbox *mailbox, long milliseconds);

extern void kluster_answer(KlusterMailbox *mailbox, const List *words);

#endif
