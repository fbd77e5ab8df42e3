/*
 * stand_in.c: what takes the place of a text or bytea that is too long for a key of MySQL.
 */
#include "postgres.h"

#include "common/sha2.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"

#include "base/compat.h"
#include "base/quote.h"
#include "types/stand_in.h"

#define MARK_LENGTH ((int) sizeof(KLUSTER_STAND_IN_MARK) - 1)
#define DIGITS (KLUSTER_STAND_IN_END - MARK_LENGTH)

/* The bytes of the first `count` characters. */
static Size
bytes_of(const KlusterString *value, int count)
{
	return value->is_binary ? Min(value->length, (Size) count)
							: (Size) pg_mbcharcliplen(value->bytes, (int) value->length, count);
}

static bool
needs_stand_in(const KlusterString *value)
{
	if (value->longest == 0 || value->length < (Size) value->longest)
		return false;
	if (bytes_of(value, value->longest) < value->length)
		return true;
	return bytes_of(value, value->longest - 1) < value->length &&
		   memcmp(value->bytes + bytes_of(value, value->longest - KLUSTER_STAND_IN_END),
				  KLUSTER_STAND_IN_MARK, MARK_LENGTH) == 0;
}

static void
append_string(StringInfo out, const char *bytes, Size length, bool is_binary)
{
	if (is_binary)
		kluster_append_bytes(out, bytes, length);
	else
		kluster_append_literal(out, bytes, length);
}

static void
append_digits(StringInfo out, const KlusterString *value)
{
	text *whole = cstring_to_text_with_len(value->bytes, (int) value->length);
	bytea *digest = DatumGetByteaPP(DirectFunctionCall1(sha256_bytea, PointerGetDatum(whole)));
	char digits[2 * PG_SHA256_DIGEST_LENGTH];

	hex_encode(VARDATA_ANY(digest), PG_SHA256_DIGEST_LENGTH, digits);
	appendBinaryStringInfo(out, digits, DIGITS);
	pfree(digest);
	pfree(whole);
}

void
kluster_append_fitting(StringInfo out, const KlusterString *value)
{
	StringInfoData stand_in;

	if (!needs_stand_in(value))
	{
		append_string(out, value->bytes, value->length, value->is_binary);
		return;
	}
	initStringInfo(&stand_in);
	appendBinaryStringInfo(&stand_in, value->bytes,
						   (int) bytes_of(value, value->longest - KLUSTER_STAND_IN_END));
	appendStringInfoString(&stand_in, KLUSTER_STAND_IN_MARK);
	append_digits(&stand_in, value);
	append_string(out, stand_in.data, stand_in.len, value->is_binary);
	pfree(stand_in.data);
}

void
kluster_append_overflowing(StringInfo out, const KlusterString *value)
{
	if (needs_stand_in(value))
		append_string(out, value->bytes, value->length, value->is_binary);
	else
		appendStringInfoString(out, "NULL");
}

char *
kluster_fitting_text(int longest)
{
	int beginning = longest - KLUSTER_STAND_IN_END;

	return psprintf("IF(CHAR_LENGTH(?) > %d - (SUBSTRING(?, %d, %d) = '" KLUSTER_STAND_IN_MARK "'),"
					" CONCAT(LEFT(?, %d), '" KLUSTER_STAND_IN_MARK "', LEFT(SHA2(?, 256), %d)), ?)",
					longest, beginning + 1, MARK_LENGTH, beginning, DIGITS);
}

char *
kluster_whole_text(const char *column, const char *overflow)
{
	return psprintf("IF(%s IS NOT NULL AND RIGHT(%s, %d) = LEFT(SHA2(%s, 256), %d), %s, %s)", overflow,
					column, DIGITS, overflow, DIGITS, overflow, column);
}
