/*
 * sequence_store.c: assigns the sequences of this database to the sequences of the cluster.
 *
 * OIDs differ between compute nodes, and names can change. So a sequence is identified by the transaction
 * that has created it (the token of its log entry) and its name at that time.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "catalog/pg_sequence.h"
#include "catalog/pg_type.h"
#include "commands/sequence.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "base/elevation.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_work.h"
#include "definitions/sequences/sequence.h"
#include "definitions/sequences/sequence_store.h"

/* Relations that the current definition has created. */
static List *noted = NIL;

/*
 * Runs a statement on kluster.sequences as the extension's owner. Returns the first value; NULL without a
 * row.
 */
static char *
access_store(const char *sql, Oid relid, const char *key)
{
	Oid types[2] = {OIDOID, TEXTOID};
	Datum values[2] = {ObjectIdGetDatum(relid), key == NULL ? (Datum) 0 : CStringGetTextDatum(key)};
	MemoryContext caller = CurrentMemoryContext;
	char *found = NULL;
	KlusterElevation elevation = kluster_elevate();
	int result;

	/* Like the catalogs: a transaction in REPEATABLE READ can use a sequence that is newer than its snapshot. */
	PushActiveSnapshot(FirstSnapshotSet ? GetLatestSnapshot() : GetTransactionSnapshot());
	SPI_connect();
	result = SPI_execute_snapshot(SPI_prepare(sql, key == NULL ? 1 : 2, types), values, NULL,
								  GetActiveSnapshot(), InvalidSnapshot, false, true, 0);
	if (result == SPI_OK_SELECT && SPI_processed > 0)
		found = MemoryContextStrdup(caller, SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1));
	else if (result < 0)
		elog(ERROR, "cannot access kluster.sequences");
	SPI_finish();
	PopActiveSnapshot();
	kluster_end_elevation(&elevation);
	return found;
}

char *
kluster_sequence_key(Oid relid)
{
	return access_store("SELECT id FROM kluster.sequences WHERE relid = $1", relid, NULL);
}

bool
kluster_is_shared_sequence(Oid relid)
{
	return get_rel_relkind(relid) == RELKIND_SEQUENCE && get_rel_persistence(relid) != RELPERSISTENCE_TEMP &&
		   kluster_sequence_key(relid) != NULL;
}

KlusterSequence
kluster_read_sequence(Oid relid)
{
	HeapTuple tuple = SearchSysCache1(SEQRELID, ObjectIdGetDatum(relid));
	Form_pg_sequence form;
	const char *key = kluster_sequence_key(relid);
	KlusterSequence sequence;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for sequence %u", relid);
	form = (Form_pg_sequence) GETSTRUCT(tuple);
	sequence.relid = relid;
	sequence.file = kluster_sequence_file(relid);
	sequence.cache = form->seqcache;
	sequence.start = form->seqstart;
	sequence.increment = form->seqincrement;
	sequence.minimum = form->seqmin;
	sequence.maximum = form->seqmax;
	sequence.cycles = form->seqcycle;
	ReleaseSysCache(tuple);
	if (key == NULL || strlcpy(sequence.key, key, sizeof(sequence.key)) >= sizeof(sequence.key))
		elog(ERROR, "sequence \"%s\" is not one of the cluster", get_rel_name(relid));
	return sequence;
}

void
kluster_local_position(Oid relid, int64 *value, bool *called)
{
	/*
	 * Opened by its OID. With its name, it could meanwhile be a view whose functions would run as the
	 * superuser.
	 */
	Relation sequence = relation_open(relid, AccessShareLock);
	SysScanDesc scan = systable_beginscan(sequence, InvalidOid, false, NULL, 0, NULL);
	HeapTuple tuple = systable_getnext(scan);

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "sequence \"%s\" has no position", RelationGetRelationName(sequence));
	*value = ((Form_pg_sequence_data) GETSTRUCT(tuple))->last_value;
	*called = ((Form_pg_sequence_data) GETSTRUCT(tuple))->is_called;
	systable_endscan(scan);
	relation_close(sequence, NoLock);
}

