/*
 * object_store.c: reads and changes large objects on the shards.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_largeobject.h"
#include "common/pg_prng.h"
#include "nodes/makefuncs.h"
#include "storage/large_object.h"
#include "utils/lsyscache.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "definitions/sequences/sequence_session.h"
#include "large_objects/object_store.h"
#include "large_objects/object_tables.h"
#include "remote/connection.h"
#include "remote/statements/metadata.h"
#include "table/shape_text.h"
#include "table/table_shape.h"

static KlusterObject *
object_in(Oid id, const List *rows)
{
	KlusterObject *object;
	char **row;

	if (rows == NIL)
		return NULL;
	row = linitial(rows);
	object = palloc(sizeof(KlusterObject));
	*object = (KlusterObject){id, row[0], row[1], strtoll(row[2], NULL, 10), strtoll(row[3], NULL, 10)};
	return object;
}

KlusterObject *
kluster_stored_object(Oid id, bool locks)
{
	if (!kluster_has_object_tables())
		return NULL;
	return object_in(
		id, kluster_object_rows(psprintf("SELECT rights, comment, size, version FROM " KLUSTER_OBJECTS
										 " WHERE id = '%u'%s",
										 id, locks ? " FOR UPDATE" : ""),
								NULL));
}

KlusterObject *
kluster_committed_object(Oid id)
{
	KlusterTableShape *place;

	if (!kluster_has_object_tables())
		return NULL;
	place = kluster_read_place(get_relname_relid(KLUSTER_OBJECTS_NAME, get_namespace_oid("kluster", false)));
	return object_in(id, kluster_rows(kluster_ddl_connection(linitial_int(kluster_shards_of(place))),
									  psprintf("SELECT rights, NULL, size, version FROM %s WHERE id = %u",
											   kluster_table_text(place->database, place->table), id)));
}

static bool
insert_row(const KlusterObject *object)
{
	return kluster_object_rows(psprintf("INSERT INTO " KLUSTER_OBJECTS " VALUES ('%u', %s, %s, " INT64_FORMAT
										", " INT64_FORMAT ") ON CONFLICT DO NOTHING RETURNING id",
										object->id, kluster_object_literal(object->rights),
										kluster_object_literal(object->comment), object->size,
										object->version),
							   NULL) != NIL;
}

bool
kluster_add_object(KlusterObject *object)
{
	Oid ids;

	kluster_provide_object_tables();
	if (OidIsValid(object->id))
		return insert_row(object);
	ids = RangeVarGetRelid(makeRangeVar("kluster", KLUSTER_OBJECT_IDS_NAME, -1), RowExclusiveLock, false);

	/* A restored dump has taken many successive numbers, so the steps grow. nextval() would change lastval(). */
	for (int64 step = 1;; step = Min(2 * step, 100000))
	{
		for (int64 i = 0; i < step; i++)
			object->id = (Oid) kluster_next_in_session(kluster_known_sequence(ids));
		if (!LargeObjectExists(object->id) && insert_row(object))
			return true;
	}
}

const char *
kluster_pages_of(const KlusterObject *object)
{
	return object->is_local ? "ONLY pg_largeobject AS pages (id, page, bytes)" : KLUSTER_OBJECT_PAGES;
}

static char *
page_range(const KlusterObject *object, int64 offset, int64 end)
{
	return psprintf("id = '%u' AND page BETWEEN %d AND %d", object->id, (int) (offset / LOBLKSIZE),
					(int) ((end - 1) / LOBLKSIZE));
}

/* Returns the end of the stored bytes in this range. */
static int64
read_piece(const KlusterObject *object, int64 offset, char *bytes, int64 length)
{
	int64 stored_end = offset;
	ListCell *cell;

	memset(bytes, 0, length);
	if (length == 0 || offset >= object->size)
		return offset;
	foreach(cell,
			kluster_object_rows(psprintf("SELECT page, bytes FROM %s WHERE %s", kluster_pages_of(object),
										 page_range(object, offset, offset + length)),
								NULL))
	{
		void **row = lfirst(cell);
		int64 page_start = strtoll(row[0], NULL, 10) * LOBLKSIZE;
		int64 start = Max(page_start, offset);
		int64 end = Min(page_start + (int64) (VARSIZE(row[1]) - VARHDRSZ), offset + length);

		if (start < end)
			memcpy(bytes + (start - offset), VARDATA(row[1]) + (start - page_start), end - start);
		stored_end = Max(stored_end, end);
		pfree(row[1]);
	}
	return stored_end;
}

