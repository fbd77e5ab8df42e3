/*
 * index_codec.c: what an index column contains for a row, and which contents a search must look at.
 */
#include "postgres.h"

#include "index/index_codec.h"

bool
kluster_can_encode(const KlusterIndexDefinition *definition, KlusterIndexKind kind)
{
	return false;
}

bool
kluster_has_ordered_part(const KlusterIndexDefinition *definition, int position)
{
	return false;
}

bool
kluster_can_search(const KlusterIndexDefinition *definition, KlusterIndexKind kind, int position,
				   Oid operator)
{
	return false;
}

char *
kluster_codec_version(const KlusterIndexDefinition *definition, KlusterIndexKind kind)
{
	return "";
}

KlusterIndexCodec *
kluster_index_codec(const KlusterIndexDefinition *definition, KlusterIndexKind kind)
{
	elog(ERROR, "no codec for index columns of kind %d", kind);
}

void
kluster_append_entry(StringInfo out, KlusterIndexCodec *codec, const Datum *values, const bool *nulls)
{
	elog(ERROR, "no codec for index columns");
}

void
kluster_append_search(StringInfo out, KlusterIndexCodec *codec, const char *column, const ScanKeyData *keys,
					  int count)
{
	elog(ERROR, "no codec for index columns");
}

void
kluster_append_missing(StringInfo out, KlusterIndexKind kind, const char *column)
{
	appendStringInfo(out, "%s IS NULL", column);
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

char *
kluster_index_column_key(KlusterIndexKind kind, const char *column)
{
	return kind == KLUSTER_TERMS ? psprintf("(CAST(%s AS UNSIGNED ARRAY))", column) : pstrdup(column);
}
