/* found_store.c: a sequence of bytes whose end is in memory, and whose beginning is in a temporary file. */
#include "postgres.h"

#include "commands/tablespace.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "utils/wait_event.h"

#include "base/assertion.h"
#include "read/locking/found_store.h"

/* A statement has a store for each partition. */
#define MEMORY_BYTES (256 * 1024)

typedef struct Header
{
	int64 birth;
	uint64 digest;
	TransactionId version;
	uint32 key_bytes : 31;
	uint32 is_locked : 1;
} Header;

struct KlusterFoundStore
{
	ResourceOwner owner;
	File file; /* 0: none */
	uint64 written;
	StringInfoData recent; /* the bytes after these */
};

KlusterFoundStore *
kluster_begin_found_store(ResourceOwner owner)
{
	KlusterFoundStore *store = palloc0(sizeof(KlusterFoundStore));

	store->owner = owner;
	initStringInfo(&store->recent);
	appendStringInfoChar(&store->recent, '\0');
	return store;
}

static void
write_recent(KlusterFoundStore *store)
{
	ResourceOwner caller = CurrentResourceOwner;

	if (store->file == 0)
	{
		PrepareTempTablespaces();
		CurrentResourceOwner = store->owner;
		store->file = OpenTemporaryFile(false);
		CurrentResourceOwner = caller;
	}
	if (FileWrite(store->file, store->recent.data, store->recent.len, (off_t) store->written,
				  WAIT_EVENT_BUFFILE_WRITE) != store->recent.len)
		ereport(ERROR, (errcode_for_file_access(),
						errmsg("could not write to file \"%s\": %m", FilePathName(store->file))));
	store->written += store->recent.len;
	resetStringInfo(&store->recent);
}

uint64
kluster_store_found(KlusterFoundStore *store, const KlusterFoundRow *row)
{
	Header header = {row->birth, row->digest, row->version, strlen(row->key) + 1,
					 row->outcome == KLUSTER_LOCKED};
	uint64 place = store->written + store->recent.len;

	if (store->recent.len >= MEMORY_BYTES)
		write_recent(store);
	appendBinaryStringInfo(&store->recent, (char *) &header, sizeof(header));
	appendBinaryStringInfo(&store->recent, row->key, header.key_bytes);
	return place;
}

static void
read_bytes(const KlusterFoundStore *store, uint64 place, void *bytes, int count)
{
	KLUSTER_ASSERT(place > 0 && place + count <= store->written + store->recent.len);
	if (place >= store->written)
		memcpy(bytes, store->recent.data + (place - store->written), count);
	else if (FileRead(store->file, bytes, count, (off_t) place, WAIT_EVENT_BUFFILE_READ) != count)
		ereport(ERROR, (errcode_for_file_access(),
						errmsg("could not read file \"%s\": %m", FilePathName(store->file))));
}

KlusterFoundRow *
kluster_load_found(KlusterFoundStore *store, uint64 place)
{
	KlusterFoundRow *row = palloc(sizeof(KlusterFoundRow));
	Header header;

	read_bytes(store, place, &header, sizeof(header));
	*row = (KlusterFoundRow){.key = palloc(header.key_bytes),
							 .birth = header.birth,
							 .version = header.version,
							 .digest = header.digest,
							 .outcome = header.is_locked ? KLUSTER_LOCKED : KLUSTER_FOUND};
	read_bytes(store, place + sizeof(header), row->key, header.key_bytes);
	return row;
}

void
kluster_end_found_store(KlusterFoundStore *store)
{
	if (store->file != 0)
		FileClose(store->file);
	store->file = 0;
}
