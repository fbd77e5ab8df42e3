/*
 * isolation.c: whether a transaction works with snapshots or with locks, and when its reads are proved.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "executor/spi.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "base/caught.h"
#include "base/compat.h"
#include "remote/connections/connect.h"
#include "remote/connections/wait.h"
#include "remote/statements/branch.h"
#include "remote/transactions/commit_turn.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/silence.h"
#include "remote/transactions/snapshot.h"
#include "topology/topology.h"

/* After this many failed proofs in a row, the next transaction of the session works with locks. */
#define MOST_FAILURES 3

/*
 * All reads decide about the error of a transaction's first duplicate, and so many of the last about later ones. Otherwise a loop that
 * catches duplicates would take quadratic time.
 */
#define READS_BEFORE_DUPLICATE 20

typedef enum Method
{
	UNDECIDED,
	SNAPSHOTS,
	LOCKS
} Method;

typedef struct Isolation
{
	Method method;
	int level;		  /* when the method was first chosen */
	bool is_used;	  /* a statement has asked for a snapshot */
	bool has_changed; /* rows */
	bool is_fixed;	  /* the snapshots were imported */
	bool lacks_gate;
	bool has_met_duplicate;
	bool lacks_reads;	 /* the read set is incomplete */
	SnapshotData moment; /* of the catalogs, just before the snapshots */
	List *hidden;		 /* tables in which the snapshots may have uncommitted rows */
	bool begins_later;	 /* the snapshot, with the first message */
} Isolation;

/* Of the current transaction. */
static Isolation isolation = {UNDECIDED};

static int failures = 0;

List *(*kluster_find_hidden_tables)(void) = NULL;

static void
forget(void *argument)
{
	isolation = (Isolation){UNDECIDED};
	kluster_forget_reads();
}

static void
choose(Method method)
{
	static MemoryContextCallback end = {forget, NULL};

	if (isolation.method == UNDECIDED)
	{
		MemoryContextRegisterResetCallback(TopTransactionContext, &end);
		isolation.level = XactIsoLevel;
	}
	isolation.method = method;
}

static TransactionId *
copy_of(const TransactionId *ids, int count)
{
	TransactionId *copy = MemoryContextAlloc(TopTransactionContext, sizeof(TransactionId) * (count + 1));

	for (int i = 0; i < count; i++)
		copy[i] = ids[i];
	return copy;
}

static void
note_moment(void)
{
	SnapshotData *moment = &isolation.moment;

	*moment = *GetLatestSnapshot();
	moment->xip = copy_of(moment->xip, (int) moment->xcnt);
	moment->subxip = copy_of(moment->subxip, moment->subxcnt);
}

/* Needed just before and just after the snapshots are taken. */
static void
note_hidden_tables(void)
{
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);

	isolation.hidden = list_concat(isolation.hidden, kluster_find_hidden_tables());
	MemoryContextSwitchTo(caller);
}

/*
 * Shards that are being added or removed only get changes of mirrored tables. But at the end of a split such a shard has other
 * tables for a moment, and a dump or the way back of an import must not read them at another time.
 */
List *
kluster_readable_shards(void)
{
	const KlusterTopology *topology = kluster_topology();
	List *shards = NIL;

	for (int i = 0; i < topology->shard_count; i++)
		if (XactReadOnly || !topology->shards[i].mirrors_only)
			shards = lappend_oid(shards, topology->shards[i].id);
	return shards;
}

static void
take(List *needed, bool is_remote)
{
	List *shards = kluster_readable_shards();

	note_moment();
	note_hidden_tables();
	if (list_length(shards) == 1 && is_remote)
	{
		kluster_activate_with_snapshot(kluster_cached_connection(KLUSTER_DATA, linitial_oid(shards)));
		isolation.begins_later = true;
		return;
	}
	isolation.lacks_gate = !kluster_take_snapshots(needed, shards);
	note_hidden_tables();
	if (isolation.lacks_gate && IsolationIsSerializable())
		kluster_switch_to_locks();
}

