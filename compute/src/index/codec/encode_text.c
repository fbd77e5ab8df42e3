/*
 * encode_text.c: the bytes of strings in their collations, and of types that are made of strings.
 */
#include "postgres.h"

#include "catalog/pg_collation.h"
#include "utils/builtins.h"
#include "utils/fmgrprotos.h"
#include "utils/formatting.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "index/codec/encoder.h"
#include "types/type_map.h"

typedef struct KnownVersion
{
	Oid collation;
	char word[FLEXIBLE_ARRAY_MEMBER];
} KnownVersion;

/* Opening a collator is slow, and a process keeps its library. */
static char *
icu_version(Oid collation)
{
	static List *known = NIL;
	KnownVersion *entry;
	MemoryContext caller;
	ListCell *cell;
	char *word;

	foreach(cell, known)
		if (((KnownVersion *) lfirst(cell))->collation == collation)
			return ((KnownVersion *) lfirst(cell))->word;
	word =
		psprintf("icu-%s", TextDatumGetCString(collation == DEFAULT_COLLATION_OID
												   ? DirectFunctionCall1(pg_database_collation_actual_version,
																		 ObjectIdGetDatum(MyDatabaseId))
												   : DirectFunctionCall1(pg_collation_actual_version,
																		 ObjectIdGetDatum(collation))));
	caller = MemoryContextSwitchTo(TopMemoryContext);
	entry = palloc(sizeof(KnownVersion) + strlen(word) + 1);
	entry->collation = collation;
	strcpy(entry->word, word);
	known = lappend(known, entry);
	MemoryContextSwitchTo(caller);
	return entry->word;
}

/* Such as the collation "C.utf8". */
static bool
is_named_for_code_points(Oid collation)
{
	HeapTuple tuple = SearchSysCache1(COLLOID, ObjectIdGetDatum(collation));
	bool is_null;
	Datum locale;
	char *name;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for collation %u", collation);
	locale = SysCacheGetAttr(COLLOID, tuple, Anum_pg_collation_collcollate, &is_null);
	name = is_null ? "" : TextDatumGetCString(locale);
	ReleaseSysCache(tuple);
	return pg_strcasecmp(name, "C.UTF-8") == 0 || pg_strcasecmp(name, "C.utf8") == 0;
}

/*
 * The state is the locale if ICU's sort key is needed. The languages of the C library get no order, because its strxfrm() contradicts
 * its strcoll() for some strings with combining characters.
 */
static void
prepare_collation(KlusterEncoder *self)
{
	pg_locale_t locale;

	if (!OidIsValid(self->collation) || kluster_compares_bytes(self->collation) ||
		is_named_for_code_points(self->collation))
		return;
	locale = pg_newlocale_from_collation(self->collation);
	if (locale == NULL || locale->provider != COLLPROVIDER_ICU ||
		(locale->deterministic && self->purpose == KLUSTER_FOR_EQUALITY))
	{
		self->is_ordered = false;
		return;
	}
	self->state = locale;
	self->is_volatile = true;
	self->version = list_make1(icu_version(self->collation));
}

/* Neither strings nor ICU's keys have a zero byte. A deterministic collation orders by bytes what ICU calls equal. */
static void
append_string(StringInfo out, KlusterEncoder *self, const char *string, Size length)
{
	pg_locale_t locale = self->state;

	if (locale != NULL)
	{
		Size needed = Min(length * 2 + 16, 1024);
		Size room;

		do
		{
			enlargeStringInfo(out, (int) Min(needed + 1, MaxAllocSize));
			room = out->maxlen - out->len;
			needed = kluster_icu_key(out->data + out->len, room, string, length, locale);
		} while (needed >= room);
		out->len += (int) needed;
		appendStringInfoChar(out, 0);
	}
	if (locale == NULL || locale->deterministic)
	{
		appendBinaryStringInfo(out, string, (int) length);
		appendStringInfoChar(out, 0);
	}
}

static void
encode_text(StringInfo out, KlusterEncoder *self, Datum value)
{
	text *string = DatumGetTextPP(value);

	append_string(out, self, VARDATA_ANY(string), VARSIZE_ANY_EXHDR(string));
}

static void
encode_padded(StringInfo out, KlusterEncoder *self, Datum value)
{
	text *string = DatumGetTextPP(value);

	append_string(out, self, VARDATA_ANY(string),
				  bpchartruelen(VARDATA_ANY(string), VARSIZE_ANY_EXHDR(string)));
}

