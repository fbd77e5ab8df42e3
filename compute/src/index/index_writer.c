/*
 * index_writer.c: computes the index columns of rows.
 */
#include "postgres.h"

#include "executor/executor.h"

#include "index/index_writer.h"
#include "index/recent_digests.h"

struct KlusterIndexWriter
{
	const KlusterIndexDefinition *definition;
	KlusterIndexKind kind;
	KlusterIndexCodec *codec;	   /* NULL: rows are not computed */
	ExprContext *context;		   /* its own, because the caller's may be in use */
	KlusterRecentDigests *digests; /* NULL for other kinds */
	ExprState *predicate;
	ExprState *values[INDEX_MAX_KEYS];
};

KlusterIndexWriter *
kluster_begin_index_writer(const KlusterIndexColumn *column, EState *estate)
{
	MemoryContext caller = MemoryContextSwitchTo(estate->es_query_cxt);
	KlusterIndexWriter *writer = palloc0(sizeof(KlusterIndexWriter));

	writer->definition = column->definition;
	writer->kind = column->kind;
	writer->codec = column->is_current ? kluster_index_codec(column->definition, column->kind) : NULL;
	writer->digests = column->kind == KLUSTER_DIGEST ? kluster_begin_recent_digests(column) : NULL;
	writer->context = CreateExprContext(estate);
	writer->predicate = ExecPrepareQual(column->definition->predicate, estate);
	MemoryContextSwitchTo(caller);
	return writer;
}

/* False if the row fails the predicate. */
static bool
evaluate(KlusterIndexWriter *writer, TupleTableSlot *row, Datum *values, bool *nulls)
{
	writer->context->ecxt_scantuple = row;
	if (!ExecQual(writer->predicate, writer->context))
		return false;
	for (int i = 0; i < writer->definition->count; i++)
	{
		/* Only now, because this checks the privileges for its functions. */
		if (writer->values[i] == NULL)
			writer->values[i] =
				ExecPrepareExpr(writer->definition->parts[i].value, writer->context->ecxt_estate);
		values[i] = ExecEvalExprSwitchContext(writer->values[i], writer->context, &nulls[i]);
	}
	return true;
}

/* The expressions are evaluated in any case, because their errors refuse the row. */
void
kluster_append_index_entry(StringInfo out, KlusterIndexWriter *writer, TupleTableSlot *row)
{
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS];
	bool is_in_index = evaluate(writer, row, values, nulls);
	int start = out->len;

	if (writer->codec == NULL)
		appendStringInfoString(out, kluster_missing_entry(writer->kind));
	else
		kluster_append_entry(out, writer->codec, is_in_index ? values : NULL, nulls);
	if (writer->digests != NULL && is_in_index)
		kluster_note_digest(writer->digests, out->data + start, values, nulls);
	ResetExprContext(writer->context);
}

bool
kluster_has_right_entry(KlusterIndexWriter *writer, TupleTableSlot *row, const char *stored, Size length)
{
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS];
	bool is_in_index = evaluate(writer, row, values, nulls);
	bool is_right = kluster_is_right_entry(writer->codec, stored, length, is_in_index ? values : NULL, nulls);

	ResetExprContext(writer->context);
	return is_right;
}
