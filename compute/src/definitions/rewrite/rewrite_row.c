/*
 * rewrite_row.c: computes the rows of a copy.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "common/int.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "partitioning/partbounds.h"

#include "base/elevation.h"
#include "base/quote.h"
#include "base/relation_facts.h"
#include "definitions/rewrite/rewrite_row.h"
#include "definitions/tables/owner_query.h"
#include "index/index_writer.h"
#include "index/virtual_key.h"
#include "table/layout/pack.h"
#include "table/part.h"

struct KlusterComputation
{
	const KlusterRewrite *rewrite;
	Oid table; /* the value of tableoid (table/shown/whole_oid.h) */
	EState *estate;
	TupleTableSlot *old_row;
	TupleTableSlot *new_row;
	List *values; /* an ExprState for each target; NULL if it has no expression */
	List *checks;
	List *writers; /* of the index columns */
	List *key;	   /* an ExprState for each part of the key of a spread */
};

/* Like all checks of existing rows, they and the expressions of indexes run as the owner of the table. Planning calls functions too. */
static void
prepare_checks(KlusterComputation *computation)
{
	const KlusterSpread *spread = computation->rewrite->spread;
	ListCell *cell;
	Oid user;
	int context;

	GetUserIdAndSecContext(&user, &context);
	kluster_become_owner(computation->rewrite->relid);
	if (spread != NULL && linitial(spread->copies) == computation->rewrite)
		computation->key = ExecPrepareExprList(spread->key, computation->estate);
	foreach(cell, computation->rewrite->checks)
		computation->checks =
			lappend(computation->checks,
					ExecPrepareExpr(((const KlusterCheck *) lfirst(cell))->condition, computation->estate));
	foreach(cell, kluster_without_virtual(computation->rewrite->after->index_columns))
		computation->writers =
			lappend(computation->writers, kluster_begin_index_writer(lfirst(cell), computation->estate));
	SetUserIdAndSecContext(user, context);
}

KlusterComputation *
kluster_begin_computation(const KlusterRewrite *rewrite)
{
	KlusterComputation *computation = palloc0(sizeof(KlusterComputation));
	ListCell *cell;

	computation->rewrite = rewrite;
	computation->table = kluster_table_of_part(rewrite->relid);
	if (!OidIsValid(computation->table))
		computation->table = rewrite->relid;
	computation->estate = CreateExecutorState();
	computation->old_row = MakeSingleTupleTableSlot(rewrite->old_row, &TTSOpsVirtual);
	computation->new_row = MakeSingleTupleTableSlot(rewrite->new_row, &TTSOpsVirtual);
	foreach(cell, rewrite->targets)
		computation->values =
			lappend(computation->values,
					ExecPrepareExpr(((const KlusterTarget *) lfirst(cell))->value, computation->estate));
	prepare_checks(computation);
	return computation;
}

void
kluster_end_computation(KlusterComputation *computation)
{
	ExecDropSingleTupleTableSlot(computation->old_row);
	ExecDropSingleTupleTableSlot(computation->new_row);
	FreeExecutorState(computation->estate);
}

bool
kluster_has_former_key(const KlusterRewrite *rewrite)
{
	return !rewrite->keeps_key || !rewrite->after->has_primary;
}

bool
kluster_copies_stamps(const KlusterRewrite *rewrite)
{
	return (rewrite->before->stamps != KLUSTER_NO_STAMPS || rewrite->spread != NULL) &&
		   rewrite->after->stamps != KLUSTER_NO_STAMPS;
}

static int64
next_number(KlusterCounter *counter)
{
	bool ascends = counter->increment > 0;
	int64 next = counter->start;

	if (counter->is_used && (pg_add_s64_overflow(counter->last, counter->increment, &next) ||
							 next > counter->maximum || next < counter->minimum))
	{
		if (!counter->cycles)
			ereport(ERROR, (errcode(ERRCODE_SEQUENCE_GENERATOR_LIMIT_EXCEEDED),
							errmsg("nextval: reached %s value of sequence \"%s\" (%lld)",
								   ascends ? "maximum" : "minimum", counter->name,
								   (long long) (ascends ? counter->maximum : counter->minimum))));
		next = ascends ? counter->minimum : counter->maximum;
	}
	counter->is_used = true;
	counter->last = next;
	return next;
}

