/*
 * template.c: finds the literals of a statement that can be parameters. What it does not know stays as it is.
 */
#include "postgres.h"

#include <ctype.h>

#include "base/assertion.h"
#include "base/quote.h"
#include "remote/connections/template.h"

/* Longer decimals stay in the text, because a parameter has a fixed precision. */
#define DECIMAL_BYTES 30

/* The part of the statement that is being read. */
typedef enum Clause
{
	CLAUSE_OTHER,
	CLAUSE_VALUES,
	CLAUSE_SET,
	CLAUSE_CONDITION
} Clause;

typedef struct Reader
{
	KlusterTemplate *template;
	const char *text;
	const char *at;
	Clause clause;
	int depth;		/* of parentheses */
	int call_depth; /* of the outermost call of a function; 0: outside of all */
	int list_depth; /* of the list behind "column IN"; 0: outside of it */
} Reader;

static pg_attribute_always_inline bool
begins_with(const char *text, const char *start)
{
	return *text == *start && strncmp(text, start, strlen(start)) == 0;
}

static pg_attribute_always_inline bool
comes_after(const Reader *reader, const char *end)
{
	Size length = strlen(end);

	return (Size) (reader->at - reader->text) >= length && memcmp(reader->at - length, end, length) == 0;
}

static bool
is_word(char character)
{
	return isalnum((unsigned char) character) || character == '_' || character == '@';
}

static void
copy_until(Reader *reader, const char *end)
{
	KlusterTemplate *template = reader->template;

	KLUSTER_ASSERT(end > reader->at && template->length + (end - reader->at) <= KLUSTER_TEMPLATE_BYTES);
	memcpy(template->sql + template->length, reader->at, end - reader->at);
	template->length += (int) (end - reader->at);
	reader->at = end;
}

/* Behind the literal that begins here; NULL if there is none. A floating-point number is one, with its exponent. */
static const char *
end_of_literal(const char *at)
{
	if (isdigit((unsigned char) at[at[0] == '-']))
		return at + 1 + strspn(at + 1, "0123456789.e+-");
	if (*at == '\'')
		return kluster_skip_quoted(at);
	if (begins_with(at, "X'") || begins_with(at, "DATE'") || begins_with(at, "TIMESTAMP'"))
		return kluster_skip_quoted(strchr(at, '\''));
	return begins_with(at, "NULL") && !is_word(at[4]) ? at + 4 : NULL;
}

/* Is it "r1.`name`)"? */
static bool
is_last_column(const char *at)
{
	if (*at != 'r')
		return false;
	at += 1 + strspn(at + 1, "0123456789");
	return begins_with(at, ".`") && *kluster_skip_quoted(at + 1) == ')';
}

static bool
ends_value(const char *end)
{
	return *end == '\0' || *end == ',' || *end == ')' || begins_with(end, " WHERE ") ||
		   begins_with(end, " AND ") || begins_with(end, " FOR ") || begins_with(end, " LIMIT ");
}

static bool
is_compared(const Reader *reader, const char *end)
{
	if (reader->list_depth == reader->depth && reader->depth > 0)
		return (comes_after(reader, "(") || comes_after(reader, ",")) && ends_value(end);
	if (comes_after(reader, "(") && begins_with(end, " = "))
		return is_last_column(end + 3);
	return ends_value(end) &&
		   (comes_after(reader, "` = ") || comes_after(reader, "` < ") || comes_after(reader, "` > ") ||
			comes_after(reader, "` <= ") || comes_after(reader, "` >= "));
}

/* Is the literal the end of "= r1.`name` + literal"? */
static bool
is_summand(const Reader *reader)
{
	Reader before = *reader;

	if (!comes_after(reader, "` + ") && !comes_after(reader, "` - "))
		return false;
	/* With a quote or a blank in the name, this ends too early, and the literal stays. */
	for (before.at -= strlen(" + "); before.at > before.text && before.at[-1] != ' ';)
		before.at--;
	return comes_after(&before, "` = ") && *before.at == 'r';
}

/* Is it the end of "(+r1.`name` + literal)"? So an UPDATE writes the sum of a decimal column that it checks before it stores it. */
static bool
is_checked_summand(const Reader *reader, const char *end)
{
	Reader before = *reader;

	if (reader->clause != CLAUSE_SET || *end != ')' ||
		(!comes_after(reader, "` + ") && !comes_after(reader, "` - ")))
		return false;
	for (before.at -= strlen(" + "); before.at > before.text && strchr(" (", before.at[-1]) == NULL;)
		before.at--;
	return comes_after(&before, "(") && begins_with(before.at, "+r");
}

