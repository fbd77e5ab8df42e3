/* merge_words.c: looks for MERGE INTO before a name. */
#include "postgres.h"

#include "parser/scansup.h"
#include "tcop/tcopprot.h"
#include "utils/memutils.h"

#include "write/merge/merge_words.h"

typedef struct Backwards
{
	const char *text;
	const char *at;
	bool may_have_comment; /* which cannot be told from its end */
} Backwards;

static bool
has_dashes(const char *text, const char *line_end)
{
	for (const char *at = line_end - 1; at > text && *at != '\n' && *at != '\r'; at--)
		if (at[0] == '-' && at[-1] == '-')
			return true;
	return false;
}

static bool
skip_word(Backwards *reader, const char *word)
{
	int length = (int) strlen(word);

	for (; reader->at > reader->text && scanner_isspace(reader->at[-1]); reader->at--)
		if (reader->at[-1] == '\n' || reader->at[-1] == '\r')
			reader->may_have_comment |= has_dashes(reader->text, reader->at - 1);
	reader->may_have_comment |= reader->at > reader->text && reader->at[-1] == '/';
	if (reader->at - reader->text < length || pg_strncasecmp(reader->at - length, word, length) != 0)
		return false;
	reader->at -= length;
	return true;
}

#define DIGITS "0123456789"

static bool
is_letter(char letter)
{
	return IS_HIGHBIT_SET(letter) || letter == '_' || (letter >= 'a' && letter <= 'z') ||
		   (letter >= 'A' && letter <= 'Z');
}

/* `others`: what it can have behind its first letter. */
static const char *
behind_word(const char *at, const char *others)
{
	while (is_letter(*at))
		at += 1 + strspn(at + 1, others);
	return at;
}

/* Also behind comments that end with their lines. */
static const char *
behind_space(const char *at)
{
	while (scanner_isspace(*at) || strncmp(at, "--", 2) == 0)
		at += *at == '-' ? strcspn(at, "\r\n") : 1;
	return at;
}

static const char *
behind_comment(const char *at)
{
	int depth = 0;

	do
	{
		int step = (strncmp(at, "/*", 2) == 0) - (strncmp(at, "*/", 2) == 0);

		depth += step;
		at += step == 0 ? 1 : 2;
	} while (depth > 0 && *at != '\0');
	return at;
}

/* A further quote continues it, with the same rule for backslashes. */
static const char *
behind_string(const char *at, bool has_escapes)
{
	for (at++; *at != '\0'; at++)
		if (*at == '\\' && has_escapes && at[1] != '\0')
			at++;
		else if (*at == '\'' && *(at = behind_space(at + 1)) != '\'')
			break;
	return at;
}

/* For a token that ends with the same `length` bytes with which it begins. */
static const char *
behind_delimited(const char *start, size_t length)
{
	const char *at = start + length;

	while (*at != '\0' && strncmp(at, start, length) != 0)
		at++;
	return *at == '\0' ? at : at + length;
}

static const char *
behind_token(const char *at, bool has_escapes)
{
	if (*at == '\'')
		return behind_string(at, has_escapes);
	if (at[1] == '\'' && strchr("eEbBxX", *at) != NULL)
		return behind_string(at + 1, *at == 'e' || *at == 'E');
	if (*at == '"')
		return behind_delimited(at, 1);
	if (*at == '$' && *behind_word(at + 1, DIGITS) == '$')
		return behind_delimited(at, behind_word(at + 1, DIGITS) + 1 - at);
	return is_letter(*at) ? behind_word(at, DIGITS "$") : at + 1;
}

static bool
is_word(const char *start, const char *end, const char *word)
{
	return end - start == strlen(word) && pg_strncasecmp(start, word, end - start) == 0;
}

/* What is known of a text, so that a script is not read from its start for each statement. */
typedef struct Progress
{
	const char *text;
	int length;		  /* at least */
	int statement[2]; /* where one begins, without and with escapes in plain strings */
} Progress;

typedef enum Reading
{
	AFTER_OTHER,
	AFTER_MERGE,
	AFTER_MERGE_INTO,
	INSIDE_TOKEN
} Reading;

/* PostgreSQL's own scanner could raise errors, and would repeat its notices. */
static Reading
read_forwards(Progress *progress, int location, bool has_escapes)
{
	int *statement = &progress->statement[has_escapes];
	const char *at = progress->text + (*statement <= location ? *statement : 0);
	Reading reading = AFTER_OTHER;

	while ((at = behind_space(at)) < progress->text + location)
	{
		const char *start = at;
		bool is_comment = strncmp(at, "/*", 2) == 0;

		at = is_comment ? behind_comment(at) : behind_token(at, has_escapes);
		if (*start == ';')
			*statement = (int) (at - progress->text);
		if (reading == AFTER_MERGE && is_word(start, at, "into"))
			reading = AFTER_MERGE_INTO;
		else if (!is_comment && *start != '(' && !is_word(start, at, "only"))
			reading = is_word(start, at, "merge") ? AFTER_MERGE : AFTER_OTHER;
	}
	return at == progress->text + location ? reading : INSIDE_TOKEN;
}

/* standard_conforming_strings can have changed since the text was parsed, so all readings that are possible must agree. */
static bool
has_tokens_before(Progress *progress, int location)
{
	Reading plain = read_forwards(progress, location, false);
	Reading escaped = read_forwards(progress, location, true);

	return (plain == INSIDE_TOKEN ? escaped : plain) == AFTER_MERGE_INTO &&
		   (escaped == INSIDE_TOKEN || escaped == AFTER_MERGE_INTO);
}

static void
forget(void *progress)
{
	*(Progress *) progress = (Progress){NULL};
}

/* Only the text of the client's message is known to stay the same between calls. */
static Progress *
remembered(Progress *fresh)
{
	static Progress message;
	static MemoryContextCallback end = {forget, &message};

	if (message.text == NULL && fresh->text == debug_query_string && MessageContext != NULL)
	{
		message = *fresh;
		MemoryContextRegisterResetCallback(MessageContext, &end);
	}
	return message.text == fresh->text ? &message : fresh;
}

static bool
reaches(Progress *progress, int location)
{
	if (progress->length < location)
		progress->length += (int) strnlen(progress->text + progress->length, location - progress->length);
	return progress->length >= location;
}

/* Nearly every statement asks. So it is read from its start only if nothing else tells. */
bool
kluster_follows_merge_into(const char *text, int location)
{
	Progress fresh = {text};
	Backwards reader;
	bool follows;

	if (text == NULL || location < 0 || !reaches(remembered(&fresh), location))
		return false;
	reader = (Backwards){text, text + location};
	(void) skip_word(&reader, "(");
	(void) skip_word(&reader, "only");
	follows = skip_word(&reader, "into") && skip_word(&reader, "merge");
	return reader.may_have_comment ? has_tokens_before(remembered(&fresh), location) : follows;
}
