/*
 * ddl_call.h: a call of the hook for utility statements, and the statement that is being defined.
 */
#ifndef KLUSTER_DDL_CALL_H
#define KLUSTER_DDL_CALL_H

#include "postgres.h"

#include "tcop/utility.h"

/* The arguments of the hook. */
typedef struct KlusterCall
{
	PlannedStmt *planned;
	const char *source;
	bool read_only;
	ProcessUtilityContext context;
	ParamListInfo parameters;
	QueryEnvironment *environment;
	DestReceiver *destination;
	QueryCompletion *completion;
	ProcessUtility_hook_type next;
	bool has_own_events; /* PostgreSQL must not fire its event triggers again */
} KlusterCall;

typedef struct KlusterDefining
{
	/* Nesting depth of statements. Only the outermost one is logged. */
	int depth;

	/* The shard on which the outermost statement has created a table; 0: none yet. */
	uint32 created_at;

	/* The table or index that the outermost statement has defined without PostgreSQL; InvalidOid: none. */
	Oid defined;

	/* May the outermost statement be executed online (rewrite_online.h), so that it has no locks at first? */
	bool claims_late;

	/* Is it a CREATE INDEX that has got its CONCURRENTLY from kluster_must_build_online()? */
	bool is_long_build;

	/* The statement whose parts kluster_execute_part() executes. */
	const KlusterCall *current;
} KlusterDefining;

extern KlusterDefining kluster_defining;

/*
 * Was the statement permitted on the compute node that logged it? Statements in functions were not checked
 * there, because functions run again here.
 */
extern bool kluster_was_permitted(const KlusterCall *call);

extern void kluster_pass_on(const KlusterCall *call);

/* Lets PostgreSQL execute a part of a statement, without this hook. */
extern void kluster_execute_part(Node *statement);

/* Does this database belong to the cluster, and this compute node too? */
extern bool kluster_is_in_cluster(void);

extern Oid kluster_named_relation(const RangeVar *name);

extern void kluster_complete_call(const KlusterCall *call, CommandTag tag, uint64 rows);

/* Executes another statement instead of the current one, with its event triggers. */
extern void kluster_execute_instead(Node *statement);

#endif
