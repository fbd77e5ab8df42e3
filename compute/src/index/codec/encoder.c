/*
 * encoder.c: chooses the encoder for an operator class.
 *
 * The comparison function decides, not the type: a type can have several classes with different orders.
 */
#include "postgres.h"

#include "access/nbtree.h"
#include "catalog/pg_am.h"
#include "catalog/pg_language.h"
#include "catalog/pg_range.h"
#include "commands/defrem.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "index/codec/encoder.h"

static KlusterEncoder *
constant_encoder(Oid type, Oid collation, KlusterPurpose purpose)
{
	KlusterEncoder *encoder = palloc(sizeof(KlusterEncoder));

	*encoder = (KlusterEncoder){.type = getBaseType(type), .collation = collation, .purpose = purpose};
	return encoder;
}

const char *
kluster_name_in_c(Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	const char *name = "";
	bool is_null;
	Oid language;

	if (!HeapTupleIsValid(tuple))
		return name;
	language = ((Form_pg_proc) GETSTRUCT(tuple))->prolang;
	if (language == INTERNALlanguageId || language == ClanguageId)
		name = TextDatumGetCString(SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_prosrc, &is_null));
	ReleaseSysCache(tuple);
	return name;
}

static const KlusterComparison *
form_of(Oid function)
{
	const KlusterComparison *const lists[] = {kluster_scalar_comparisons, kluster_text_comparisons,
											  kluster_container_comparisons};
	const char *name = kluster_name_in_c(function);

	for (int i = 0; i < lengthof(lists); i++)
		for (const KlusterComparison *form = lists[i]; form->function != NULL; form++)
			if (strcmp(form->function, name) == 0)
				return form;
	return NULL;
}

static KlusterEncoder *
encoder_of_form(const KlusterComparison *form, Oid type, Oid collation, KlusterPurpose purpose)
{
	KlusterEncoder *encoder = constant_encoder(type, collation, purpose);

	check_stack_depth();
	if (form == NULL)
		return encoder;
	encoder->encode = form->encode;
	encoder->group = form->group;
	encoder->is_ordered = encoder->is_exact = form->encode != NULL;
	if (form->prepare != NULL)
		form->prepare(encoder);
	return encoder;
}

KlusterEncoder *
kluster_comparison_encoder(Oid function, Oid type, Oid collation, KlusterPurpose purpose)
{
	return encoder_of_form(form_of(function), type, collation, purpose);
}

static void
encode_hash(StringInfo out, KlusterEncoder *self, Datum value)
{
	kluster_encode_integer(out, DatumGetInt32(FunctionCall1Coll(self->state, self->collation, value)));
}

KlusterEncoder *
kluster_equality_encoder(Oid operator, Oid type, Oid collation)
{
	KlusterEncoder *encoder = constant_encoder(type, collation, KLUSTER_FOR_EQUALITY);
	TypeCacheEntry *entry = lookup_type_cache(encoder->type, TYPECACHE_BTREE_OPFAMILY);
	Oid family = entry->btree_opf;
	Oid input = entry->btree_opintype;
	const KlusterComparison *form = NULL;
	Oid hash;
	Oid other_hash;

	if (OidIsValid(family) && get_opfamily_member(family, input, input, BTEqualStrategyNumber) == operator)
		form = form_of(get_opfamily_proc(family, input, input, BTORDER_PROC));
	if (form != NULL)
	{
		encoder = encoder_of_form(form, type, collation, KLUSTER_FOR_EQUALITY);
		encoder->is_ordered = false;
	}
	/* The hash of an aclitem has the OIDs of roles, which differ between compute nodes. */
	else if (encoder->type != ACLITEMOID && get_op_hash_functions(operator, & hash, &other_hash))
	{
		encoder->encode = encode_hash;
		encoder->state = palloc(sizeof(FmgrInfo));
		encoder->version = list_make1("hash");
		fmgr_info(hash, encoder->state);
	}
	return encoder;
}

