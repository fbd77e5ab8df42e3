/*
 * ddl_text.c: replaces parts of a statement for the log (see ddl_text.h).
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/namespace.h"
#include "common/keywords.h"
#include "lib/stringinfo.h"
#include "nodes/makefuncs.h"
#include "parser/scanner.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"
#include "utils/varlena.h"

#include "base/compat.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/replay/ddl_temporary.h"
#include "definitions/log/ddl_text.h"
#include "definitions/replay/known_names.h"

/* A decision: the number of a SET clause, followed by its list as the session has spelled it. */
#define EXACT_LIST "list %d: "

/* A statement whose parts are replaced from left to right. */
typedef struct Text
{
	const char *original;
	int offset;	  /* of `original` in the text to which the locations in the parse tree refer */
	List *tokens; /* their positions in `original`, and its length; NIL: not scanned yet */
	StringInfoData out;
	int copied; /* the part of `original` that `out` stands for */
} Text;

static void
scan(Text *text)
{
	core_yy_extra_type state;
	core_yyscan_t scanner = scanner_init(text->original, &state, &ScanKeywords, ScanKeywordTokens);
	core_YYSTYPE value;
	YYLTYPE position;

	/* The parser has warned already. */
	state.escape_string_warning = false;
	while (kluster_next_token(&value, &position, scanner) != 0)
		text->tokens = lappend_int(text->tokens, position);
	scanner_finish(scanner);
	text->tokens = lappend_int(text->tokens, (int) strlen(text->original));
}

static int
position_of(Text *text, int token)
{
	if (text->tokens == NIL)
		scan(text);
	if (token >= list_length(text->tokens))
		elog(ERROR, "a part of the statement is not in its text");
	return list_nth_int(text->tokens, token);
}

static bool
begins_with(Text *text, int token, const char *word)
{
	return pg_strncasecmp(text->original + position_of(text, token), word, strlen(word)) == 0;
}

static int
token_at(Text *text, int location)
{
	int token = 0;

	while (position_of(text, token) < location - text->offset)
		token++;
	return token;
}

/* The token after the next pair of parentheses. */
static int
after_parentheses(Text *text, int token)
{
	for (int depth = 0;; token++)
	{
		if (begins_with(text, token, "("))
			depth++;
		else if (begins_with(text, token, ")") && --depth == 0)
			return token + 1;
	}
}

/* Replaces the tokens from `first` up to the one before `end`. */
static void
replace(Text *text, int first, int end, const char *replacement)
{
	appendBinaryStringInfo(&text->out, text->original + text->copied,
						   position_of(text, first) - text->copied);
	appendStringInfo(&text->out, "%s ", replacement);
	text->copied = position_of(text, end);
}

static List *
set_clauses_among(List *options)
{
	List *clauses = NIL;
	ListCell *cell;

	foreach(cell, options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, "set") == 0)
			clauses = lappend(clauses, lfirst_node(DefElem, cell)->arg);
	return clauses;
}

List *
kluster_set_clauses(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_AlterDatabaseSetStmt:
			return list_make1(castNode(AlterDatabaseSetStmt, statement)->setstmt);
		case T_AlterRoleSetStmt:
			return list_make1(castNode(AlterRoleSetStmt, statement)->setstmt);
		case T_CreateFunctionStmt:
			return set_clauses_among(castNode(CreateFunctionStmt, statement)->options);
		case T_AlterFunctionStmt:
			return set_clauses_among(castNode(AlterFunctionStmt, statement)->actions);
		default:
			return NIL;
	}
}

/* SET would make one name of a list of names in one literal. */
static char *
current_value(VariableSetStmt *clause, int number)
{
	char *value = ExtractSetVariableArgs(clause);
	StringInfoData out;
	List *names;
	ListCell *cell;

	if ((GetConfigOptionFlags(clause->name, true) & GUC_LIST_QUOTE) == 0)
		return quote_literal_cstr(value);
	if (kluster_may_decide())
		kluster_decide(psprintf(EXACT_LIST "%s", number, value));
	if (!SplitIdentifierString(pstrdup(value), ',', &names) || names == NIL)
		return quote_literal_cstr(value);
	initStringInfo(&out);
	foreach(cell, names)
		appendStringInfo(&out, "%s%s", out.len > 0 ? ", " : "", quote_literal_cstr(lfirst(cell)));
	return out.data;
}

