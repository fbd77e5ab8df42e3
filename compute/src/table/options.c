/*
 * options.c: reads and checks the options of foreign tables.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/reloptions.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_class.h"
#include "catalog/pg_foreign_server.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_type.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "foreign/foreign.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/catalog_cache.h"
#include "base/compat.h"
#include "base/stored_option.h"
#include "table/keys/overflow.h"
#include "table/options.h"
#include "table/table_shape.h"

typedef struct Option
{
	const char *name;
	Oid catalog; /* catalog of the objects with this option */
} Option;

static const Option options[] = {
	{"shard", ForeignTableRelationId},		  {"remote_database", ForeignTableRelationId},
	{"remote_table", ForeignTableRelationId}, {"row_column", ForeignTableRelationId},
	{"managed", ForeignTableRelationId},	  {KLUSTER_STAMPS, ForeignTableRelationId},
	{"remote_column", AttributeRelationId},	  {"key", AttributeRelationId},
	{KLUSTER_OVERFLOW, AttributeRelationId},  {KLUSTER_OVERFLOW_COLUMN, AttributeRelationId},
	{"refuses", ForeignServerRelationId},	  {"pass", ForeignServerRelationId},
	{"reason", ForeignServerRelationId},	  {"hint", ForeignServerRelationId},
};

typedef struct Cached
{
	Oid relation;
	const void *value;
} Cached;

static void
remember(KlusterCatalogCache *cache, Oid relation, const void *value)
{
	((Cached *) kluster_add_cached(cache, &relation))->value = value;
}

static void
check_known(const DefElem *element, Oid catalog)
{
	for (size_t i = 0; i < lengthof(options); i++)
		if (options[i].catalog == catalog && strcmp(options[i].name, element->defname) == 0)
			return;
	ereport(ERROR, (errcode(ERRCODE_FDW_INVALID_OPTION_NAME),
					errmsg("kluster_fdw has no option \"%s\" here", element->defname)));
}

static bool
parse_shard(const char *text, uint32 *shard)
{
	char *end;
	unsigned long value;

	if (strcmp(text, "all") == 0)
	{
		*shard = KLUSTER_ALL_SHARDS;
		return true;
	}
	if (*text < '1' || *text > '9')
		return false;
	errno = 0;
	value = strtoul(text, &end, 10);
	if (*end != '\0' || errno != 0 || value > PG_UINT32_MAX)
		return false;
	*shard = (uint32) value;
	return true;
}

/* Refuses MySQL's system databases, which contain data about all tables and accounts. */
static void
check_database(const char *name)
{
	static const char *const own[] = {"information_schema", "mysql", "performance_schema", "sys"};

	for (size_t i = 0; i < lengthof(own); i++)
		if (pg_strcasecmp(name, own[i]) == 0)
			ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
							errmsg("foreign tables cannot reach the MySQL database %s", own[i]),
							errhint("Superusers can use kluster.query_on_shard().")));
}

static void
check_value(DefElem *element)
{
	const char *value = defGetString(element);
	uint32 shard;

	if (strcmp(element->defname, "shard") == 0 && !parse_shard(value, &shard))
		ereport(ERROR, (errcode(ERRCODE_FDW_INVALID_ATTRIBUTE_VALUE),
						errmsg("invalid value of option shard: \"%s\"", value),
						errhint("It is the id of a shard, or 'all'.")));
	if (strcmp(element->defname, "remote_database") == 0)
		check_database(value);
	if (strcmp(element->defname, KLUSTER_OVERFLOW) == 0 && pg_strtoint16(value) < KLUSTER_STAND_IN_END)
		ereport(ERROR, (errcode(ERRCODE_FDW_INVALID_ATTRIBUTE_VALUE),
						errmsg("invalid value of option %s: \"%s\"", KLUSTER_OVERFLOW, value),
						errhint("It is a length of at least %d.", KLUSTER_STAND_IN_END)));
	if (strcmp(element->defname, KLUSTER_STAMPS) == 0 &&
		(strlen(value) != 1 || strchr("012", *value) == NULL))
		ereport(ERROR, (errcode(ERRCODE_FDW_INVALID_ATTRIBUTE_VALUE),
						errmsg("invalid value of option %s: \"%s\"", KLUSTER_STAMPS, value)));
	if (strcmp(element->defname, "key") == 0 || strcmp(element->defname, "managed") == 0)
		(void) defGetBoolean(element);
	else if (*value == '\0')
		ereport(ERROR, (errcode(ERRCODE_FDW_INVALID_ATTRIBUTE_VALUE),
						errmsg("option %s is empty", element->defname)));
}

