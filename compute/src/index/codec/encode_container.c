/*
 * encode_container.c: the bytes of arrays, composite values, ranges and multiranges.
 */
#include "postgres.h"

#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/multirangetypes.h"
#include "utils/rangetypes.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "index/codec/encoder.h"

/* What stands before a member, or in its place. */
enum
{
	BELOW_ALL = 1,
	MEMBER,
	ABOVE_ALL,
	ONLY_NULLS_FOLLOW
};

static void
append_member(StringInfo out, KlusterEncoder *encoder, Datum value, bool is_null)
{
	appendStringInfoCharMacro(out, is_null ? ABOVE_ALL : MEMBER);
	if (!is_null)
		kluster_encode(out, encoder, value);
}

/* The shape counts only between arrays with the same elements. */
static void
encode_array(StringInfo out, KlusterEncoder *self, Datum value)
{
	ArrayType *array = DatumGetArrayTypeP(value);
	ArrayIterator iterator = array_create_iterator(array, 0, NULL);
	Datum element;
	bool is_null;

	while (array_iterate(iterator, &element, &is_null))
		append_member(out, linitial(self->inner), element, is_null);
	appendStringInfoChar(out, BELOW_ALL);
	appendStringInfoChar(out, (char) ARR_NDIM(array));
	for (int i = 0; i < ARR_NDIM(array); i++)
		kluster_encode_integer(out, ARR_DIMS(array)[i]);
	for (int i = 0; i < ARR_NDIM(array); i++)
		kluster_encode_integer(out, ARR_LBOUND(array)[i]);
}

static void
prepare_array(KlusterEncoder *self)
{
	kluster_add_inner(self,
					  kluster_type_encoder(get_element_type(self->type), self->collation, self->purpose));
}

static void
raise_other_count(void)
{
	ereport(ERROR, (errcode(ERRCODE_DATATYPE_MISMATCH),
					errmsg("cannot compare record types with different numbers of columns")));
}

/*
 * NULLs at the end are left out, so that ALTER TYPE ... ADD ATTRIBUTE changes no bytes. The argument of a search can be an anonymous
 * record.
 */
static void
encode_record(StringInfo out, KlusterEncoder *self, Datum value)
{
	HeapTupleHeader header = DatumGetHeapTupleHeader(value);
	HeapTupleData tuple = {.t_len = HeapTupleHeaderGetDatumLength(header), .t_data = header};
	TupleDesc columns =
		lookup_rowtype_tupdesc(HeapTupleHeaderGetTypeId(header), HeapTupleHeaderGetTypMod(header));
	int next = 0;
	int end = out->len;

	check_stack_depth();
	for (int i = 0; i < columns->natts; i++)
	{
		Oid type = TupleDescAttr(columns, i)->atttypid;
		KlusterEncoder *encoder;
		bool is_null;
		Datum member;

		if (TupleDescAttr(columns, i)->attisdropped)
			continue;
		if (next == list_length(self->inner))
			raise_other_count();
		encoder = list_nth(self->inner, next++);
		if (type != encoder->type && getBaseType(type) != encoder->type)
			ereport(ERROR, (errcode(ERRCODE_DATATYPE_MISMATCH),
							errmsg("cannot compare dissimilar column types %s and %s at record column %d",
								   format_type_be(encoder->type), format_type_be(type), next)));
		member = heap_getattr(&tuple, i + 1, columns, &is_null);
		append_member(out, encoder, member, is_null);
		if (!is_null)
			end = out->len;
	}
	if (columns->tdtypeid != self->type && next < list_length(self->inner))
		raise_other_count();
	ReleaseTupleDesc(columns);
	out->len = end;
	appendStringInfoChar(out, ONLY_NULLS_FOLLOW);
}

/* Stored bytes still have the attributes that were dropped later, so their number is part of the version. */
static void
prepare_record(KlusterEncoder *self)
{
	TupleDesc columns = lookup_rowtype_tupdesc(self->type, -1);

	for (int i = 0; i < columns->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(columns, i);

		if (column->attisdropped)
			self->dropped++;
		else
			kluster_add_inner(self,
							  kluster_type_encoder(column->atttypid, column->attcollation, self->purpose));
	}
	ReleaseTupleDesc(columns);
}

/* At the same value, an exclusive upper bound is the least, and an exclusive lower bound the greatest. */
static void
append_bound(StringInfo out, KlusterEncoder *encoder, const RangeBound *bound)
{
	if (bound->infinite)
	{
		appendStringInfoChar(out, bound->lower ? BELOW_ALL : ABOVE_ALL);
		return;
	}
	append_member(out, encoder, bound->val, false);
	appendStringInfoChar(out, bound->inclusive != bound->lower);
}

static void
encode_range(StringInfo out, KlusterEncoder *self, Datum value)
{
	RangeBound lower;
	RangeBound upper;
	bool is_empty;

	range_deserialize(self->state, DatumGetRangeTypeP(value), &lower, &upper, &is_empty);
	if (is_empty)
	{
		appendStringInfoChar(out, 0);
		return;
	}
	append_bound(out, linitial(self->inner), &lower);
	append_bound(out, linitial(self->inner), &upper);
}

static void
encode_multirange(StringInfo out, KlusterEncoder *self, Datum value)
{
	MultirangeType *ranges = DatumGetMultirangeTypeP(value);

	for (uint32 i = 0; i < ranges->rangeCount; i++)
	{
		RangeBound lower;
		RangeBound upper;

		multirange_get_bounds(self->state, ranges, i, &lower, &upper);
		append_bound(out, linitial(self->inner), &lower);
		append_bound(out, linitial(self->inner), &upper);
	}
	appendStringInfoChar(out, 0);
}

static void
prepare_range(KlusterEncoder *self)
{
	Oid range = type_is_multirange(self->type) ? get_multirange_range(self->type) : self->type;

	self->state = lookup_type_cache(range, TYPECACHE_RANGE_INFO);
	kluster_add_inner(self, kluster_bound_encoder(range, self->purpose));
}

const KlusterComparison kluster_container_comparisons[] = {
	{"btarraycmp", encode_array, .prepare = prepare_array},
	{"btrecordcmp", encode_record, .prepare = prepare_record},
	{"range_cmp", encode_range, .prepare = prepare_range},
	{"multirange_cmp", encode_multirange, .prepare = prepare_range},
	{NULL},
};