void
kluster_restore_exact_lists(Node *statement)
{
	ListCell *cell;

	foreach(cell, kluster_set_clauses(statement))
	{
		const char *list = kluster_decision_after(psprintf(EXACT_LIST, foreach_current_index(cell)));
		A_Const *value;

		if (list == NULL)
			continue;
		/* SET takes only the text of a number without quoting it. */
		value = makeNode(A_Const);
		value->val.fval = *makeFloat(pstrdup(list));
		lfirst_node(VariableSetStmt, cell)->args = list_make1(value);
	}
}

/* The clauses have no location. They come before the body of a function, which could have the same words. */
static void
settle_set_clauses(Text *text, Node *statement)
{
	int token = 0;
	ListCell *cell;

	foreach(cell, kluster_set_clauses(statement))
	{
		if (lfirst_node(VariableSetStmt, cell)->kind != VAR_SET_CURRENT)
			continue;
		while (!begins_with(text, token, "from") || !begins_with(text, token + 1, "current") ||
			   begins_with(text, token + 1, "current_"))
			token++;
		replace(text, token, token + 2,
				psprintf("= %s", current_value(lfirst(cell), foreach_current_index(cell))));
		token += 2;
	}
}

/* What follows FOR VALUES, in a form that gives the same values again. */
static char *
bound_text(Datum stored)
{
	int level = NewGUCNestLevel();
	char *bound;

	(void) set_config_option("DateStyle", "ISO", PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
	(void) set_config_option("extra_float_digits", "3", PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0,
							 false);
	bound = deparse_expression(stringToNode(TextDatumGetCString(stored)), NIL, false, false);
	AtEOXact_GUC(true, level);
	return strncmp(bound, "FOR VALUES ", strlen("FOR VALUES ")) == 0 ? bound + strlen("FOR VALUES ") : NULL;
}

static void
settle_bound(Text *text, const PartitionBoundSpec *written, Oid partition)
{
	HeapTuple row;
	Datum stored;
	bool is_null;
	char *bound;
	int first;
	int end;

	/* With IF EXISTS or IF NOT EXISTS, the table can be missing or be no such partition. */
	if (written == NULL || written->is_default || written->strategy == PARTITION_STRATEGY_HASH ||
		!OidIsValid(partition))
		return;
	row = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(partition));
	stored = SysCacheGetAttr(RELOID, row, Anum_pg_class_relpartbound, &is_null);
	if (is_null || (bound = bound_text(stored)) == NULL)
		return;
	if (!Array_nulls && strstr(bound, "NULL") != NULL && strchr(bound, '{') != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("the bound of a partition cannot have an array with NULL while array_nulls is off")));
	first = token_at(text, written->location);
	end = after_parentheses(text, first);
	replace(text, first, written->strategy == PARTITION_STRATEGY_RANGE ? after_parentheses(text, end) : end,
			bound);
}

void
kluster_append_column(StringInfo out, Form_pg_attribute column)
{
	appendStringInfo(out, "%s %s", quote_identifier(NameStr(column->attname)),
					 format_type_extended(column->atttypid, column->atttypmod,
										  FORMAT_TYPE_TYPEMOD_GIVEN | FORMAT_TYPE_FORCE_QUALIFY));
	if (column->attcollation != get_typcollation(column->atttypid))
		appendStringInfo(out, " COLLATE %s", generate_collation_name(column->attcollation));
}

/* Only the columns are copied from a temporary table: kluster_check_temporary_sources(). */
static void
settle_like(Text *text, const TableLikeClause *like)
{
	Relation relation = relation_openrv(like->relation, AccessShareLock);
	int first = token_at(text, like->relation->location) - 1;
	int end = first;
	StringInfoData columns;

	initStringInfo(&columns);
	for (int i = 0; i < RelationGetNumberOfAttributes(relation); i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), i);
		const char *constraint = kluster_not_null_name(column->attrelid, column->attnum);

		if (column->attisdropped)
			continue;
		appendStringInfoString(&columns, columns.len > 0 ? ", " : "");
		kluster_append_column(&columns, column);
		if (constraint != NULL)
			appendStringInfo(&columns, " CONSTRAINT %s", quote_identifier(constraint));
		appendStringInfoString(&columns, column->attnotnull ? " NOT NULL" : "");
	}
	relation_close(relation, NoLock);
	if (columns.len == 0)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("LIKE cannot copy temporary table \"%s\", which has no columns",
							   like->relation->relname)));
	while (!begins_with(text, end, ",") && !begins_with(text, end, ")"))
		end++;
	replace(text, first, end, columns.data);
}

