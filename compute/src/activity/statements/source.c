/*
 * source.c: finds the text of a statement in the message of the client.
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/prepare.h"
#include "tcop/tcopprot.h"
#include "utils/portal.h"

#include "activity/statements/source.h"
#include "activity/statements/tokens.h"

/* In a message with several statements, where the next one begins. */
static TimestampTz message_at = 0;
static int next_location = 0;

static KlusterSource
text_in(const char *source, int location, int length)
{
	int whole;

	/* Measuring a message for each of its statements would take quadratic time. */
	if (location >= 0 && length > 0)
		return (KlusterSource){source, source + location, length};
	whole = (int) strlen(source);
	if (location < 0 || location > whole)
		return (KlusterSource){source, source, whole};
	return (KlusterSource){source, source + location, whole - location};
}

KlusterSource
kluster_source_of(const PlannedStmt *planned, const char *source)
{
	return text_in(source, planned->stmt_location, planned->stmt_len);
}

void
kluster_note_begun(const KlusterSource *written)
{
	message_at = GetCurrentStatementStartTimestamp();
	next_location = (int) (written->start - written->whole) + written->length;
}

KlusterReading
kluster_find_named_query(const Node *statement, KlusterSource *written)
{
	if (IsA(statement, ExecuteStmt))
	{
		const PreparedStatement *prepared =
			FetchPreparedStatement(((const ExecuteStmt *) statement)->name, false);
		const CachedPlanSource *plan = prepared == NULL ? NULL : prepared->plansource;

		/* Copied, because a function could deallocate it. */
		if (plan != NULL && plan->raw_parse_tree != NULL)
			*written = text_in(pstrdup(plan->query_string), plan->raw_parse_tree->stmt_location,
							   plan->raw_parse_tree->stmt_len);
	}
	else if (IsA(statement, FetchStmt))
	{
		Portal cursor = GetPortalByName(((const FetchStmt *) statement)->portalname);

		if (cursor == NULL || cursor->sourceText == NULL || list_length(cursor->stmts) != 1)
			return KLUSTER_READ_ALL;
		*written = kluster_source_of(linitial(cursor->stmts), pstrdup(cursor->sourceText));
		return KLUSTER_READ_CURSOR;
	}
	return KLUSTER_READ_ALL;
}

KlusterSource
kluster_rest_of_message(void)
{
	KlusterSource rest = text_in(debug_query_string != NULL ? debug_query_string : "",
								 message_at == GetCurrentStatementStartTimestamp() ? next_location : 0, 0);
	KlusterToken token = kluster_token_at(rest.start, rest.start + rest.length);

	while (token.kind == KLUSTER_TOKEN_SIGN && *token.start == ';')
		token = kluster_token_at(token.start + 1, rest.start + rest.length);
	if (token.kind == KLUSTER_TOKEN_END)
		rest.length = 0;
	return rest;
}