static void
decide(List *needed, bool is_remote)
{
	choose(failures >= MOST_FAILURES && !XactReadOnly ? LOCKS : SNAPSHOTS);
	if (isolation.method == SNAPSHOTS)
		take(needed, is_remote);
}

void
kluster_begin_isolation(List *needed, bool is_remote)
{
	/* Outside of a block or a procedure, a transaction that uses no shard with its first statement mostly has no other. */
	if (IsolationUsesXactSnapshot() && isolation.method == UNDECIDED &&
		(is_remote || IsTransactionBlock() || SPI_inside_nonatomic_context()) && !IsInParallelMode() &&
		kluster_topology_if_set() != NULL)
		decide(needed, is_remote);
}

void
kluster_begin_isolation_now(void)
{
	if (IsolationUsesXactSnapshot() && isolation.method == UNDECIDED && !IsInParallelMode() &&
		kluster_topology_if_set() != NULL)
		decide(NIL, false);
}

bool
kluster_take_fixed_snapshots(void)
{
	if (isolation.method != UNDECIDED)
		return false;
	choose(SNAPSHOTS);
	take(kluster_readable_shards(), false);
	isolation.is_used = isolation.is_fixed = true;
	return isolation.method == SNAPSHOTS;
}

static void
refuse_reset(void)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("parameter \"transaction_isolation\" cannot be reset")));
}

void
kluster_check_isolation_reset(const Node *statement)
{
	const VariableSetStmt *set = (const VariableSetStmt *) statement;

	if (isolation.method != UNDECIDED && IsA(statement, VariableSetStmt) &&
		(set->kind == VAR_RESET || set->kind == VAR_SET_DEFAULT) &&
		pg_strcasecmp(set->name, "transaction_isolation") == 0)
		refuse_reset();
}

/* An idle snapshot can be lost unnoticed, by a failover or a restart. */
static bool
has_snapshot(KlusterConnection *connection)
{
	if (!connection->has_snapshot)
		return false;
	return connection->used || !connection->begun ||
		   (connection->mysql != NULL && !kluster_has_moved(connection) && !kluster_is_gone(connection));
}

void
kluster_require_snapshot(uint32 shard)
{
	KlusterConnection *connection = kluster_cached_connection(KLUSTER_DATA, shard);

	if (!IsolationUsesXactSnapshot())
		return;
	if (isolation.method == UNDECIDED)
		decide(list_make1_oid(shard), true);
	if (isolation.method == LOCKS ||
		(!has_snapshot(connection) && !list_member_oid(kluster_readable_shards(), shard)))
		return;
	if (!has_snapshot(connection) && !isolation.is_used)
	{
		kluster_end_snapshots();
		take(list_make1_oid(shard), true);
	}
	else if (!has_snapshot(connection))
	{
		/* Waits for the shard, so that the next attempt finds it. */
		(void) kluster_ddl_connection(shard);
		kluster_end_silence(shard);
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("could not serialize access, because this transaction has no snapshot of shard %u",
						shard),
				 errdetail(
					 "The shard did not answer when the transaction began, or its primary has changed."),
				 errhint("Run the transaction again.")));
	}
	isolation.is_used = true;
	connection->used = true;
}

bool
kluster_uses_snapshots(void)
{
	return isolation.method == SNAPSHOTS;
}

static void
refuse_hidden(Oid relid)
{
	if (isolation.begins_later)
		note_hidden_tables();
	isolation.begins_later = false;
	if (list_member_oid(isolation.hidden, relid))
		ereport(
			ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg("could not serialize access, because table \"%s\" was being migrated",
					get_rel_name(relid)),
			 errdetail(
				 "When this transaction began, another one had changed rows of the table and then run DDL."),
			 errhint("Run the transaction again.")));
}

