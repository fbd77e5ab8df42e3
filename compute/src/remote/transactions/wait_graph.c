/*
 * wait_graph.c: finds cycles of waiting transactions that no single server can see.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/hsearch.h"

#include "remote/connections/state.h"
#include "remote/statements/global_transaction.h"
#include "remote/transactions/wait_graph.h"

typedef struct Transaction
{
	char name[KLUSTER_XID_ROOM];			/* key */
	uint64 place;							/* where it was seen first */
	bool is_spanning;						/* it waits or holds locks at another place too */
	List *holders;							/* the transactions that it waits for */
	const struct Transaction *reached_from; /* the start of the last search that came here */
} Transaction;

struct KlusterWaitGraph
{
	HTAB *by_name;
	List *transactions;
	List *preceding; /* names */
};

KlusterWaitGraph *
kluster_new_wait_graph(void)
{
	KlusterWaitGraph *graph = palloc0(sizeof(KlusterWaitGraph));
	HASHCTL control = {.keysize = KLUSTER_XID_ROOM,
					   .entrysize = sizeof(Transaction),
					   .hcxt = CurrentMemoryContext};

	graph->by_name = hash_create("kluster waits", 64, &control, HASH_ELEM | HASH_STRINGS | HASH_CONTEXT);
	return graph;
}

static Transaction *
seen_on(KlusterWaitGraph *graph, uint64 place, const char *name)
{
	bool found;
	Transaction *transaction = hash_search(graph->by_name, name, HASH_ENTER, &found);

	if (!found)
	{
		transaction->place = place;
		transaction->is_spanning = false;
		transaction->holders = NIL;
		transaction->reached_from = NULL;
		graph->transactions = lappend(graph->transactions, transaction);
	}
	transaction->is_spanning |= transaction->place != place || place == KLUSTER_BETWEEN_COMPUTE_NODES;
	return transaction;
}

void
kluster_add_wait(KlusterWaitGraph *graph, uint64 place, const char *waiter, const char *holder)
{
	Transaction *waiting = seen_on(graph, place, waiter);

	waiting->holders = lappend(waiting->holders, seen_on(graph, place, holder));
}

void
kluster_add_wait_aside(KlusterWaitGraph *graph, uint64 place, const char *waiter, const char *holder)
{
	kluster_add_wait(graph, place, waiter, holder);
	seen_on(graph, place, waiter)->is_spanning = true;
}

void
kluster_give_precedence(KlusterWaitGraph *graph, const char *name)
{
	graph->preceding = lappend(graph->preceding, makeString(pstrdup(name)));
}

static bool
precedes(const KlusterWaitGraph *graph, const Transaction *transaction)
{
	const ListCell *cell;

	foreach(cell, graph->preceding)
		if (strcmp(strVal(lfirst(cell)), transaction->name) == 0)
			return true;
	return false;
}

List *
kluster_yielding_transactions(KlusterWaitGraph *graph)
{
	List *names = NIL;
	ListCell *cell;
	ListCell *holder;

	foreach(cell, graph->transactions)
		foreach(holder, ((Transaction *) lfirst(cell))->holders)
			if (precedes(graph, lfirst(holder)))
				names = lappend(names, makeString(((Transaction *) lfirst(cell))->name));
	return names;
}

static bool
is_younger(const KlusterWaitGraph *graph, const Transaction *one, const Transaction *other)
{
	return precedes(graph, one) != precedes(graph, other) ? precedes(graph, other)
														  : kluster_is_younger(one->name, other->name);
}

/* Is there a cycle through `start` without a younger transaction that could end instead? */
static bool
is_youngest_of_cycle(const KlusterWaitGraph *graph, const Transaction *start)
{
	List *open = list_copy(start->holders);

	while (open != NIL)
	{
		Transaction *next = llast(open);

		CHECK_FOR_INTERRUPTS();
		open = list_delete_last(open);
		if (next == start)
		{
			list_free(open);
			return true;
		}
		if (next->reached_from != start && !(next->is_spanning && is_younger(graph, next, start)))
			open = list_concat(open, next->holders);
		next->reached_from = start;
	}
	return false;
}

List *
kluster_deadlock_victims(KlusterWaitGraph *graph)
{
	List *victims = NIL;
	ListCell *cell;

	foreach(cell, graph->transactions)
	{
		Transaction *transaction = lfirst(cell);

		if (transaction->is_spanning && is_youngest_of_cycle(graph, transaction))
			victims = lappend(victims, makeString(transaction->name));
	}
	return victims;
}