static bool
is_stored(const Reader *reader, const char *end)
{
	if (reader->clause == CLAUSE_VALUES)
		return reader->depth == 1 && (comes_after(reader, "(") || comes_after(reader, ",")) &&
			   ends_value(end);
	return reader->clause == CLAUSE_SET && reader->depth == 0 && ends_value(end) &&
		   (comes_after(reader, "` = ") || is_summand(reader));
}

/* The value consists of the bytes from `start` on. */
static void
bind_bytes(KlusterTemplate *template, enum enum_field_types type, int start)
{
	template->parts[template->count].length = template->used_bytes - start;
	template->values[template->count] = (MYSQL_BIND){.buffer_type = type,
													 .buffer = template->bytes + start,
													 .length = &template->parts[template->count].length};
}

static bool
bind_number(KlusterTemplate *template, const char *at, const char *end, bool stores)
{
	int start = template->used_bytes;
	char *rest;

	errno = 0;
	template->parts[template->count].integer = strtoi64(at, &rest, 10);
	template->values[template->count] =
		(MYSQL_BIND){.buffer_type = MYSQL_TYPE_LONGLONG, .buffer = &template->parts[template->count].integer};
	if (errno != 0 || rest == end)
		return errno == 0;
	if (!stores || *rest != '.' || rest + 1 + strspn(rest + 1, "0123456789") != end ||
		end - at > DECIMAL_BYTES)
		return false;
	memcpy(template->bytes + start, at, end - at);
	template->used_bytes += (int) (end - at);
	bind_bytes(template, MYSQL_TYPE_NEWDECIMAL, start);
	return true;
}

static void
bind_string(KlusterTemplate *template, const char *at, const char *end)
{
	int start = template->used_bytes;

	for (at++; at < end - 1; at += *at == '\'' ? 2 : 1)
		template->bytes[template->used_bytes++] = *at;
	bind_bytes(template, MYSQL_TYPE_STRING, start);
}

static int
digit_of(char character)
{
	return character <= '9' ? character - '0' : (character | ('a' - 'A')) - 'a' + 10;
}

static void
bind_hexadecimal(KlusterTemplate *template, const char *at, const char *end)
{
	int start = template->used_bytes;

	for (at += strlen("X'"); at < end - 2; at += 2)
		template->bytes[template->used_bytes++] = (char) (digit_of(at[0]) << 4 | digit_of(at[1]));
	bind_bytes(template, MYSQL_TYPE_BLOB, start);
}

static bool
bind_moment(KlusterTemplate *template, const char *at)
{
	MYSQL_TIME *moment = &template->parts[template->count].moment;
	bool is_date = *at == 'D';
	const char *digits = strchr(at, '\'') + 1;
	const char *form = is_date ? "0000-00-00'" : "0000-00-00 00:00:00.000000'";

	for (int i = 0; form[i] != '\0'; i++)
		if (form[i] == '0' ? !isdigit((unsigned char) digits[i]) : digits[i] != form[i])
			return false;
	*moment = (MYSQL_TIME){.year = atoi(digits), .month = atoi(digits + 5), .day = atoi(digits + 8)};
	moment->time_type = is_date ? MYSQL_TIMESTAMP_DATE : MYSQL_TIMESTAMP_DATETIME;
	if (!is_date)
	{
		moment->hour = atoi(digits + 11);
		moment->minute = atoi(digits + 14);
		moment->second = atoi(digits + 17);
		moment->second_part = atoi(digits + 20);
	}
	template->values[template->count] =
		(MYSQL_BIND){.buffer_type = is_date ? MYSQL_TYPE_DATE : MYSQL_TYPE_DATETIME, .buffer = moment};
	return moment->year > 0;
}

/* In a comparison, MySQL would convert a decimal or a time to the type of the column. */
static bool
bind_literal(KlusterTemplate *template, const char *at, const char *end, bool stores)
{
	switch (*at)
	{
		case '\'':
			bind_string(template, at, end);
			return true;
		case 'X':
			bind_hexadecimal(template, at, end);
			return true;
		case 'N':
			template->values[template->count] = (MYSQL_BIND){.buffer_type = MYSQL_TYPE_NULL};
			return stores;
		case 'D':
		case 'T':
			return stores && bind_moment(template, at);
		default:
			return bind_number(template, at, end, stores);
	}
}

