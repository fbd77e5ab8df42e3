/*
 * function_search.c: looks at the functions of expressions. PostgreSQL has no hook for reading a setting or the user, so a function whose body
 * is a text is judged by its words.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "catalog/pg_aggregate.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_language.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "parser/scansup.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "read/calls.h"
#include "read/expressions/function_search.h"
#include "read/expressions/named_objects.h"

#define BLANKS " \t\r\n\f\v"
#define OPERATOR_CHARACTERS "+-*/<>=~!@#%^&|`?"

/* PostgreSQL's own functions that look names up, or print them as the search path needs them. */
static const char *const prefixes_of_lookups[] = {
	"pg_get_", "pg_describe_object", "pg_identify_object", "reg", "to_reg",
	"has_",	   "format_type",		 "row_security_active"};

/* They only print a name. */
static const char *const printers_of_names[] = {"pg_typeof", "pg_collation_for"};

/* Queries count because of privileges and policies. */
static const char *const words_of_user[] = {"current_user",		   "current_role", "user",	"pg_has_role",
											"row_security_active", "from",		   "table", "getpgusername"};

static const char *const words_of_time[] = {"now",			"current_date",
											"current_time", "current_timestamp",
											"localtime",	"localtimestamp",
											"zone"};

/* FROM separates their arguments. */
static const char *const calls_with_from[] = {"extract", "substring", "trim", "overlay"};

typedef enum Spelling
{
	AS_CALL,
	AS_CALL_OF_NAMESAKE, /* of a built-in function that is judged by itself */
	AS_FIELD_OF_ROW,	 /* item.price */
	AS_FIELD_OF_VALUE	 /* (id).price */
} Spelling;

typedef struct Seen
{
	List *oids;
	List *with_own_path; /* they are searched again when the reader's path applies to them */
} Seen;

/* A function with SECURITY DEFINER. */
typedef struct Definer
{
	HeapTuple row;
	bool has_own_path; /* one of its callers */
} Definer;

typedef struct Search
{
	KlusterReliance found;
	bool has_own_path; /* the present function, or one of its callers */
	bool is_in_body;   /* where the right to call a function is checked for whoever reads the row */
	Seen functions;
	Seen domains;
	List *definers; /* they come last, because the user does not matter in them */
} Search;

static bool note_node(Node *node, void *context);
static bool note_function(Oid function, void *context);

static bool
is_among(const char *word, const char *const *words, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(word, words[i]) == 0)
			return true;
	return false;
}

static bool
is_in_word(char letter)
{
	return isalnum((unsigned char) letter) || letter == '_' || IS_HIGHBIT_SET(letter);
}

static void
note_name(Search *search, char *name, bool is_searched)
{
	search->found.words = list_append_unique(search->found.words, makeString(name));
	if (is_searched)
		search->found.searched = list_append_unique(search->found.searched, makeString(name));
}

static void
note_seen(const Search *search, Seen *seen, Oid object)
{
	List **oids = search->has_own_path ? &seen->with_own_path : &seen->oids;

	*oids = lappend_oid(*oids, object);
}

static bool
is_seen(const Search *search, const Seen *seen, Oid object)
{
	return list_member_oid(seen->oids, object) ||
		   (search->has_own_path && list_member_oid(seen->with_own_path, object));
}

static void
note_any_setting(Search *search)
{
	search->found.on_any_setting = true;
	search->found.on_schemas |= !search->has_own_path;
}

static void
note_unknown_query(Search *search)
{
	note_any_setting(search);
	search->found.is_opaque = true;
	search->found.on_user = true;
}

/* The user counts because of the right to use a schema. */
static void
note_lookup(Search *search)
{
	search->found.on_schemas |= !search->has_own_path;
	search->found.on_user = true;
}

static bool
looks_up_names(const char *function)
{
	for (size_t i = 0; i < lengthof(prefixes_of_lookups); i++)
		if (strncmp(function, prefixes_of_lookups[i], strlen(prefixes_of_lookups[i])) == 0)
			return true;
	return strstr(function, "_is_visible") != NULL;
}

static bool
is_type_of_names(const char *word)
{
	return strncmp(word, "reg", strlen("reg")) == 0 &&
		   SearchSysCacheExists2(TYPENAMENSP, CStringGetDatum(word), ObjectIdGetDatum(PG_CATALOG_NAMESPACE));
}

