/*
 * object_calls.c: the functions that replace lo_open() and its relatives.
 */
#include "postgres.h"

#include "libpq/libpq-fs.h"
#include "miscadmin.h"
#include "storage/large_object.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "base/compat.h"
#include "cluster/calls/replaced_calls.h"
#include "large_objects/descriptor.h"
#include "large_objects/object_calls.h"
#include "large_objects/object_changes.h"
#include "large_objects/object_files.h"
#include "large_objects/object_rights.h"
#include "large_objects/object_tables.h"
#include "large_objects/takeover.h"

PG_FUNCTION_INFO_V1(kluster_large_object_call);

KlusterObject
kluster_create_object(Oid id, const char *command)
{
	Oid owner = GetUserId();
	KlusterObject object = {id, kluster_rights_text(owner, get_user_default_acl(OBJECT_LARGEOBJECT, owner,
																				InvalidOid))};

	kluster_permit_object_change(command);
	kluster_take_object_over(id);
	while (!kluster_add_object(&object))
	{
		const KlusterObject *other = kluster_stored_object(id, true);

		if (other != NULL && other->rights != NULL)
			ereport(
				ERROR,
				(errcode(ERRCODE_UNIQUE_VIOLATION),
				 errmsg(
					 "duplicate key value violates unique constraint \"pg_largeobject_metadata_oid_index\""),
				 errdetail("Key (oid)=(%u) already exists.", id)));
		if (other != NULL)
			kluster_delete_object(id);
	}
	kluster_note_object_change(object.id, true);
	return object;
}

static void
check_owner(const KlusterObject *object)
{
	if (!lo_compat_privileges && !has_privs_of_role(GetUserId(), kluster_rights_owner(object->rights)))
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("must be owner of large object %u", object->id)));
}

static void
unlink_object(Oid id)
{
	const KlusterObject *object;

	check_owner(kluster_object_before_lock(id, "lo_unlink()"));
	object = kluster_lock_object(id, "lo_unlink()");
	check_owner(object);
	kluster_close_descriptors_of(id);
	kluster_note_object_unlink(object);
	kluster_delete_object(id);
}

static int64
valid_position(int64 position)
{
	if (position < 0 || position > MAX_LARGE_OBJECT_SIZE)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("invalid large object seek target: %lld", (long long) position)));
	return position;
}

static int64
seek(int number, int64 offset, int whence)
{
	KlusterDescriptor *descriptor = kluster_descriptor(number);
	int64 base = whence == SEEK_END	  ? kluster_descriptor_size(descriptor)
				 : whence == SEEK_CUR ? descriptor->position
									  : 0;

	if (whence != SEEK_SET && whence != SEEK_CUR && whence != SEEK_END)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("invalid whence setting: %d", whence)));
	return descriptor->position = valid_position((int64) ((uint64) base + (uint64) offset));
}

static Datum
short_position(int64 position, const char *function, int number)
{
	if (position > PG_INT32_MAX)
		ereport(ERROR, (errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE),
						errmsg("%s result out of range for large-object descriptor %d", function, number)));
	return Int32GetDatum((int32) position);
}

static KlusterObject *
object_to_change(int number, const char *command)
{
	KlusterObject *object;

	if (!kluster_descriptor(number)->writes)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("large object descriptor %d was not opened for writing", number)));
	object = kluster_lock_object(kluster_descriptor(number)->object.id, command);
	kluster_keep_for_readers(object);
	return object;
}

static int
write_bytes(KlusterObject *object, int64 offset, const bytea *bytes)
{
	kluster_write_object(object, offset, VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes));
	return VARSIZE_ANY_EXHDR(bytes);
}

static Datum
call_creat(PG_FUNCTION_ARGS)
{
	PG_RETURN_OID(kluster_create_object(InvalidOid, "lo_creat()").id);
}

static Datum
call_create(PG_FUNCTION_ARGS)
{
	PG_RETURN_OID(kluster_create_object(PG_GETARG_OID(0), "lo_create()").id);
}

static Datum
call_from_bytea(PG_FUNCTION_ARGS)
{
	KlusterObject object = kluster_create_object(PG_GETARG_OID(0), "lo_from_bytea()");

	(void) write_bytes(&object, 0, PG_GETARG_BYTEA_PP(1));
	PG_RETURN_OID(object.id);
}

static Datum
call_unlink(PG_FUNCTION_ARGS)
{
	unlink_object(PG_GETARG_OID(0));
	PG_RETURN_INT32(1);
}

static Datum
call_open(PG_FUNCTION_ARGS)
{
	int mode = PG_GETARG_INT32(1);

	if ((mode & (INV_READ | INV_WRITE)) == 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("invalid flags for opening a large object: %d", mode)));
	if (KLUSTER_OPENING_OBJECT_WRITES && (mode & INV_WRITE) != 0)
		PreventCommandIfReadOnly("lo_open(INV_WRITE)");
	PG_RETURN_INT32(kluster_open_descriptor(PG_GETARG_OID(0), (mode & INV_WRITE) != 0));
}

static Datum
call_close(PG_FUNCTION_ARGS)
{
	kluster_close_descriptor(PG_GETARG_INT32(0));
	PG_RETURN_INT32(0);
}

static Datum
call_read(PG_FUNCTION_ARGS)
{
	PG_RETURN_BYTEA_P(kluster_read_descriptor(kluster_descriptor(PG_GETARG_INT32(0)), PG_GETARG_INT32(1)));
}

