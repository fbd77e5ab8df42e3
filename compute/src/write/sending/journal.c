/*
 * journal.c: the last changes of a statement, as long as they can be taken back and sent again.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "remote/connections/footprint.h"
#include "table/options.h"
#include "table/table_shape.h"
#include "write/sending/journal.h"

/* InnoDB releases all locks in a rollback to a savepoint that is older than its first use. */
#define SAVEPOINT \
	"SELECT COUNT(*) INTO @first_read FROM kunlun_sysdb.cluster_info WHERE FALSE; SAVEPOINT journal"

typedef struct Journal
{
	MemoryContext context; /* of all that follows */
	const EState *estate;
	uint64 epoch; /* kluster_branch_epoch */
	List *shards;
	List *changes;
	MemoryContextCallback forget;
} Journal;

/* NULL: none. */
static Journal *journal = NULL;

static void
forget(void *argument)
{
	journal = NULL;
}

void
kluster_end_journal(void)
{
	if (journal != NULL)
		MemoryContextDelete(journal->context);
}

bool
kluster_has_journal(const EState *estate)
{
	return journal != NULL && journal->estate == estate && journal->epoch == kluster_branch_epoch;
}

static void
begin(const EState *estate)
{
	MemoryContext context =
		AllocSetContextCreate(estate->es_query_cxt, "kluster journal", ALLOCSET_DEFAULT_SIZES);

	journal = MemoryContextAlloc(context, sizeof(Journal));
	*journal = (Journal){context, estate, kluster_branch_epoch, .forget = {forget}};
	MemoryContextRegisterResetCallback(context, &journal->forget);
}

static KlusterChange *
copy_of(const KlusterChange *change)
{
	KlusterChange *copy = memcpy(palloc(sizeof(KlusterChange)), change, sizeof(KlusterChange));
	const ListCell *cell;

	copy->sql = pstrdup(change->sql);
	copy->hint = change->hint == NULL ? NULL : pstrdup(change->hint);
	if (change->row != NULL)
		copy->row =
			ExecCopySlot(MakeSingleTupleTableSlot(CreateTupleDescCopy(change->row->tts_tupleDescriptor),
												  &TTSOpsVirtual),
						 change->row);
	copy->singles = NIL;
	foreach(cell, change->singles)
	{
		const KlusterSingle *given = lfirst(cell);
		KlusterSingle *single = palloc(sizeof(KlusterSingle));

		*single = (KlusterSingle){pstrdup(given->sql), heap_copytuple(given->row)};
		copy->singles = lappend(copy->singles, single);
	}
	return copy;
}

bool
kluster_record_change(KlusterChange *change)
{
	bool fits = change->replay != KLUSTER_NO_REPLAY && change->shard != KLUSTER_ALL_SHARDS;
	MemoryContext caller;

	if (journal == NULL && change->replay != KLUSTER_NEEDS_REPLAY)
		return false;
	fits = fits && kluster_is_managed(change->relation);
	if (!fits || !kluster_has_journal(change->estate) ||
		MemoryContextMemAllocated(journal->context, false) > (Size) work_mem * 1024)
		kluster_end_journal();
	if (journal == NULL && fits && change->replay == KLUSTER_NEEDS_REPLAY)
		begin(change->estate);
	if (journal == NULL)
		return false;
	caller = MemoryContextSwitchTo(journal->context);
	journal->changes = lappend(journal->changes, copy_of(change));
	if (!list_member_oid(journal->shards, change->shard))
	{
		change->savepoint = SAVEPOINT;
		journal->shards = lappend_oid(journal->shards, change->shard);
	}
	MemoryContextSwitchTo(caller);
	return true;
}

const List *
kluster_take_back_journal(const EState *estate)
{
	const ListCell *cell;

	if (!kluster_has_journal(estate))
		return NIL;
	foreach(cell, journal->shards)
		kluster_execute(kluster_connection(lfirst_oid(cell), KLUSTER_WRITE), "ROLLBACK TO SAVEPOINT journal",
						NULL);
	return journal->changes;
}
