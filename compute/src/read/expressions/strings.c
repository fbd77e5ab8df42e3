/*
 * strings.c: parts of text, joined text, and char(n), which shards store without its trailing blanks.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"

#include "read/expressions/term.h"

/* MySQL gives NULL for a text that it has made longer than max_allowed_packet. This many characters are safe. */
#define MOST_CHARACTERS 65535

/* Positions beyond it are left to PostgreSQL, which has rules for sums that overflow. */
#define MOST_POSITION 1000000000

static bool
is_position(const List *arguments, int n, int64 *value)
{
	return kluster_is_integer_constant(list_nth(arguments, n), value) && *value >= -MOST_POSITION &&
		   *value <= MOST_POSITION;
}

/* PostgreSQL counts positions before the first character, where MySQL begins at the end. */
static bool
substring(const List *arguments, KlusterTerm *term)
{
	int64 start;
	int64 length;

	if (!is_position(arguments, 1, &start))
		return false;
	if (list_length(arguments) == 2)
	{
		term->pattern = psprintf("SUBSTRING($1, " INT64_FORMAT ")", Max(start, 1));
		return true;
	}
	if (!is_position(arguments, 2, &length) || length < 0)
		return false;
	length = Max(0, length + Min(start - 1, 0));
	term->most = Min(term->most, (double) length);
	term->pattern = psprintf("SUBSTRING($1, " INT64_FORMAT ", " INT64_FORMAT ")", Max(start, 1), length);
	return true;
}

/* A negative length is the number of characters that are left out. */
static bool
one_end(const char *function, const List *arguments, KlusterTerm *term)
{
	int64 length;

	if (!is_position(arguments, 1, &length))
		return false;
	if (length >= 0)
		term->most = Min(term->most, (double) length);
	term->pattern =
		psprintf("%s($1, %s" INT64_FORMAT ")", function, length < 0 ? "CHAR_LENGTH($1) + " : "", length);
	return true;
}

static bool
join(const KlusterScope *scope, Expr *second, KlusterTerm *term)
{
	KlusterTerm operand;

	if (!kluster_add_operand(scope, term, second, &operand) || operand.form != KLUSTER_TEXT)
		return false;
	term->most += operand.most;
	term->pattern = "CONCAT($1, $2)";
	return term->most <= MOST_CHARACTERS;
}

/* These functions ignore trailing blanks. */
static bool
of_padded(Oid function, KlusterTerm *term)
{
	term->pattern = "$1";
	if (function == F_TEXT_BPCHAR)
		return true;
	term->form = KLUSTER_INTEGER;
	term->most = Min(term->most, MaxAllocSize);
	term->pattern = "CHAR_LENGTH($1)";
	return function == F_LENGTH_BPCHAR || function == F_CHAR_LENGTH_BPCHAR ||
		   function == F_CHARACTER_LENGTH_BPCHAR;
}

bool
kluster_string_function_term(const KlusterScope *scope, Oid function, List *arguments, KlusterTerm *term)
{
	KlusterTerm text;

	if (!kluster_add_operand(scope, term, linitial(arguments), &text))
		return false;
	term->form = KLUSTER_TEXT;
	term->most = text.most;
	if (text.form != KLUSTER_TEXT)
		return text.form == KLUSTER_PADDED && of_padded(function, term);
	switch (function)
	{
		case F_SUBSTRING_TEXT_INT4:
		case F_SUBSTRING_TEXT_INT4_INT4:
		case F_SUBSTR_TEXT_INT4:
		case F_SUBSTR_TEXT_INT4_INT4:
			return substring(arguments, term);
		case F_LEFT:
			return one_end("LEFT", arguments, term);
		case F_RIGHT:
			return one_end("RIGHT", arguments, term);
		case F_TEXTCAT:
			return join(scope, lsecond(arguments), term);
		default:
			return false;
	}
}

/* Does it end with a character that is no blank, and then with %? Blanks at the end of a text change nothing then. */
static bool
ignores_blanks(const char *like)
{
	size_t length = strlen(like);

	while (length > 0 && like[length - 1] == '%')
		length--;
	return like[length] == '%' && (length == 0 || strchr(" _\\", like[length - 1]) == NULL);
}

bool
kluster_match_padded(const char *symbol, const char *like, KlusterTerm *term)
{
	Node *column = linitial(term->operands);
	KlusterType type;

	if (ignores_blanks(like))
		return true;
	while (IsA(column, RelabelType))
		column = (Node *) ((RelabelType *) column)->arg;
	if (!IsA(column, Var) || !kluster_type_of(exprType(column), exprTypmod(column), &type) ||
		type.form != KLUSTER_PADDED || type.typmod - VARHDRSZ > MOST_CHARACTERS)
		return false;
	term->pattern = psprintf("(RPAD($1, %d, ' ') %s $2%s)", type.typmod - VARHDRSZ, symbol,
							 strchr(like, '\\') != NULL ? " ESCAPE '\\'" : "");
	return true;
}
