/*
 * failed_queries.c: runs the callbacks of a failed query's memory. The memory itself stays, because PostgreSQL still points to it.
 */
#include "postgres.h"

#include "lib/ilist.h"
#include "nodes/memnodes.h"

#include "remote/transactions/failed_queries.h"

typedef struct Watched
{
	dlist_node link;
	MemoryContext memory;
	ResourceOwner resources;
	MemoryContextCallback forget;
} Watched;

/* Outer queries come first. */
static dlist_head watched = DLIST_STATIC_INIT(watched);

static void
forget(void *argument)
{
	dlist_delete(&((Watched *) argument)->link);
}

void
kluster_watch_query(EState *estate, ResourceOwner resources)
{
	Watched *query = MemoryContextAlloc(estate->es_query_cxt, sizeof(Watched));

	*query = (Watched){.memory = estate->es_query_cxt, .resources = resources, .forget = {forget, query}};
	dlist_push_tail(&watched, &query->link);
	MemoryContextRegisterResetCallback(query->memory, &query->forget);
}

/* In the order of a deletion. Each leaves its list, so that it does not run again then. */
static void
run_callbacks(MemoryContext memory)
{
	for (MemoryContext child = memory->firstchild; child != NULL; child = child->nextchild)
		run_callbacks(child);
	while (memory->reset_cbs != NULL)
	{
		MemoryContextCallback *callback = memory->reset_cbs;

		memory->reset_cbs = callback->next;
		callback->func(callback->arg);
	}
}

static Watched *
innermost_of(ResourceOwner resources)
{
	dlist_iter at;

	dlist_reverse_foreach(at, &watched)
	{
		Watched *query = dlist_container(Watched, link, at.cur);

		if (query->resources == resources)
			return query;
	}
	return NULL;
}

void
kluster_end_failed_queries(ResourceOwner resources)
{
	Watched *query;

	while ((query = innermost_of(resources)) != NULL)
		run_callbacks(query->memory);
}
