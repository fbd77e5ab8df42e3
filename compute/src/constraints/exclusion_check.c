/*
 * exclusion_check.c: checks exclusion constraints after rows were written.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/deparse.h"
#include "remote/connection.h"
#include "table/exclusion.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "types/value.h"
#include "constraints/exclusion_check.h"
#include "index/index_values.h"
#include "constraints/key_text.h"
#include "table/table_connection.h"

/* Rows per query. */
#define ROWS_AT_ONCE 500

/* A column or expression of the constraint. */
typedef struct Part
{
	FmgrInfo excludes; /* the operator's function */
	Oid collation;
	FmgrInfo output;
	int16 length;
	bool by_value;
	KlusterCodec *codec; /* of a column that must be equal; otherwise NULL */
} Part;

/* A written row. */
typedef struct Written
{
	Datum *values;
	char *equal; /* the values of the columns that must be equal, like (1,'x'); NULL if there are none */
	bool excludes_itself;
	int conflicts; /* stored rows that it excludes, also itself */
	bool is_there; /* is one of the stored rows */
	Datum *other;  /* the values of another row that it excludes */
} Written;

typedef struct KlusterExclusion
{
	Oid relid;
	Oid index;
	IndexInfo *info;
	EState *estate;
	Part *parts;
	MemoryContext kept;
	Written **rows;
	int count;
	int room;
} KlusterExclusion;

typedef struct ExclusionCheck
{
	KlusterKeyCheck check; /* first, so that it is found from there */
	KlusterExclusion exclusion;
	uint32 shard;
	char *select;		 /* with FROM */
	KlusterKeySide side; /* the columns that must be equal */
	bool has_equal;
	int read_count; /* columns that are read */
	AttrNumber *read;
	KlusterCodec **codecs;
	bool is_stored; /* the written rows are among those that are read */
} ExclusionCheck;

static Part
part_of(Relation relation, Relation index, int position, Oid function)
{
	Part part = {.collation = index->rd_indcollation[position]};
	Oid type;
	int32 modifier;
	Oid output;
	bool is_varlena;

	kluster_index_value_type(relation, index, position, &type, &modifier);
	fmgr_info(function, &part.excludes);
	getTypeOutputInfo(type, &output, &is_varlena);
	fmgr_info(output, &part.output);
	get_typlenbyval(type, &part.length, &part.by_value);
	if (kluster_must_be_equal(index, position))
		part.codec = kluster_codec(type, modifier);
	return part;
}

KlusterExclusion *
kluster_begin_exclusion(Oid relid, Oid index_oid)
{
	KlusterExclusion *exclusion = palloc0(sizeof(KlusterExclusion));
	Relation relation = table_open(relid, AccessShareLock);
	Relation index = index_open(index_oid, AccessShareLock);

	exclusion->relid = relid;
	exclusion->index = index_oid;
	exclusion->info = BuildIndexInfo(index);
	exclusion->estate = CreateExecutorState();
	exclusion->parts = palloc(sizeof(Part) * exclusion->info->ii_NumIndexKeyAttrs);
	for (int i = 0; i < exclusion->info->ii_NumIndexKeyAttrs; i++)
		exclusion->parts[i] = part_of(relation, index, i, exclusion->info->ii_ExclusionProcs[i]);
	exclusion->kept =
		AllocSetContextCreate(CurrentMemoryContext, "kluster exclusion", ALLOCSET_DEFAULT_SIZES);
	index_close(index, AccessShareLock);
	table_close(relation, AccessShareLock);
	return exclusion;
}

/* The values of the row in the index; false if the constraint does not concern the row. */
static bool
read_values(KlusterExclusion *exclusion, TupleTableSlot *row, Datum *values)
{
	IndexInfo *info = exclusion->info;
	ExprContext *context = GetPerTupleExprContext(exclusion->estate);
	bool nulls[INDEX_MAX_KEYS];

	context->ecxt_scantuple = row;
	if (info->ii_Predicate != NIL && info->ii_PredicateState == NULL)
	{
		MemoryContext caller = MemoryContextSwitchTo(exclusion->estate->es_query_cxt);

		info->ii_PredicateState = ExecPrepareQual(info->ii_Predicate, exclusion->estate);
		MemoryContextSwitchTo(caller);
	}
	if (info->ii_Predicate != NIL && !ExecQual(info->ii_PredicateState, context))
		return false;
	kluster_index_values(info, row, exclusion->estate, values, nulls);
	for (int i = 0; i < info->ii_NumIndexKeyAttrs; i++)
		if (nulls[i])
			return false;
	return true;
}

