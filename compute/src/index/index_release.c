/*
 * index_release.c: index columns whose contents depend on the major version of PostgreSQL.
 */
#include "postgres.h"

#include "access/gin.h"
#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_database.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "index/codec/encoder.h"
#include "index/index_release.h"
#include "index/virtual_key.h"

static bool
is_changeable_function(Oid function, void *context)
{
	/* Parts of names in C. These functions use dictionaries, or the tables of Unicode. */
	static const char *const parts[] = {"to_tsvector", "to_tsquery", "ts_lexize", "ts_headline",
										"unaccent",	   "unicode_",	 "show_trgm"};
	const char *name = kluster_name_in_c(function);

	/* A user's function in another language may call any of them. */
	if (*name == '\0')
		return function >= FirstNormalObjectId;
	for (size_t i = 0; i < lengthof(parts); i++)
		if (strstr(name, parts[i]) != NULL)
			return true;
	return false;
}

static bool
is_changeable(Node *node, void *context)
{
	if (node == NULL)
		return false;
	/* Calls with constant arguments have been replaced by their results. */
	if (IsA(node, Const))
		return exprType(node) == TSQUERYOID || exprType(node) == TSVECTOROID;
	return check_functions_in_node(node, is_changeable_function, context) ||
		   expression_tree_walker(node, is_changeable, context);
}

/* Before PostgreSQL 18, pg_trgm changes the case with the C library, whatever the provider of the database is. */
static bool
has_changeable_trigrams(const KlusterIndexPart *part)
{
	/* The class for GiST has a function with this number too. */
	Oid function = get_opfamily_proc(part->family, part->class_type, part->class_type, GIN_EXTRACTVALUE_PROC);
	HeapTuple database;
	char provider;

	if (strstr(kluster_name_in_c(function), "trgm") == NULL)
		return false;
	database = SearchSysCache1(DATABASEOID, ObjectIdGetDatum(MyDatabaseId));
	KLUSTER_ASSERT(HeapTupleIsValid(database));
	provider = ((Form_pg_database) GETSTRUCT(database))->datlocprovider;
	ReleaseSysCache(database);
	return provider != COLLPROVIDER_LIBC;
}

static bool
depends_on_release(const KlusterIndexDefinition *definition, KlusterIndexKind kind)
{
	/*
	 * While two versions run side by side, both must write digests, or the shard would accept duplicates. No search uses a digest,
	 * and it is renewed together with the sort key of its index.
	 */
	if (kind == KLUSTER_DIGEST)
		return false;
	for (int i = 0; i < definition->count; i++)
		if (is_changeable((Node *) definition->parts[i].value, NULL) ||
			(kind == KLUSTER_TERMS && has_changeable_trigrams(&definition->parts[i])))
			return true;
	return is_changeable((Node *) definition->predicate, NULL);
}

static char *
with_release(const char *version)
{
	return psprintf("%s%spostgres-%s", version, *version == '\0' ? "" : " ", PG_MAJORVERSION);
}

char *
kluster_column_version(const KlusterIndexDefinition *definition, KlusterIndexKind kind)
{
	char *version = kluster_codec_version(definition, kind);

	return depends_on_release(definition, kind) ? with_release(version) : version;
}

bool
kluster_is_current_version(const char *stored, const KlusterIndexDefinition *definition,
						   KlusterIndexKind kind)
{
	const char *version = kluster_codec_version(definition, kind);

	if (strcmp(stored, KLUSTER_VIRTUAL_VERSION) == 0)
		return *version == '\0';
	/* Earlier extensions did not write the word. Any PostgreSQL up to this one may have filled their columns. */
	if (strcmp(stored, version) == 0)
		return KLUSTER_HAS_FIRST_STEMMERS || !depends_on_release(definition, kind);
	return strcmp(stored, with_release(version)) == 0;
}