static void
note_word(Search *search, const char *word)
{
	if (strcmp(word, "pg_settings") == 0 || strcmp(word, "pg_show_all_settings") == 0)
		note_any_setting(search);
	search->found.has_times |= is_among(word, words_of_time, lengthof(words_of_time));
	search->found.on_user |= is_among(word, words_of_user, lengthof(words_of_user));
	search->found.on_user |= strstr(word, "_privilege") != NULL;
	if (strstr(word, "current_schema") != NULL)
		search->found.settings = lappend(search->found.settings, pstrdup("search_path"));
	if (strcmp(word, "session_user") == 0)
		search->found.settings = lappend(search->found.settings, pstrdup("session_authorization"));
}

static bool
changes_sequence(const char *function)
{
	return strcmp(function, "nextval") == 0 || strcmp(function, "setval") == 0;
}

/* Is the argument a literal of simple words, such as 'public.s' or 's'::regclass? */
static bool
is_plain_name(const char *argument)
{
	if (*argument++ != '\'')
		return false;
	while (isalnum((unsigned char) *argument) || IS_HIGHBIT_SET(*argument) || strspn(argument, "_.\"") > 0)
		argument++;
	if (*argument++ != '\'')
		return false;
	while (isalpha((unsigned char) *argument) || strspn(argument, ":" BLANKS) > 0)
		argument++;
	return *argument == ')' || *argument == ',';
}

static bool
is_custom_prefix(const char *text, size_t length)
{
	for (size_t i = 0; i < length; i++)
		if (!is_in_word(text[i]) && text[i] != '.' && text[i] != '$')
			return false;
	return memchr(text, '.', length) != NULL;
}

/* Of an argument that begins like 'app.' || …, else NULL. */
static char *
written_prefix(const char *argument)
{
	size_t length = *argument == '\'' ? strcspn(argument + 1, "'") : 0;
	const char *end = argument + 1 + length;

	if (length == 0 || *end == '\0' || !is_custom_prefix(argument + 1, length))
		return NULL;
	return strncmp(end + 1 + strspn(end + 1, BLANKS), "||", 2) == 0 ? pnstrdup(argument + 1, length) : NULL;
}

static void
note_computed_setting(Search *search, char *prefix)
{
	if (prefix != NULL)
		search->found.prefixes = list_append_unique(search->found.prefixes, makeString(prefix));
	else
	{
		note_any_setting(search);
		search->found.on_new_settings = true;
	}
}

/* `argument`: the text behind the parenthesis of current_setting(). */
static void
note_written_setting(Search *search, const char *argument)
{
	if (is_plain_name(argument) && argument[1] != '\'')
		search->found.settings =
			lappend(search->found.settings, pnstrdup(argument + 1, strcspn(argument + 1, "'")));
	else
		note_computed_setting(search, written_prefix(argument));
}

static bool
may_be_called(Form_pg_proc function, Spelling spelling)
{
	if (spelling == AS_CALL)
		return true;
	if (spelling == AS_CALL_OF_NAMESAKE)
		return function->oid >= FirstNormalObjectId;
	if (function->oid < FirstNormalObjectId)
		return spelling == AS_FIELD_OF_VALUE && kluster_runs_given_query(function->oid);
	return function->pronargs > 0 &&
		   (spelling == AS_FIELD_OF_VALUE || type_is_rowtype(function->proargtypes.values[0]) ||
			IsPolymorphicType(function->proargtypes.values[0]));
}

static void
note_namesakes(Search *search, const char *name, Spelling spelling)
{
	CatCList *namesakes = SearchSysCacheList1(PROCNAMEARGSNSP, CStringGetDatum(name));

	for (int i = 0; i < namesakes->n_members; i++)
	{
		Form_pg_proc form = (Form_pg_proc) GETSTRUCT(&namesakes->members[i]->tuple);

		if (may_be_called(form, spelling))
			(void) note_function(form->oid, search);
	}
	ReleaseSysCacheList(namesakes);
}

/* Skips blanks and comments. Only for looking ahead: within a literal, what seems to be a comment is none. */
static const char *
next_token(const char *at)
{
	int depth = 0;

	while (*at != '\0')
	{
		if (strncmp(at, "/*", 2) == 0 || (depth > 0 && strncmp(at, "*/", 2) == 0))
		{
			depth += *at == '/' ? 1 : -1;
			at += 2;
		}
		else if (depth == 0 && strncmp(at, "--", 2) == 0)
			at += strcspn(at, "\r\n");
		else if (depth > 0 || strchr(BLANKS, *at) != NULL)
			at++;
		else
			break;
	}
	return at;
}