static char *
equal_text(const KlusterExclusion *exclusion, const Datum *values)
{
	StringInfoData text;

	initStringInfo(&text);
	for (int i = 0; i < exclusion->info->ii_NumIndexKeyAttrs; i++)
	{
		if (exclusion->parts[i].codec == NULL)
			continue;
		appendStringInfoChar(&text, text.len == 0 ? '(' : ',');
		kluster_append_value(&text, exclusion->parts[i].codec, values[i]);
	}
	if (text.len == 0)
		return NULL;
	appendStringInfoChar(&text, ')');
	return text.data;
}

static Datum *
copied(const KlusterExclusion *exclusion, const Datum *values)
{
	int count = exclusion->info->ii_NumIndexKeyAttrs;
	Datum *copy = palloc(sizeof(Datum) * count);

	for (int i = 0; i < count; i++)
		copy[i] = datumCopy(values[i], exclusion->parts[i].by_value, exclusion->parts[i].length);
	return copy;
}

static Written *
written(const KlusterExclusion *exclusion, const Datum *values)
{
	Written *row = palloc0(sizeof(Written));

	row->values = copied(exclusion, values);
	row->equal = equal_text(exclusion, values);
	return row;
}

static void
add(KlusterExclusion *exclusion, Written *row)
{
	if (exclusion->count == exclusion->room)
	{
		exclusion->room = Max(exclusion->room * 2, 16);
		exclusion->rows = exclusion->rows == NULL
							  ? palloc(sizeof(Written *) * exclusion->room)
							  : repalloc_huge(exclusion->rows, sizeof(Written *) * (Size) exclusion->room);
	}
	exclusion->rows[exclusion->count++] = row;
}

bool
kluster_add_excluding(KlusterExclusion *exclusion, TupleTableSlot *row)
{
	Datum values[INDEX_MAX_KEYS];
	bool concerned = read_values(exclusion, row, values);
	MemoryContext caller = MemoryContextSwitchTo(exclusion->kept);

	if (concerned)
		add(exclusion, written(exclusion, values));
	MemoryContextSwitchTo(caller);
	ResetPerTupleExprContext(exclusion->estate);
	return concerned;
}

void
kluster_clear_exclusion(KlusterExclusion *exclusion)
{
	MemoryContextReset(exclusion->kept);
	exclusion->rows = NULL;
	exclusion->count = 0;
	exclusion->room = 0;
}

static bool
excludes(const KlusterExclusion *exclusion, const Datum *one, const Datum *other)
{
	for (int i = 0; i < exclusion->info->ii_NumIndexKeyAttrs; i++)
	{
		Part *part = &exclusion->parts[i];

		if (!DatumGetBool(FunctionCall2Coll(&part->excludes, part->collation, one[i], other[i])))
			return false;
	}
	return true;
}

/* Every stored value is read back unchanged, so that its text is the same. */
static bool
have_same_text(const KlusterExclusion *exclusion, const Datum *one, const Datum *other)
{
	for (int i = 0; i < exclusion->info->ii_NumIndexKeyAttrs; i++)
	{
		FmgrInfo *output = &exclusion->parts[i].output;

		if (strcmp(OutputFunctionCall(output, one[i]), OutputFunctionCall(output, other[i])) != 0)
			return false;
	}
	return true;
}

/* Notes whether a stored row is the written one, and whether both exclude each other. `kept`: for what is noted. */
static void
compare(const ExclusionCheck *check, const Datum *stored, Written *row, MemoryContext kept)
{
	const KlusterExclusion *exclusion = &check->exclusion;
	bool conflict = excludes(exclusion, stored, row->values);
	bool same;

	if (!conflict && (row->is_there || row->excludes_itself))
		return;
	same = have_same_text(exclusion, stored, row->values);
	if (conflict && (row->other == NULL || (!same && row->conflicts < 2)))
	{
		MemoryContext caller = MemoryContextSwitchTo(kept);

		row->other = copied(exclusion, stored);
		MemoryContextSwitchTo(caller);
	}
	row->is_there = row->is_there || same;
	row->conflicts += conflict ? 1 : 0;
}