/* At the end of a split, a shard has tables for a moment before it counts as readable. */
static void
refuse_new_shard(uint32 shard)
{
	if (!kluster_cached_connection(KLUSTER_DATA, shard)->has_snapshot &&
		!list_member_oid(kluster_readable_shards(), shard))
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("could not serialize access, because this transaction has no snapshot of shard %u",
						shard),
				 errdetail("The shard is just being added to the cluster."),
				 errhint("Run the transaction again.")));
}

void
kluster_require_table_in_snapshot(Oid relid, uint32 shard)
{
	HeapTuple entry = SearchSysCache1(FOREIGNTABLEREL, ObjectIdGetDatum(relid));
	TransactionId writer;

	if (!HeapTupleIsValid(entry))
		return;
	writer = HeapTupleHeaderGetXmin(entry->t_data);
	ReleaseSysCache(entry);
	refuse_new_shard(shard);
	refuse_hidden(relid);
	if (!TransactionIdIsCurrentTransactionId(writer) && XidInMVCCSnapshot(writer, &isolation.moment))
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("could not serialize access, because table \"%s\" is newer than the snapshot",
							   get_rel_name(relid)),
						errdetail("It was created, moved or rewritten after this transaction began."),
						errhint("Run the transaction again.")));
}

static void
raise_outdated(const char *detail)
{
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("could not serialize access due to read/write dependencies among transactions"),
					errdetail_internal("%s", detail), errhint("The transaction might succeed if retried.")));
}

typedef KlusterProof (*Prover)(const void *argument);

/* A query can fail for the newer rows, as by a division by zero. The next attempt then works with locks, and needs no proof. */
static KlusterProof
try_proof(Prover prover, const void *argument)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile KlusterProof proof = KLUSTER_OUTDATED;

	PG_TRY();
	{
		proof = prover(argument);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		if (ERRCODE_TO_CATEGORY(geterrcode()) != ERRCODE_DATA_EXCEPTION)
			PG_RE_THROW();
		kluster_dismiss_error(held);
		failures = MOST_FAILURES;
	}
	PG_END_TRY();
	return proof;
}

static void
prove(Prover prover, const void *argument)
{
	KlusterProof proof = try_proof(prover, argument);

	if (proof == KLUSTER_PROVED)
		return;
	if (proof == KLUSTER_GIVES_WAY)
		raise_outdated("Another transaction is changing rows that this one has read.");
	failures++;
	raise_outdated("Another transaction has changed rows that this one has read.");
}

static bool
is_summary(const KlusterRead *read, const void *argument)
{
	return !read->is_per_row;
}

/* A transaction becomes writable again only at the end of a subtransaction, or of a function with a SET clause. */
static bool
stays_read_only(void)
{
	static const struct config_bool *parameter = NULL;

	if (parameter == NULL)
		parameter = kluster_parameter_with_flag("transaction_read_only");
	return XactReadOnly && !IsSubTransaction() &&
		   (parameter->gen.stack == NULL || parameter->gen.stack->nest_level <= 1);
}

static KlusterProof
with_locks(const void *argument)
{
	return kluster_prove_reads(NULL);
}

static KlusterProof
before_rollback(const void *argument)
{
	return kluster_preserve_reads(is_summary, NULL);
}

void
kluster_before_read(const KlusterRead *read)
{
	if (isolation.lacks_reads || (!isolation.has_changed && stays_read_only()))
		return;
	if (!kluster_add_read(read))
	{
		if (IsolationIsSerializable())
			prove(with_locks, NULL);
		else
			isolation.lacks_reads = true;
	}
	/* A rollback to a savepoint changes the rows of the transaction too, and nothing can be proved before it. */
	if (IsolationIsSerializable() && isolation.has_changed && IsSubTransaction() && !read->is_per_row)
		prove(before_rollback, NULL);
}