/* The limits of the sequence are within those of the column's type. */
static Datum
number_for(const KlusterTarget *target)
{
	int64 number = next_number(target->counter);

	if (target->column->base_type == INT2OID)
		return Int16GetDatum((int16) number);
	return target->column->base_type == INT4OID ? Int32GetDatum((int32) number) : Int64GetDatum(number);
}

static void
clear_row(TupleTableSlot *row, Oid relid)
{
	ExecClearTuple(row);
	memset(row->tts_isnull, true, sizeof(bool) * row->tts_tupleDescriptor->natts);
	ExecStoreVirtualTuple(row);
	row->tts_tableOid = relid;
}

static void
store_value(TupleTableSlot *row, AttrNumber number, KlusterCodec *codec, char *value, unsigned long length)
{
	row->tts_isnull[number - 1] = value == NULL;
	if (value != NULL)
		row->tts_values[number - 1] = kluster_read_value(codec, value, length);
}

void
kluster_read_old_row(const KlusterRewrite *rewrite, TupleTableSlot *row, char **values,
					 unsigned long *lengths)
{
	ListCell *cell;

	clear_row(row, rewrite->before->relid);
	foreach(cell, rewrite->fields)
	{
		const KlusterField *field = lfirst(cell);
		int at = foreach_current_index(cell);

		if (field->is_source)
			store_value(row, field->number, field->codec, values[at], lengths[at]);
	}
}

/* Decodes only what expressions need. Nothing else can fail or change on its way to the copy. */
static void
read_row(const KlusterComputation *computation, char **values, unsigned long *lengths)
{
	ListCell *cell;

	clear_row(computation->new_row, computation->table);
	foreach(cell, computation->rewrite->targets)
	{
		const KlusterTarget *target = lfirst(cell);

		if (target->field >= 0 && target->is_source)
			store_value(computation->new_row, target->column->number, target->codec, values[target->field],
						lengths[target->field]);
	}
}

/* `generated`: these columns, or all others. */
static void
compute_values(const KlusterComputation *computation, bool generated)
{
	ExprContext *context = GetPerTupleExprContext(computation->estate);
	TupleTableSlot *row = computation->new_row;
	ListCell *cell;
	ListCell *value;

	context->ecxt_scantuple = generated ? row : computation->old_row;
	forboth(cell, computation->rewrite->targets, value, computation->values)
	{
		const KlusterTarget *target = lfirst(cell);
		int at = target->column->number - 1;

		if (target->field >= 0 || target->is_generated != generated)
			continue;
		row->tts_isnull[at] = false;
		row->tts_values[at] = target->counter != NULL
								  ? number_for(target)
								  : ExecEvalExpr(lfirst(value), context, &row->tts_isnull[at]);
	}
}

/* Within ereport(). The catalogs may not have the column or the constraint at this moment. */
static int
blame(const KlusterRewrite *rewrite, int field, const char *name)
{
	err_generic_string(PG_DIAG_SCHEMA_NAME, rewrite->schema);
	err_generic_string(PG_DIAG_TABLE_NAME, rewrite->label);
	return err_generic_string(field, name);
}

static void
check_row(const KlusterComputation *computation)
{
	const KlusterRewrite *rewrite = computation->rewrite;
	ListCell *cell;
	ListCell *state;
	Oid user;
	int context;

	GetUserIdAndSecContext(&user, &context);
	kluster_become_owner(rewrite->relid);
	forboth(cell, rewrite->checks, state, computation->checks)
	{
		const KlusterCheck *check = lfirst(cell);
		bool is_null;
		Datum holds = ExecEvalExpr(lfirst(state), GetPerTupleExprContext(computation->estate), &is_null);

		if (!is_null && !DatumGetBool(holds))
			ereport(ERROR, (errcode(ERRCODE_CHECK_VIOLATION),
							errmsg("check constraint \"%s\" of relation \"%s\" is violated by some row",
								   check->name, rewrite->label),
							blame(rewrite, PG_DIAG_CONSTRAINT_NAME, check->name)));
	}
	SetUserIdAndSecContext(user, context);
}

