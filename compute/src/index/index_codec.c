/*
 * index_codec.c: what an index column contains for a row, and which contents a search must look at.
 */
#include "postgres.h"

#include "catalog/pg_am.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "base/quote.h"
#include "index/codec/gin_class.h"
#include "index/codec/terms.h"

KlusterIndexCodec *
kluster_index_codec(const KlusterIndexDefinition *definition, KlusterIndexKind kind)
{
	KlusterIndexCodec *codec = palloc0(sizeof(KlusterIndexCodec));

	codec->definition = definition;
	codec->kind = kind;
	if (kind == KLUSTER_TERMS)
		kluster_prepare_terms(codec);
	else
		kluster_prepare_key(codec);
	return codec;
}

/* The classes of GiST for ranges and trigrams also have an equality, which is not what they are used for. */
bool
kluster_can_encode(const KlusterIndexDefinition *definition, KlusterIndexKind kind)
{
	if (kind == KLUSTER_SORT_KEY && kluster_can_encode(definition, KLUSTER_TERMS))
		return false;
	if ((kind == KLUSTER_SORT_KEY || kind == KLUSTER_TERMS) && kluster_can_encode(definition, KLUSTER_SPAN))
		return false;
	return kluster_index_codec(definition, kind)->is_useful;
}

bool
kluster_has_ordered_part(const KlusterIndexDefinition *definition, int position)
{
	KlusterIndexCodec *codec = kluster_index_codec(definition, KLUSTER_SORT_KEY);

	return position < codec->count && codec->encoders[position]->is_ordered;
}

bool
kluster_can_search(const KlusterIndexDefinition *definition, KlusterIndexKind kind, int position,
				   Oid operator)
{
	KlusterIndexCodec *codec = kluster_index_codec(definition, kind);

	if (kind == KLUSTER_TERMS)
		return codec->classes[position] != NULL && kluster_narrows_terms(codec->classes[position], operator);
	return kind != KLUSTER_DIGEST && kluster_narrows_key(codec, position, operator);
}

char *
kluster_codec_version(const KlusterIndexDefinition *definition, KlusterIndexKind kind)
{
	KlusterIndexCodec *codec = kluster_index_codec(definition, kind);
	List *encoders = NIL;

	for (int i = 0; i < codec->count; i++)
		if (codec->encoders[i] != NULL)
			encoders = lappend(encoders, codec->encoders[i]);
	/* A composite type has got an attribute whose values a digest does not tell apart. */
	if (kind == KLUSTER_DIGEST && !codec->is_useful)
		return pstrdup("inexact");
	return kluster_version_of(encoders);
}

static bool
has_terms(Oid index)
{
	HeapTuple relation = SearchSysCache1(RELOID, ObjectIdGetDatum(index));
	Oid method;
	bool found = false;

	if (!HeapTupleIsValid(relation))
		return false;
	method = ((Form_pg_class) GETSTRUCT(relation))->relam;
	ReleaseSysCache(relation);
	for (int column = 1; method == GIST_AM_OID && !found; column++)
	{
		Oid class = get_index_column_opclass(index, column);

		if (!OidIsValid(class))
			break;
		found = OidIsValid(kluster_gin_class_for(method, class));
	}
	return found || method == GIN_AM_OID;
}

int
kluster_count_term_indexes(Relation table)
{
	ListCell *cell;
	int count = 0;

	foreach(cell, RelationGetIndexList(table))
		count += has_terms(lfirst_oid(cell));
	return count;
}

void
kluster_append_entry(StringInfo out, KlusterIndexCodec *codec, const Datum *values, const bool *nulls)
{
	StringInfo key;

	if (codec->kind == KLUSTER_TERMS)
		kluster_append_terms(out, codec, values, nulls);
	else if ((key = kluster_key_of_row(codec, values, nulls)) == NULL)
		appendStringInfoString(out, "NULL");
	else
		kluster_append_bytes(out, key->data, key->len);
}

bool
kluster_is_right_entry(KlusterIndexCodec *codec, const char *stored, Size length, const Datum *values,
					   const bool *nulls)
{
	StringInfo key;

	if (codec->kind == KLUSTER_TERMS)
		return stored != NULL && kluster_are_right_terms(codec, pnstrdup(stored, length), values, nulls);
	key = kluster_key_of_row(codec, values, nulls);
	if (key == NULL || stored == NULL)
		return key == NULL && stored == NULL;
	return key->len == length && memcmp(key->data, stored, length) == 0;
}

void
kluster_append_search(StringInfo out, KlusterIndexCodec *codec, const char *column, const ScanKeyData *keys,
					  int count)
{
	KLUSTER_ASSERT(codec->kind != KLUSTER_DIGEST);
	if (codec->kind == KLUSTER_TERMS)
		kluster_append_term_search(out, codec, column, keys, count);
	else
		kluster_append_key_search(out, codec, column, keys, count);
}

void
kluster_append_missing(StringInfo out, KlusterIndexKind kind, const char *column)
{
	if (kind == KLUSTER_TERMS)
		appendStringInfo(out, "JSON_OVERLAPS(" KLUSTER_INDEXED_TERMS ", '[0]')", column);
	else
		appendStringInfo(out, "%s IS NULL", column);
}

void
kluster_append_lookup(StringInfo out, KlusterIndexCodec *codec, const char *column, const ScanKeyData *keys,
					  int count)
{
	appendStringInfoChar(out, '(');
	kluster_append_search(out, codec, column, keys, count);
	if (codec->kind != KLUSTER_TERMS)
	{
		appendStringInfoString(out, " OR ");
		kluster_append_missing(out, codec->kind, column);
	}
	appendStringInfoChar(out, ')');
}

void
kluster_estimate_on(KlusterIndexCodec *codec, KlusterConnection *connection, const char *table,
					const char *column)
{
	codec->estimator = connection;
	codec->table = table;
	codec->column = column;
	codec->lacks_estimate = false;
}

void
kluster_note_width(KlusterIndexCodec *codec, int bytes)
{
	codec->doubts_index = bytes >= KLUSTER_LONG_DOCUMENT_BYTES;
}

bool
kluster_lacks_estimate(const KlusterIndexCodec *codec)
{
	return codec->lacks_estimate;
}

const char *
kluster_missing_entry(KlusterIndexKind kind)
{
	return "NULL";
}

const char *
kluster_index_column_type(KlusterIndexKind kind)
{
	if (kind == KLUSTER_TERMS)
		return "json NULL INVISIBLE";
	return psprintf("varbinary(%d) NULL INVISIBLE",
					kind == KLUSTER_DIGEST ? KLUSTER_DIGEST_BYTES : KLUSTER_KEY_BYTES);
}

/* Such a decimal takes four bytes, and UNSIGNED takes eight. */
char *
kluster_index_column_key(KlusterIndexKind kind, const char *column)
{
	return kind == KLUSTER_TERMS ? psprintf("(CAST(" KLUSTER_INDEXED_TERMS " AS DECIMAL(9,0) ARRAY))", column)
								 : pstrdup(column);
}