void
kluster_note_key_share(uint32 shard)
{
	kluster_cached_connection(KLUSTER_DATA, shard)->has_read_locks = true;
}

/*
 * Could the write hide a change of others from a later proof? It can for a summary: max() is the same with and without their
 * row when this transaction has added a larger one. It also can if it stores a row with the key of one that they have deleted.
 */
static bool
is_hidden_by(const KlusterRead *read, const void *argument)
{
	const KlusterWrite *write = argument;

	if (read->shard != write->shard || !list_member_oid(read->joined, write->relid))
		return false;
	return write->inserts || !write->keeps_keys || !read->is_per_row;
}

static KlusterProof
before_write(const void *argument)
{
	const KlusterWrite *write = argument;

	if (!OidIsValid(write->relid))
		return kluster_prove_reads(NULL);
	if (write->truncates && !kluster_are_lists_current(write->relid, PG_INT32_MAX))
		return KLUSTER_OUTDATED;
	return kluster_preserve_reads(is_hidden_by, write);
}

void
kluster_before_write(const KlusterWrite *write)
{
	if (isolation.method != SNAPSHOTS)
		return;
	if (IsolationIsSerializable())
		prove(before_write, write);
	isolation.has_changed = true;
	kluster_cached_connection(KLUSTER_DATA, write->shard)->has_changed = true;
}

static KlusterProof
after_duplicate(const void *argument)
{
	Oid relid = *(const Oid *) argument;
	int newest = isolation.has_met_duplicate ? READS_BEFORE_DUPLICATE : PG_INT32_MAX;

	if (!OidIsValid(relid))
		return kluster_prove_beside_writers(newest);
	return kluster_are_lists_current(relid, newest) ? KLUSTER_PROVED : KLUSTER_OUTDATED;
}

void
kluster_before_duplicate_error(Oid relid)
{
	if (isolation.method != SNAPSHOTS || !IsolationIsSerializable())
		return;
	prove(after_duplicate, &relid);
	isolation.has_met_duplicate = true;
}

static KlusterProof
without_snapshots(const void *argument)
{
	return kluster_prove_reads(kluster_give_up_snapshots);
}

void
kluster_switch_to_locks(void)
{
	if (!IsolationUsesXactSnapshot())
		return;
	if (isolation.is_fixed)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("a transaction that has imported a snapshot cannot run DDL on tables")));
	if (isolation.method == SNAPSHOTS &&
		(isolation.lacks_reads || try_proof(without_snapshots, NULL) != KLUSTER_PROVED))
	{
		failures = MOST_FAILURES;
		raise_outdated(
			"DDL needs the newest rows, and rows that this transaction has read may have changed.");
	}
	choose(LOCKS);
}

/* MySQL releases the locks of a branch without changes when it is prepared. As a reader it keeps them until the commit. */
static void
make_reader(KlusterConnection *connection, void *argument)
{
	if (!connection->has_snapshot || !connection->written || connection->has_changed)
		return;
	connection->written = false;
	connection->has_read_locks = true;
}

static KlusterProof
for_commit(const void *argument)
{
	return kluster_prove_for_commit();
}

void
kluster_finish_isolation(void)
{
	/* By set_config(), which would skip the proof. */
	if (isolation.method != UNDECIDED && isolation.level == XACT_SERIALIZABLE && !IsolationIsSerializable())
		refuse_reset();
	if (isolation.method == SNAPSHOTS && IsolationIsSerializable() && isolation.has_changed)
	{
		kluster_each_connection(make_reader, NULL);
		prove(for_commit, NULL);
	}
	else if (isolation.method == LOCKS && IsolationIsSerializable())
		kluster_take_commit_turns(NIL);
	if (isolation.method == LOCKS || isolation.has_changed)
		failures = 0;
	kluster_end_snapshots();
}

bool
kluster_commits_through_gate(void)
{
	return IsolationIsSerializable() && !isolation.lacks_gate;
}