/* A value as the shard has sent it. Floating point numbers go as text, which keeps the sign of 0. */
static void
append_stored(StringInfo out, KlusterForm form, const char *value, unsigned long length)
{
	if (form == KLUSTER_BOOLEAN || form == KLUSTER_INTEGER || form == KLUSTER_DECIMAL ||
		form == KLUSTER_MONEY)
		appendBinaryStringInfo(out, value, (int) length);
	else if (form == KLUSTER_BYTES || form == KLUSTER_UUID)
		kluster_append_bytes(out, value, length);
	else
		kluster_append_literal(out, value, length);
}

static void
append_with_overflow(StringInfo out, KlusterCodec *codec, Datum value)
{
	kluster_append_value(out, codec, value);
	appendStringInfoChar(out, ',');
	kluster_append_overflow(out, codec, value);
}

static void
append_target(StringInfo out, const KlusterComputation *computation, const KlusterTarget *target,
			  char **values, unsigned long *lengths)
{
	const TupleTableSlot *row = computation->new_row;
	int at = target->column->number - 1;
	bool is_null = target->field >= 0 ? values[target->field] == NULL : row->tts_isnull[at];

	if (is_null && target->column->not_null)
		ereport(ERROR, (errcode(ERRCODE_NOT_NULL_VIOLATION),
						errmsg("column \"%s\" of relation \"%s\" contains null values", target->label,
							   computation->rewrite->label),
						blame(computation->rewrite, PG_DIAG_COLUMN_NAME, target->label)));
	/* The table of another partition may have had the room. */
	if (!is_null && target->field >= 0 && target->codec->lacks_room && computation->rewrite->spread != NULL)
		kluster_require_room(target->codec, kluster_read_value(target->codec, values[target->field],
															   lengths[target->field]));
	if (is_null)
		appendStringInfoString(out, target->column->longest > 0 ? "NULL,NULL" : "NULL");
	else if (target->column->longest > 0)
		append_with_overflow(out, target->codec,
							 target->field >= 0 ? kluster_read_value(target->codec, values[target->field],
																	 lengths[target->field])
												: row->tts_values[at]);
	else if (target->field >= 0)
		append_stored(out, target->column->form, values[target->field], lengths[target->field]);
	else
		kluster_append_value(out, target->codec, row->tts_values[at]);
}

static void
append_pack(StringInfo out, const KlusterComputation *computation, char **values, unsigned long *lengths)
{
	KlusterPacking packing = {out};
	StringInfo literal = makeStringInfo();
	ListCell *cell;

	kluster_begin_packing(&packing, computation->rewrite->new_row->natts);
	foreach(cell, computation->rewrite->targets)
	{
		const KlusterTarget *target = lfirst(cell);

		if (!kluster_is_packed(target->column))
			continue;
		resetStringInfo(literal);
		append_target(literal, computation, target, values, lengths);
		kluster_add_to_pack(&packing, target->column->number, literal->data);
	}
	kluster_end_packing(&packing);
}

static void
append_index_entries(StringInfo out, const KlusterComputation *computation)
{
	KlusterElevation owner;
	ListCell *cell;

	if (computation->writers == NIL)
		return;
	owner = kluster_act_as(kluster_owner_of(computation->rewrite->relid));
	foreach(cell, computation->writers)
	{
		appendStringInfoChar(out, ',');
		kluster_append_index_entry(out, lfirst(cell), computation->new_row);
	}
	kluster_end_elevation(&owner);
}

