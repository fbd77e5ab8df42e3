/*
 * ddl_session.c: the settings of a session in entries of the log (see ddl_session.h).
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/guc.h"

#include "definitions/log/ddl_compaction.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_restored.h"
#include "definitions/log/ddl_session.h"

#define OPENING "/*kluster "
#define CLOSING "*/ "
#define USUAL "usual"

#define REQUIRED '='
#define OPTIONAL ':'

typedef struct Setting
{
	const char *name;
	const char *usual; /* left out of entries; NULL: none */
	char separator;
} Setting;

static const Setting settings[] = {
	{"TimeZone", NULL, REQUIRED},
	{"DateStyle", "ISO, MDY", REQUIRED},
	{"IntervalStyle", "postgres", REQUIRED},
	{"standard_conforming_strings", "on", REQUIRED},
	{"array_nulls", "on", REQUIRED},
	{"backslash_quote", "safe_encoding", REQUIRED},
	{"transform_null_equals", "off", REQUIRED},
	{"xmloption", "content", REQUIRED},
	{"timezone_abbreviations", "Default", REQUIRED},
	/* Constants of the type money. */
	{"lc_monetary", "C", OPTIONAL},
	/* The rows of materialized views. */
	{"default_text_search_config", "pg_catalog.english", OPTIONAL},
	{"lc_numeric", "C", OPTIONAL},
	{"lc_time", "C", OPTIONAL},
	{"extra_float_digits", "1", OPTIONAL},
	{"bytea_output", "hex", OPTIONAL},
	{"xmlbinary", "base64", OPTIONAL},
	{"quote_all_identifiers", "off", OPTIONAL},
};

/* Names and values of the entry that is being applied, in turns. They are in the memory of its transaction. */
static List *notes = NIL;

/*
 * Names of time zones and of configurations may contain any characters. They must not end the list of settings, add to
 * it, or turn an optional setting into a required one.
 */
static void
check_value(const Setting *setting, const char *value)
{
	if (strchr(value, ';') != NULL || strstr(value, "*/") != NULL ||
		(setting->separator == OPTIONAL && strchr(value, REQUIRED) != NULL))
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("cannot run DDL while %s is \"%s\"", setting->name, value)));
}

char *
kluster_session_settings(void)
{
	StringInfoData out;

	initStringInfo(&out);
	for (const Setting *setting = settings; setting < settings + lengthof(settings); setting++)
	{
		const char *value = pstrdup(GetConfigOption(setting->name, false, false));

		check_value(setting, value);
		/* Earlier versions take a missing setting from the database, like the start of this session. */
		if (setting->usual == NULL || strcmp(value, setting->usual) != 0 ||
			strcmp(value, GetConfigOptionResetString(setting->name)) != 0)
			appendStringInfo(&out, "%s%c%s;", setting->name, setting->separator, value);
	}
	appendStringInfoString(&out, USUAL);
	return out.data;
}

char *
kluster_with_note(const char *others, const char *name, const char *value)
{
	return psprintf("%s%c%s;%s", name, OPTIONAL, value, others);
}

const char *
kluster_entry_note(const char *name)
{
	for (int i = 0; i < list_length(notes); i += 2)
		if (strcmp(list_nth(notes, i), name) == 0)
			return list_nth(notes, i + 1);
	return NULL;
}

bool
kluster_has_note(const char *source, const char *name)
{
	const char *end = strncmp(source, OPENING, strlen(OPENING)) == 0 ? strstr(source, CLOSING) : NULL;
	const char *note = strstr(source, psprintf("%s%c", name, OPTIONAL));

	return end != NULL && note != NULL && note < end;
}

static const Setting *
setting_named(const char *name)
{
	for (size_t i = 0; i < lengthof(settings); i++)
		if (strcmp(settings[i].name, name) == 0)
			return &settings[i];
	return NULL;
}

/* This machine may lack the locale, and the session may have named a configuration that was dropped. */
static void
set(const Setting *setting, const char *value)
{
	(void) set_config_option(setting->name, value, PGC_SUSET, PGC_S_SESSION, GUC_ACTION_LOCAL, true,
							 setting->separator == REQUIRED ? ERROR : WARNING, false);
}

static void
set_usual_values(void)
{
	for (size_t i = 0; i < lengthof(settings); i++)
		if (settings[i].usual != NULL)
			set(&settings[i], settings[i].usual);
}

static void
apply_pair(char *pair)
{
	char *value = strpbrk(pair, "=:");
	const Setting *setting;
	bool is_required;

	if (value == NULL)
		return;
	is_required = *value == REQUIRED;
	*value++ = '\0';
	setting = setting_named(pair);
	if (setting != NULL)
		set(setting, value);
	else if (strcmp(pair, KLUSTER_RESTORED_SHARDS) == 0)
		kluster_set_restored_shards(value);
	else if (strcmp(pair, KLUSTER_DECIDED) == 0)
		kluster_read_decision(value);
	else if (is_required && strcmp(pair, KLUSTER_COMPACTED) != 0)
		elog(ERROR, "an entry of the DDL log sets \"%s\"", pair);
	else
		notes = lappend(lappend(notes, pair), value);
}

const char *
kluster_apply_settings(const char *source)
{
	const char *end;
	const char *last;
	char *list;
	char *rest;

	kluster_set_restored_shards(NULL);
	kluster_forget_decisions();
	notes = NIL;
	if (strncmp(source, OPENING, strlen(OPENING)) != 0 ||
		(end = strstr(source + strlen(OPENING), CLOSING)) == NULL)
		return source;
	list = pnstrdup(source + strlen(OPENING), end - source - strlen(OPENING));
	last = strrchr(list, ';');
	if (last != NULL && strcmp(last + 1, USUAL) == 0)
		set_usual_values();
	for (char *pair = strtok_r(list, ";", &rest); pair != NULL; pair = strtok_r(NULL, ";", &rest))
		apply_pair(pair);
	return end + strlen(CLOSING);
}