/*
 * A written row may not be stored any more: ON CONFLICT has skipped it, or it has other values at the commit. These have their
 * own check.
 */
static bool
is_violated(const ExclusionCheck *check, const Written *row)
{
	if (!check->is_stored)
		return row->conflicts > 0;
	return row->is_there && row->conflicts > (row->excludes_itself ? 1 : 0);
}

static char *
query(const ExclusionCheck *check, int first, int count, bool locks)
{
	StringInfoData sql;
	char **values = palloc(sizeof(char *) * count);

	initStringInfo(&sql);
	appendStringInfoString(&sql, check->select);
	for (int i = 0; i < count; i++)
		values[i] = check->exclusion.rows[first + i]->equal;
	if (check->has_equal)
	{
		appendStringInfoString(&sql, " WHERE ");
		kluster_append_is_one_of(&sql, &check->side, values, count);
	}
	if (locks)
		appendStringInfoString(&sql, " FOR SHARE");
	return sql.data;
}

static void
store_row(const ExclusionCheck *check, TupleTableSlot *slot, char **fields, const unsigned long *lengths)
{
	ExecClearTuple(slot);
	memset(slot->tts_isnull, true, sizeof(bool) * slot->tts_tupleDescriptor->natts);
	for (int i = 0; i < check->read_count; i++)
	{
		int column = check->read[i] - 1;

		slot->tts_isnull[column] = fields[i] == NULL;
		if (fields[i] != NULL)
			slot->tts_values[column] = kluster_read_value(check->codecs[i], fields[i], lengths[i]);
	}
	ExecStoreVirtualTuple(slot);
}

/* Compares the written rows from `first` on with all stored rows that they can exclude. */
static void
compare_with_stored(ExclusionCheck *check, TupleTableSlot *slot, int first, int count, bool locks)
{
	EState *estate = check->exclusion.estate;
	KlusterConnection *connection =
		kluster_connection_for(check->exclusion.relid, check->shard, locks ? KLUSTER_WRITE : KLUSTER_READ);
	KlusterResult *result = kluster_query(connection, query(check, first, count, locks));
	MemoryContext caller = CurrentMemoryContext;
	char **fields;
	unsigned long *lengths;

	while (kluster_fetch(result, &fields, &lengths))
	{
		Datum stored[INDEX_MAX_KEYS];

		CHECK_FOR_INTERRUPTS();
		MemoryContextSwitchTo(GetPerTupleMemoryContext(estate));
		store_row(check, slot, fields, lengths);
		if (read_values(&check->exclusion, slot, stored))
			for (int i = 0; i < count; i++)
				compare(check, stored, check->exclusion.rows[first + i], caller);
		MemoryContextSwitchTo(caller);
		ResetPerTupleExprContext(estate);
	}
	kluster_close(result);
}

/* A written row that violates the constraint; NULL if there is none. */
static const Written *
find_violation(ExclusionCheck *check, bool locks)
{
	Relation relation = table_open(check->exclusion.relid, AccessShareLock);
	TupleTableSlot *slot = MakeSingleTupleTableSlot(RelationGetDescr(relation), &TTSOpsVirtual);
	const Written *found = NULL;

	for (int first = 0; first < check->exclusion.count && found == NULL; first += ROWS_AT_ONCE)
	{
		int count = Min(check->exclusion.count - first, ROWS_AT_ONCE);

		for (int i = 0; i < count; i++)
		{
			Written *row = check->exclusion.rows[first + i];

			row->excludes_itself = excludes(&check->exclusion, row->values, row->values);
			row->conflicts = 0;
			row->is_there = false;
			row->other = NULL;
		}
		compare_with_stored(check, slot, first, count, locks);
		for (int i = 0; i < count && found == NULL; i++)
			if (is_violated(check, check->exclusion.rows[first + i]))
				found = check->exclusion.rows[first + i];
	}
	ExecDropSingleTupleTableSlot(slot);
	table_close(relation, AccessShareLock);
	return found;
}