void
kluster_compute_row(KlusterComputation *computation, char **values, unsigned long *lengths)
{
	MemoryContext caller;

	ResetPerTupleExprContext(computation->estate);
	caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(computation->estate));
	kluster_read_old_row(computation->rewrite, computation->old_row, values, lengths);
	read_row(computation, values, lengths);
	compute_values(computation, false);
	compute_values(computation, true);
	MemoryContextSwitchTo(caller);
}

/* As PostgreSQL routes it, because all partitions have the same modulus. */
int
kluster_copy_for_row(KlusterComputation *computation)
{
	KlusterSpread *spread = computation->rewrite->spread;
	ExprContext *row = GetPerTupleExprContext(computation->estate);
	MemoryContext caller = MemoryContextSwitchTo(row->ecxt_per_tuple_memory);
	Datum key[PARTITION_MAX_KEYS] = {0};
	bool is_null[PARTITION_MAX_KEYS] = {false};
	uint64 hash;
	Oid user;
	int context;

	GetUserIdAndSecContext(&user, &context);
	kluster_become_owner(spread->relid);
	row->ecxt_scantuple = computation->new_row;
	for (int i = 0; i < list_length(computation->key); i++)
		key[i] = ExecEvalExpr(list_nth(computation->key, i), row, &is_null[i]);
	hash = compute_partition_hash_value(list_length(computation->key), spread->hashes, spread->collations,
										key, is_null);
	SetUserIdAndSecContext(user, context);
	MemoryContextSwitchTo(caller);
	return (int) (hash % list_length(spread->copies));
}

/* They are not computed again, because a volatile function would give other values than those that have chosen the copy. */
static void
take_values(const KlusterComputation *computation, const TupleTableSlot *computed)
{
	TupleTableSlot *row = computation->new_row;
	ListCell *cell;

	foreach(cell, computation->rewrite->targets)
	{
		const KlusterTarget *target = lfirst(cell);

		if (target->field >= 0)
			continue;
		row->tts_values[target->column->number - 1] = computed->tts_values[target->computed - 1];
		row->tts_isnull[target->column->number - 1] = computed->tts_isnull[target->computed - 1];
	}
	GetPerTupleExprContext(computation->estate)->ecxt_scantuple = row;
}

void
kluster_append_new_row(StringInfo out, KlusterComputation *computation, const KlusterComputation *computed,
					   int origin, char **values, unsigned long *lengths)
{
	const KlusterRewrite *rewrite = computation->rewrite;
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(computation->estate));
	char separator = '(';
	ListCell *cell;

	if (computed != computation)
	{
		read_row(computation, values, lengths);
		take_values(computation, computed->new_row);
	}
	if (kluster_has_origins(rewrite))
	{
		appendStringInfo(out, "(%d", origin);
		separator = ',';
	}
	/* The key comes first among the fields. */
	for (int i = 0; kluster_has_former_key(rewrite) && i < list_length(rewrite->key); i++)
	{
		appendStringInfoChar(out, separator);
		append_stored(out, ((const KlusterField *) list_nth(rewrite->key, i))->codec->mapped.form, values[i],
					  lengths[i]);
		separator = ',';
	}
	foreach(cell, rewrite->targets)
	{
		if (kluster_is_packed(((const KlusterTarget *) lfirst(cell))->column))
			continue;
		appendStringInfoChar(out, separator);
		append_target(out, computation, lfirst(cell), values, lengths);
		separator = ',';
	}
	if (kluster_has_pack(rewrite->after))
	{
		appendStringInfoChar(out, separator);
		append_pack(out, computation, values, lengths);
	}
	if (computation->writers != NIL)
		append_index_entries(out, computation);
	for (int i = 0, at = list_length(rewrite->fields); kluster_copies_stamps(rewrite) && i < 2; i++, at++)
	{
		appendStringInfoChar(out, ',');
		append_stored(out, KLUSTER_INTEGER, values[at], lengths[at]);
	}
	appendStringInfoChar(out, ')');
	if (rewrite->checks != NIL)
		check_row(computation);
	MemoryContextSwitchTo(caller);
	ResetPerTupleExprContext(computation->estate);
}
