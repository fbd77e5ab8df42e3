/*
 * quote.c: values and names as MySQL text.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "base/quote.h"

static void
append_doubling(StringInfo out, const char *text, Size length, char quote)
{
	const char *end = text + length;

	enlargeStringInfo(out, (int) length + 2);
	appendStringInfoCharMacro(out, quote);
	while (text < end)
	{
		const char *next = memchr(text, quote, end - text);

		if (next == NULL)
			next = end;
		appendBinaryStringInfo(out, text, (int) (next - text));
		if (next == end)
			break;
		appendStringInfoCharMacro(out, quote);
		appendStringInfoCharMacro(out, quote);
		text = next + 1;
	}
	appendStringInfoCharMacro(out, quote);
}

void
kluster_append_identifier(StringInfo out, const char *name)
{
	append_doubling(out, name, strlen(name), '`');
}

char *
kluster_identifier(const char *name)
{
	StringInfoData text;

	initStringInfo(&text);
	kluster_append_identifier(&text, name);
	return text.data;
}

void
kluster_append_literal(StringInfo out, const char *text, Size length)
{
	append_doubling(out, text, length, '\'');
}

void
kluster_append_bytes(StringInfo out, const char *bytes, Size length)
{
	static const char digits[] = "0123456789abcdef";

	if (length > (MaxAllocSize - 16) / 2)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("a bytea of %zu bytes is too long for a statement to a shard", length)));
	enlargeStringInfo(out, (int) length * 2 + 3);
	appendStringInfoString(out, "X'");
	for (Size i = 0; i < length; i++)
	{
		unsigned char byte = (unsigned char) bytes[i];

		appendStringInfoCharMacro(out, digits[byte >> 4]);
		appendStringInfoCharMacro(out, digits[byte & 15]);
	}
	appendStringInfoCharMacro(out, '\'');
}

/* Does MySQL write this byte with a backslash, or replace its character? */
static bool
is_changed_when_stored(unsigned char byte)
{
	return byte < ' ' || byte == '\'' || byte == '\\' || byte >= BEYOND_FIRST_PLANE;
}

/* The end of the literal or name that begins at `start`, behind its closing quote. Its content is added to `content`. */
static const char *
read_quoted(const char *start, StringInfo content)
{
	const char *at = start + 1;

	for (; *at != *start || at[1] == *start; at += *at == *start ? 2 : 1)
	{
		if (*at == '\0')
			elog(ERROR, "a quote is not closed: %s", start);
		appendStringInfoChar(content, *at);
	}
	return at + 1;
}

const char *
kluster_skip_quoted(const char *start)
{
	const char *at = start;

	do
		at = strchr(at + 1, *start);
	while (at != NULL && *++at == *start);
	return at != NULL ? at : start + strlen(start);
}

const char *
kluster_find_outside(const char *text, const char *wanted)
{
	int depth = 0;

	for (const char *at = text; *at != '\0';)
	{
		if (depth == 0 && *at == *wanted && strncmp(at, wanted, strlen(wanted)) == 0)
			return at;
		depth += *at == '(' ? 1 : *at == ')' ? -1 : 0;
		at = *at == '\'' || *at == '`' ? kluster_skip_quoted(at) : at + 1;
	}
	return text + strlen(text);
}

char *
kluster_for_definition(const char *expression)
{
	StringInfoData out;
	StringInfoData content;

	initStringInfo(&out);
	initStringInfo(&content);
	for (const char *at = expression, *end; *at != '\0'; at = end)
	{
		bool is_changed = false;

		resetStringInfo(&content);
		end = *at == '\'' || *at == '`' ? read_quoted(at, &content) : at + 1;
		for (int i = 0; *at == '\'' && i < content.len; i++)
			is_changed = is_changed || is_changed_when_stored((unsigned char) content.data[i]);
		if (!is_changed)
		{
			appendBinaryStringInfo(&out, at, (int) (end - at));
			continue;
		}
		appendStringInfoString(&out, "(CONVERT(");
		kluster_append_bytes(&out, content.data, content.len);
		appendStringInfoString(&out, " USING utf8mb4) COLLATE utf8mb4_0900_bin)");
	}
	return out.data;
}

int
kluster_compare_texts(const ListCell *one, const ListCell *other)
{
	return strcmp(lfirst(one), lfirst(other));
}