static Datum
call_write(PG_FUNCTION_ARGS)
{
	KlusterObject *object = object_to_change(PG_GETARG_INT32(0), "lowrite()");
	KlusterDescriptor *descriptor = kluster_descriptor(PG_GETARG_INT32(0));
	int length = write_bytes(object, descriptor->position, PG_GETARG_BYTEA_PP(1));

	descriptor->position += length;
	PG_RETURN_INT32(length);
}

static Datum
call_lseek(PG_FUNCTION_ARGS)
{
	return short_position(seek(PG_GETARG_INT32(0), PG_GETARG_INT32(1), PG_GETARG_INT32(2)), "lo_lseek",
						  PG_GETARG_INT32(0));
}

static Datum
call_lseek64(PG_FUNCTION_ARGS)
{
	PG_RETURN_INT64(seek(PG_GETARG_INT32(0), PG_GETARG_INT64(1), PG_GETARG_INT32(2)));
}

static Datum
call_tell(PG_FUNCTION_ARGS)
{
	return short_position(kluster_descriptor(PG_GETARG_INT32(0))->position, "lo_tell", PG_GETARG_INT32(0));
}

static Datum
call_tell64(PG_FUNCTION_ARGS)
{
	PG_RETURN_INT64(kluster_descriptor(PG_GETARG_INT32(0))->position);
}

static Datum
call_truncate(PG_FUNCTION_ARGS)
{
	kluster_truncate_object(object_to_change(PG_GETARG_INT32(0), "lo_truncate()"), PG_GETARG_INT32(1));
	PG_RETURN_INT32(0);
}

static Datum
call_truncate64(PG_FUNCTION_ARGS)
{
	kluster_truncate_object(object_to_change(PG_GETARG_INT32(0), "lo_truncate64()"), PG_GETARG_INT64(1));
	PG_RETURN_INT32(0);
}

static Datum
call_put(PG_FUNCTION_ARGS)
{
	KlusterObject *object;

	kluster_check_object_access(kluster_object_before_lock(PG_GETARG_OID(0), "lo_put()"), true);
	object = kluster_lock_object(PG_GETARG_OID(0), "lo_put()");
	kluster_check_object_access(object, true);
	kluster_keep_for_readers(object);
	(void) write_bytes(object, valid_position(PG_GETARG_INT64(1)), PG_GETARG_BYTEA_PP(2));
	PG_RETURN_VOID();
}

static Datum
call_get(PG_FUNCTION_ARGS)
{
	int64 offset = PG_NARGS() == 1 ? 0 : PG_GETARG_INT64(1);
	int64 wanted = PG_NARGS() == 1 ? PG_INT64_MAX : PG_GETARG_INT32(2);

	if (wanted < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("requested length cannot be negative")));
	for (;;)
	{
		const KlusterObject *object = kluster_object_to_read(PG_GETARG_OID(0));
		int64 length;
		bytea *bytes;

		kluster_check_object_access(object, false);
		length = Max(Min(object->size - valid_position(offset), wanted), 0);
		if (length > MaxAllocSize - VARHDRSZ)
			ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
							errmsg("large object read request is too large")));
		bytes = palloc(VARHDRSZ + length);
		SET_VARSIZE(bytes, VARHDRSZ + length);
		if (kluster_read_version(object, offset, VARDATA(bytes), length))
			PG_RETURN_BYTEA_P(bytes);
		pfree(bytes);
	}
}

typedef struct Function
{
	const char *name;
	int arguments;
	PGFunction shared;
	PGFunction local;
} Function;

static const Function functions[] = {
	{"lo_creat", 1, call_creat, be_lo_creat},
	{"lo_create", 1, call_create, be_lo_create},
	{"lo_from_bytea", 2, call_from_bytea, be_lo_from_bytea},
	{"lo_unlink", 1, call_unlink, be_lo_unlink},
	{"lo_open", 2, call_open, be_lo_open},
	{"lo_close", 1, call_close, be_lo_close},
	{"lo_lseek", 3, call_lseek, be_lo_lseek},
	{"lo_lseek64", 3, call_lseek64, be_lo_lseek64},
	{"lo_tell", 1, call_tell, be_lo_tell},
	{"lo_tell64", 1, call_tell64, be_lo_tell64},
	{"lo_truncate", 2, call_truncate, be_lo_truncate},
	{"lo_truncate64", 2, call_truncate64, be_lo_truncate64},
	{"lo_put", 3, call_put, be_lo_put},
	{"lo_get", 1, call_get, be_lo_get},
	{"lo_get", 3, call_get, be_lo_get_fragment},
	{"loread", 2, call_read, be_loread},
	{"lowrite", 2, call_write, be_lowrite},
	{"lo_import", 1, kluster_import_object, be_lo_import},
	{"lo_import", 2, kluster_import_object, be_lo_import_with_oid},
	{"lo_export", 2, kluster_export_object, be_lo_export},
};

/* Also checks the privilege. */
static const Function *
function_of(FmgrInfo *called)
{
	const char *name = get_func_name(called->fn_oid);

	kluster_check_replaced_call(called);
	for (int i = 0; i < lengthof(functions); i++)
		if (strcmp(functions[i].name, name) == 0 && functions[i].arguments == called->fn_nargs)
			return &functions[i];
	elog(ERROR, "unknown function %s for large objects", name);
}

Datum
kluster_large_object_call(PG_FUNCTION_ARGS)
{
	const Function *function = fcinfo->flinfo->fn_extra;

	if (function == NULL)
		fcinfo->flinfo->fn_extra = (void *) (function = function_of(fcinfo->flinfo));
	return kluster_shares_objects() ? function->shared(fcinfo) : function->local(fcinfo);
}
