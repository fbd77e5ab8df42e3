/*
 * tokens.c: the rules of "Lexical Structure" in PostgreSQL's manual.
 */
#include "postgres.h"

#include "parser/parser.h"

#include "activity/statements/tokens.h"
#include "base/string_syntax.h"

static inline bool
is_digit(char c)
{
	return c >= '0' && c <= '9';
}

static inline bool
is_letter(char c)
{
	return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || IS_HIGHBIT_SET(c);
}

static inline bool
has_pair(const char *at, const char *end, char first, char second)
{
	return at[0] == first && at + 1 < end && at[1] == second;
}

static const char *
behind_comment(const char *at, const char *end)
{
	int depth = 0;

	do
	{
		int step = has_pair(at, end, '/', '*') ? 1 : has_pair(at, end, '*', '/') ? -1 : 0;

		depth += step;
		at += step != 0 ? 2 : 1;
	} while (depth > 0 && at < end);
	return at;
}

static const char *
behind_space(const char *at, const char *end)
{
	while (at < end)
		if ((unsigned char) *at <= ' ')
			at++;
		else if (has_pair(at, end, '-', '-'))
			while (at < end && *at != '\n' && *at != '\r')
				at++;
		else if (has_pair(at, end, '/', '*'))
			at = behind_comment(at, end);
		else
			break;
	return at;
}

/* `at`: the opening quote. NULL if the closing one is missing. */
static const char *
behind_quotes(const char *at, const char *end, bool has_escapes)
{
	char quote = *at++;

	while (at < end)
		if ((has_escapes && *at == '\\') || has_pair(at, end, quote, quote))
			at += 2;
		else if (*at++ == quote)
			return at;
	return NULL;
}

/* A string goes on in the next line, with the same rules for escapes. */
static const char *
behind_string(const char *at, const char *end, bool has_escapes)
{
	for (;;)
	{
		const char *behind = behind_quotes(at, end, has_escapes);

		if (behind == NULL)
			return end;
		at = behind_space(behind, end);
		if (at == end || *at != '\'')
			return behind;
	}
}

/* A statement may have been parsed before the setting was changed. If the end of a string depends on that, all the rest may be a value. */
static const char *
behind_plain_string(const char *at, const char *end)
{
	const char *behind = behind_string(at, end, !standard_conforming_strings);

	return kluster_had_other_string_syntax() && behind != behind_string(at, end, standard_conforming_strings)
			   ? end
			   : behind;
}

int
kluster_dollar_tag(const char *at, const char *end)
{
	const char *next = at + 1;

	if (*at != '$')
		return 0;
	while (next < end && (is_letter(*next) || (is_digit(*next) && next > at + 1)))
		next++;
	return next < end && *next == '$' ? (int) (next + 1 - at) : 0;
}

static const char *
behind_dollars(const char *at, const char *end, int tag)
{
	const char *closing = memmem(at + tag, end - at - tag, at, tag);

	return closing != NULL ? closing + tag : end;
}

/* Letters belong to it, as in 0x1F and 1e5. */
static const char *
behind_number(const char *at, const char *end)
{
	for (at++; at < end; at++)
		if (!is_digit(*at) && !is_letter(*at) && *at != '.' &&
			!((*at == '-' || *at == '+') && (at[-1] | 0x20) == 'e'))
			break;
	return at;
}

static const char *
behind_word(const char *at, const char *end, KlusterTokenKind *kind)
{
	const char *next = at + 1;
	char first = *at | 0x20;

	if (first == 'u' && next < end && has_pair(next, end, '&', '\''))
		next++;
	if (next < end && *next == '\'' && (next > at + 1 || strchr("benx", first) != NULL))
	{
		*kind = KLUSTER_TOKEN_STRING;
		return first == 'e' ? behind_string(next, end, true) : behind_plain_string(next, end);
	}
	while (next < end && (is_letter(*next) || is_digit(*next) || *next == '$'))
		next++;
	*kind = KLUSTER_TOKEN_WORD;
	return next;
}

static const char *
behind_token(const char *at, const char *end, KlusterTokenKind *kind)
{
	const char *behind;

	if (is_letter(*at))
		return behind_word(at, end, kind);
	*kind = KLUSTER_TOKEN_NUMBER;
	if (is_digit(*at) || ((*at == '.' || *at == '$') && at + 1 < end && is_digit(at[1])))
		return behind_number(at, end);
	*kind = KLUSTER_TOKEN_STRING;
	if (*at == '\'')
		return behind_plain_string(at, end);
	if (*at == '$' && kluster_dollar_tag(at, end) > 0)
		return behind_dollars(at, end, kluster_dollar_tag(at, end));
	behind = *at == '"' ? behind_quotes(at, end, false) : at + 1;
	if (behind == NULL)
		return end;
	*kind = *at == '"' ? KLUSTER_TOKEN_NAME : KLUSTER_TOKEN_SIGN;
	return behind;
}

KlusterToken
kluster_token_at(const char *at, const char *end)
{
	KlusterToken token = {.kind = KLUSTER_TOKEN_END, .start = behind_space(at, end)};

	token.follows_space = token.start > at;
	if (token.start < end)
		token.length = (int) (behind_token(token.start, end, &token.kind) - token.start);
	return token;
}

bool
kluster_may_read_otherwise(const char *text, int location, int length)
{
	if (!kluster_had_other_string_syntax() || text == NULL)
		return false;
	return (location >= 0 && length > 0 ? memchr(text + location, '\\', length) : strchr(text, '\\')) != NULL;
}