static void
settle_table(Text *text, const CreateStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->tableElts)
		if (IsA(lfirst(cell), TableLikeClause) &&
			kluster_is_temporary_relation(lfirst_node(TableLikeClause, cell)->relation))
			settle_like(text, lfirst(cell));
	if (statement->partbound != NULL)
		settle_bound(text, statement->partbound,
					 get_relname_relid(statement->relation->relname,
									   RangeVarGetCreationNamespace(statement->relation)));
}

static void
settle_schema(Text *text, const CreateSchemaStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->schemaElts)
	{
		if (!IsA(lfirst(cell), CreateStmt))
			continue;
		lfirst_node(CreateStmt, cell)->relation->schemaname =
			statement->schemaname != NULL ? statement->schemaname : get_rolespec_name(statement->authrole);
		settle_table(text, lfirst(cell));
	}
}

static void
settle_attachment(Text *text, const AlterTableStmt *statement)
{
	const AlterTableCmd *command = linitial_node(AlterTableCmd, statement->cmds);
	const PartitionCmd *partition;

	if (command->subtype != AT_AttachPartition)
		return;
	partition = castNode(PartitionCmd, command->def);
	settle_bound(text, partition->bound, RangeVarGetRelid(partition->name, NoLock, true));
}

char *
kluster_settled_text(const PlannedStmt *planned, const char *source)
{
	Node *statement = planned->utilityStmt;
	Text text = {.offset = planned->stmt_location};
	int length = planned->stmt_len;
	const char *start = CleanQuerytext(source, &text.offset, &length);

	text.original = pnstrdup(start, length);
	initStringInfo(&text.out);
	settle_set_clauses(&text, statement);
	if (IsA(statement, CreateStmt) || IsA(statement, CreateForeignTableStmt))
		settle_table(&text, (CreateStmt *) statement);
	else if (IsA(statement, CreateSchemaStmt))
		settle_schema(&text, castNode(CreateSchemaStmt, statement));
	else if (IsA(statement, AlterTableStmt))
		settle_attachment(&text, castNode(AlterTableStmt, statement));
	return text.copied == 0 ? NULL : psprintf("%s%s", text.out.data, text.original + text.copied);
}

char *
kluster_with_password(const char *statement, int location, const char *verifier)
{
	Text text = {.original = statement};
	int literal = token_at(&text, location);

	initStringInfo(&text.out);
	literal += begins_with(&text, literal, "password") ? 1 : 2;
	replace(&text, literal, literal + (begins_with(&text, literal + 1, "uescape") ? 3 : 1),
			psprintf("'%s'", verifier));
	return psprintf("%s%s", text.out.data, statement + text.copied);
}

/* The table of the table.column%TYPE that ends with this token; InvalidOid if there is none. */
static Oid
table_of_type(Text *text, int token)
{
	int first = token - 2;
	List *names;

	if (first < 3 || !begins_with(text, token, "type") || !begins_with(text, token - 1, "%"))
		return InvalidOid;
	while (first > 2 && begins_with(text, first - 1, "."))
		first -= 2;
	if (!SplitIdentifierString(pnstrdup(text->original + position_of(text, first),
										position_of(text, token - 1) - position_of(text, first)),
							   '.', &names) ||
		list_length(names) < 2)
		return InvalidOid;
	names = list_delete_last(names);
	/* The column must keep its type until the entry is in the log. */
	return RangeVarGetRelid(makeRangeVar(list_length(names) > 1 ? list_nth(names, list_length(names) - 2)
																: NULL,
										 llast(names), -1),
							AccessShareLock, true);
}

void
kluster_check_temporary_names(const char *statement)
{
	Text text = {.original = statement};

	scan(&text);
	for (int token = 1; token + 1 < list_length(text.tokens); token++)
	{
		Oid table = table_of_type(&text, token);

		/* The other compute nodes do not convert rows. */
		if (begins_with(&text, 0, "alter") && begins_with(&text, token, "using"))
			return;
		if (begins_with(&text, token, "pg_temp.") || begins_with(&text, token, "\"pg_temp\".") ||
			(OidIsValid(table) && isTempNamespace(get_rel_namespace(table))))
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("a statement about permanent objects cannot name a temporary one"),
					 errdetail("Other compute nodes do not have the temporary objects of this session.")));
	}
}