void
kluster_set_local_position(Oid relid, int64 value, bool called)
{
	Relation sequence = relation_open(relid, AccessShareLock);
	Buffer buffer = ReadBuffer(sequence, 0);
	Page page = BufferGetPage(buffer);
	HeapTupleData tuple;

	KLUSTER_ASSERT(sequence->rd_rel->relkind == RELKIND_SEQUENCE);
	LockBuffer(buffer, BUFFER_LOCK_EXCLUSIVE);
	tuple.t_data = (HeapTupleHeader) PageGetItem(page, PageGetItemId(page, FirstOffsetNumber));
	((Form_pg_sequence_data) GETSTRUCT(&tuple))->last_value = value;
	((Form_pg_sequence_data) GETSTRUCT(&tuple))->is_called = called;
	MarkBufferDirtyHint(buffer, true);
	UnlockReleaseBuffer(buffer);
	relation_close(sequence, NoLock);
}

Oid
kluster_sequence_file(Oid relid)
{
	return GetSysCacheOid1(RELOID, Anum_pg_class_relfilenode, ObjectIdGetDatum(relid));
}

void
kluster_check_sequence_right(Oid relid, AclMode privileges)
{
	if (pg_class_aclcheck(relid, GetUserId(), privileges) != ACLCHECK_OK)
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_SEQUENCE, get_rel_name(relid));
}

void
kluster_settle_cache(Oid relid)
{
	Relation catalog = table_open(SequenceRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopy1(SEQRELID, ObjectIdGetDatum(relid));

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for sequence %u", relid);
	if (((Form_pg_sequence) GETSTRUCT(tuple))->seqcache != 1 &&
		!kluster_follows_new_rule("sequence cache", true))
	{
		((Form_pg_sequence) GETSTRUCT(tuple))->seqcache = 1;
		CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	}
	heap_freetuple(tuple);
	table_close(catalog, RowExclusiveLock);
}

void
kluster_note_creation(Oid relid)
{
	/* CREATE INDEX CONCURRENTLY has several transactions. */
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

	noted = lappend_oid(noted, relid);
	MemoryContextSwitchTo(caller);
}

void
kluster_forget_creations(void)
{
	list_free(noted);
	noted = NIL;
}

/* How often this transaction has given a sequence this name before. What it has rolled back counts, because it may have a row. */
static int
count_namesakes(const char *name)
{
	static uint64 token = 0;
	static List *names = NIL;
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);
	int count = 0;
	ListCell *cell;

	if (token != kluster_work_token())
	{
		list_free_deep(names);
		names = NIL;
		token = kluster_work_token();
	}
	foreach(cell, names)
		count += strcmp(lfirst(cell), name) == 0;
	names = lappend(names, pstrdup(name));
	MemoryContextSwitchTo(caller);
	return count;
}

static char *
new_key(Oid relid)
{
	char *name = psprintf("%s.%s", get_namespace_name(get_rel_namespace(relid)), get_rel_name(relid));
	char *beginning = psprintf("sequence %zu %s", strlen(name), name);
	int namesakes = kluster_replaying() ? 0 : count_namesakes(name);
	const char *number;

	if (namesakes > 0)
		(void) kluster_follows_new_rule(psprintf("%s-%d", beginning, namesakes), true);
	number = kluster_decision_after(beginning);
	return psprintf(UINT64_FORMAT "%s.%s", kluster_work_token(), number == NULL ? "" : number, name);
}

/* The script of an extension may have used the sequence, and CREATE SEQUENCE accepts RESTART. */
static bool
has_moved(Oid relid)
{
	int64 value;
	bool called;

	kluster_local_position(relid, &value, &called);
	return called || value != kluster_read_sequence(relid).start;
}

void
kluster_sequences_defined(void)
{
	List *created = list_copy(noted);
	ListCell *cell;

	kluster_forget_creations();
	if (created == NIL)
		return;
	CommandCounterIncrement();
	foreach(cell, created)
	{
		Oid relid = lfirst_oid(cell);

		if (get_rel_relkind(relid) != RELKIND_SEQUENCE || get_rel_persistence(relid) == RELPERSISTENCE_TEMP)
			continue;
		(void) access_store("INSERT INTO kluster.sequences (relid, id) VALUES ($1, $2)"
							" ON CONFLICT (relid) DO UPDATE SET id = EXCLUDED.id",
							relid, new_key(relid));
		kluster_settle_cache(relid);
		if (!kluster_replaying() && has_moved(relid))
			kluster_work_restart(relid, kluster_sequence_position);
	}
}

void
kluster_forget_dropped_sequence(Oid relid)
{
	if (kluster_is_shared_sequence(relid))
		(void) access_store("DELETE FROM kluster.sequences WHERE relid = $1", relid, NULL);
}