/* For a name that is more than one word, and stands from `at` to before `end` in the text. */
static void
note_whole_name(Search *search, char *name, const char *text, const char *at, const char *end)
{
	bool is_qualified = at > text && at[-1] == '.';

	truncate_identifier(name, (int) strlen(name), false);
	end += strspn(end, BLANKS);
	note_name(search, name, !is_qualified && *end != '.' && !search->has_own_path);
	end = next_token(end);
	if (*end == '(' || is_qualified)
		note_namesakes(search, name, *end == '(' ? AS_CALL : AS_FIELD_OF_ROW);
}

/* They can have any characters. A quote in a literal or comment would shift the pairs, so each one counts as a beginning. */
static void
note_quoted_names(Search *search, const char *text)
{
	for (const char *at = strchr(text, '"'); at != NULL; at = strchr(at + 1, '"'))
	{
		StringInfoData name;
		const char *end = at + 1;

		initStringInfo(&name);
		for (; *end != '\0' && (*end != '"' || end[1] == '"'); end += *end == '"' ? 2 : 1)
			appendStringInfoChar(&name, *end);
		if (*end == '"' && name.len > 0)
			note_whole_name(search, pstrdup(name.data), text, at, end + 1);
		pfree(name.data);
	}
}

/* A dollar can also begin a literal with a query, so the words around it count by themselves too. */
static void
note_name_with_dollar(Search *search, const char *text, const char *at)
{
	int length = 0;

	while (is_in_word(at[length]) || at[length] == '$')
		length++;
	note_whole_name(search, downcase_truncate_identifier(at, length, false), text, at, at + length);
}

static bool
is_compiled(Oid function)
{
	Oid language = InvalidOid;
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));

	if (HeapTupleIsValid(tuple))
	{
		language = ((Form_pg_proc) GETSTRUCT(tuple))->prolang;
		ReleaseSysCache(tuple);
	}
	return language == ClanguageId || language == INTERNALlanguageId;
}

/* The users' operators that begin here. Functions in C do not count, or each % would be pg_trgm's. */
static void
note_operators(Search *search, const char *at)
{
	for (size_t length = 1; length < NAMEDATALEN && at[length - 1] != '\0' &&
							strchr(OPERATOR_CHARACTERS, at[length - 1]) != NULL;
		 length++)
	{
		CatCList *namesakes = SearchSysCacheList1(OPERNAMENSP, CStringGetDatum(pnstrdup(at, length)));

		for (int i = 0; i < namesakes->n_members; i++)
		{
			Form_pg_operator form = (Form_pg_operator) GETSTRUCT(&namesakes->members[i]->tuple);

			if (form->oid < FirstNormalObjectId || !OidIsValid(form->oprcode))
				continue;
			if (!search->has_own_path)
				search->found.searched =
					list_append_unique(search->found.searched, makeString(pstrdup(NameStr(form->oprname))));
			if (!is_compiled(form->oprcode) || kluster_runs_given_query(form->oprcode))
				(void) note_function(form->oprcode, search);
		}
		ReleaseSysCacheList(namesakes);
	}
}

