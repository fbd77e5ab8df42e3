/*
 * object_files.c: lo_import() and lo_export(), which use files of the compute node.
 */
#include "postgres.h"

#include <sys/stat.h>
#include <unistd.h>

#include "storage/fd.h"
#include "utils/builtins.h"

#include "base/compat.h"
#include "large_objects/descriptor.h"
#include "large_objects/object_calls.h"
#include "large_objects/object_files.h"

static void
require(bool succeeded, const char *verb, const char *path)
{
	if (!succeeded)
		ereport(ERROR,
				(errcode_for_file_access(), errmsg("could not %s server file \"%s\": %m", verb, path)));
}

Datum
kluster_import_object(PG_FUNCTION_ARGS)
{
	char *path = text_to_cstring(PG_GETARG_TEXT_PP(0));
	char *piece = palloc(KLUSTER_OBJECT_PIECE);
	FILE *file = AllocateFile(path, PG_BINARY_R);
	KlusterObject object;
	size_t length;

	require(file != NULL, "open", path);
	object = kluster_create_object(PG_NARGS() == 1 ? InvalidOid : PG_GETARG_OID(1), "lo_import()");
	while ((length = fread(piece, 1, KLUSTER_OBJECT_PIECE, file)) > 0)
		kluster_write_object(&object, object.size, piece, (int64) length);
	require(!ferror(file), "read", path);
	require(FreeFile(file) == 0, "close", path);
	PG_RETURN_OID(object.id);
}

Datum
kluster_export_object(PG_FUNCTION_ARGS)
{
	int number = kluster_open_descriptor(PG_GETARG_OID(0), false);
	KlusterDescriptor *descriptor = kluster_descriptor(number);
	char *path = text_to_cstring(PG_GETARG_TEXT_PP(1));
	bool is_new = access(path, F_OK) != 0;
	FILE *file = AllocateFile(path, PG_BINARY_W);

	/* PostgreSQL lets everybody read the file. */
	require(file != NULL && (!is_new || fchmod(fileno(file), 0644) == 0), "create", path);
	while (descriptor->position < descriptor->object.size)
	{
		bytea *piece = kluster_read_descriptor(descriptor, KLUSTER_OBJECT_PIECE);

		require(fwrite(VARDATA(piece), VARSIZE(piece) - VARHDRSZ, 1, file) == 1, "write", path);
		pfree(piece);
	}
	require(FreeFile(file) == 0, "write", path);
	kluster_close_descriptor(number);
	PG_RETURN_INT32(1);
}