/* Literals in calls stay, because a functional index serves only its exact expression. */
static void
read_literal(Reader *reader, const char *end)
{
	KlusterTemplate *template = reader->template;
	bool is_checked = is_checked_summand(reader, end);
	bool stores = is_checked || is_stored(reader, end);

	if ((reader->call_depth > 0 && !is_checked) || template->count == KLUSTER_TEMPLATE_VALUES ||
		!(stores || (reader->clause == CLAUSE_CONDITION && is_compared(reader, end))) ||
		!bind_literal(template, reader->at, end, stores))
	{
		copy_until(reader, end);
		return;
	}
	template->count++;
	template->sql[template->length++] = '?';
	reader->at = end;
}

static bool
is_keyword(const char *at, const char *end, const char *keyword)
{
	return (Size) (end - at) == strlen(keyword) && begins_with(at, keyword);
}

static bool
read_word(Reader *reader)
{
	const char *at = reader->at;
	const char *end = at;

	while (is_word(*end))
		end++;
	if ((is_keyword(at, end, "SELECT") && at != reader->text &&
		 strstr(reader->text, " AS kluster_held") == NULL) ||
		is_keyword(at, end, "CASE") || *at == '@')
		return false;
	if (is_keyword(at, end, "WHERE"))
		reader->clause = CLAUSE_CONDITION;
	else if (is_keyword(at, end, "SET") && reader->depth == 0)
		reader->clause = CLAUSE_SET;
	else if (begins_with(at, "VALUES (") && reader->depth == 0 && *reader->text == 'I')
		reader->clause = CLAUSE_VALUES;
	else if (is_keyword(at, end, "GROUP") || is_keyword(at, end, "ORDER") || is_keyword(at, end, "DUPLICATE"))
		reader->clause = CLAUSE_OTHER;
	copy_until(reader, end);
	return true;
}

/* The columns of a table that a user has mapped can have other types than the literals. */
static bool
read_name(Reader *reader)
{
	const char *end = kluster_skip_quoted(reader->at);
	bool is_foreign = begins_with(end, ".`") && memmem(reader->at, end - reader->at, "_$$_", 4) == NULL;

	copy_until(reader, end);
	return !is_foreign;
}

/* Whether a variable is set again for each execution depends on the version of MySQL. */
static bool
read_hint(Reader *reader)
{
	const char *end = kluster_find_outside(reader->at, "*/");

	if (*end == '\0' || memmem(reader->at, end - reader->at, "SET_VAR", strlen("SET_VAR")) != NULL)
		return false;
	copy_until(reader, end + 2);
	return true;
}

static bool
read_sign(Reader *reader)
{
	if (*reader->at == '(')
	{
		reader->depth++;
		if (reader->call_depth == 0 && is_word(reader->at[-1]))
			reader->call_depth = reader->depth;
		else if (comes_after(reader, "` IN "))
			reader->list_depth = reader->depth;
	}
	else if (*reader->at == ')')
	{
		if (reader->call_depth == reader->depth)
			reader->call_depth = 0;
		if (reader->list_depth == reader->depth)
			reader->list_depth = 0;
		reader->depth--;
	}
	/* The columns of "*" can change, and the client library cannot follow that. */
	else if (strchr(";?\"#", *reader->at) != NULL ||
			 (*reader->at == '*' && (comes_after(reader, ".") || reader->clause == CLAUSE_OTHER) &&
			  !comes_after(reader, "(")))
		return false;
	copy_until(reader, reader->at + 1);
	return true;
}

static bool
read_token(Reader *reader)
{
	const char *end;

	if (*reader->at == '`')
		return read_name(reader);
	if (begins_with(reader->at, "--"))
		return false;
	if (begins_with(reader->at, "/*"))
		return read_hint(reader);
	end = end_of_literal(reader->at);
	if (end == NULL)
		return is_word(*reader->at) ? read_word(reader) : read_sign(reader);
	read_literal(reader, end);
	return true;
}

bool
kluster_make_template(KlusterTemplate *template, const char *text)
{
	Reader reader = {.template = template, .text = text, .at = text};

	if ((!begins_with(text, "SELECT ") && !begins_with(text, "INSERT INTO ") &&
		 !begins_with(text, "UPDATE ") && !begins_with(text, "DELETE FROM ") &&
		 !begins_with(text, "DELETE /*+")) ||
		strnlen(text, KLUSTER_TEMPLATE_BYTES + 1) > KLUSTER_TEMPLATE_BYTES || strstr(text, "_$$_") == NULL)
		return false;
	template->length = template->count = template->used_bytes = 0;
	while (*reader.at != '\0')
		if (!read_token(&reader))
			return false;
	template->sql[template->length] = '\0';
	return template->count > 0;
}
