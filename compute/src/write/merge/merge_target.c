/* merge_target.c: shows the target of a MERGE to the parser as an ordinary table. */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/namespace.h"
#include "catalog/pg_namespace.h"
#include "nodes/makefuncs.h"
#include "parser/parse_node.h"
#include "utils/catcache.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/resowner.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "table/table_shape.h"
#include "write/merge/merge_target.h"
#include "write/merge/merge_words.h"

/* PostgreSQL's own functions; NULL: they are not replaced yet. */
static CCHashFN hash_name;
static CCHashFN hash_schema;
/* The innermost context for errors while the parser opens a table. */
static void (*report_position)(void *);

static Oid searched_schema;
static bool is_searching = false;
/* It stays open, because an abort cannot open it, and an outer statement that goes on may be using it. NULL: none. */
static Relation disguised = NULL;
static ResourceOwner keeper;

static void
as_keeper(void (*count)(Relation), Relation table)
{
	ResourceOwner owner = CurrentResourceOwner;

	CurrentResourceOwner = keeper;
	count(table);
	CurrentResourceOwner = owner;
}

void
kluster_end_merge_disguise(void)
{
	if (disguised == NULL)
		return;
	disguised->rd_rel->relkind = RELKIND_FOREIGN_TABLE;
	as_keeper(RelationDecrementReferenceCount, disguised);
	disguised = NULL;
}

static bool
opens_merge_target(void)
{
	const ParseCallbackState *position;

	if (error_context_stack == NULL || error_context_stack->callback != report_position)
		return false;
	position = error_context_stack->arg;
	return position->pstate != NULL && position->pstate->p_rtable == NIL && !position->pstate->p_is_insert &&
		   kluster_follows_merge_into(position->pstate->p_sourcetext, position->location);
}

/*
 * A new lock or a read of a catalog can reload the table. So this takes the parser's lock, and leaves the name in the cache. If the parser
 * learns of any changed definition nevertheless, it searches for the name again (RangeVarGetRelidExtended).
 */
static void
disguise(Oid schema, char *name)
{
	Oid relid = get_relname_relid(name, schema);
	char *schema_name = get_namespace_name(schema);
	Relation table;

	if (get_rel_relkind(relid) != RELKIND_FOREIGN_TABLE || schema_name == NULL)
		return;
	relid = RangeVarGetRelid(makeRangeVar(schema_name, name, -1), RowExclusiveLock, true);
	if (!OidIsValid(relid) || !kluster_is_managed(relid))
		return;
	table = relation_open(relid, NoLock);
	KLUSTER_ASSERT(table->rd_rel->relkind == RELKIND_FOREIGN_TABLE);
	if (get_relname_relid(name, schema) == relid)
	{
		as_keeper(RelationIncrementReferenceCount, table);
		table->rd_rel->relkind = RELKIND_RELATION;
		disguised = table;
	}
	relation_close(table, NoLock);
}

static uint32
note_schema(Datum schema)
{
	searched_schema = DatumGetObjectId(schema);
	return hash_schema(schema);
}

/* The cache hashes its keys from the last to the first, before it looks at any entry. So it can be used again from here. */
static uint32
note_name(Datum name)
{
	Oid schema = searched_schema;

	kluster_end_merge_disguise();
	if (is_searching || !opens_merge_target())
		return hash_name(name);
	is_searching = true;
	PG_TRY();
	{
		disguise(schema, DatumGetCString(name));
	}
	PG_FINALLY();
	{
		is_searching = false;
	}
	PG_END_TRY();
	return hash_name(name);
}

void
kluster_watch_merge_targets(void)
{
	ParseCallbackState position;
	HeapTuple any;
	CatCache *names;

	/* The messenger has a MyDatabaseId while it commits, but no catalogs (cluster/notify/delivery.c). */
	if (hash_name != NULL || !criticalRelcachesBuilt)
		return;
	setup_parser_errposition_callback(&position, NULL, -1);
	cancel_parser_errposition_callback(&position);
	report_position = position.errcallback.callback;

	any = SearchSysCache2(RELNAMENSP, CStringGetDatum("pg_class"), ObjectIdGetDatum(PG_CATALOG_NAMESPACE));
	KLUSTER_ASSERT(HeapTupleIsValid(any));
	names = ((CatCTup *) ((char *) any - offsetof(CatCTup, tuple)))->my_cache;
	ReleaseSysCache(any);
	KLUSTER_ASSERT(names->id == RELNAMENSP && names->cc_nkeys == 2);
	keeper = ResourceOwnerCreate(NULL, "kluster merge");
	hash_name = names->cc_hashfunc[0];
	hash_schema = names->cc_hashfunc[1];
	names->cc_hashfunc[0] = note_name;
	names->cc_hashfunc[1] = note_schema;
}
