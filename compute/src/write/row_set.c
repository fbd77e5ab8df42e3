/*
 * row_set.c: a set of rows that continues in a temporary file.
 *
 * The file is a series of hash tables, each larger than the one before. A digest goes into the first one in which its bucket has room,
 * so nothing is ever moved. Parts that were never written read as zeros, which mark a free place.
 */
#include "postgres.h"

#include "commands/tablespace.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/fd.h"

#include "read/row_digest.h"
#include "write/row_set.h"

#define BUCKET_DIGESTS 32
#define FIRST_BUCKETS 8192
#define GROWTH 4

/* With the overhead of the hash table. */
#define ENTRY_BYTES 48

struct KlusterRowSet
{
	HTAB *digests;
	long room; /* for more of them in memory */
	File file; /* 0: none yet */
};

/* After an error, the resource owner closes the file. */
static void
close_file(Datum argument)
{
	KlusterRowSet *set = (KlusterRowSet *) DatumGetPointer(argument);

	if (set->file > 0)
		FileClose(set->file);
	set->file = 0;
}

KlusterRowSet *
kluster_make_row_set(EState *estate)
{
	MemoryContext caller = MemoryContextSwitchTo(estate->es_query_cxt);
	KlusterRowSet *set = palloc0(sizeof(KlusterRowSet));

	set->digests = kluster_make_digests();
	set->room = work_mem * 1024L / ENTRY_BYTES;
	RegisterExprContextCallback(CreateExprContext(estate), close_file, PointerGetDatum(set));
	MemoryContextSwitchTo(caller);
	return set;
}

static void
raise_file_error(const KlusterRowSet *set)
{
	ereport(ERROR, (errcode_for_file_access(),
					errmsg("could not keep the changed rows in file \"%s\": %m", FilePathName(set->file))));
}

/* The offset of the place where the digest belongs; -1 if it is there. */
static off_t
free_place(const KlusterRowSet *set, const KlusterRowDigest *digest)
{
	uint64 first = 0;

	for (uint64 buckets = FIRST_BUCKETS;; first += buckets, buckets *= GROWTH)
	{
		KlusterRowDigest bucket[BUCKET_DIGESTS] = {{0}};
		off_t offset = (off_t) ((first + digest->high % buckets) * sizeof(bucket));

		if (FileRead(set->file, (char *) bucket, sizeof(bucket), offset, WAIT_EVENT_BUFFILE_READ) < 0)
			raise_file_error(set);
		for (int i = 0; i < BUCKET_DIGESTS; i++)
		{
			if (bucket[i].high == digest->high && bucket[i].low == digest->low)
				return -1;
			if (bucket[i].high == 0 && bucket[i].low == 0)
				return offset + i * sizeof(*digest);
		}
	}
}

bool
kluster_set_has(KlusterRowSet *set, const char *text, int length)
{
	KlusterRowDigest digest = kluster_row_digest(text, length);

	return hash_search(set->digests, &digest, HASH_FIND, NULL) != NULL ||
		   (set->file > 0 && free_place(set, &digest) < 0);
}

bool
kluster_set_add(KlusterRowSet *set, const char *text, int length)
{
	KlusterRowDigest digest = kluster_row_digest(text, length);
	bool found;
	off_t place;

	(void) hash_search(set->digests, &digest, set->room > 0 ? HASH_ENTER : HASH_FIND, &found);
	if (found)
		return false;
	if (set->room > 0)
	{
		set->room--;
		return true;
	}
	if (set->file == 0)
	{
		PrepareTempTablespaces();
		set->file = OpenTemporaryFile(false);
	}
	place = free_place(set, &digest);
	if (place >= 0 && FileWrite(set->file, (char *) &digest, sizeof(digest), place,
								WAIT_EVENT_BUFFILE_WRITE) != sizeof(digest))
		raise_file_error(set);
	return place >= 0;
}
