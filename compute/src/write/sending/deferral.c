/*
 * deferral.c: changes that are deferred to the end of their statement.
 */
#include "postgres.h"

#include "access/tupdesc.h"
#include "catalog/pg_type.h"
#include "executor/tuptable.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/tuplestore.h"

#include "write/sending/deferral.h"

/* The stored fields of a change. */
typedef enum Field
{
	FIELD_SHARD,
	FIELD_RELATION,
	FIELD_OPERATION,
	FIELD_NAMES_KEY,
	FIELD_ROWS,
	FIELD_REPLAY,
	FIELD_HINT,
	FIELD_SQL,
	FIELD_SINGLES,
	FIELDS
} Field;

/* The deferred changes of one statement, in a list of all running statements. */
typedef struct Deferral
{
	dlist_node link;
	EState *estate;
	Tuplestorestate *changes;
	TupleTableSlot *slot;
	MemoryContextCallback forget;
} Deferral;

static dlist_head deferrals = DLIST_STATIC_INIT(deferrals);

static void
forget(void *argument)
{
	dlist_delete(&((Deferral *) argument)->link);
}

static Deferral *
find(EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &deferrals)
	{
		Deferral *deferral = dlist_container(Deferral, link, at.cur);

		if (deferral->estate == estate)
			return deferral;
	}
	return NULL;
}

static Deferral *
begin(EState *estate)
{
	MemoryContext caller = MemoryContextSwitchTo(estate->es_query_cxt);
	Deferral *deferral = palloc0(sizeof(Deferral));
	TupleDesc fields = CreateTemplateTupleDesc(FIELDS);

	TupleDescInitEntry(fields, FIELD_SHARD + 1, "shard", INT8OID, -1, 0);
	TupleDescInitEntry(fields, FIELD_RELATION + 1, "relation", OIDOID, -1, 0);
	TupleDescInitEntry(fields, FIELD_OPERATION + 1, "operation", INT4OID, -1, 0);
	TupleDescInitEntry(fields, FIELD_NAMES_KEY + 1, "names_key", BOOLOID, -1, 0);
	TupleDescInitEntry(fields, FIELD_ROWS + 1, "rows", INT4OID, -1, 0);
	TupleDescInitEntry(fields, FIELD_REPLAY + 1, "replay", INT4OID, -1, 0);
	TupleDescInitEntry(fields, FIELD_HINT + 1, "hint", CSTRINGOID, -1, 0);
	TupleDescInitEntry(fields, FIELD_SQL + 1, "sql", TEXTOID, -1, 0);
	TupleDescInitEntry(fields, FIELD_SINGLES + 1, "singles", BYTEAOID, -1, 0);
	deferral->estate = estate;
	deferral->slot = MakeSingleTupleTableSlot(fields, &TTSOpsMinimalTuple);
	dlist_push_tail(&deferrals, &deferral->link);
	deferral->forget.func = forget;
	deferral->forget.arg = deferral;
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &deferral->forget);
	MemoryContextSwitchTo(caller);
	return deferral;
}

/* For each its text with the zero byte, the length of its row, and the row. */
static bytea *
pack_singles(const List *singles)
{
	StringInfoData out;
	const ListCell *cell;

	initStringInfo(&out);
	appendStringInfoSpaces(&out, VARHDRSZ);
	foreach(cell, singles)
	{
		const KlusterSingle *single = lfirst(cell);
		uint32 length = single->row == NULL ? 0 : single->row->t_len;

		appendBinaryStringInfo(&out, single->sql, (int) strlen(single->sql) + 1);
		appendBinaryStringInfo(&out, (const char *) &length, sizeof(length));
		if (length > 0)
			appendBinaryStringInfo(&out, (const char *) single->row->t_data, (int) length);
	}
	SET_VARSIZE(out.data, out.len);
	return (bytea *) out.data;
}

static List *
unpack_singles(const bytea *packed)
{
	const char *at = VARDATA_ANY(packed);
	const char *end = at + VARSIZE_ANY_EXHDR(packed);
	List *singles = NIL;

	while (at < end)
	{
		KlusterSingle *single = palloc0(sizeof(KlusterSingle));
		uint32 length;

		single->sql = at;
		at += strlen(at) + 1;
		memcpy(&length, at, sizeof(length));
		at += sizeof(length);
		if (length > 0)
		{
			single->row = palloc0(sizeof(HeapTupleData));
			single->row->t_len = length;
			single->row->t_data = memcpy(palloc(length), at, length);
		}
		at += length;
		singles = lappend(singles, single);
	}
	return singles;
}