void
kluster_read_object(const KlusterObject *object, int64 offset, char *bytes, int64 length)
{
	for (int64 done = 0; done < length; done += KLUSTER_OBJECT_PIECE)
		(void) read_piece(object, offset + done, bytes + done, Min(length - done, KLUSTER_OBJECT_PIECE));
}

/* Replaces whole pages. `cuts`: the object ends behind these bytes. */
static void
write_piece(KlusterObject *object, int64 offset, const char *bytes, int64 length, bool cuts)
{
	int64 start = offset - offset % LOBLKSIZE;
	int64 end = offset + length;
	bytea *pages = palloc(VARHDRSZ + length + 2 * LOBLKSIZE);

	KLUSTER_ASSERT(!object->is_local);
	(void) read_piece(object, start, VARDATA(pages), offset - start);
	memcpy(VARDATA(pages) + (offset - start), bytes, length);
	if (!cuts && end % LOBLKSIZE != 0)
		end = read_piece(object, end, VARDATA(pages) + (end - start), LOBLKSIZE - end % LOBLKSIZE);
	SET_VARSIZE(pages, VARHDRSZ + end - start);

	/* After a truncation, the last page may be empty. */
	if (start <= object->size)
		(void) kluster_object_rows(psprintf("DELETE FROM " KLUSTER_OBJECT_PAGES " WHERE %s",
											page_range(object, start, cuts ? object->size + 1 : end)),
								   NULL);
	(void) kluster_object_rows(
		psprintf("INSERT INTO " KLUSTER_OBJECT_PAGES
				 " SELECT '%u', %d + n, substr($1, n * %d + 1, %d) FROM generate_series(0, %d) AS n",
				 object->id, (int) (start / LOBLKSIZE), LOBLKSIZE, LOBLKSIZE,
				 (int) (Max(end - start - 1, 0) / LOBLKSIZE)),
		pages);
	object->size = cuts ? end : Max(object->size, end);
	pfree(pages);
}

/* A counter would repeat after a rollback, and for a new object with the same OID. */
static void
store_version(KlusterObject *object)
{
	object->version = (int64) (pg_prng_uint64(&pg_global_prng_state) >> 1);
	(void) kluster_object_rows(psprintf("UPDATE " KLUSTER_OBJECTS " SET size = " INT64_FORMAT
										", version = " INT64_FORMAT " WHERE id = '%u'",
										object->size, object->version, object->id),
							   NULL);
}

void
kluster_write_object(KlusterObject *object, int64 offset, const char *bytes, int64 length)
{
	if (length == 0)
		return;
	if (offset + length > MAX_LARGE_OBJECT_SIZE)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("invalid large object write request size: %d", (int) length)));
	for (int64 done = 0; done < length; done += KLUSTER_OBJECT_PIECE)
		write_piece(object, offset + done, bytes + done, Min(length - done, KLUSTER_OBJECT_PIECE), false);
	store_version(object);
}

void
kluster_truncate_object(KlusterObject *object, int64 size)
{
	if (size < 0 || size > MAX_LARGE_OBJECT_SIZE)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("invalid large object truncation target: %lld", (long long) size)));
	write_piece(object, size, "", 0, true);
	store_version(object);
}

void
kluster_describe_object(const KlusterObject *object)
{
	(void) kluster_object_rows(psprintf("UPDATE " KLUSTER_OBJECTS
										" SET rights = %s, comment = %s WHERE id = '%u'",
										kluster_object_literal(object->rights),
										kluster_object_literal(object->comment), object->id),
							   NULL);
}

void
kluster_delete_object(Oid id)
{
	(void) kluster_object_rows(psprintf("DELETE FROM " KLUSTER_OBJECTS
										" WHERE id = '%u'; DELETE FROM " KLUSTER_OBJECT_PAGES
										" WHERE id = '%u'",
										id, id),
							   NULL);
}
