/* stamps.c: the values of the hidden columns of table/row_stamps.h. */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "common/hashfn.h"
#include "catalog/partition.h"
#include "common/pg_prng.h"
#include "utils/lsyscache.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "read/locking/lock_text.h"
#include "read/locking/stamps.h"
#include "table/layout/column_layout.h"

static TransactionId own_version = InvalidTransactionId;
static uint64 rebirths = 0;

/* Rows move between the partitions of a table, so these count together. */
typedef struct LastRebirth
{
	Oid root; /* first, as the key */
	uint64 number;
} LastRebirth;

/* Of this transaction, in its memory; NULL: none. */
static HTAB *last_rebirths = NULL;

int64
kluster_new_birth(void)
{
	static int64 last = 0;
	int64 now = GetCurrentTimestamp();

	last = Max(last + 1, now);
	return last;
}

static void
forget_version(void *argument)
{
	own_version = InvalidTransactionId;
}

TransactionId
kluster_own_version(void)
{
	static MemoryContextCallback end = {forget_version, NULL};

	if (!TransactionIdIsValid(own_version))
	{
		own_version = (TransactionId) pg_prng_uint64_range(&pg_global_prng_state, FirstNormalTransactionId,
														   MaxTransactionId);
		MemoryContextRegisterResetCallback(TopTransactionContext, &end);
	}
	return own_version;
}

void
kluster_show_version(TupleTableSlot *slot, TransactionId version)
{
	ItemPointerData row = slot->tts_tid;
	HeapTuple tuple = ExecFetchSlotHeapTuple(slot, true, NULL);

	HeapTupleHeaderSetXmin(tuple->t_data, version);
	slot->tts_tid = tuple->t_self = row;
}

/* The type in which a literal has the same text as the column with its value. */
static const char *
common_type(const KlusterRowLocker *locker, int position)
{
	KlusterType mapped = {.form = KLUSTER_INTEGER};
	Oid type;
	int32 modifier;
	Oid collation;

	if (locker->key_numbers != NIL)
	{
		get_atttypetypmodcoll(locker->relid, (AttrNumber) list_nth_int(locker->key_numbers, position), &type,
							  &modifier, &collation);
		(void) kluster_type_of(type, modifier, &mapped);
	}
	switch (mapped.form)
	{
		case KLUSTER_FLOAT:
			return "DOUBLE";
		case KLUSTER_DECIMAL:
			return psprintf("DECIMAL(%d,%d)", KLUSTER_DECIMAL_PRECISION, kluster_scale_of(mapped.typmod));
		case KLUSTER_DATE:
			return kluster_lacks_room(locker->relid, (AttrNumber) list_nth_int(locker->key_numbers, position))
					   ? "BINARY"
					   : "DATETIME(6)";
		case KLUSTER_TIME:
			return "TIME(6)";
		case KLUSTER_TIMESTAMP:
		case KLUSTER_TIMESTAMPTZ:
			return "DATETIME(6)";
		default:
			return "BINARY";
	}
}

/* The name of the table keeps the numbers of rows in two partitions apart. 14 digits are 56 bits. */
static char *
first_lineage(const KlusterRowLocker *locker, const char *birth, const List *key)
{
	StringInfoData out;

	initStringInfo(&out);
	appendStringInfo(&out, "(CAST(CONV(LEFT(SHA2(CONCAT_WS(',',%u,%s",
					 hash_bytes((const unsigned char *) locker->name, (int) strlen(locker->name)), birth);
	for (int i = 0; i < list_length(key); i++)
		appendStringInfo(&out, ",HEX(CONCAT(CAST(%s AS %s)))", (char *) list_nth(key, i),
						 common_type(locker, i));
	appendStringInfo(&out, "),256),14),16,10) AS SIGNED) DIV 2 * -%d - %d)", KLUSTER_LINEAGE_SPAN,
					 KLUSTER_LINEAGE_SPAN);
	return out.data;
}

char *
kluster_lineage_text(const KlusterRowLocker *locker, const KlusterFoundRow *row)
{
	if (row->birth < 0)
		return psprintf(INT64_FORMAT, row->birth & -(int64) KLUSTER_LINEAGE_SPAN);
	return first_lineage(locker, psprintf(INT64_FORMAT, row->birth), kluster_key_parts(row->key));
}

static void
forget_rebirths(void *argument)
{
	last_rebirths = NULL;
}

static Oid
root_of(Oid relid)
{
	List *ancestors = get_rel_relispartition(relid) ? get_partition_ancestors(relid) : NIL;
	Oid root = ancestors == NIL ? relid : llast_oid(ancestors);

	list_free(ancestors);
	return root;
}

static void
note_rebirth(Oid relid)
{
	static MemoryContextCallback end = {forget_rebirths, NULL};
	Oid root = root_of(relid);

	if (last_rebirths == NULL)
	{
		HASHCTL control = {.keysize = sizeof(Oid),
						   .entrysize = sizeof(LastRebirth),
						   .hcxt = TopTransactionContext};

		last_rebirths = hash_create("kluster rebirths", 8, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
		MemoryContextRegisterResetCallback(TopTransactionContext, &end);
	}
	((LastRebirth *) hash_search(last_rebirths, &root, HASH_ENTER, NULL))->number = ++rebirths;
}

char *
kluster_rebirth_text(const KlusterRowLocker *locker, const KlusterFoundRow *row)
{
	const char *birth = row == NULL ? KLUSTER_BIRTH : psprintf(INT64_FORMAT, row->birth);

	note_rebirth(locker->relid);
	return psprintf("IF(%s < 0,%s + IF(%s %% %d = -1,%d,1),%s)", birth, birth, birth, KLUSTER_LINEAGE_SPAN,
					1 - KLUSTER_LINEAGE_SPAN,
					first_lineage(locker, birth, row == NULL ? locker->keys : kluster_key_parts(row->key)));
}

uint64
kluster_rebirths(void)
{
	return rebirths;
}

bool
kluster_has_rebirths_since(Oid relid, uint64 count)
{
	Oid root;
	const LastRebirth *last;

	if (rebirths == count || last_rebirths == NULL)
		return false;
	root = root_of(relid);
	last = hash_search(last_rebirths, &root, HASH_FIND, NULL);
	return last != NULL && last->number > count;
}