void
kluster_defer(EState *estate, const KlusterChange *change)
{
	Deferral *deferral = find(estate);
	text *sql = cstring_to_text(change->sql);
	bytea *singles = pack_singles(change->singles);
	Datum values[FIELDS];
	bool nulls[FIELDS] = {false};

	if (deferral == NULL)
		deferral = begin(estate);
	if (deferral->changes == NULL)
	{
		MemoryContext caller = MemoryContextSwitchTo(estate->es_query_cxt);

		deferral->changes = tuplestore_begin_heap(false, false, work_mem);
		MemoryContextSwitchTo(caller);
	}
	values[FIELD_SHARD] = Int64GetDatum((int64) change->shard);
	values[FIELD_RELATION] = ObjectIdGetDatum(change->relation);
	values[FIELD_OPERATION] = Int32GetDatum(change->operation);
	values[FIELD_NAMES_KEY] = BoolGetDatum(change->names_key);
	values[FIELD_ROWS] = Int32GetDatum(change->rows);
	values[FIELD_REPLAY] = Int32GetDatum(change->replay);
	values[FIELD_HINT] = CStringGetDatum(change->hint);
	nulls[FIELD_HINT] = change->hint == NULL;
	values[FIELD_SQL] = PointerGetDatum(sql);
	values[FIELD_SINGLES] = PointerGetDatum(singles);
	tuplestore_putvalues(deferral->changes, deferral->slot->tts_tupleDescriptor, values, nulls);
	pfree(sql);
	pfree(singles);
}

void
kluster_require_one_row(Oid relation, uint64 affected)
{
	if (affected > 1)
		ereport(ERROR, (errcode(ERRCODE_DATA_CORRUPTED),
						errmsg("the key of table \"%s\" identifies " UINT64_FORMAT " rows",
							   get_rel_name(relation), affected)));
}

static void
send_kept(TupleTableSlot *slot, EState *estate)
{
	char *sql;
	KlusterChange change;
	uint64 affected;

	slot_getallattrs(slot);
	sql = TextDatumGetCString(slot->tts_values[FIELD_SQL]);
	change = (KlusterChange){
		.shard = (uint32) DatumGetInt64(slot->tts_values[FIELD_SHARD]),
		.relation = DatumGetObjectId(slot->tts_values[FIELD_RELATION]),
		.operation = (CmdType) DatumGetInt32(slot->tts_values[FIELD_OPERATION]),
		.estate = estate,
		.singles = unpack_singles(DatumGetByteaPP(slot->tts_values[FIELD_SINGLES])),
		.sql = sql,
		.hint = slot->tts_isnull[FIELD_HINT] ? NULL : DatumGetCString(slot->tts_values[FIELD_HINT]),
		.names_key = DatumGetBool(slot->tts_values[FIELD_NAMES_KEY]),
		.rows = DatumGetInt32(slot->tts_values[FIELD_ROWS]),
		.replay = (KlusterReplay) DatumGetInt32(slot->tts_values[FIELD_REPLAY]),
	};
	affected = kluster_change(&change);
	if (change.names_key && change.rows == 1)
		kluster_require_one_row(change.relation, affected);
}

void
kluster_send_deferred(EState *estate)
{
	Deferral *deferral = find(estate);
	Tuplestorestate *changes;
	MemoryContext scratch;

	if (deferral == NULL || deferral->changes == NULL)
		return;
	/* Taken first, because sending can run a query, which asks for pending changes again. */
	changes = deferral->changes;
	deferral->changes = NULL;
	scratch = AllocSetContextCreate(estate->es_query_cxt, "kluster deferral", ALLOCSET_DEFAULT_SIZES);
	while (tuplestore_gettupleslot(changes, true, false, deferral->slot))
	{
		MemoryContext caller = MemoryContextSwitchTo(scratch);

		CHECK_FOR_INTERRUPTS();
		send_kept(deferral->slot, estate);
		MemoryContextSwitchTo(caller);
		MemoryContextReset(scratch);
	}
	ExecClearTuple(deferral->slot);
	tuplestore_end(changes);
	MemoryContextDelete(scratch);
}
