/*
 * content.c: all statistics of a table (see content.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/indexing.h"
#include "catalog/pg_statistic.h"
#include "libpq/pqformat.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "base/index_parts.h"
#include "definitions/statistics/content.h"
#include "definitions/statistics/extended.h"
#include "definitions/statistics/statistic_row.h"
#include "read/statistics/shown_counts.h"

#define FORMAT 1

/* Beyond this size, columns go without their values, and statistics objects are left out. */
#define MOST_BYTES (2 * 1024 * 1024)

typedef struct Subject
{
	char *text;
	Oid object;		   /* the table, an index, or a statistics object */
	AttrNumber column; /* 0 for a statistics object */
	bool is_indexed;
} Subject;

static Subject *
new_subject(const char *name, Oid object, AttrNumber column, Oid type)
{
	Subject *subject = palloc(sizeof(Subject));

	*subject = (Subject){psprintf("%s %s", name, format_type_be_qualified(type)), object, column};
	return subject;
}

/* Adds the expressions of the index, and marks its columns. */
static List *
with_index(List *subjects, Oid index_oid)
{
	Relation index = index_open(index_oid, AccessShareLock);
	List *expressions = kluster_index_expressions(index);
	int next = 0;
	ListCell *cell;

	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		AttrNumber column = index->rd_index->indkey.values[i];

		if (column == 0)
			subjects =
				lappend(subjects, new_subject(psprintf("index %s %d",
													   quote_identifier(RelationGetRelationName(index)), i),
											  index_oid, (AttrNumber) (i + 1),
											  exprType(list_nth(expressions, next++))));
		foreach(cell, subjects)
		{
			Subject *each = lfirst(cell);

			if (each->object == (column == 0 ? index_oid : index->rd_index->indrelid) &&
				(column == 0 || each->column == column))
				each->is_indexed = true;
		}
	}
	index_close(index, NoLock);
	return subjects;
}

static List *
subjects_of(Relation table)
{
	List *subjects = NIL;
	ListCell *cell;

	for (int i = 0; i < RelationGetDescr(table)->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(table), i);

		if (!column->attisdropped)
			subjects = lappend(subjects,
							   new_subject(psprintf("column %s", quote_identifier(NameStr(column->attname))),
										   RelationGetRelid(table), column->attnum, column->atttypid));
	}
	/* The indexes of a partitioned table get no statistics. */
	foreach(cell, table->rd_rel->relkind == RELKIND_PARTITIONED_TABLE ? NIL : RelationGetIndexList(table))
		subjects = with_index(subjects, lfirst_oid(cell));
	foreach(cell, RelationGetStatExtList(table))
	{
		Subject *subject = palloc0(sizeof(Subject));

		subject->text = kluster_extended_subject(table, lfirst_oid(cell));
		subject->object = lfirst_oid(cell);
		subjects = lappend(subjects, subject);
	}
	return subjects;
}

static HeapTuple
statistic_of(const Subject *subject, bool is_inherited)
{
	return SearchSysCacheCopy3(STATRELATTINH, ObjectIdGetDatum(subject->object),
							   Int16GetDatum(subject->column), BoolGetDatum(is_inherited));
}

/* Returns false if it has no statistics, or they take more than `room` bytes. */
static bool
put_part(StringInfo part, Relation table, const Subject *subject, bool is_inherited, int room)
{
	HeapTuple row;
	Relation catalog;

	if (subject->column == 0)
		return kluster_put_extended(part, table, subject->object, is_inherited) && part->len <= room;
	row = statistic_of(subject, is_inherited);
	if (!HeapTupleIsValid(row))
		return false;
	catalog = table_open(StatisticRelationId, AccessShareLock);
	kluster_put_statistic(part, catalog, row, true);
	if (part->len > room)
	{
		resetStringInfo(part);
		kluster_put_statistic(part, catalog, row, false);
	}
	table_close(catalog, AccessShareLock);
	return true;
}

StringInfo
kluster_export_statistics(Relation table, bool is_automatic)
{
	StringInfo content = makeStringInfo();
	StringInfo part = makeStringInfo();
	ListCell *cell;

	pq_sendbyte(content, FORMAT);
	pq_sendbyte(content, is_automatic);
	pq_sendint32(content, table->rd_rel->relpages);
	pq_sendfloat4(content, table->rd_rel->reltuples);
	foreach(cell, subjects_of(table))
		for (int is_inherited = false; is_inherited <= true; is_inherited++)
		{
			const Subject *subject = lfirst(cell);

			CHECK_FOR_INTERRUPTS();
			resetStringInfo(part);
			if (!put_part(part, table, subject, is_inherited, MOST_BYTES - content->len))
				continue;
			kluster_put_text(content, subject->text);
			kluster_put_bytes(content, part->data, part->len);
		}
	return content;
}

static void
get_part(StringInfo part, Relation table, const Subject *subject)
{
	Relation catalog;
	HeapTuple row;
	HeapTuple former;

	if (subject->column == 0)
	{
		kluster_get_extended(part, table, subject->object);
		return;
	}
	catalog = table_open(StatisticRelationId, RowExclusiveLock);
	row = kluster_get_statistic(part, catalog, subject->object, subject->column, table->rd_rel->relowner);
	former = statistic_of(subject, ((Form_pg_statistic) GETSTRUCT(row))->stainherit);
	if (HeapTupleIsValid(former))
		CatalogTupleUpdate(catalog, &former->t_self, row);
	else
		CatalogTupleInsert(catalog, row);
	table_close(catalog, RowExclusiveLock);
}

static bool
is_missing(Relation table, const Subject *subject)
{
	return subject->object == RelationGetRelid(table) && !HeapTupleIsValid(statistic_of(subject, false)) &&
		   !HeapTupleIsValid(statistic_of(subject, true));
}

void
kluster_import_statistics(Relation table, StringInfo content, bool only_missing)
{
	List *subjects = subjects_of(table);
	bool is_automatic;
	BlockNumber pages;
	float4 rows;
	ListCell *cell;

	if (pq_getmsgbyte(content) != FORMAT)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("the statistics are from a later version of kluster")));
	is_automatic = pq_getmsgbyte(content) != 0;
	pages = pq_getmsgint(content, sizeof(int32));
	rows = pq_getmsgfloat4(content);
	while (content->cursor < content->len)
	{
		const char *text = kluster_get_bytes(content)->data;
		StringInfo part = kluster_get_bytes(content);

		CHECK_FOR_INTERRUPTS();
		foreach(cell, subjects)
			if (strcmp(((Subject *) lfirst(cell))->text, text) == 0 &&
				(!only_missing || is_missing(table, lfirst(cell))))
				get_part(part, table, lfirst(cell));
	}
	if (!only_missing)
	{
		kluster_set_table_size(table, pages, rows);
		if (rows >= 0)
			kluster_show_analysis(RelationGetRelid(table), rows, is_automatic);
	}
	CacheInvalidateRelcache(table);
}

bool
kluster_has_unanalyzed_index(Relation table)
{
	ListCell *cell;

	foreach(cell, subjects_of(table))
		if (((Subject *) lfirst(cell))->is_indexed && !HeapTupleIsValid(statistic_of(lfirst(cell), false)))
			return true;
	return false;
}