static void
encode_name(StringInfo out, KlusterEncoder *self, Datum value)
{
	const char *name = NameStr(*DatumGetName(value));

	append_string(out, self, name, strlen(name));
}

/* Whatever its collation is, citext changes the case by that of the database. */
static void
encode_citext(StringInfo out, KlusterEncoder *self, Datum value)
{
	text *string = DatumGetTextPP(value);
	char *lower = str_tolower(VARDATA_ANY(string), VARSIZE_ANY_EXHDR(string), DEFAULT_COLLATION_OID);

	append_string(out, self, lower, strlen(lower));
}

/* Types whose equal values have equal texts in all settings. */
static void
encode_output(StringInfo out, KlusterEncoder *self, Datum value)
{
	appendStringInfoString(out, OutputFunctionCall(self->state, value));
	appendStringInfoChar(out, 0);
}

static void
find_output(KlusterEncoder *self)
{
	Oid function;
	bool is_varlena;

	getTypeOutputInfo(self->type, &function, &is_varlena);
	self->state = palloc(sizeof(FmgrInfo));
	fmgr_info(function, self->state);
}

static void
prepare_output(KlusterEncoder *self)
{
	find_output(self);
	self->is_ordered = false;
}

/* The end of a label sorts before all of its characters. */
static void
encode_ltree(StringInfo out, KlusterEncoder *self, Datum value)
{
	int start = out->len;

	encode_output(out, self, value);
	for (int i = start; i < out->len; i++)
		if (out->data[i] == '.')
			out->data[i] = 1;
}

/*
 * Follows compareJsonbContainers(): the kind of a value, the size of a container, then its contents. A scalar at the top is an array of
 * one element there, so it sorts after the empty array.
 */
static void
encode_jsonb(StringInfo out, KlusterEncoder *self, Datum value)
{
	enum
	{
		JSON_NULL = 1,
		JSON_STRING,
		JSON_NUMBER,
		JSON_FALSE,
		JSON_TRUE,
		JSON_ARRAY,
		JSON_OBJECT
	};
	JsonbIterator *iterator = JsonbIteratorInit(&DatumGetJsonbP(value)->root);
	JsonbIteratorToken token;
	JsonbValue item;

	while ((token = JsonbIteratorNext(&iterator, &item, false)) != WJB_DONE)
	{
		if (token == WJB_END_ARRAY || token == WJB_END_OBJECT)
			continue;
		switch (item.type)
		{
			case jbvString:
				appendStringInfoChar(out, JSON_STRING);
				append_string(out, linitial(self->inner), item.val.string.val, item.val.string.len);
				break;
			case jbvNumeric:
				appendStringInfoChar(out, JSON_NUMBER);
				kluster_encode_numeric(out, self, NumericGetDatum(item.val.numeric));
				break;
			case jbvBool:
				appendStringInfoChar(out, item.val.boolean ? JSON_TRUE : JSON_FALSE);
				break;
			case jbvArray:
				appendStringInfoChar(out, JSON_ARRAY);
				kluster_encode_integer(out, (int64) item.val.array.nElems * 2 + !item.val.array.rawScalar);
				break;
			case jbvObject:
				appendStringInfoChar(out, JSON_OBJECT);
				kluster_encode_integer(out, item.val.object.nPairs);
				break;
			default:
				KLUSTER_ASSERT(item.type == jbvNull);
				appendStringInfoChar(out, JSON_NULL);
		}
	}
}

static void
prepare_jsonb(KlusterEncoder *self)
{
	kluster_add_inner(self, kluster_type_encoder(TEXTOID, DEFAULT_COLLATION_OID, self->purpose));
}

const KlusterComparison kluster_text_comparisons[] = {
	{"bttextcmp", encode_text, KLUSTER_STRINGS, prepare_collation},
	{"btnamecmp", encode_name, KLUSTER_STRINGS, prepare_collation},
	{"bpcharcmp", encode_padded, .prepare = prepare_collation},
	{"citext_cmp", encode_citext, .prepare = prepare_collation},
	{"bttext_pattern_cmp", encode_text},
	{"btbpchar_pattern_cmp", encode_padded},
	{"citext_pattern_cmp", encode_citext},
	{"gin_cmp_tslexeme", encode_text},
	{"gin_compare_jsonb", encode_text},
	{"jsonb_cmp", encode_jsonb, .prepare = prepare_jsonb},
	{"ltree_cmp", encode_ltree, KLUSTER_PATHS, find_output},
	{"tsvector_cmp", encode_output, .prepare = prepare_output},
	{"hstore_cmp", encode_output, .prepare = prepare_output},
	{NULL},
};
