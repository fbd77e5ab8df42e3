/*
 * ddl_entry.c: creates entries of the definitions log from statements.
 */
#include "postgres.h"

#include <ctype.h>

#include "access/xact.h"
#include "catalog/namespace.h"
#include "commands/defrem.h"
#include "libpq/crypt.h"
#include "nodes/makefuncs.h"
#include "nodes/parsenodes.h"
#include "parser/analyze.h"
#include "parser/parser.h"
#include "tcop/cmdtag.h"
#include "tcop/utility.h"
#include "utils/acl.h"

#include "base/compat.h"
#include "base/string_syntax.h"
#include "definitions/log/ddl_entry.h"
#include "definitions/log/ddl_session.h"
#include "definitions/replay/ddl_temporary.h"
#include "definitions/log/ddl_text.h"
#include "table/table_shape.h"

/* Kinds of objects that exist separately on each server. */
static bool
is_of_server(ObjectType type)
{
	return type == OBJECT_TABLESPACE || type == OBJECT_PUBLICATION || type == OBJECT_SUBSCRIPTION ||
		   type == OBJECT_PUBLICATION_NAMESPACE || type == OBJECT_PUBLICATION_REL ||
		   type == OBJECT_LARGEOBJECT;
}

/* Does the statement concern an object that exists separately on each server? */
static bool
concerns_server(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_DropStmt:
			return is_of_server(castNode(DropStmt, statement)->removeType);
		case T_RenameStmt:
			return is_of_server(castNode(RenameStmt, statement)->renameType);
		case T_AlterOwnerStmt:
			return is_of_server(castNode(AlterOwnerStmt, statement)->objectType);
		case T_CommentStmt:
			return is_of_server(castNode(CommentStmt, statement)->objtype);
		case T_GrantStmt:
			return is_of_server(castNode(GrantStmt, statement)->objtype);
		case T_SecLabelStmt:
			return is_of_server(castNode(SecLabelStmt, statement)->objtype);
		default:
			return false;
	}
}

bool
kluster_is_logged(Node *statement)
{
	switch (nodeTag(statement))
	{
			/*
			 * Statements that concern only this server, or that PostgreSQL classifies as DDL although they
			 * are none.
			 */
		case T_AlterSystemStmt:
		case T_CreateTableSpaceStmt:
		case T_DropTableSpaceStmt:
		case T_AlterTableSpaceOptionsStmt:
		case T_AlterTableMoveAllStmt:
		case T_CreatePublicationStmt:
		case T_AlterPublicationStmt:
		case T_CreateSubscriptionStmt:
		case T_AlterSubscriptionStmt:
		case T_DropSubscriptionStmt:
		case T_ClusterStmt:
		case T_ReindexStmt:
		case T_ExplainStmt:
		case T_ExecuteStmt:
		case T_PrepareStmt:
		case T_DeclareCursorStmt:
		case T_ImportForeignSchemaStmt:
			return false;
		case T_CreateExtensionStmt:
			return strcmp(castNode(CreateExtensionStmt, statement)->extname, "kluster") != 0;
		case T_AlterExtensionStmt:
			/* Each compute node upgrades the extension to the version of its own library: update.c. */
			return strcmp(castNode(AlterExtensionStmt, statement)->extname, "kluster") != 0;
		case T_AlterTableStmt:
			/* The manager sends the topology to every compute node itself. */
			{
				ListCell *cell;

				foreach(cell, castNode(AlterTableStmt, statement)->cmds)
					if (lfirst_node(AlterTableCmd, cell)->subtype == AT_GenericOptions &&
						kluster_is_sharded(
							RangeVarGetRelid(castNode(AlterTableStmt, statement)->relation, NoLock, true)))
						return false;
				break;
			}
		default:
			break;
	}
	return GetCommandLogLevel(statement) == LOGSTMT_DDL && !concerns_server(statement) &&
		   !kluster_is_temporary(statement);
}

static RangeVar *
relation_of(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreateStmt:
		case T_CreateForeignTableStmt:
			return ((CreateStmt *) statement)->relation;
		case T_CreateTableAsStmt:
			return castNode(CreateTableAsStmt, statement)->into->rel;
		case T_AlterTableStmt:
			return castNode(AlterTableStmt, statement)->relation;
		case T_IndexStmt:
			return castNode(IndexStmt, statement)->relation;
		case T_RenameStmt:
			return castNode(RenameStmt, statement)->relation;
		case T_CreateSeqStmt:
			return castNode(CreateSeqStmt, statement)->sequence;
		case T_AlterSeqStmt:
			return castNode(AlterSeqStmt, statement)->sequence;
		case T_ViewStmt:
			return castNode(ViewStmt, statement)->view;
		case T_AlterObjectSchemaStmt:
			return castNode(AlterObjectSchemaStmt, statement)->relation;
		case T_DropStmt:
			switch (castNode(DropStmt, statement)->removeType)
			{
				case OBJECT_TABLE:
				case OBJECT_VIEW:
				case OBJECT_INDEX:
				case OBJECT_SEQUENCE:
					return makeRangeVarFromNameList(linitial(castNode(DropStmt, statement)->objects));
				default:
					return NULL;
			}
		default:
			return NULL;
	}
}

