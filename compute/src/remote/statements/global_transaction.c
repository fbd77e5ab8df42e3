/*
 * global_transaction.c: unique names for transactions.
 *
 * A name contains the current second, and a counter that all backends share and that starts with a random
 * value. So names are practically never repeated, even after a restart within the same second. If one is
 * repeated, XA START fails or the unique key of the commit log refuses it.
 */
#include "postgres.h"

#include <time.h>

#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/shmem.h"

#include "base/compat.h"
#include "base/shared_memory.h"
#include "remote/statements/global_transaction.h"
#include "topology/topology.h"

static pg_atomic_uint32 *counter = NULL;

static void
begin(void)
{
	bool found;
	uint32 start;

	counter = ShmemInitStruct("kluster transactions", sizeof(*counter), &found);
	if (!found)
	{
		if (!pg_strong_random(&start, sizeof(start)))
			start = (uint32) time(NULL);
		pg_atomic_init_u32(counter, start);
	}
}

void
kluster_global_transaction_init(void)
{
	kluster_share(sizeof(*counter), NULL, begin);
}

void
kluster_name_transaction(KlusterGlobalTransaction *transaction)
{
	transaction->comp_id = kluster_topology()->comp_id;
	transaction->seconds = (uint32) time(NULL);
	transaction->local = pg_atomic_fetch_add_u32(counter, 1);
	snprintf(transaction->name, sizeof(transaction->name), "%u-%u-%u", transaction->comp_id,
			 transaction->seconds, transaction->local);
}

uint64
kluster_transaction_number(const KlusterGlobalTransaction *transaction)
{
	return ((uint64) transaction->seconds << 32) | transaction->local;
}

bool
kluster_parse_transaction(const char *name, KlusterGlobalTransaction *transaction)
{
	strlcpy(transaction->name, name, sizeof(transaction->name));
	return sscanf(name, "%u-%u-%u", &transaction->comp_id, &transaction->seconds, &transaction->local) == 3;
}

/* 0 for names that no compute node has made. */
static uint64
number_in(const char *name)
{
	KlusterGlobalTransaction transaction;

	return kluster_parse_transaction(name, &transaction) ? kluster_transaction_number(&transaction) : 0;
}

bool
kluster_is_younger(const char *name, const char *other)
{
	uint64 number = number_in(name);
	uint64 other_number = number_in(other);

	return number != other_number ? number > other_number : strcmp(name, other) > 0;
}
