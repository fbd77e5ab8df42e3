/*
 * array_json.c: stores arrays as JSON.
 *
 * Integers are JSON numbers. Other elements are strings with PostgreSQL's text form. Dimensions are nested
 * arrays. An array whose subscripts do not start at 1 is an object: {"from": [<first subscripts>], "items":
 * <nested arrays>}.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "common/jsonapi.h"
#include "mb/pg_wchar.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/json.h"
#include "utils/jsonfuncs.h"

#include "base/compat.h"
#include "base/quote.h"
#include "types/value.h"

typedef struct Writer
{
	KlusterCodec *element;
	StringInfo out;
	int dimensions;
	int *sizes;
	Datum *values;
	bool *nulls;
	int next; /* index of the element to write */
} Writer;

static void
append_element(Writer *writer)
{
	int index = writer->next++;
	char *text;

	if (writer->nulls[index])
	{
		appendStringInfoString(writer->out, "null");
		return;
	}
	text = kluster_inner_text(writer->element, writer->values[index]);
	if (writer->element->mapped.form == KLUSTER_INTEGER)
		appendStringInfoString(writer->out, text);
	else
		escape_json(writer->out, text);
	pfree(text);
}

static void
append_dimension(Writer *writer, int dimension)
{
	appendStringInfoChar(writer->out, '[');
	for (int i = 0; i < writer->sizes[dimension]; i++)
	{
		if (i > 0)
			appendStringInfoChar(writer->out, ',');
		if (dimension + 1 < writer->dimensions)
			append_dimension(writer, dimension + 1);
		else
			append_element(writer);
	}
	appendStringInfoChar(writer->out, ']');
}

static bool
starts_at_one(ArrayType *array)
{
	for (int i = 0; i < ARR_NDIM(array); i++)
		if (ARR_LBOUND(array)[i] != 1)
			return false;
	return true;
}

static void
append_first_subscripts(StringInfo out, ArrayType *array)
{
	for (int i = 0; i < ARR_NDIM(array); i++)
		appendStringInfo(out, "%s%d", i > 0 ? "," : "", ARR_LBOUND(array)[i]);
}

char *
kluster_array_text(KlusterCodec *codec, Datum value)
{
	ArrayType *array = DatumGetArrayTypeP(value);
	StringInfoData json;
	Writer writer = {.element = codec->element,
					 .out = &json,
					 .dimensions = ARR_NDIM(array),
					 .sizes = ARR_DIMS(array)};
	int count;

	initStringInfo(&json);
	deconstruct_array(array, ARR_ELEMTYPE(array), codec->element_length, codec->element_by_value,
					  codec->element_align, &writer.values, &writer.nulls, &count);
	if (!starts_at_one(array))
	{
		appendStringInfoString(&json, "{\"from\":[");
		append_first_subscripts(&json, array);
		appendStringInfoString(&json, "],\"items\":");
	}
	if (ARR_NDIM(array) == 0)
		appendStringInfoString(&json, "[]");
	else
		append_dimension(&writer, 0);
	if (!starts_at_one(array))
		appendStringInfoChar(&json, '}');
	return json.data;
}

/* PostgreSQL's own input function would run the checks of a domain, which are only for new values. */
typedef struct Reader
{
	KlusterCodec *element;
	Datum *values;
	bool *nulls;
	int count;
	int dimensions;
	int depth;
	bool in_from; /* inside of "from" */
	int from[MAXDIM];
	int from_count;
	int sizes[MAXDIM]; /* counted in the first sub-array of each dimension */
	bool counted[MAXDIM];
} Reader;

static void
begin_item(Reader *reader)
{
	if (reader->depth > 0 && reader->depth <= MAXDIM && !reader->counted[reader->depth - 1])
		reader->sizes[reader->depth - 1]++;
}

static KlusterJsonResult
on_array_start(void *state)
{
	Reader *reader = state;

	if (reader->in_from)
		return KLUSTER_JSON_NEXT;
	if (reader->depth > 0)
		begin_item(reader);
	reader->depth++;
	reader->dimensions = Max(reader->dimensions, reader->depth);
	return KLUSTER_JSON_NEXT;
}

static KlusterJsonResult
on_array_end(void *state)
{
	Reader *reader = state;

	if (reader->in_from)
		return KLUSTER_JSON_NEXT;
	if (reader->depth <= MAXDIM)
		reader->counted[reader->depth - 1] = true;
	reader->depth--;
	return KLUSTER_JSON_NEXT;
}

static KlusterJsonResult
on_field_start(void *state, char *name, bool is_null)
{
	((Reader *) state)->in_from = strcmp(name, "from") == 0;
	return KLUSTER_JSON_NEXT;
}

static Datum
read_element(KlusterCodec *codec, char *token)
{
	if (codec->mapped.form == KLUSTER_INTEGER || codec->mapped.type == TEXTOID)
		return kluster_read_value(codec, token, strlen(token));
	return kluster_read_inner(codec, token);
}

static KlusterJsonResult
on_scalar(void *state, char *token, JsonTokenType type)
{
	Reader *reader = state;

	if (reader->in_from)
	{
		if (reader->from_count < MAXDIM)
			reader->from[reader->from_count++] = atoi(token);
		return KLUSTER_JSON_NEXT;
	}
	begin_item(reader);
	reader->nulls[reader->count] = type == JSON_TOKEN_NULL;
	reader->values[reader->count++] =
		type == JSON_TOKEN_NULL ? (Datum) 0 : read_element(reader->element, token);
	return KLUSTER_JSON_NEXT;
}

Datum
kluster_read_array(KlusterCodec *codec, char *text, unsigned long length)
{
	JsonLexContext *lex = kluster_json_lexer(text, length, PG_UTF8);
	Reader reader = {.element = codec->element};
	JsonSemAction actions = {
		.semstate = &reader,
		.array_start = on_array_start,
		.array_end = on_array_end,
		.object_field_start = on_field_start,
		.scalar = on_scalar,
	};
	Size most = 1;

	for (unsigned long i = 0; i < length; i++)
		most += text[i] == ',';
	reader.values = palloc_extended(sizeof(Datum) * most, MCXT_ALLOC_HUGE);
	reader.nulls = palloc(sizeof(bool) * most);
	pg_parse_json_or_ereport(lex, &actions);
	/* Another program can have stored any JSON. */
	if (reader.dimensions > MAXDIM || ArrayGetNItems(reader.dimensions, reader.sizes) != reader.count)
		ereport(ERROR, (errcode(ERRCODE_INVALID_TEXT_REPRESENTATION),
						errmsg("a shard has a value that is no array of type %s",
							   format_type_be(codec->mapped.type))));
	for (int i = reader.from_count; i < reader.dimensions; i++)
		reader.from[i] = 1;
	return PointerGetDatum(construct_md_array(reader.values, reader.nulls, reader.dimensions, reader.sizes,
											  reader.from, codec->io_param, codec->element_length,
											  codec->element_by_value, codec->element_align));
}
