/*
 * value.h: conversion of values between PostgreSQL's Datums and MySQL's text.
 */
#ifndef KLUSTER_VALUE_H
#define KLUSTER_VALUE_H

#include "postgres.h"

#include "fmgr.h"
#include "lib/stringinfo.h"

#include "types/special_value.h"

/* Everything needed to read and write values of one type. */
typedef struct KlusterCodec
{
	KlusterType mapped;
	FmgrInfo output;
	FmgrInfo input;
	Oid io_param;
	Oid checked_as;		  /* the role that runs the input function; InvalidOid: the current one */
	int longest;		  /* longer values are written as stand-ins (stand_in.h); 0: none are */
	int nan_digits;		  /* of the sentinel of a decimal; 0: it has none */
	const char *infinity; /* the digits that a computed number has instead; NULL: it is finite */
	bool lacks_room;	  /* for sentinels */
	/* For arrays only. */
	struct KlusterCodec *element;
	int16 element_length;
	bool element_by_value;
	char element_align;
	/* For composite types only. */
	struct KlusterRowCodec *row;
} KlusterCodec;

/* Creates a codec in the current memory context; raises an error if the type is not supported. */
extern KlusterCodec *kluster_codec(Oid type, int32 typmod);

/*
 * Appends a value as a MySQL literal with the type of its column. Raises an error if MySQL cannot store it
 * (such as times before the year 1 or after 9999).
 */
extern void kluster_append_value(StringInfo out, KlusterCodec *codec, Datum value);

/* Raises the error of that function if the value needs a sentinel for which the codec lacks room. */
extern void kluster_require_room(KlusterCodec *codec, Datum value);

/* Has another compute node an extension before 1.`minor`? A later layer knows this. */
extern bool (*kluster_has_nodes_before)(int minor);

/* Stands for the length of a column that lacks room for sentinels. */
#define KLUSTER_NO_ROOM (-1)

/* Makes it write values for a column or term with this length: that of its stand-ins, or the digits of its NaN. */
extern void kluster_fit_codec(KlusterCodec *codec, int length);

/* For a codec with `longest`: appends the value if the function above appends a stand-in, and otherwise NULL. */
extern void kluster_append_overflow(StringInfo out, KlusterCodec *codec, Datum value);

/*
 * A codec for values that are only compared with stored ones. Also supports numeric and bpchar without a
 * length.
 */
extern KlusterCodec *kluster_comparand_codec(Oid type, int32 typmod);

/*
 * Appends a value for a comparison with stored ones. A value that MySQL cannot store is replaced by a literal
 * that is greater or less than all stored values.
 */
extern void kluster_append_comparand(StringInfo out, KlusterCodec *codec, Datum value);

/* Does that function write the date or timestamp as it would be stored? */
extern bool kluster_is_stored_moment(KlusterForm form, Datum value);

/* The number of an integer, an oid or an amount of money. */
extern int64 kluster_integer(Oid type, Datum value);

/* Is there such a literal? Not for very long numbers, and for the floats that are sentinels. */
extern bool kluster_is_comparand(KlusterCodec *codec, Datum value);

/* Converts a field of a result row; `text` must end with a zero byte. */
extern Datum kluster_read_value(KlusterCodec *codec, char *text, unsigned long length);

/* Text form of a value that does not depend on the session's settings. */
extern char *kluster_stable_output(FmgrInfo *output, Datum value);
extern Datum kluster_stable_input(KlusterCodec *codec, char *text);

/* The text that shards store for a value within an array or a composite value, and the value of such a text. */
extern char *kluster_inner_text(KlusterCodec *codec, Datum value);
extern Datum kluster_read_inner(KlusterCodec *codec, char *text);

/* array_json.c */
extern char *kluster_array_text(KlusterCodec *codec, Datum value);
extern Datum kluster_read_array(KlusterCodec *codec, char *text, unsigned long length);

/* row_json.c */
extern struct KlusterRowCodec *kluster_row_codec(Oid type);
extern char *kluster_row_text(struct KlusterRowCodec *codec, Datum value);
extern Datum kluster_read_row(struct KlusterRowCodec *codec, char *text);

/* query_tree.c */
extern char *kluster_query_tree_text(KlusterCodec *codec, Datum value);

#endif