void
kluster_check_option(DefElem *element, Oid catalog)
{
	check_known(element, catalog);
	check_value(element);
}

static char *
option_text(List *from, const char *name)
{
	ListCell *cell;

	foreach(cell, from)
	{
		DefElem *element = lfirst_node(DefElem, cell);

		if (strcmp(element->defname, name) == 0)
			return pstrdup(defGetString(element));
	}
	return NULL;
}

/* The columns of the primary key in the catalogs; NULL if there is none. */
static Bitmapset *
primary_key_columns(Relation relation)
{
	Oid primary = kluster_remote_primary_key(relation);
	Bitmapset *columns = NULL;
	Relation index;

	if (!OidIsValid(primary))
		return NULL;
	index = index_open(primary, AccessShareLock);
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		columns = bms_add_member(columns, index->rd_index->indkey.values[i]);
	index_close(index, AccessShareLock);
	return columns;
}

static bool
has_primary_key(Oid relid)
{
	Relation relation = relation_open(relid, AccessShareLock);
	bool has = OidIsValid(kluster_remote_primary_key(relation));

	relation_close(relation, AccessShareLock);
	return has;
}

static KlusterTable *
read_table(Oid relation)
{
	ForeignTable *foreign = GetForeignTable(relation);
	KlusterTable *table = palloc0(sizeof(KlusterTable));
	char *shard = option_text(foreign->options, "shard");
	const char *stamps = option_text(foreign->options, KLUSTER_STAMPS);

	if (shard == NULL || !parse_shard(shard, &table->shard))
		ereport(ERROR, (errcode(ERRCODE_FDW_OPTION_NAME_NOT_FOUND),
						errmsg("table \"%s\" has no option shard", get_rel_name(relation))));
	table->database = option_text(foreign->options, "remote_database");
	if (table->database != NULL)
		check_database(table->database);
	else
		table->database = psprintf("%s_$$_%s", get_database_name(MyDatabaseId),
								   get_namespace_name(get_rel_namespace(relation)));
	table->table = option_text(foreign->options, "remote_table");
	if (table->table == NULL)
		table->table = get_rel_name(relation);
	table->row_column = option_text(foreign->options, "row_column");
	/* Not for mirrored tables, because each shard numbers its rows separately. */
	if (table->row_column == NULL && table->shard != KLUSTER_ALL_SHARDS && kluster_is_managed(relation) &&
		!has_primary_key(relation))
		table->row_column = KLUSTER_ROW_ID;
	table->has_stamps = stamps != NULL && atoi(stamps) != KLUSTER_NO_STAMPS;
	table->has_key_lock = stamps != NULL && atoi(stamps) == KLUSTER_INDEXED_STAMPS;
	return table;
}

static KlusterTable *
copy_table(const KlusterTable *table, MemoryContext context)
{
	KlusterTable *copy = MemoryContextAlloc(context, sizeof(KlusterTable));

	*copy = *table;
	copy->database = MemoryContextStrdup(context, table->database);
	copy->table = MemoryContextStrdup(context, table->table);
	copy->row_column = table->row_column == NULL ? NULL : MemoryContextStrdup(context, table->row_column);
	return copy;
}

KlusterTable *
kluster_table(Oid relation)
{
	static KlusterCatalogCache cache = {"options of tables", sizeof(Oid), sizeof(Cached)};
	const Cached *cached = kluster_find_cached(&cache, &relation);
	KlusterTable *table;

	if (cached != NULL)
		return copy_table(cached->value, CurrentMemoryContext);
	table = read_table(relation);
	remember(&cache, relation, copy_table(table, cache.context));
	return table;
}

bool
kluster_peek_at_shard(Oid relation, uint32 *shard)
{
	const char *text = kluster_peek_at_table_option(relation, "shard");

	return text != NULL && parse_shard(text, shard);
}