static void
note_text(Search *search, const char *text)
{
	const char *at = text;
	const char *no_query_until = text;
	const char *field = NULL;
	char *word_before = NULL;
	const char *dot_of_value = NULL; /* behind a parenthesis, where a value of any type can have a field */
	Spelling as_field = AS_FIELD_OF_ROW;

	while (*at != '\0')
	{
		int length = 0;
		bool is_qualified = (at > text && at[-1] == '.') || (at > text + 1 && strncmp(at - 2, ".\"", 2) == 0);
		bool may_be_query = at >= no_query_until;
		const char *next;
		bool may_be_field = is_qualified || at == field;
		bool begins_literal = at > text && at[-1] == '\'';
		bool is_type_of_literal = at > text + 2 && strncmp(at - 3, "'::", 3) == 0;
		char *word;

		while (is_in_word(at[length]))
			length++;
		if (length == 0)
		{
			if (*at == ')')
				dot_of_value = next_token(at + 1);
			else if (*at == '.')
			{
				field = next_token(at + 1);
				as_field = at == dot_of_value ? AS_FIELD_OF_VALUE : AS_FIELD_OF_ROW;
			}
			else if (*at == '"' && at == field)
				field++;
			else
				note_operators(search, at);
			at++;
			continue;
		}
		if (at[length] == '$')
			note_name_with_dollar(search, text, at);
		/* A name with Unicode escapes is as unknown as a computed one. */
		if (pg_strncasecmp(at, "u&\"", 3) == 0)
			note_unknown_query(search);
		word = at[length] == '"' && at > text && at[-1] == '"'
				   ? pnstrdup(at, length)
				   : downcase_truncate_identifier(at, length, false);
		truncate_identifier(word, (int) strlen(word), false);
		at += length + strspn(at + length, "\"" BLANKS);
		if (strcmp(word, "execute") == 0 && !is_qualified && !begins_literal)
			note_unknown_query(search);
		if (may_be_query || strcmp(word, "from") != 0)
			note_word(search, word);
		/* A literal depends on one name. A qualified one counts too, because the search path decides how it is printed. */
		if (is_type_of_literal && word_before != NULL && is_type_of_names(word))
			note_name(search, word_before, !search->has_own_path);
		else if (is_type_of_names(word))
			note_lookup(search);
		note_name(search, word, !is_qualified && *at != '.' && !search->has_own_path);
		if (*at == '(' && is_among(word, calls_with_from, lengthof(calls_with_from)))
			no_query_until = at + 1 + strcspn(at + 1, "()*\n");
		else if (strcmp(word, "distinct") == 0)
			no_query_until = at + 1;
		next = next_token(at);
		if (*next == '(' && changes_sequence(word))
			search->found.hides_sequence |= !is_plain_name(next_token(next + 1));
		if (*next == '(' && strcmp(word, "current_setting") == 0)
		{
			note_written_setting(search, next_token(next + 1));
			note_namesakes(search, word, AS_CALL_OF_NAMESAKE);
		}
		else if (*next == '(' || may_be_field)
			note_namesakes(search, word, *next == '(' ? AS_CALL : as_field);
		word_before = word;
	}
	note_quoted_names(search, text);
}

/* NULL if it sets none. */
static char *
own_path_of(HeapTuple function)
{
	bool is_null;
	Datum array = SysCacheGetAttr(PROCOID, function, Anum_pg_proc_proconfig, &is_null);
	Datum *settings;
	int count;

	if (is_null)
		return NULL;
	deconstruct_array(DatumGetArrayTypeP(array), TEXTOID, -1, false, TYPALIGN_INT, &settings, NULL, &count);
	for (int i = 0; i < count; i++)
		if (strncmp(TextDatumGetCString(settings[i]), "search_path=", strlen("search_path=")) == 0)
			return TextDatumGetCString(settings[i]) + strlen("search_path=");
	return NULL;
}

static void
note_body(Search *search, HeapTuple function)
{
	Form_pg_proc form = (Form_pg_proc) GETSTRUCT(function);
	const char *language = get_language_name(form->prolang, false);
	char *path = own_path_of(function);
	bool had_own_path = search->has_own_path;
	bool was_in_body = search->is_in_body;
	bool is_text;
	Datum body = SysCacheGetAttr(PROCOID, function, Anum_pg_proc_prosqlbody, &is_text);

	check_stack_depth();
	search->found.is_opaque |= strcmp(language, "sql") != 0 && strcmp(language, "plpgsql") != 0;
	for (int i = 0; i < form->pronargs; i++)
		search->found.has_times |= kluster_may_hold_times(form->proargtypes.values[i]);
	if (path != NULL)
		search->found.own_paths = list_append_unique(search->found.own_paths, makeString(path));
	search->has_own_path |= path != NULL;
	search->is_in_body = true;
	if (is_text)
		note_text(search,
				  TextDatumGetCString(SysCacheGetAttr(PROCOID, function, Anum_pg_proc_prosrc, &is_text)));
	else
		(void) note_node(stringToNode(TextDatumGetCString(body)), search);
	search->has_own_path = had_own_path;
	search->is_in_body = was_in_body;
}

/* The caller computes them, whatever the volatility and the user of the function. */
static void
note_defaults(Search *search, HeapTuple function)
{
	Form_pg_proc form = (Form_pg_proc) GETSTRUCT(function);
	bool is_null;
	Datum defaults = SysCacheGetAttr(PROCOID, function, Anum_pg_proc_proargdefaults, &is_null);

	if (is_null || form->oid < FirstNormalObjectId)
		return;
	note_seen(search, &search->functions, form->oid);
	(void) note_node(stringToNode(TextDatumGetCString(defaults)), search);
}