static void
encode_image(StringInfo out, KlusterEncoder *self, Datum value)
{
	TypeCacheEntry *type = self->state;

	if (type->typbyval)
	{
		int64 room;

		store_att_byval(&room, value, type->typlen);
		appendBinaryStringInfo(out, (char *) &room, type->typlen);
	}
	else if (type->typlen > 0)
		appendBinaryStringInfo(out, DatumGetPointer(value), type->typlen);
	else
	{
		struct varlena *bytes = PG_DETOAST_DATUM_PACKED(value);

		kluster_encode_binary(out, VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes));
	}
}

/* Does the class say that equal values are identical? Only base types are sure to contain no OIDs. */
static bool
has_equal_images(Oid family, Oid input, const KlusterEncoder *encoder)
{
	Oid function = get_opfamily_proc(family, input, input, BTEQUALIMAGE_PROC);

	return OidIsValid(function) && get_typtype(encoder->type) == TYPTYPE_BASE &&
		   !type_is_array(encoder->type) && get_typlen(encoder->type) >= -1 &&
		   DatumGetBool(OidFunctionCall1Coll(function, encoder->collation, ObjectIdGetDatum(input)));
}

static KlusterEncoder *
family_encoder(Oid family, Oid input, Oid type, Oid collation, KlusterPurpose purpose)
{
	const KlusterComparison *form = form_of(get_opfamily_proc(family, input, input, BTORDER_PROC));
	KlusterEncoder *encoder;

	if (form != NULL)
		return encoder_of_form(form, type, collation, purpose);
	encoder = kluster_equality_encoder(get_opfamily_member(family, input, input, BTEqualStrategyNumber), type,
									   collation);
	if (encoder->encode == NULL && has_equal_images(family, input, encoder))
	{
		encoder->encode = encode_image;
		encoder->state = lookup_type_cache(encoder->type, 0);
	}
	return encoder;
}

KlusterEncoder *
kluster_class_encoder(Oid class, Oid type, Oid collation, KlusterPurpose purpose)
{
	return family_encoder(get_opclass_family(class), get_opclass_input_type(class), type, collation, purpose);
}

KlusterEncoder *
kluster_type_encoder(Oid type, Oid collation, KlusterPurpose purpose)
{
	TypeCacheEntry *entry = lookup_type_cache(getBaseType(type), TYPECACHE_BTREE_OPFAMILY);

	if (OidIsValid(entry->btree_opf))
		return family_encoder(entry->btree_opf, entry->btree_opintype, type, collation, purpose);
	return kluster_equality_encoder(lookup_type_cache(entry->type_id, TYPECACHE_EQ_OPR)->eq_opr, type,
									collation);
}

KlusterEncoder *
kluster_bound_encoder(Oid range, KlusterPurpose purpose)
{
	HeapTuple tuple = SearchSysCache1(RANGETYPE, ObjectIdGetDatum(range));
	FormData_pg_range form;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for range type %u", range);
	form = *(Form_pg_range) GETSTRUCT(tuple);
	ReleaseSysCache(tuple);
	return kluster_class_encoder(form.rngsubopc, form.rngsubtype, form.rngcollation, purpose);
}

static List *
add_words(List *words, const KlusterEncoder *encoder)
{
	ListCell *added;

	foreach(added, encoder->version)
	{
		bool is_new = true;
		ListCell *present;

		foreach(present, words)
			is_new = is_new && strcmp(lfirst(present), lfirst(added)) != 0;
		if (is_new)
			words = lappend(words, lfirst(added));
	}
	return words;
}

void
kluster_add_inner(KlusterEncoder *outer, KlusterEncoder *inner)
{
	outer->inner = lappend(outer->inner, inner);
	outer->is_ordered &= inner->is_ordered;
	outer->is_exact &= inner->is_exact;
	outer->is_volatile |= inner->is_volatile;
	outer->dropped += inner->dropped;
	outer->version = add_words(outer->version, inner);
}

char *
kluster_version_of(const List *encoders)
{
	KlusterEncoder all = {0};
	StringInfoData text;
	const ListCell *cell;

	foreach(cell, encoders)
		kluster_add_inner(&all, lfirst(cell));
	if (all.dropped > 0)
		all.version = lappend(all.version, psprintf("dropped-%d", all.dropped));
	initStringInfo(&text);
	foreach(cell, all.version)
		appendStringInfo(&text, "%s%s", text.len > 0 ? " " : "", (char *) lfirst(cell));
	return text.data;
}
