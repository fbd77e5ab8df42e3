/*
 * form.c: makes the form of a statement in one pass over its tokens.
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "utils/builtins.h"

#include "activity/statements/form.h"
#include "activity/statements/tokens.h"

/* FNV-1a. The hash is a part of the id, so all versions must compute the same. */
#define HASH_BASIS UINT64CONST(0xcbf29ce484222325)
#define HASH_PRIME UINT64CONST(0x100000001b3)

#define CUT " ..."
#define MORE " /*, ... */"

/* Lists in deeper brackets keep all their elements. */
#define DEEPEST 32

#define IS(token, word)                                                          \
	((token).length == sizeof(word) - 1 && (token).kind == KLUSTER_TOKEN_WORD && \
	 pg_strncasecmp((token).start, word, sizeof(word) - 1) == 0)

typedef enum Bracket
{
	BRACKET_OTHER,
	BRACKET_LIST, /* of IN or ARRAY */
	BRACKET_ROW	  /* of VALUES */
} Bracket;

/* Where the reader is in SET name = value, value. Such a value needs no quotes. */
typedef enum Setting
{
	SETTING_NONE,
	SETTING_NAME,
	SETTING_VALUE,
	SETTING_END,
	SETTING_COLUMNS /* the SET of UPDATE */
} Setting;

typedef struct Reader
{
	KlusterForm *form;
	const char *at;
	const char *end;
	KlusterToken first;
	KlusterToken previous;
	bool follows_value; /* or a word */
	bool is_cut;
	bool has_made_up_names; /* drivers number their savepoints, cursors and prepared statements */
	Setting setting;
	int tokens;
	int values;
	int depth;
	Bracket brackets[DEEPEST];
} Reader;

bool
kluster_mentions_password(const char *text, int length)
{
	static const char word[] = "password";

	for (int i = 0; i + (int) strlen(word) <= length; i++)
		if ((text[i] | 0x20) == 'p' && pg_strncasecmp(text + i, word, strlen(word)) == 0)
			return true;
	return false;
}

static inline bool
is_sign(KlusterToken token, char sign)
{
	return token.kind == KLUSTER_TOKEN_SIGN && *token.start == sign;
}

static inline bool
opens(KlusterToken token)
{
	return is_sign(token, '(') || is_sign(token, '[');
}

static inline bool
closes(KlusterToken token)
{
	return is_sign(token, ')') || is_sign(token, ']');
}

static KlusterToken
peek(const Reader *reader)
{
	return kluster_token_at(reader->at, reader->end);
}

static KlusterToken
take(Reader *reader)
{
	KlusterToken token = peek(reader);

	reader->at = token.start + token.length;
	if (token.kind == KLUSTER_TOKEN_STRING && kluster_mentions_password(token.start, token.length))
		reader->form->has_secret = true;
	return token;
}

static void
show(Reader *reader, const char *text, int length)
{
	KlusterForm *form = reader->form;
	int room = KLUSTER_FORM_ROOM - (int) sizeof(CUT) - form->length;

	if (reader->is_cut)
		return;
	reader->is_cut = length > room;
	if (reader->is_cut)
		length = pg_mbcliplen(text, length, room);
	memcpy(form->text + form->length, text, length);
	form->length += length;
}

static void
mix(KlusterForm *form, const char *text, int length, bool is_word)
{
	uint64 hash = form->hash;

	for (int i = 0; i < length; i++)
	{
		unsigned char c = text[i];

		hash = (hash ^ (is_word && c >= 'A' && c <= 'Z' ? c | 0x20 : c)) * HASH_PRIME;
	}
	form->hash = hash * HASH_PRIME;
}

static void
show_space(Reader *reader, KlusterToken token)
{
	if (token.follows_space && reader->form->length > 0)
		show(reader, " ", 1);
}

static void
keep(Reader *reader, KlusterToken token)
{
	show_space(reader, token);
	show(reader, token.start, token.length);
	mix(reader->form, token.start, token.length, token.kind == KLUSTER_TOKEN_WORD);
	reader->follows_value = token.kind != KLUSTER_TOKEN_SIGN || closes(token);
}

static void
hide(Reader *reader, KlusterToken token)
{
	char name[16] = "$";

	show_space(reader, token);
	show(reader, name, 1 + pg_ltoa(++reader->values, name + 1));
	mix(reader->form, "$", 1, false);
	reader->follows_value = true;
}

static Bracket
innermost(const Reader *reader)
{
	return reader->depth > 0 && reader->depth <= DEEPEST ? reader->brackets[reader->depth - 1]
														 : BRACKET_OTHER;
}

