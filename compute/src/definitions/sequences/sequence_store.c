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
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "definitions/log/ddl_work.h"
#include "base/elevation.h"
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

	PushActiveSnapshot(GetTransactionSnapshot());
	SPI_connect();
	result = SPI_execute_with_args(sql, key == NULL ? 1 : 2, types, values, NULL, false, 0);
	if (result == SPI_OK_SELECT && SPI_processed > 0)
		found = MemoryContextStrdup(caller, SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1));
	else if (result != SPI_OK_SELECT && result != SPI_OK_INSERT)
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
	KlusterSequence sequence;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for sequence %u", relid);
	form = (Form_pg_sequence) GETSTRUCT(tuple);
	sequence.relid = relid;
	sequence.label = get_rel_name(relid);
	sequence.key = kluster_sequence_key(relid);
	sequence.start = form->seqstart;
	sequence.increment = form->seqincrement;
	sequence.minimum = form->seqmin;
	sequence.maximum = form->seqmax;
	sequence.cycles = form->seqcycle;
	ReleaseSysCache(tuple);
	if (sequence.key == NULL)
		elog(ERROR, "sequence \"%s\" is not one of the cluster", sequence.label);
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
kluster_forbid_cache(Oid relid)
{
	Relation catalog = table_open(SequenceRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopy1(SEQRELID, ObjectIdGetDatum(relid));

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for sequence %u", relid);
	if (((Form_pg_sequence) GETSTRUCT(tuple))->seqcache != 1)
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
							relid,
							psprintf(UINT64_FORMAT ".%s.%s", kluster_work_token(),
									 get_namespace_name(get_rel_namespace(relid)), get_rel_name(relid)));
		kluster_forbid_cache(relid);
	}
}
