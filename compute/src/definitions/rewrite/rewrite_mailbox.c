/*
 * rewrite_mailbox.c: passes orders from another session of this compute node to a statement.
 */
#include "postgres.h"

#include "catalog/pg_extension.h"
#include "catalog/pg_type.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/dsm.h"
#include "storage/latch.h"
#include "storage/lmgr.h"
#include "utils/array.h"
#include "utils/builtins.h"

#include "definitions/rewrite/rewrite_attempt.h"
#include "definitions/rewrite/rewrite_mailbox.h"

/* Twice the keys that src/features/moves/agent/rewrite/ sends at once. */
#define MESSAGE_BYTES (512 * 1024)
#define POLL_MILLISECONDS 200

PG_FUNCTION_INFO_V1(kluster_order_rewrite);

/* In dynamic shared memory. The message belongs to the statement while `has_order` is set, and otherwise to one sender. */
typedef struct Shared
{
	uint64 token;
	Latch *statement;
	Latch *volatile sender;
	volatile bool has_order;
	volatile bool is_closed;
	int length;
	char message[MESSAGE_BYTES]; /* each text ends with a zero byte */
} Shared;

struct KlusterMailbox
{
	dsm_segment *segment;
	Shared *shared;
};

static void
wake_sender(Shared *shared)
{
	Latch *sender = shared->sender;

	if (sender != NULL)
		SetLatch(sender);
}

static void
mark_closed(dsm_segment *segment, Datum argument)
{
	Shared *shared = (Shared *) DatumGetPointer(argument);

	shared->is_closed = true;
	wake_sender(shared);
}

KlusterMailbox *
kluster_open_mailbox(void)
{
	KlusterMailbox *mailbox = palloc(sizeof(KlusterMailbox));

	mailbox->segment = dsm_create(sizeof(Shared), 0);
	mailbox->shared = dsm_segment_address(mailbox->segment);
	memset(mailbox->shared, 0, offsetof(Shared, message));
	mailbox->shared->statement = MyLatch;
	on_dsm_detach(mailbox->segment, mark_closed, PointerGetDatum(mailbox->shared));
	return mailbox;
}

void
kluster_close_mailbox(KlusterMailbox *mailbox)
{
	dsm_detach(mailbox->segment);
}

uint32
kluster_mailbox_number(const KlusterMailbox *mailbox)
{
	return dsm_segment_handle(mailbox->segment);
}

void
kluster_address_mailbox(KlusterMailbox *mailbox, uint64 token)
{
	mailbox->shared->token = token;
}

static void
write_message(Shared *shared, const List *words, bool is_order)
{
	const ListCell *cell;

	shared->length = 0;
	foreach(cell, words)
	{
		Size size = strlen(lfirst(cell)) + 1;

		if (size > MESSAGE_BYTES - shared->length)
			ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
							errmsg("a message about a rewrite has more than %d bytes", MESSAGE_BYTES)));
		memcpy(shared->message + shared->length, lfirst(cell), size);
		shared->length += (int) size;
	}
	pg_memory_barrier();
	shared->has_order = is_order;
}

static List *
read_message(const Shared *shared)
{
	List *words = NIL;

	pg_memory_barrier();
	for (int at = 0; at < shared->length; at += (int) strlen(shared->message + at) + 1)
		words = lappend(words, pstrdup(shared->message + at));
	return words;
}

List *
kluster_next_order(KlusterMailbox *mailbox, long milliseconds)
{
	if (!mailbox->shared->has_order)
		kluster_pause(milliseconds);
	return mailbox->shared->has_order ? read_message(mailbox->shared) : NIL;
}

void
kluster_answer(KlusterMailbox *mailbox, const List *words)
{
	write_message(mailbox->shared, words, false);
	wake_sender(mailbox->shared);
}

/* False if the statement has ended without an answer. */
static bool
await_answer(const Shared *shared)
{
	while (shared->has_order && !shared->is_closed)
		kluster_pause(POLL_MILLISECONDS);
	pg_memory_barrier();
	return !shared->has_order;
}

/* NIL if the statement has ended. An earlier sender may have left without its answer. */
static List *
exchange(Shared *shared, const List *order)
{
	shared->sender = MyLatch;
	if (!await_answer(shared))
		return NIL;
	write_message(shared, order, true);
	SetLatch(shared->statement);
	return await_answer(shared) ? read_message(shared) : NIL;
}

static List *
words_of(ArrayType *array)
{
	Datum *texts;
	int count;
	List *words = NIL;

	deconstruct_array(array, TEXTOID, -1, false, TYPALIGN_INT, &texts, NULL, &count);
	for (int i = 0; i < count; i++)
		words = lappend(words, TextDatumGetCString(texts[i]));
	if (words == NIL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("the order for a rewrite is empty")));
	return words;
}

Datum
kluster_order_rewrite(PG_FUNCTION_ARGS)
{
	ReturnSetInfo *set = (ReturnSetInfo *) fcinfo->resultinfo;
	dsm_handle number = (dsm_handle) PG_GETARG_INT64(0);
	dsm_segment *segment;
	List *order;
	List *answer = NIL;
	ListCell *cell;

	if (!superuser())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("only a superuser may give orders to a rewrite")));
	order = words_of(PG_GETARG_ARRAYTYPE_P(2));
	InitMaterializedSRF(fcinfo, MAT_SRF_USE_EXPECTED_DESC);
	/* One sender at a time. */
	LockDatabaseObject(ExtensionRelationId, number, 1, ExclusiveLock);
	segment = number == DSM_HANDLE_INVALID ? NULL : dsm_attach(number);
	if (segment != NULL && dsm_segment_map_length(segment) >= sizeof(Shared) &&
		((Shared *) dsm_segment_address(segment))->token == (uint64) PG_GETARG_INT64(1))
		answer = exchange(dsm_segment_address(segment), order);
	if (segment != NULL)
		dsm_detach(segment);
	UnlockDatabaseObject(ExtensionRelationId, number, 1, ExclusiveLock);
	foreach(cell, answer)
	{
		Datum word = CStringGetTextDatum(lfirst(cell));
		bool is_null = false;

		tuplestore_putvalues(set->setResult, set->setDesc, &word, &is_null);
	}
	return (Datum) 0;
}