static ExclusionCheck *
writable(const KlusterKeyCheck *check)
{
	return (ExclusionCheck *) unconstify(KlusterKeyCheck *, check);
}

static void
run(const KlusterKeyCheck *to_run)
{
	ExclusionCheck *check = writable(to_run);
	const Written *row = find_violation(check, true);
	Relation relation;
	Relation index;
	bool nulls[INDEX_MAX_KEYS] = {false};
	char *key;

	if (row == NULL)
		return;
	relation = table_open(check->exclusion.relid, AccessShareLock);
	index = index_open(check->exclusion.index, AccessShareLock);
	key = BuildIndexValueDescription(index, row->values, nulls);
	ereport(ERROR, (errcode(ERRCODE_EXCLUSION_VIOLATION),
					errmsg("conflicting key value violates exclusion constraint \"%s\"",
						   RelationGetRelationName(index)),
					key == NULL ? 0
								: errdetail("Key %s conflicts with existing key %s.", key,
											BuildIndexValueDescription(index, row->other, nulls)),
					errtableconstraint(relation, RelationGetRelationName(index))));
}

/* First without locks, as in unique_check.c. */
static bool
finds(const KlusterKeyCheck *check)
{
	return find_violation(writable(check), false) != NULL || find_violation(writable(check), true) != NULL;
}

/* Reads the columns that the constraint uses, by its index at the shard if there is one. */
static void
prepare_reading(ExclusionCheck *check, Relation relation, Relation index)
{
	Bitmapset *used = kluster_columns_of_index(index);
	AttrNumber *equal = palloc(sizeof(AttrNumber) * index->rd_index->indnkeyatts);
	StringInfoData select;
	int equal_count = 0;
	int column = -1;

	check->read = palloc(sizeof(AttrNumber) * (bms_num_members(used) + 1));
	check->codecs = palloc(sizeof(KlusterCodec *) * (bms_num_members(used) + 1));
	while ((column = bms_next_member(used, column)) >= 0)
	{
		Form_pg_attribute attribute = TupleDescAttr(RelationGetDescr(relation), column - 1);

		check->codecs[check->read_count] = kluster_codec(attribute->atttypid, attribute->atttypmod);
		check->read[check->read_count++] = (AttrNumber) column;
	}
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (kluster_must_be_equal(index, i))
			equal[equal_count++] = index->rd_index->indkey.values[i];
	check->has_equal = equal_count > 0;
	check->side = kluster_key_side(check->exclusion.relid, equal, equal_count);
	initStringInfo(&select);
	appendStringInfo(&select, "SELECT %s FROM %s",
					 kluster_key_side(check->exclusion.relid, check->read, check->read_count).columns,
					 check->side.table);
	if (check->has_equal)
	{
		appendStringInfoString(&select, " FORCE INDEX (");
		kluster_append_identifier(&select, RelationGetRelationName(index));
		appendStringInfoChar(&select, ')');
	}
	check->select = select.data;
}

static ExclusionCheck *
new_check(Oid relid, Oid index_oid)
{
	ExclusionCheck *check = palloc0(sizeof(ExclusionCheck));
	KlusterExclusion *exclusion = kluster_begin_exclusion(relid, index_oid);
	Relation relation = table_open(relid, AccessShareLock);
	Relation index = index_open(index_oid, AccessShareLock);

	check->check.constraint = get_index_constraint(index_oid);
	check->check.run = run;
	check->check.finds = finds;
	check->exclusion = *exclusion;
	check->shard = kluster_reading_shard(kluster_table(relid)->shard);
	prepare_reading(check, relation, index);
	index_close(index, AccessShareLock);
	table_close(relation, AccessShareLock);
	return check;
}

KlusterKeyCheck *
kluster_make_exclusion_check(const KlusterExclusion *exclusion)
{
	ExclusionCheck *check = new_check(exclusion->relid, exclusion->index);

	check->is_stored = true;
	for (int i = 0; i < exclusion->count; i++)
		add(&check->exclusion, written(&check->exclusion, exclusion->rows[i]->values));
	return &check->check;
}

bool
kluster_is_excluded(Oid relid, Oid index, TupleTableSlot *row)
{
	ExclusionCheck *check = new_check(relid, index);

	return kluster_add_excluding(&check->exclusion, row) && find_violation(check, true) != NULL;
}
