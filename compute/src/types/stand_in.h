/*
 * stand_in.h: what takes the place of a text or bytea that is too long for a key of MySQL (table/keys/overflow.h).
 *
 * A stand-in has exactly the length that its column allows: the beginning of the value, a mark, and 48 hexadecimal digits of the
 * value's SHA-256. A value that looks like a stand-in gets one too. So values are equal exactly if what is stored for them is equal.
 * They are also in the same order, unless both have the same beginning and are longer than it.
 *
 * Stand-ins are stored, so their format never changes. src/base/changes/rows/stand-in.ts knows it too.
 */
#ifndef KLUSTER_STAND_IN_H
#define KLUSTER_STAND_IN_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "types/type_map.h"

#define KLUSTER_STAND_IN_MARK "~kluster$digest~"

/* The mark and the digits. All lengths are in characters, or in bytes for bytea. */
#define KLUSTER_STAND_IN_END 64

/* Only these forms can have stand-ins. */
static inline bool
kluster_is_string(KlusterForm form)
{
	return form == KLUSTER_TEXT || form == KLUSTER_PADDED || form == KLUSTER_BYTES;
}

/* A value as a shard has it, for a column that allows `longest` characters; 0: any number. */
typedef struct KlusterString
{
	const char *bytes;
	Size length;
	bool is_binary;
	int longest;
} KlusterString;

/* Appends the literal of the value, or of its stand-in if it needs one. */
extern void kluster_append_fitting(StringInfo out, const KlusterString *value);

/* Appends the literal of the value if it needs a stand-in, and otherwise NULL. */
extern void kluster_append_overflowing(StringInfo out, const KlusterString *value);

/* The MySQL expression that computes what kluster_append_fitting() appends. Each `?` stands for the value. */
extern char *kluster_fitting_text(int longest);

/*
 * The MySQL expression for the value of a column with an overflow. An overflow counts only together with its own stand-in, because
 * SET NULL and other programs change the column alone.
 */
extern char *kluster_whole_text(const char *column, const char *overflow);

#endif
