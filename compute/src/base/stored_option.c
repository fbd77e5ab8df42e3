/*
 * stored_option.c: searches the array of "name=value" in a row of the catalogs.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_foreign_table.h"
#include "utils/array.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/stored_option.h"

static char *
option_in(Datum options, const char *name)
{
	ArrayType *array = DatumGetArrayTypeP(options);
	char *end = (char *) array + ARR_SIZE(array);
	Size length = strlen(name);
	char *value = NULL;

	KLUSTER_ASSERT(!ARR_HASNULL(array));
	for (char *at = ARR_DATA_PTR(array); value == NULL && at < end; at += INTALIGN(VARSIZE_ANY(at)))
	{
		const char *option = VARDATA_ANY(at);
		Size size = VARSIZE_ANY_EXHDR(at);

		if (size > length && option[length] == '=' && memcmp(option, name, length) == 0)
			value = pnstrdup(option + length + 1, size - length - 1);
	}
	if (PointerGetDatum(array) != options)
		pfree(array);
	return value;
}

/* Releases the row. */
static char *
take_option(int cache, HeapTuple row, AttrNumber field, const char *name)
{
	bool is_null;
	Datum options = SysCacheGetAttr(cache, row, field, &is_null);
	char *value = is_null ? NULL : option_in(options, name);

	ReleaseSysCache(row);
	return value;
}

char *
kluster_stored_table_option(Oid relid, const char *name)
{
	HeapTuple row = SearchSysCache1(FOREIGNTABLEREL, ObjectIdGetDatum(relid));

	if (!HeapTupleIsValid(row))
		elog(ERROR, "cache lookup failed for foreign table %u", relid);
	return take_option(FOREIGNTABLEREL, row, Anum_pg_foreign_table_ftoptions, name);
}

char *
kluster_stored_column_option(Oid relid, AttrNumber number, const char *name)
{
	HeapTuple row = SearchSysCache2(ATTNUM, ObjectIdGetDatum(relid), Int16GetDatum(number));

	if (!HeapTupleIsValid(row))
		elog(ERROR, "cache lookup failed for attribute %d of relation %u", number, relid);
	return take_option(ATTNUM, row, Anum_pg_attribute_attfdwoptions, name);
}

char *
kluster_peek_at_table_option(Oid relid, const char *name)
{
	HeapTuple row = SearchSysCache1(FOREIGNTABLEREL, ObjectIdGetDatum(relid));

	return HeapTupleIsValid(row) ? take_option(FOREIGNTABLEREL, row, Anum_pg_foreign_table_ftoptions, name)
								 : NULL;
}