static bool
is_constant(KlusterToken token)
{
	return IS(token, "null") || IS(token, "true") || IS(token, "false");
}

static bool
begins_value(KlusterToken token)
{
	return token.kind == KLUSTER_TOKEN_NUMBER || token.kind == KLUSTER_TOKEN_STRING || opens(token) ||
		   is_sign(token, '-') || is_constant(token) || IS(token, "cast") || IS(token, "row") ||
		   IS(token, "array") || IS(token, "date") || IS(token, "timestamp");
}

/* A value may follow the name of its type, or be the argument of a function. */
static bool
is_at_element(const Reader *reader)
{
	KlusterToken token = peek(reader);

	while (!begins_value(token))
	{
		if (token.kind != KLUSTER_TOKEN_WORD || IS(token, "select") || IS(token, "values"))
			return false;
		token = kluster_token_at(token.start + token.length, reader->end);
		if (!is_sign(token, '('))
			return token.kind == KLUSTER_TOKEN_STRING;
		token = kluster_token_at(token.start + token.length, reader->end);
	}
	return true;
}

/* At a comma: goes behind the element that follows. Returns false, and stays, if this is a column or has a subquery. */
static bool
skip_element(Reader *reader, bool is_row)
{
	const char *start = reader->at;
	int depth = 0;

	if (is_sign(take(reader), ',') && is_at_element(reader))
		for (;;)
		{
			const char *before = reader->at;
			KlusterToken token = take(reader);

			if (token.kind == KLUSTER_TOKEN_END || IS(token, "select"))
				break;
			if (depth == 0 && (closes(token) || is_sign(token, ',')))
			{
				reader->at = before;
				return true;
			}
			depth += opens(token) - closes(token);
			if (is_row && depth == 0)
				return true;
		}
	reader->at = start;
	return false;
}

static void
open_bracket(Reader *reader)
{
	Bracket bracket = BRACKET_OTHER;

	if (IS(reader->previous, "values"))
		bracket = BRACKET_ROW;
	else if ((IS(reader->previous, "in") || IS(reader->previous, "array")) && is_at_element(reader))
		bracket = BRACKET_LIST;
	if (reader->depth < DEEPEST)
		reader->brackets[reader->depth] = bracket;
	reader->depth++;
}

static void
close_bracket(Reader *reader, KlusterToken token)
{
	Bracket bracket = innermost(reader);

	if (bracket == BRACKET_LIST)
		show(reader, MORE, strlen(MORE));
	keep(reader, token);
	reader->depth = Max(reader->depth - 1, 0);
	if (bracket != BRACKET_ROW)
		return;
	while (skip_element(reader, true))
		continue;
	show(reader, MORE, strlen(MORE));
}

static bool
subtracts(const Reader *reader)
{
	KlusterToken word = reader->previous;

	return reader->follows_value &&
		   !(IS(word, "select") || IS(word, "between") || IS(word, "and") || IS(word, "or") ||
			 IS(word, "when") || IS(word, "then") || IS(word, "else"));
}

static void
read_sign(Reader *reader, KlusterToken token)
{
	const char *behind = reader->at;

	if (*token.start == ',' && innermost(reader) == BRACKET_LIST)
	{
		reader->at = token.start;
		if (skip_element(reader, false))
			return;
		reader->at = behind;
	}
	if (*token.start == '-' && !subtracts(reader) && peek(reader).kind == KLUSTER_TOKEN_NUMBER)
	{
		(void) take(reader);
		hide(reader, token);
	}
	else if (closes(token))
		close_bracket(reader, token);
	else if (*token.start != ';' || peek(reader).kind != KLUSTER_TOKEN_END)
		keep(reader, token);
	if (opens(token))
		open_bracket(reader);
}

static bool
is_made_up_name(const Reader *reader, KlusterToken token)
{
	if (IS(reader->first, "declare"))
		return reader->tokens == 1;
	return !(IS(token, "savepoint") || IS(token, "to") || IS(token, "prepare") || IS(token, "prepared") ||
			 IS(token, "all") || IS(token, "work") || IS(token, "transaction") || IS(token, "and") ||
			 IS(token, "no") || IS(token, "chain"));
}

