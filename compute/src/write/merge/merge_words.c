/* merge_words.c: looks for MERGE INTO before a name. */
#include "postgres.h"

#include "parser/scanner.h"
#include "parser/scansup.h"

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

static int
token_of(const char *keyword)
{
	return ScanKeywordTokens[ScanKeywordLookup(keyword, &ScanKeywords)];
}

static bool
has_tokens_before(const char *text, int location)
{
	char *before = pnstrdup(text, location);
	core_yy_extra_type extra;
	core_yyscan_t scanner = scanner_init(before, &extra, &ScanKeywords, ScanKeywordTokens);
	int only = token_of("only");
	int last[2] = {0};
	core_YYSTYPE value;
	YYLTYPE place;
	int token;

	extra.escape_string_warning = false;
	while ((token = core_yylex(&value, &place, scanner)) != 0)
		if (token != only && token != '(')
		{
			last[0] = last[1];
			last[1] = token;
		}
	scanner_finish(scanner);
	pfree(before);
	return last[0] == token_of("merge") && last[1] == token_of("into");
}

/* Nearly every statement asks, and the text can be a long script. So it is read from its start only if nothing else tells. */
bool
kluster_follows_merge_into(const char *text, int location)
{
	Backwards reader;
	bool follows;

	if (text == NULL || location < 0 || strnlen(text, location) < location)
		return false;
	reader = (Backwards){text, text + location};
	(void) skip_word(&reader, "(");
	(void) skip_word(&reader, "only");
	follows = skip_word(&reader, "into") && skip_word(&reader, "merge");
	if (!reader.may_have_comment)
		return follows;
	return strcasestr(text, "merge") != NULL && has_tokens_before(text, location);
}