/* The aggregate itself is always marked as IMMUTABLE. */
static void
note_aggregate(Search *search, Oid function)
{
	HeapTuple tuple = SearchSysCache1(AGGFNOID, ObjectIdGetDatum(function));
	Form_pg_aggregate form;

	if (!HeapTupleIsValid(tuple))
		return;
	form = (Form_pg_aggregate) GETSTRUCT(tuple);
	note_seen(search, &search->functions, function);
	(void) note_function(form->aggtransfn, search);
	(void) note_function(form->aggfinalfn, search);
	(void) note_function(form->aggcombinefn, search);
	(void) note_function(form->aggmtransfn, search);
	(void) note_function(form->aggminvtransfn, search);
	(void) note_function(form->aggmfinalfn, search);
	ReleaseSysCache(tuple);
}

/* From the catalog: the type cache would plan them, with the present search path. */
static void
note_checks(Search *search, Oid domain)
{
	HeapTuple tuple =
		is_seen(search, &search->domains, domain) ? NULL : SearchSysCache1(TYPEOID, ObjectIdGetDatum(domain));
	List *checks = NIL;
	Relation catalog;
	SysScanDesc scan;
	ScanKeyData key;
	Oid base;

	if (!HeapTupleIsValid(tuple))
		return;
	base = ((Form_pg_type) GETSTRUCT(tuple))->typbasetype;
	ReleaseSysCache(tuple);
	if (!OidIsValid(base))
		return;
	note_seen(search, &search->domains, domain);
	catalog = table_open(ConstraintRelationId, AccessShareLock);
	ScanKeyInit(&key, Anum_pg_constraint_contypid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(domain));
	scan = systable_beginscan(catalog, ConstraintTypidIndexId, true, NULL, 1, &key);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool is_null;
		Datum check = heap_getattr(tuple, Anum_pg_constraint_conbin, RelationGetDescr(catalog), &is_null);

		if (!is_null)
			checks = lappend(checks, stringToNode(TextDatumGetCString(check)));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	(void) note_node((Node *) checks, search);
	note_checks(search, base);
}

static void
note_definer(Search *search, HeapTuple function)
{
	Definer *definer = palloc(sizeof(Definer));

	*definer = (Definer){.row = heap_copytuple(function), .has_own_path = search->has_own_path};
	search->definers = lappend(search->definers, definer);
}

static void
note_builtin(Search *search, Form_pg_proc function)
{
	const char *name = NameStr(function->proname);
	/* In a body, the argument can be a text that becomes a regclass without a visible cast. */
	bool takes_name = search->is_in_body && function->pronargs > 0 &&
					  function->proargtypes.values[0] == REGCLASSOID && !changes_sequence(name);

	note_word(search, name);
	if (takes_name || looks_up_names(name))
		note_lookup(search);
	if (is_among(name, printers_of_names, lengthof(printers_of_names)))
		search->found.on_schemas |= !search->has_own_path;
}

static bool
note_function(Oid function, void *context)
{
	Search *search = context;
	HeapTuple tuple = function == F_NOW || is_seen(search, &search->functions, function)
						  ? NULL
						  : SearchSysCache1(PROCOID, ObjectIdGetDatum(function));

	if (search->is_in_body && OidIsValid(function) && !kluster_may_execute(function, ACL_ID_PUBLIC))
		search->found.restricted = list_append_unique_oid(search->found.restricted, function);
	if (!HeapTupleIsValid(tuple))
		return false;
	search->found.has_times |= kluster_may_hold_times(((Form_pg_proc) GETSTRUCT(tuple))->prorettype);
	note_defaults(search, tuple);
	if (function >= FirstNormalObjectId && ((Form_pg_proc) GETSTRUCT(tuple))->prokind == PROKIND_AGGREGATE)
		note_aggregate(search, function);
	/* Those that describe tables or read a cursor depend on as much as a query. */
	if (kluster_runs_given_query(function) ||
		(function < FirstNormalObjectId &&
		 strstr(NameStr(((Form_pg_proc) GETSTRUCT(tuple))->proname), "_to_xml") != NULL))
		note_unknown_query(search);
	if (((Form_pg_proc) GETSTRUCT(tuple))->provolatile != PROVOLATILE_IMMUTABLE)
	{
		note_seen(search, &search->functions, function);
		search->found.on_formats = true;
		search->found.has_times |= function < FirstNormalObjectId;
		if (function < FirstNormalObjectId)
			note_builtin(search, (Form_pg_proc) GETSTRUCT(tuple));
		else if (((Form_pg_proc) GETSTRUCT(tuple))->prosecdef)
			note_definer(search, tuple);
		else
			note_body(search, tuple);
	}
	ReleaseSysCache(tuple);
	return false;
}

