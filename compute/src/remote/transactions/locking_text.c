/*
 * locking_text.c: appends a locking clause to a query and to its subqueries.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"

#include "base/quote.h"
#include "remote/transactions/locking_text.h"

static bool
begins_with(const char *text, const char *start)
{
	return strncmp(text, start, strlen(start)) == 0;
}

/* Copies the text up to its closing parenthesis or its end, and returns that place. */
static const char *
copy_level(StringInfo out, const char *at, const char *clause, bool is_query)
{
	check_stack_depth();
	while (*at != '\0' && *at != ')')
	{
		const char *next = *at == '\'' || *at == '`' ? kluster_skip_quoted(at) : at + 1;

		is_query = is_query && !begins_with(at, " FOR ") && !begins_with(at, " FROM DUAL ");
		appendBinaryStringInfo(out, at, (int) (next - at));
		if (*at == '(')
		{
			next = copy_level(out, next, clause, begins_with(next, "SELECT "));
			if (*next == ')')
				appendStringInfoChar(out, *next++);
		}
		at = next;
	}
	if (is_query)
		appendStringInfoString(out, clause);
	return at;
}

char *
kluster_locking_query(const char *sql, const char *clause)
{
	StringInfoData out;

	initStringInfo(&out);
	(void) copy_level(&out, sql, clause, true);
	return out.data;
}
