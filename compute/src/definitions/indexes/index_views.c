/*
 * index_views.c: the views kluster.index_states and kluster.index_columns.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/relation.h"
#include "commands/defrem.h"
#include "funcapi.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"

#include "base/compat.h"
#include "base/quote.h"
#include "definitions/keys/index_choice.h"
#include "definitions/indexes/reindex.h"
#include "definitions/keys/ddl_overflow.h"
#include "index/index_column.h"
#include "index/index_release.h"
#include "index/virtual_key.h"
#include "table/table_shape.h"

typedef void (*Describe)(ReturnSetInfo *result, Relation table, Relation index);

static void
describe_table(ReturnSetInfo *result, Oid relid, Describe describe)
{
	Relation table = kluster_is_managed(relid) ? relation_open(relid, NoLock) : NULL;
	ListCell *cell;

	foreach(cell, table == NULL ? NIL : RelationGetIndexList(table))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		describe(result, table, index);
		index_close(index, AccessShareLock);
	}
	if (table != NULL)
		relation_close(table, NoLock);
}

/* Holds one lock at a time, because there may be more tables than locks. `waits`: otherwise locked tables are left out. */
static Datum
describe_tables(FunctionCallInfo fcinfo, Describe describe, bool waits)
{
	MemoryContext own =
		AllocSetContextCreate(CurrentMemoryContext, "kluster indexes", ALLOCSET_DEFAULT_SIZES);
	ListCell *cell;

	InitMaterializedSRF(fcinfo, 0);
	foreach(cell, kluster_foreign_tables())
	{
		MemoryContext caller;

		if (waits)
			LockRelationOid(lfirst_oid(cell), AccessShareLock);
		else if (!ConditionalLockRelationOid(lfirst_oid(cell), AccessShareLock))
			continue;
		caller = MemoryContextSwitchTo(own);
		describe_table((ReturnSetInfo *) fcinfo->resultinfo, lfirst_oid(cell), describe);
		MemoryContextSwitchTo(caller);
		MemoryContextReset(own);
		UnlockRelationOid(lfirst_oid(cell), AccessShareLock);
	}
	MemoryContextDelete(own);
	return (Datum) 0;
}

/* The columns after the two names are texts; NULL is NULL. */
static void
add_row(ReturnSetInfo *result, Relation index, const char *const *texts)
{
	Datum values[6] = {ObjectIdGetDatum(index->rd_index->indrelid),
					   ObjectIdGetDatum(RelationGetRelid(index))};
	bool nulls[lengthof(values)] = {0};

	for (int i = 2; i < result->setDesc->natts && i < lengthof(values); i++)
	{
		nulls[i] = texts[i - 2] == NULL;
		values[i] = nulls[i] ? (Datum) 0 : CStringGetTextDatum(texts[i - 2]);
	}
	tuplestore_putvalues(result->setResult, result->setDesc, values, nulls);
}

static void
describe_state(ReturnSetInfo *result, Relation table, Relation index)
{
	const KlusterIndexColumn *outdated = kluster_outdated_column(index);
	const char *texts[4] = {"ready"};

	if (kluster_is_unusable(index))
	{
		texts[0] = "unusable";
		texts[1] = psprintf("shards cannot search by these operator classes of the method %s",
							get_am_name(index->rd_rel->relam));
	}
	else if (outdated != NULL)
	{
		texts[0] = "outdated";
		texts[1] =
			kluster_is_virtual_key(outdated)
				? "it does not serve ORDER BY since one of its columns was renamed"
				: psprintf("it was built for \"%s\", and this compute node has \"%s\"", outdated->version,
						   kluster_column_version(outdated->definition, outdated->kind));
	}
	else if (kluster_needs_renewal(table, index))
	{
		texts[0] = "earlier";
		texts[1] = "it was built for an earlier version of Kluster";
	}
	else if ((index->rd_index->indisunique || kluster_is_earlier_index(RelationGetRelid(index))) &&
			 kluster_lacks_overflows(RelationGetRelid(table), true))
	{
		texts[0] = "earlier";
		texts[1] = "a key of its table limits the length of values";
	}
	add_row(result, index, texts);
}

PG_FUNCTION_INFO_V1(kluster_index_state_rows);

Datum
kluster_index_state_rows(PG_FUNCTION_ARGS)
{
	return describe_tables(fcinfo, describe_state, false);
}

static char *
definition_text(Relation table, Relation index, const KlusterIndexColumn *column)
{
	char *statement = pg_get_indexdef_string(RelationGetRelid(index));
	char *names = psprintf("%s USING ", quote_identifier(RelationGetRelationName(table)));
	char *found = strstr(strstr(statement, " ON "), names);
	StringInfoData text;
	List *types = NIL;
	ListCell *cell;

	initStringInfo(&text);
	appendStringInfoString(&text, found == NULL ? statement : found + strlen(names));
	for (int number = -1; (number = bms_next_member(column->definition->sources, number)) >= 0;)
	{
		Form_pg_attribute source = TupleDescAttr(RelationGetDescr(table), number - 1);

		types = lappend(types,
						psprintf("%s %s %s", quote_identifier(NameStr(source->attname)),
								 format_type_be_qualified(source->atttypid),
								 OidIsValid(source->attcollation) ? get_collation_name(source->attcollation)
																  : ""));
	}
	/* Partitions can have their columns in another order. */
	list_sort(types, kluster_compare_texts);
	foreach(cell, types)
		appendStringInfo(&text, "; %s", (char *) lfirst(cell));
	return text.data;
}

static void
describe_columns(ReturnSetInfo *result, Relation table, Relation index)
{
	static const char *const kinds[KLUSTER_INDEX_KINDS] = {[KLUSTER_SORT_KEY] = "sort",
														   [KLUSTER_SPAN] = "span",
														   [KLUSTER_TERMS] = "terms",
														   [KLUSTER_DIGEST] = "digest"};
	ListCell *cell;

	foreach(cell, kluster_index_columns_of(index))
	{
		const KlusterIndexColumn *column = lfirst(cell);
		const char *texts[4] = {column->name, kinds[column->kind], column->version,
								definition_text(table, index, column)};

		add_row(result, index, texts);
	}
}

PG_FUNCTION_INFO_V1(kluster_index_column_rows);

Datum
kluster_index_column_rows(PG_FUNCTION_ARGS)
{
	return describe_tables(fcinfo, describe_columns, true);
}
