/*
 * key_template.c: reads the conditions of the first statement, as deparse_expression.c writes them, and compares the other
 * statements with it.
 */
#include "postgres.h"

#include "base/quote.h"
#include "read/joins/key_template.h"

#define DIGITS "0123456789"
#define EQUALS " = "

static bool
begins_with(const char *text, const char *start)
{
	return strncmp(text, start, strlen(start)) == 0;
}

/* NULL if no literal of a known kind begins here. */
static const char *
end_of_literal(const char *at, KlusterLiteralKind *kind)
{
	const char *digits = *at == '-' ? at + 1 : at;

	*kind = *at == '\''	 ? KLUSTER_TEXT_LITERAL
			: *at == 'N' ? KLUSTER_NULL_LITERAL
			: *at == 'X' ? KLUSTER_BYTES_LITERAL
						 : KLUSTER_INTEGER_LITERAL;
	if (*kind == KLUSTER_NULL_LITERAL)
		return begins_with(at, "NULL") ? at + strlen("NULL") : NULL;
	if (*kind == KLUSTER_INTEGER_LITERAL)
		return strspn(digits, DIGITS) == 0 ? NULL : digits + strspn(digits, DIGITS);
	if (*kind == KLUSTER_BYTES_LITERAL)
		return at[1] == '\'' ? kluster_skip_quoted(at + 1) : NULL;
	return kluster_skip_quoted(at);
}

/* NULL if no column begins here. */
static const char *
end_of_column(const char *at)
{
	if (*at != 'r')
		return NULL;
	at += 1 + strspn(at + 1, DIGITS);
	return begins_with(at, ".`") ? kluster_skip_quoted(at + 1) : NULL;
}

/* Is the condition between `start` and `end` "(column = literal)" or "(literal = column)"? */
static bool
read_key(const char *sql, const char *start, const char *end, KlusterTemplateKey *key)
{
	const char *left = start + 1;
	bool is_column_first = *start == '(' && end_of_column(left) != NULL;
	const char *left_end;
	const char *right;
	const char *right_end;

	if (*start != '(')
		return false;
	left_end = is_column_first ? end_of_column(left) : end_of_literal(left, &key->kind);
	if (left_end == NULL || !begins_with(left_end, EQUALS))
		return false;
	right = left_end + strlen(EQUALS);
	right_end = is_column_first ? end_of_literal(right, &key->kind) : end_of_column(right);
	if (right_end != end - 1)
		return false;
	key->column = is_column_first ? pnstrdup(left, left_end - left) : pnstrdup(right, right_end - right);
	key->start = (int) (start - sql);
	key->end = (int) (end - sql);
	key->literal_start = (int) ((is_column_first ? right : left) - sql);
	key->literal_end = (int) ((is_column_first ? right_end : left_end) - sql);
	return true;
}

static const char *
end_of_conditions(const char *where)
{
	static const char *const clauses[] = {" GROUP BY ", " HAVING ", " ORDER BY ", " LIMIT ", " FOR "};
	const char *end = where + strlen(where);

	for (size_t i = 0; i < lengthof(clauses); i++)
	{
		const char *clause = kluster_find_outside(where, clauses[i]);

		end = Min(end, clause);
	}
	return end;
}

/* Takes each condition for a key that could be one. */
static void
find_keys(KlusterKeyTemplate *template)
{
	const char *at = kluster_find_outside(template->sql, " WHERE ");
	const char *last = end_of_conditions(at);

	if (*at == '\0' || *kluster_find_outside(at, " OR ") != '\0')
		return;
	template->keys = palloc(sizeof(KlusterTemplateKey));
	for (at += strlen(" WHERE ");; at += strlen(" AND "))
	{
		const char *next = kluster_find_outside(at, " AND ");
		const char *end = Min(next, last);

		if (read_key(template->sql, at, end, &template->keys[template->count]))
			template->keys = repalloc(template->keys, sizeof(KlusterTemplateKey) * (++template->count + 1));
		else
			template->has_other_conditions = true;
		if (end == last)
			return;
		at = end;
	}
}

