/*
 * index_column.c: the index columns in the catalogs.
 *
 * The option has "name:version;" for each column.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/reloptions.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/indexing.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/stored_option.h"
#include "index/index_column.h"
#include "index/index_release.h"

#define OPTION "columns"

/* No column of a user may begin like this. */
static const char *const beginnings[KLUSTER_INDEX_KINDS] = {
	[KLUSTER_SORT_KEY] = "kluster$sort_",
	[KLUSTER_SPAN] = "kluster$span_",
	[KLUSTER_TERMS] = "kluster$terms_",
	[KLUSTER_DIGEST] = "kluster$digest_",
};

/* NULL if the index has none. */
static char *
option_of(Oid index)
{
	return kluster_stored_column_option(index, 1, OPTION);
}

bool
kluster_is_earlier_index(Oid index)
{
	return option_of(index) == NULL;
}

bool
kluster_has_index_columns(Oid index)
{
	HeapTuple tuple = SearchSysCacheAttNum(index, 1);
	bool is_null;
	Datum options;
	bool has;

	if (!HeapTupleIsValid(tuple))
		return false;
	options = SysCacheGetAttr(ATTNUM, tuple, Anum_pg_attribute_attfdwoptions, &is_null);
	has = !is_null && *defGetString(linitial(untransformRelOptions(options))) != '\0';
	ReleaseSysCache(tuple);
	return has;
}

static KlusterIndexKind
kind_of(const char *name)
{
	int kind = 0;

	while (kind < KLUSTER_INDEX_KINDS && strncmp(name, beginnings[kind], strlen(beginnings[kind])) != 0)
		kind++;
	KLUSTER_ASSERT(kind < KLUSTER_INDEX_KINDS);
	return (KlusterIndexKind) kind;
}

static List *
read_columns(Relation index, const char *option)
{
	KlusterIndexDefinition *definition = kluster_index_definition(index);
	List *columns = NIL;

	while (*option != '\0')
	{
		KlusterIndexColumn *column = palloc(sizeof(KlusterIndexColumn));
		const char *colon = strchr(option, ':');
		const char *end = strchr(option, ';');

		KLUSTER_ASSERT(colon != NULL && end != NULL && colon < end);
		column->index = RelationGetRelid(index);
		column->name = pnstrdup(option, colon - option);
		column->version = pnstrdup(colon + 1, end - colon - 1);
		column->kind = kind_of(column->name);
		column->definition = definition;
		column->is_current = kluster_is_current_version(column->version, definition, column->kind);
		columns = lappend(columns, column);
		option = end + 1;
	}
	return columns;
}

List *
kluster_index_columns_of(Relation index)
{
	const char *option = option_of(RelationGetRelid(index));

	return option == NULL || *option == '\0' ? NIL : read_columns(index, option);
}

List *
kluster_index_columns(Relation table)
{
	List *columns = NIL;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(table))
	{
		const char *option = option_of(lfirst_oid(cell));
		Relation index;

		if (option == NULL || *option == '\0')
			continue;
		index = index_open(lfirst_oid(cell), AccessShareLock);
		columns = list_concat(columns, read_columns(index, option));
		index_close(index, AccessShareLock);
	}
	return columns;
}

KlusterIndexColumn *
kluster_index_column(Relation index, KlusterIndexKind kind)
{
	ListCell *cell;

	foreach(cell, kluster_index_columns_of(index))
		if (((KlusterIndexColumn *) lfirst(cell))->kind == kind)
			return lfirst(cell);
	return NULL;
}

List *
kluster_index_columns_on(Relation table, const Bitmapset *columns)
{
	List *found = kluster_index_columns(table);
	ListCell *cell;

	foreach(cell, found)
		if (!bms_overlap(((KlusterIndexColumn *) lfirst(cell))->definition->sources, columns))
			found = foreach_delete_current(found, cell);
	return found;
}

KlusterIndexColumn *
kluster_named_index_column(const List *columns, const char *name)
{
	const ListCell *cell;

	foreach(cell, columns)
		if (strcmp(((const KlusterIndexColumn *) lfirst(cell))->name, name) == 0)
			return lfirst(cell);
	return NULL;
}

List *
kluster_other_index_columns(const List *columns, const List *others)
{
	List *found = NIL;
	const ListCell *cell;

	foreach(cell, columns)
		if (kluster_named_index_column(others, ((const KlusterIndexColumn *) lfirst(cell))->name) == NULL)
			found = lappend(found, lfirst(cell));
	return found;
}

KlusterIndexColumn *
kluster_make_index_column(Oid index, KlusterIndexDefinition *definition, KlusterIndexKind kind, uint32 number)
{
	KlusterIndexColumn *column = palloc(sizeof(KlusterIndexColumn));

	*column = (KlusterIndexColumn){.index = index,
								   .kind = kind,
								   .name = psprintf("%s%08x", beginnings[kind], number),
								   .version = kluster_column_version(definition, kind),
								   .is_current = true,
								   .definition = definition};
	return column;
}

char *
kluster_index_option(const List *columns)
{
	StringInfoData option;
	const ListCell *cell;

	initStringInfo(&option);
	foreach(cell, columns)
	{
		const KlusterIndexColumn *column = lfirst(cell);

		KLUSTER_ASSERT(strpbrk(column->version, ":;") == NULL);
		appendStringInfo(&option, "%s:%s;", column->name, column->version);
	}
	return option.data;
}

void
kluster_set_index_option(Oid index, const char *option)
{
	Relation catalog = table_open(AttributeRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopyAttNum(index, 1);
	Datum text = CStringGetTextDatum(psprintf(OPTION "=%s", option));
	Datum value = PointerGetDatum(construct_array(&text, 1, TEXTOID, -1, false, TYPALIGN_INT));
	int column = Anum_pg_attribute_attfdwoptions;
	bool is_null = false;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for attribute 1 of index %u", index);
	tuple = heap_modify_tuple_by_cols(tuple, RelationGetDescr(catalog), 1, &column, &value, &is_null);
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	table_close(catalog, RowExclusiveLock);
	/* Plans depend on the table. */
	CacheInvalidateRelcacheByRelid(IndexGetRelation(index, false));
	CommandCounterIncrement();
}

void
kluster_replace_in_versions(Oid index, const char *word, const char *replacement)
{
	const char *option = option_of(index);
	const char *found = option == NULL ? NULL : strstr(option, word);

	if (found != NULL)
		kluster_set_index_option(index, psprintf("%.*s%s%s", (int) (found - option), option, replacement,
												 found + strlen(word)));
}