static Setting
setting_after(const Reader *reader, KlusterToken token)
{
	if (is_sign(token, ';'))
		return SETTING_NONE;
	switch (reader->setting)
	{
		case SETTING_COLUMNS:
			return SETTING_COLUMNS;
		case SETTING_NAME:
			if (is_sign(token, '=') || (IS(token, "to") && !is_sign(reader->previous, '.')))
				return SETTING_VALUE;
			return token.kind != KLUSTER_TOKEN_SIGN || is_sign(token, '.') ? SETTING_NAME : SETTING_NONE;
		case SETTING_VALUE:
			return SETTING_END;
		case SETTING_END:
			/* Also other signs than the comma, because people forget the quotes around a-b or a@b. */
			if (token.kind == KLUSTER_TOKEN_SIGN || IS(reader->first, "set"))
				return SETTING_VALUE;
			break;
		case SETTING_NONE:
			break;
	}
	if (IS(token, "update") && peek(reader).kind != KLUSTER_TOKEN_SIGN)
		return SETTING_COLUMNS;
	return IS(token, "set") ? SETTING_NAME : SETTING_NONE;
}

static bool
is_value(const Reader *reader, KlusterToken token)
{
	if (reader->setting == SETTING_VALUE || (reader->setting == SETTING_END && IS(reader->first, "set")))
		return !IS(token, "default");
	if (reader->has_made_up_names && is_made_up_name(reader, token))
		return true;
	if (reader->form->has_secret && IS(reader->previous, "password"))
		return true;
	if (is_constant(token))
		return !IS(reader->previous, "is") && !IS(reader->previous, "not");
	return IS(token, "default") && innermost(reader) == BRACKET_ROW;
}

/* Only such statements have passwords of PostgreSQL itself. */
static bool
defines_access(KlusterToken verb, KlusterToken token)
{
	return (IS(verb, "create") || IS(verb, "alter")) &&
		   (IS(token, "role") || IS(token, "user") || IS(token, "group") || IS(token, "server") ||
			IS(token, "subscription"));
}

static void
read_string(Reader *reader, KlusterToken token)
{
	int tag = kluster_dollar_tag(token.start, reader->end);

	/* Otherwise all DO blocks would have the same form. The closing tag looks like a string without end. */
	if (tag > 0 && IS(reader->first, "do") &&
		(reader->tokens == 1 || (reader->tokens == 3 && IS(reader->previous, "plpgsql"))))
	{
		reader->at = token.start + tag;
		reader->end = token.start + token.length;
		token.length = tag;
		keep(reader, token);
	}
	else if (tag == token.length)
		keep(reader, token);
	else
		hide(reader, token);
}

/* Returns false if the rest of the text does not count. */
static bool
read_token(Reader *reader, KlusterToken token, KlusterReading reading)
{
	if (token.kind == KLUSTER_TOKEN_SIGN)
	{
		if (*token.start == ';' && reader->depth == 0 && reading == KLUSTER_READ_FIRST)
			return false;
		read_sign(reader, token);
	}
	else if (token.kind == KLUSTER_TOKEN_STRING)
		read_string(reader, token);
	else if (token.kind == KLUSTER_TOKEN_NUMBER || is_value(reader, token))
		hide(reader, token);
	else
		keep(reader, token);
	if (defines_access(reader->previous, token))
		reader->form->has_secret = true;
	/* Its password may lack the quotes, or follow a word that PostgreSQL does not know. */
	return reading != KLUSTER_READ_FAULTY ||
		   !(token.kind == KLUSTER_TOKEN_STRING || reader->form->has_secret);
}

void
kluster_read_form(KlusterForm *form, const char *text, int length, KlusterReading reading)
{
	static const char fetch[] = "/* FETCH */ ";
	Reader reader = {.form = form, .at = text, .end = text + length};
	KlusterToken token;

	form->hash = HASH_BASIS;
	form->has_secret = false;
	form->length = 0;
	do
		token = take(&reader);
	while (is_sign(token, ';'));
	token.follows_space = false;
	if (reading == KLUSTER_READ_CURSOR)
	{
		show(&reader, fetch, strlen(fetch));
		mix(form, fetch, strlen(fetch), false);
	}
	for (reader.first = token; token.kind != KLUSTER_TOKEN_END; token = take(&reader))
	{
		if (!read_token(&reader, token, reading))
		{
			reader.is_cut =
				reader.is_cut || (reading == KLUSTER_READ_FAULTY && peek(&reader).kind != KLUSTER_TOKEN_END);
			break;
		}
		if (reader.tokens++ == 0)
			reader.has_made_up_names = IS(token, "savepoint") || IS(token, "release") ||
									   IS(token, "rollback") || IS(token, "deallocate") ||
									   IS(token, "close") || IS(token, "declare");
		reader.setting = setting_after(&reader, token);
		reader.previous = token;
	}
	/* The message of the error may quote the part that was not read. */
	if (reading == KLUSTER_READ_FAULTY && kluster_mentions_password(text, length))
		form->has_secret = true;
	strcpy(form->text + form->length, reader.is_cut ? CUT : "");
	form->length += reader.is_cut ? strlen(CUT) : 0;
}