/* Of a name like 'app.' || …, else NULL. */
static char *
joined_prefix(const Node *name)
{
	char *prefix;

	while (IsA(name, OpExpr) && (get_opcode(((const OpExpr *) name)->opno) == F_TEXTCAT ||
								 get_opcode(((const OpExpr *) name)->opno) == F_TEXTANYCAT))
		name = linitial(((const OpExpr *) name)->args);
	if (!IsA(name, Const) || ((const Const *) name)->constisnull)
		return NULL;
	prefix = TextDatumGetCString(((const Const *) name)->constvalue);
	return is_custom_prefix(prefix, strlen(prefix)) ? prefix : NULL;
}

static void
note_setting(Search *search, const Const *name)
{
	if (IsA(name, Const) && !name->constisnull)
		search->found.settings = lappend(search->found.settings, TextDatumGetCString(name->constvalue));
	else
		note_computed_setting(search, joined_prefix((const Node *) name));
}

static bool
note_node(Node *node, void *context)
{
	Search *search = context;
	const FuncExpr *call = (FuncExpr *) node;

	if (node == NULL)
		return false;
	if (IsA(node, Query))
	{
		ListCell *cell;

		foreach(cell, ((Query *) node)->rtable)
		{
			char *name = get_rel_name(lfirst_node(RangeTblEntry, cell)->relid);

			search->found.on_user = true;
			if (name != NULL && strcmp(name, "pg_settings") == 0)
				note_any_setting(search);
			if (name != NULL)
				note_name(search, name, false);
		}
		return query_tree_walker((Query *) node, note_node, search, 0);
	}
	if (IsA(node, FuncExpr))
		search->found.hides_sequence |= call->funcid == F_NEXTVAL || call->funcid == F_SETVAL_REGCLASS_INT8 ||
										call->funcid == F_SETVAL_REGCLASS_INT8_BOOL;
	if (IsA(node, CoerceToDomain))
		note_checks(search, ((CoerceToDomain *) node)->resulttype);
	if (kluster_converts_without_call(node))
		search->found.on_formats = search->found.has_times = true;
	if (IsA(node, SQLValueFunction) && ((SQLValueFunction *) node)->op == SVFOP_SESSION_USER)
		note_word(search, "session_user");
	else if (IsA(node, SQLValueFunction) && exprType(node) == NAMEOID)
		note_word(search,
				  ((SQLValueFunction *) node)->op == SVFOP_CURRENT_SCHEMA ? "current_schema" : "user");
	else if (IsA(node, SQLValueFunction))
	{
		search->found.on_formats |= exprType(node) != TIMESTAMPTZOID;
		search->found.has_times = true;
	}
	else if (IsA(node, FuncExpr) &&
			 (call->funcid == F_CURRENT_SETTING_TEXT || call->funcid == F_CURRENT_SETTING_TEXT_BOOL))
		note_setting(search, linitial(call->args));
	else
		(void) check_functions_in_node(node, note_function, search);
	return expression_tree_walker(node, note_node, search);
}

/* Functions with SECURITY DEFINER, and the views and policies that queries lead to. Each can add more of the others. */
static void
note_indirect(Search *search)
{
	int definers = 0;
	int words = 0;

	for (;;)
	{
		List *added;
		List *with_code;

		while (definers < list_length(search->definers))
		{
			const Definer *definer = list_nth(search->definers, definers++);

			search->has_own_path = definer->has_own_path;
			note_body(search, definer->row);
		}
		search->has_own_path = false;
		if (!search->found.on_user || words == list_length(search->found.words))
			return;
		added = list_copy_tail(search->found.words, words);
		words += list_length(added);
		with_code = kluster_named_objects(added).with_code;
		if (with_code != NIL)
			search->found.settings = lappend(search->found.settings, pstrdup("row_security"));
		(void) note_node((Node *) kluster_definitions_of(with_code), search);
	}
}

KlusterReliance
kluster_search_functions(List *expressions)
{
	Search search = {0};
	KlusterReliance of_reader;

	(void) note_node((Node *) expressions, &search);
	of_reader = search.found;
	of_reader.restricted = list_copy(search.found.restricted);
	of_reader.own_paths = list_copy(search.found.own_paths);
	note_indirect(&search);
	search.found.on_user = of_reader.on_user;
	search.found.own_paths = of_reader.own_paths;
	search.found.restricted = of_reader.restricted;
	return search.found;
}
