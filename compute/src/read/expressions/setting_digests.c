/*
 * setting_digests.c: see setting_digests.h.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_namespace.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/guc_tables.h"
#include "utils/varlena.h"

#include "base/compat.h"
#include "read/expressions/setting_digests.h"

/* LOGGING_WHAT has application_name, and UNGROUPED has role. */
static const enum config_group groups_for_results[] = {CLIENT_CONN_STATEMENT, CLIENT_CONN_LOCALE,
													   COMPAT_OPTIONS_PREVIOUS, LOGGING_WHAT, UNGROUPED};

static const char *const exempt_prefixes[] = {"transaction_",		   "default_transaction_",
											  "client_min_messages",   "search_path",
											  "check_function_bodies", "synchronize_seqscans"};

static const char *
or_empty(const char *text)
{
	return text == NULL ? "" : text;
}

static uint64
with_text(uint64 digest, const char *text)
{
	return hash_bytes_extended((const unsigned char *) text, (int) strlen(text), digest);
}

uint64
kluster_with_setting(uint64 digest, const char *name)
{
	const char *value = GetConfigOption(name, true, false);

	return value == NULL ? digest : with_text(with_text(digest, name), value);
}

static bool
begins_with(const char *name, const char *prefix)
{
	return pg_strncasecmp(name, prefix, strlen(prefix)) == 0;
}

/* Those with a unit are timeouts and sizes. */
static bool
may_change_results(const struct config_generic *parameter)
{
	bool is_in_group = strcmp(parameter->name, "transform_null_equals") == 0;

	if (strchr(parameter->name, '.') != NULL)
		return !begins_with(parameter->name, "kluster.") && (parameter->flags & GUC_UNIT) == 0;
	for (size_t i = 0; i < lengthof(groups_for_results); i++)
		is_in_group |= parameter->group == groups_for_results[i];
	for (size_t i = 0; is_in_group && i < lengthof(exempt_prefixes); i++)
		if (begins_with(parameter->name, exempt_prefixes[i]))
			return false;
	return is_in_group && (parameter->flags & GUC_UNIT) == 0;
}

#define IS_CHANGED(type) \
	(*((const struct type *) parameter)->variable != ((const struct type *) parameter)->reset_val)

/* So a library that brings its settings, or a reload of the configuration, changes nothing. */
static bool
differs_from_default(const struct config_generic *parameter)
{
	switch (parameter->vartype)
	{
		case PGC_BOOL:
			return IS_CHANGED(config_bool);
		case PGC_INT:
			return IS_CHANGED(config_int);
		case PGC_REAL:
			return IS_CHANGED(config_real);
		case PGC_ENUM:
			return IS_CHANGED(config_enum);
		default:
			return strcmp(or_empty(*((const struct config_string *) parameter)->variable),
						  or_empty(((const struct config_string *) parameter)->reset_val)) != 0;
	}
}

/* The digests are added up, because the order of the settings can change. */
static uint64
digest_of_one(const struct config_generic *parameter)
{
	return kluster_with_setting(0, parameter->name);
}

uint64
kluster_digest_of_settings(const char *prefix)
{
	int count = 0;
	struct config_generic **parameters = kluster_all_parameters(&count);
	uint64 digest = 0;

	for (int i = 0; i < count; i++)
		if (begins_with(parameters[i]->name, prefix))
			digest += digest_of_one(parameters[i]);
	kluster_free_parameters(parameters);
	return digest;
}

uint64
kluster_digest_of_changed_settings(bool with_empty)
{
	int count = 0;
	struct config_generic **parameters = kluster_all_parameters(&count);
	uint64 digest = 0;

	for (int i = 0; i < count; i++)
		if (may_change_results(parameters[i]) &&
			(differs_from_default(parameters[i]) ||
			 (with_empty && (parameters[i]->flags & GUC_CUSTOM_PLACEHOLDER) != 0)))
			digest += digest_of_one(parameters[i]);
	kluster_free_parameters(parameters);
	return digest;
}

static bool
may_use(Oid schema)
{
	return OidIsValid(schema) &&
		   DatumGetBool(DirectFunctionCall2(has_schema_privilege_id, ObjectIdGetDatum(schema),
											CStringGetTextDatum("USAGE")));
}

uint64
kluster_with_usable_schemas(uint64 digest, const char *path)
{
	List *names = NIL;
	ListCell *cell;

	/* PostgreSQL has checked the list when the function was defined. */
	(void) SplitIdentifierString(pstrdup(path), ',', &names);
	foreach(cell, names)
	{
		bool is_own = strcmp(lfirst(cell), "$user") == 0;
		Oid schema = get_namespace_oid(is_own ? GetUserNameFromId(GetUserId(), false) : lfirst(cell), true);

		if (may_use(schema))
			digest = hash_bytes_uint32_extended(schema, digest);
	}
	return digest;
}

uint64
kluster_digest_of_schemas(void)
{
	int room = fetch_search_path_array(NULL, 0);
	Oid *schemas = palloc(room * sizeof(Oid));
	int count = fetch_search_path_array(schemas, room);
	uint64 digest = 0;

	for (int i = 0; i < Min(count, room); i++)
		if (schemas[i] != PG_CATALOG_NAMESPACE)
			digest = hash_bytes_uint32_extended(schemas[i], digest);
	pfree(schemas);
	return digest;
}
