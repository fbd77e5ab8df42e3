/*
 * icu_key.c: the sort keys of ICU.
 *
 * The function is looked up in the library that the server has loaded. Its name contains the version of ICU, so linking it would tie the
 * extension to the version of the machine that has built it.
 */
#include "postgres.h"

#include <dlfcn.h>
#include <link.h>

#include "mb/pg_wchar.h"

#include "base/icu_key.h"

#define LIBRARY "libicui18n.so."

typedef int32
SortKeyFunction(const void *collator, const uint16 *string, int32 length, char *key, int32 room);

/* The server's own libraries come before those of extensions. */
static int
version_of_library(struct dl_phdr_info *library, size_t size, void *argument)
{
	const char *name = strstr(library->dlpi_name, LIBRARY);

	return name == NULL ? 0 : atoi(name + strlen(LIBRARY));
}

static SortKeyFunction *
find_function(void)
{
	void *function =
		dlsym(RTLD_DEFAULT, psprintf("ucol_getSortKey_%d", dl_iterate_phdr(version_of_library, NULL)));

	if (function == NULL)
		function = dlsym(RTLD_DEFAULT, "ucol_getSortKey");
	if (function == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(
					 "cannot compute an index with an ICU collation, because this PostgreSQL has not loaded "
					 "ICU as a shared library"),
				 errhint("Use a PostgreSQL that does, or version 16 or newer.")));
	return (SortKeyFunction *) function;
}

Size
kluster_key_of_collator(char *key, Size room, const char *string, Size length, const void *collator)
{
	static SortKeyFunction *sort_key = NULL;
	const char *utf8 = pg_server_to_any(string, (int) length, PG_UTF8);
	Size bytes = utf8 == string ? length : strlen(utf8);
	uint16 *utf16 = palloc((bytes + 1) * sizeof(uint16));
	int32 count = 0;
	int32 size;

	if (sort_key == NULL)
		sort_key = find_function();
	for (Size at = 0; at < bytes; at += pg_utf_mblen((const unsigned char *) utf8 + at))
	{
		pg_wchar character = utf8_to_unicode((const unsigned char *) utf8 + at);

		if (character > 0xffff)
		{
			utf16[count++] = (uint16) (0xd800 + ((character - 0x10000) >> 10));
			character = 0xdc00 + (character & 0x3ff);
		}
		utf16[count++] = (uint16) character;
	}
	size = sort_key(collator, utf16, count, key, (int32) room);
	pfree(utf16);
	if (size <= 0)
		elog(ERROR, "ICU has not computed a sort key");
	/* It includes a zero byte. */
	return size - 1;
}