char *
kluster_column_option(Oid relation, AttrNumber attribute, const char *name)
{
	return kluster_stored_column_option(relation, attribute, name);
}

static ArrayBuildState *
add_option(ArrayBuildState *all, const char *name, const char *value)
{
	return accumArrayResult(all, CStringGetTextDatum(psprintf("%s=%s", name, value)), false, TEXTOID,
							CurrentMemoryContext);
}

void
kluster_set_column_option(Oid relation, AttrNumber attribute, const char *name, const char *text)
{
	Relation catalog = table_open(AttributeRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopyAttNum(relation, attribute);
	ArrayBuildState *all = text == NULL ? NULL : add_option(NULL, name, text);
	int column = Anum_pg_attribute_attfdwoptions;
	Datum value;
	bool is_null;
	ListCell *cell;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for attribute %d of relation %u", attribute, relation);
	foreach(cell, GetForeignColumnOptions(relation, attribute))
		if (strcmp(lfirst_node(DefElem, cell)->defname, name) != 0)
			all = add_option(all, lfirst_node(DefElem, cell)->defname, defGetString(lfirst(cell)));
	is_null = all == NULL;
	value = is_null ? (Datum) 0 : makeArrayResult(all, CurrentMemoryContext);
	tuple = heap_modify_tuple_by_cols(tuple, RelationGetDescr(catalog), 1, &column, &value, &is_null);
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}

void
kluster_set_table_option(Oid relation, const char *name, const char *text)
{
	Relation catalog = table_open(ForeignTableRelationId, RowExclusiveLock);
	List *present = GetForeignTable(relation)->options;
	int column = Anum_pg_foreign_table_ftoptions;
	ArrayBuildState *all = NULL;
	bool is_null = false;
	Datum value;
	HeapTuple row;
	ListCell *cell;

	foreach(cell, present)
	{
		DefElem *option = lfirst_node(DefElem, cell);
		const char *kept = strcmp(option->defname, name) == 0 ? text : defGetString(option);

		if (kept != NULL)
			all = add_option(all, option->defname, kept);
	}
	if (text != NULL && option_text(present, name) == NULL)
		all = add_option(all, name, text);
	value = makeArrayResult(all, CurrentMemoryContext);
	row = heap_modify_tuple_by_cols(SearchSysCacheCopy1(FOREIGNTABLEREL, ObjectIdGetDatum(relation)),
									RelationGetDescr(catalog), 1, &column, &value, &is_null);
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, RowExclusiveLock);
	CacheInvalidateRelcacheByRelid(relation);
	CommandCounterIncrement();
}

char *
kluster_column_name(Oid relation, AttrNumber attribute)
{
	char *name = kluster_column_option(relation, attribute, "remote_column");

	return name != NULL ? name : get_attname(relation, attribute, false);
}

static bool
is_key(Oid relation, AttrNumber attribute)
{
	ListCell *cell;

	foreach(cell, GetForeignColumnOptions(relation, attribute))
	{
		DefElem *element = lfirst_node(DefElem, cell);

		if (strcmp(element->defname, "key") == 0)
			return defGetBoolean(element);
	}
	return false;
}

static Bitmapset *
read_key_columns(Oid relation)
{
	Relation opened = relation_open(relation, NoLock);
	TupleDesc columns = RelationGetDescr(opened);
	Bitmapset *keys = primary_key_columns(opened);

	for (int i = 0; i < columns->natts; i++)
		if (!TupleDescAttr(columns, i)->attisdropped && is_key(relation, TupleDescAttr(columns, i)->attnum))
			keys = bms_add_member(keys, TupleDescAttr(columns, i)->attnum);
	relation_close(opened, NoLock);
	return keys;
}

Bitmapset *
kluster_key_columns(Oid relation)
{
	static KlusterCatalogCache cache = {"key columns", sizeof(Oid), sizeof(Cached)};
	const Cached *cached = kluster_find_cached(&cache, &relation);
	Bitmapset *keys;
	MemoryContext caller;

	if (cached != NULL)
		return bms_copy(cached->value);
	keys = read_key_columns(relation);
	caller = MemoryContextSwitchTo(cache.context);
	remember(&cache, relation, bms_copy(keys));
	MemoryContextSwitchTo(caller);
	return keys;
}