/* Words in PostgreSQL's command tags, with the corresponding words in the log. */
static const struct
{
	const char *word;
	const char *type;
} object_types[] = {
	{"DATABASE", "db"},		   {"INDEX", "index"},	  {"MATERIALIZED", "matview"}, {"SCHEMA", "schema"},
	{"SEQUENCE", "seq"},	   {"TABLE", "table"},	  {"FOREIGN", "table"},		   {"FUNCTION", "func"},
	{"ROLE", "role_or_group"}, {"PROCEDURE", "proc"}, {"STATISTICS", "stats"},	   {"VIEW", "view"},
};

static void
name_operation(const char *tag, KlusterLogEntry *entry)
{
	const char *object = strchr(tag, ' ');

	entry->operation = "others";
	entry->object_type = "others";
	if (strncmp(tag, "CREATE ", 7) == 0)
		entry->operation = "create";
	else if (strncmp(tag, "ALTER ", 6) == 0)
		entry->operation = "alter";
	else if (strncmp(tag, "DROP ", 5) == 0)
		entry->operation = "drop";
	else if (strncmp(tag, "SELECT INTO", 11) == 0)
	{
		entry->operation = "create";
		entry->object_type = "table";
	}
	for (size_t i = 0; object != NULL && i < lengthof(object_types); i++)
		if (strncmp(object + 1, object_types[i].word, strlen(object_types[i].word)) == 0)
			entry->object_type = object_types[i].type;
}

static DefElem *
password_of(Node *statement, const char **role)
{
	List *options = NIL;
	ListCell *cell;

	if (IsA(statement, CreateRoleStmt))
	{
		options = castNode(CreateRoleStmt, statement)->options;
		*role = castNode(CreateRoleStmt, statement)->role;
	}
	else if (IsA(statement, AlterRoleStmt))
	{
		options = castNode(AlterRoleStmt, statement)->options;
		*role = get_rolespec_name(castNode(AlterRoleStmt, statement)->role);
	}
	foreach(cell, options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, "password") == 0 &&
			lfirst_node(DefElem, cell)->arg != NULL)
			return lfirst_node(DefElem, cell);
	return NULL;
}

/* Replaces a password by its verifier, because the log must not contain passwords. */
static char *
without_password(Node *statement, char *text, int offset)
{
	const char *role = NULL;
	DefElem *password = password_of(statement, &role);
	char *verifier;

	/* An empty password removes the password. */
	if (password == NULL || *strVal(password->arg) == '\0' ||
		get_password_type(strVal(password->arg)) != PASSWORD_TYPE_PLAINTEXT)
		return text;
	verifier = encrypt_password(PASSWORD_TYPE_SCRAM_SHA_256, role, strVal(password->arg));
	password->arg = (Node *) makeString(verifier);
	return kluster_with_password(text, password->location - offset, verifier);
}

static bool
reads_the_same(const Node *statement, const char *text)
{
	bool is_analysed = IsA(statement, CreateTableAsStmt);
	List *statements;
	RawStmt *raw;

	/* The log gets another text. */
	if (is_analysed && ((const CreateTableAsStmt *) statement)->objtype != OBJECT_MATVIEW)
		return true;
	statements = raw_parser(text, RAW_PARSE_DEFAULT);
	if (list_length(statements) != 1)
		return false;
	raw = linitial(statements);
	return equal(is_analysed ? parse_analyze_fixedparams(raw, text, NULL, 0, NULL)->utilityStmt : raw->stmt,
				 statement);
}

/* The other nodes parse the text with the present settings, and check no rights. So a part of a string must not become SQL there. */
static void
check_same_reading(const Node *statement, const char *text)
{
	if (kluster_had_other_string_syntax() && strchr(text, '\\') != NULL && !reads_the_same(statement, text))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("this DDL with a backslash cannot follow a change of standard_conforming_strings"),
				 errhint("Send the SET statement alone, or give the setting when you connect.")));
}

KlusterLogEntry
kluster_read_entry(PlannedStmt *planned, const char *source)
{
	KlusterLogEntry entry = {.object_name = "", .schema = ""};
	RangeVar *relation = relation_of(planned->utilityStmt);
	int location = planned->stmt_location;
	int length = planned->stmt_len;
	const char *start = CleanQuerytext(source, &location, &length);
	char *text = pnstrdup(start, length);

	check_same_reading(planned->utilityStmt, text);
	if (relation != NULL)
	{
		entry.object_name = relation->relname;
		entry.schema = relation->schemaname != NULL ? relation->schemaname : "";
	}
	name_operation(GetCommandTagName(CreateCommandTag(planned->utilityStmt)), &entry);
	entry.source = without_password(planned->utilityStmt, text, (int) (start - source));
	entry.settings = kluster_with_note(kluster_session_settings(), KLUSTER_CLOCK_NOTE,
									   psprintf(INT64_FORMAT, GetCurrentTransactionStartTimestamp()));
	return entry;
}

bool
kluster_changes_write_gate(const Node *statement)
{
	return IsA(statement, AlterForeignServerStmt) &&
		   strcmp(((const AlterForeignServerStmt *) statement)->servername, KLUSTER_SERVER) == 0;
}