/* Finds the literals of a statement; false if its text differs elsewhere. */
static bool
match(KlusterKeyTemplate *template, const char *sql, char **literals)
{
	int done = 0;

	for (int i = 0; i < template->count; i++)
	{
		KlusterTemplateKey *key = &template->keys[i];
		KlusterLiteralKind kind;
		const char *end;

		if (strncmp(sql, template->sql + done, key->literal_start - done) != 0)
			return false;
		sql += key->literal_start - done;
		end = end_of_literal(sql, &kind);
		if (key->kind == KLUSTER_NULL_LITERAL)
			key->kind = kind;
		if (end == NULL || (kind != key->kind && kind != KLUSTER_NULL_LITERAL))
			return false;
		literals[i] = pnstrdup(sql, end - sql);
		sql = end;
		done = key->literal_end;
	}
	return strcmp(sql, template->sql + done) == 0;
}

static bool
are_twins(char **literals, int keys, int statements, int one, int other)
{
	for (int i = 0; i < statements; i++)
		if (strcmp(literals[i * keys + one], literals[i * keys + other]) != 0)
			return false;
	return true;
}

/* Keeps the keys that are not the same in all statements. `literals`: of all keys, one statement after the other. */
static void
keep_varying(KlusterKeyTemplate *template, char **literals, int statements)
{
	int found = template->count;
	int *kept = palloc(sizeof(int) * found);

	template->count = 0;
	template->literals = palloc(sizeof(char *) * statements);
	for (int key = 0; key < found; key++)
	{
		int same = 1;

		while (same < statements && strcmp(literals[same * found + key], literals[key]) == 0)
			same++;
		if (same == statements)
		{
			template->has_other_conditions = true;
			continue;
		}
		for (int i = 0; i < statements; i++)
			template->literals[i] = template->count == 0
										? literals[i * found + key]
										: psprintf("%s,%s", template->literals[i], literals[i * found + key]);
		template->keys[key].twin = -1;
		for (int earlier = template->count - 1; earlier >= 0; earlier--)
			if (are_twins(literals, found, statements, kept[earlier], key))
				template->keys[key].twin = earlier;
		kept[template->count] = key;
		template->keys[template->count++] = template->keys[key];
	}
}

KlusterKeyTemplate *
kluster_key_template(const List *statements)
{
	KlusterKeyTemplate *template = palloc0(sizeof(KlusterKeyTemplate));
	char **literals;

	template->sql = linitial(statements);
	find_keys(template);
	if (template->count == 0)
		return NULL;
	literals = palloc(sizeof(char *) * template->count * list_length(statements));
	for (int i = 0; i < list_length(statements); i++)
		if (!match(template, list_nth(statements, i), literals + i * template->count))
			return NULL;
	keep_varying(template, literals, list_length(statements));
	return template->count == 0 ? NULL : template;
}

char *
kluster_with_key_conditions(const KlusterKeyTemplate *template, char *const *conditions)
{
	StringInfoData sql;
	int done = 0;

	initStringInfo(&sql);
	for (int i = 0; i < template->count; i++)
	{
		appendBinaryStringInfo(&sql, template->sql + done, template->keys[i].start - done);
		appendStringInfoString(&sql, conditions[i]);
		done = template->keys[i].end;
	}
	appendStringInfoString(&sql, template->sql + done);
	return sql.data;
}

/* A decimal column has zeros behind the point. */
static void
append_integer(StringInfo out, const char *number)
{
	const char *point = strchr(number, '.');
	bool is_whole = point != NULL && point[1 + strspn(point + 1, "0")] == '\0';

	appendBinaryStringInfo(out, number, is_whole ? (int) (point - number) : (int) strlen(number));
}

void
kluster_append_key_literals(StringInfo out, const KlusterKeyTemplate *template, char **values,
							const unsigned long *lengths)
{
	for (int i = 0; i < template->count && values[i] != NULL; i++)
	{
		if (i > 0)
			appendStringInfoChar(out, ',');
		if (template->keys[i].kind == KLUSTER_TEXT_LITERAL)
			kluster_append_literal(out, values[i], lengths[i]);
		else if (template->keys[i].kind == KLUSTER_BYTES_LITERAL)
			kluster_append_bytes(out, values[i], lengths[i]);
		else
			append_integer(out, values[i]);
	}
}
