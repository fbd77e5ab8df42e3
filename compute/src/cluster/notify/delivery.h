/*
 * delivery.h: the messenger gives PostgreSQL the notifications of the cluster, and removes those that all compute nodes have.
 */
#ifndef KLUSTER_DELIVERY_H
#define KLUSTER_DELIVERY_H

#include "postgres.h"

typedef enum KlusterDelivery
{
	KLUSTER_NOTHING_NEW,
	KLUSTER_DELIVERED, /* there may be more */
	KLUSTER_PENDING	   /* the next transaction has not ended yet */
} KlusterDelivery;

/* Reads the next notifications, and delivers them up to the first pending one. */
extern KlusterDelivery kluster_deliver_notifications(void);

/*
 * Call it when the lease has its row, which keeps the notifications after `newest`. `is_new`: the listeners have had all
 * notifications so far, because this compute node has just started or was alone.
 */
extern void kluster_begin_delivery(uint64 newest, bool is_new);

extern void kluster_remove_old_notifications(void);

#endif
