/*
 * ddl_retype.c: changes of a column's type that MySQL cannot compute.
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/sysattr.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parse_coerce.h"
#include "parser/parse_collate.h"
#include "parser/parse_expr.h"
#include "parser/parse_relation.h"
#include "parser/parse_type.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/tuplestore.h"

#include "base/quote.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/ddl_track.h"
#include "read/deparse.h"
#include "remote/connection.h"
#include "table/mirrors.h"
#include "table/shape_change.h"
#include "types/value.h"
#include "write/targets.h"

/* A column that is read: one of the key, or one from which the new value is computed. */
typedef struct Field
{
	AttrNumber number;
	char *name; /* in MySQL */
	KlusterCodec *codec;
} Field;

typedef struct Retyping
{
	Oid relid;
	AttrNumber column;
	bool is_cast;
	bool is_replaced;
	TupleDesc before;
	Expr *conversion; /* of a row as it was before */
	List *sources;	  /* Fields */
	char *stored;	  /* the condition in MySQL for rows that are older than the new column */
	MemoryContext context;
} Retyping;

static List *retypings = NIL;

void
kluster_forget_retypings(void)
{
	retypings = NIL;
}

void
kluster_refuse_conversion(const AlterTableCmd *command, Oid type, int32 modifier)
{
	bool has_using = castNode(ColumnDef, command->def)->raw_default != NULL;

	ereport(ERROR,
			(errcode(ERRCODE_DATATYPE_MISMATCH),
			 has_using
				 ? errmsg("result of USING clause for column \"%s\" cannot be cast automatically to type %s",
						  command->name, format_type_be(type))
				 : errmsg("column \"%s\" cannot be cast automatically to type %s", command->name,
						  format_type_be(type)),
			 has_using ? errhint("You might need to add an explicit cast.")
					   : errhint("You might need to specify \"USING %s::%s\".",
								 quote_identifier(command->name), format_type_with_typemod(type, modifier))));
}

/* As PostgreSQL does for its own tables. */
static Expr *
conversion_of(Relation relation, AttrNumber number, const AlterTableCmd *command)
{
	const ColumnDef *definition = castNode(ColumnDef, command->def);
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), number - 1);
	ParseState *state = make_parsestate(NULL);
	ParseNamespaceItem *item =
		addRangeTableEntryForRelation(state, relation, AccessShareLock, NULL, false, true);
	Node *value;
	Oid type;
	int32 modifier;

	addNSItemToQuery(state, item, false, true, true);
	typenameTypeIdAndMod(NULL, definition->typeName, &type, &modifier);
	value = definition->raw_default != NULL
				? transformExpr(state, copyObject(definition->raw_default), EXPR_KIND_ALTER_COL_TRANSFORM)
				: (Node *) makeVar(1, number, column->atttypid, column->atttypmod, column->attcollation, 0);
	value = coerce_to_target_type(state, value, exprType(value), type, modifier, COERCION_ASSIGNMENT,
								  COERCE_IMPLICIT_CAST, -1);
	if (value == NULL)
		kluster_refuse_conversion(command, type, modifier);
	assign_expr_collations(state, value);
	return expression_planner((Expr *) value);
}

static void
add_sources(Retyping *retyping)
{
	Bitmapset *used = NULL;
	int column = -1;

	pull_varattnos((Node *) retyping->conversion, 1, &used);
	while ((column = bms_next_member(used, column)) >= 0)
	{
		AttrNumber number = (AttrNumber) (column + FirstLowInvalidHeapAttributeNumber);
		Field *field = palloc0(sizeof(Field));

		if (number <= 0)
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("USING cannot contain the whole row or a system column of sharded table \"%s\"",
							get_rel_name(retyping->relid))));
		field->number = number;
		field->codec = kluster_codec(TupleDescAttr(retyping->before, number - 1)->atttypid,
									 TupleDescAttr(retyping->before, number - 1)->atttypmod);
		retyping->sources = lappend(retyping->sources, field);
	}
}

static void
plan_table(Oid relid, const AlterTableCmd *command, bool is_cast)
{
	Relation relation = relation_open(relid, NoLock);
	Retyping *retyping = palloc0(sizeof(Retyping));

	retyping->relid = relid;
	retyping->column = get_attnum(relid, command->name);
	retyping->is_cast = is_cast;
	retyping->before = CreateTupleDescCopy(RelationGetDescr(relation));
	retyping->conversion = conversion_of(relation, retyping->column, command);
	retyping->context = CurrentMemoryContext;
	relation_close(relation, NoLock);
	add_sources(retyping);
	retypings = lappend(retypings, retyping);
}

/* For the errors: USING may name only columns of the table in the statement, and a partitioned table can be empty. */
static void
check_conversion(Oid relid, const AlterTableCmd *command)
{
	Relation relation = relation_open(relid, NoLock);

	(void) conversion_of(relation, get_attnum(relid, command->name), command);
	relation_close(relation, NoLock);
}

bool
kluster_plan_retyping(const List *tables, const AlterTableCmd *command, bool is_cast)
{
	const ListCell *cell;

	foreach(cell, tables)
		if (get_attnum(lfirst_oid(cell), command->name) <= 0 ||
			(get_rel_relkind(lfirst_oid(cell)) != RELKIND_PARTITIONED_TABLE &&
			 !kluster_is_managed(lfirst_oid(cell))))
			return false;
	check_conversion(linitial_oid(tables), command);
	foreach(cell, tables)
		if (kluster_is_managed(lfirst_oid(cell)))
			plan_table(lfirst_oid(cell), command, is_cast);
	return true;
}

void
kluster_mark_retypings(KlusterTableShape *after)
{
	ListCell *cell;

	for (int i = 0; i < after->column_count; i++)
		after->columns[i].retyping = KLUSTER_BY_SHARD;
	foreach(cell, retypings)
	{
		const Retyping *retyping = lfirst(cell);

		for (int i = 0; i < after->column_count; i++)
			if (after->relid == retyping->relid && after->columns[i].number == retyping->column &&
				!retyping->is_replaced)
				after->columns[i].retyping =
					retyping->is_cast ? KLUSTER_BY_SHARD_IF_ABLE : KLUSTER_BY_COMPUTE_NODE;
	}
}

/* Where the shard has the former values of a column now. */
static char *
present_name(const KlusterTableShape *before, const KlusterTableShape *after, AttrNumber number)
{
	const KlusterColumnShape *column = kluster_shape_column(after, number);

	return column != NULL && !column->is_replaced
			   ? column->name
			   : kluster_retired_name(after, kluster_shape_column(before, number));
}

/*
 * Other compute nodes may have added rows since the shard replaced the column. Such a row has its value in the new column,
 * and none in the former one. An older row without a former value still has the first value of the new column.
 */
static char *
older_rows(const KlusterTableShape *before, const KlusterTableShape *after, const KlusterColumnShape *column)
{
	const KlusterColumnShape *former = kluster_shape_column(before, column->number);
	StringInfoData condition;

	initStringInfo(&condition);
	kluster_append_identifier(&condition, kluster_retired_name(after, former));
	appendStringInfoString(&condition, " IS NOT NULL");
	if (!former->not_null)
	{
		appendStringInfoString(&condition, " OR ");
		kluster_append_identifier(&condition, column->name);
		appendStringInfo(&condition, " <=> %s", column->initial == NULL ? "NULL" : column->initial);
	}
	return condition.data;
}

void
kluster_note_replaced(const KlusterTableShape *before, const KlusterTableShape *after)
{
	ListCell *cell;

	foreach(cell, retypings)
	{
		Retyping *retyping = lfirst(cell);
		const KlusterColumnShape *column =
			retyping->relid == after->relid ? kluster_shape_column(after, retyping->column) : NULL;
		ListCell *source;

		if (column == NULL || !column->is_replaced)
			continue;
		retyping->is_replaced = true;
		retyping->stored = MemoryContextStrdup(retyping->context, older_rows(before, after, column));
		foreach(source, retyping->sources)
		{
			Field *field = lfirst(source);

			field->name = MemoryContextStrdup(retyping->context, present_name(before, after, field->number));
		}
	}
}

/* The columns that identify a row. */
static List *
key_fields(Oid relid, const KlusterTable *table)
{
	Bitmapset *columns = kluster_key_columns(relid);
	List *fields = NIL;
	int column = -1;

	if (table->row_column != NULL)
	{
		Field *field = palloc0(sizeof(Field));

		field->name = table->row_column;
		field->codec = kluster_codec(INT8OID, -1);
		return list_make1(field);
	}
	while ((column = bms_next_member(columns, column)) >= 0)
	{
		Field *field = palloc0(sizeof(Field));
		Oid type;
		int32 modifier;
		Oid collation;

		get_atttypetypmodcoll(relid, (AttrNumber) column, &type, &modifier, &collation);
		field->name = kluster_column_name(relid, (AttrNumber) column);
		field->codec = kluster_codec(type, modifier);
		fields = lappend(fields, field);
	}
	return fields;
}

static char *
select_text(const List *fields, const KlusterTable *table, const char *condition)
{
	StringInfoData sql;
	const ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, fields)
	{
		appendStringInfoString(&sql, foreach_current_index(cell) == 0 ? "SELECT " : ", ");
		kluster_append_identifier(&sql, ((const Field *) lfirst(cell))->name);
	}
	appendStringInfoString(&sql, " FROM ");
	kluster_append_table(&sql, table);
	appendStringInfo(&sql, " WHERE %s FOR UPDATE", condition);
	return sql.data;
}

/* Computes the values, and keeps the statements that write them: the connection is busy until all rows are read. */
typedef struct Computation
{
	const Retyping *retyping;
	const KlusterTable *table;
	List *key;
	EState *estate;
	ExprState *conversion;
	TupleTableSlot *row;
	KlusterCodec *codec; /* of the new type */
	char *name;			 /* of the new column */
	bool not_null;
	TupleDesc statement;
	Tuplestorestate *statements;
} Computation;

static void
store_row(const Computation *computation, char **values, unsigned long *lengths)
{
	TupleTableSlot *row = ExecClearTuple(computation->row);
	ListCell *cell;

	memset(row->tts_isnull, true, sizeof(bool) * row->tts_tupleDescriptor->natts);
	foreach(cell, computation->retyping->sources)
	{
		const Field *field = lfirst(cell);
		int at = list_length(computation->key) + foreach_current_index(cell);

		row->tts_isnull[field->number - 1] = values[at] == NULL;
		if (values[at] != NULL)
			row->tts_values[field->number - 1] = kluster_read_value(field->codec, values[at], lengths[at]);
	}
	ExecStoreVirtualTuple(row);
}

static void
refuse_null(const Retyping *retyping)
{
	Relation relation = relation_open(retyping->relid, NoLock);

	ereport(ERROR,
			(errcode(ERRCODE_NOT_NULL_VIOLATION),
			 errmsg("column \"%s\" of relation \"%s\" contains null values",
					get_attname(retyping->relid, retyping->column, false), RelationGetRelationName(relation)),
			 errtablecol(relation, retyping->column)));
}

static Datum
update_text(const Computation *computation, char **values, unsigned long *lengths)
{
	ExprContext *context = GetPerTupleExprContext(computation->estate);
	StringInfoData sql;
	bool is_null;
	Datum value;
	ListCell *cell;

	store_row(computation, values, lengths);
	context->ecxt_scantuple = computation->row;
	value = ExecEvalExpr(computation->conversion, context, &is_null);
	if (is_null && computation->not_null)
		refuse_null(computation->retyping);
	initStringInfo(&sql);
	appendStringInfoString(&sql, "UPDATE ");
	kluster_append_table(&sql, computation->table);
	appendStringInfoString(&sql, " SET ");
	kluster_append_identifier(&sql, computation->name);
	appendStringInfoString(&sql, " = ");
	if (is_null)
		appendStringInfoString(&sql, "NULL");
	else
		kluster_append_value(&sql, computation->codec, value);
	foreach(cell, computation->key)
	{
		const Field *field = lfirst(cell);
		int at = foreach_current_index(cell);

		appendStringInfoString(&sql, at == 0 ? " WHERE " : " AND ");
		kluster_append_identifier(&sql, field->name);
		appendStringInfoString(&sql, " = ");
		kluster_append_value(&sql, field->codec, kluster_read_value(field->codec, values[at], lengths[at]));
	}
	return CStringGetTextDatum(sql.data);
}

static void
compute_rows(const Computation *computation)
{
	KlusterResult *result =
		kluster_query(kluster_connection(kluster_reading_shard(computation->table->shard), KLUSTER_WRITE),
					  select_text(list_concat_copy(computation->key, computation->retyping->sources),
								  computation->table, computation->retyping->stored));
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(computation->estate));
		Datum text = update_text(computation, values, lengths);
		bool is_null = false;

		tuplestore_putvalues(computation->statements, computation->statement, &text, &is_null);
		MemoryContextSwitchTo(caller);
		ResetPerTupleExprContext(computation->estate);
	}
	kluster_close(result);
}

static void
write_rows(const Computation *computation)
{
	TupleTableSlot *slot = MakeSingleTupleTableSlot(computation->statement, &TTSOpsMinimalTuple);

	while (tuplestore_gettupleslot(computation->statements, true, false, slot))
	{
		bool is_null;
		char *sql = TextDatumGetCString(slot_getattr(slot, 1, &is_null));
		KlusterChange change = {.shard = computation->table->shard,
								.relation = computation->retyping->relid,
								.operation = CMD_UPDATE,
								.sql = sql};

		(void) kluster_change(&change);
		pfree(sql);
	}
	ExecDropSingleTupleTableSlot(slot);
}

static void
compute(const Retyping *retyping)
{
	const KlusterTable *table = kluster_table(retyping->relid);
	Computation computation = {
		.retyping = retyping,
		.table = table,
		.key = key_fields(retyping->relid, table),
		.estate = CreateExecutorState(),
		.row = MakeSingleTupleTableSlot(retyping->before, &TTSOpsVirtual),
		.name = kluster_column_name(retyping->relid, retyping->column),
		.statement = CreateTemplateTupleDesc(1),
		.statements = tuplestore_begin_heap(false, false, work_mem),
	};
	Relation relation;
	Oid type;
	int32 modifier;
	Oid collation;

	get_atttypetypmodcoll(retyping->relid, retyping->column, &type, &modifier, &collation);
	computation.codec = kluster_codec(type, modifier);
	TupleDescInitEntry(computation.statement, 1, "sql", TEXTOID, -1, 0);
	computation.conversion = ExecPrepareExpr(retyping->conversion, computation.estate);
	relation = relation_open(retyping->relid, NoLock);
	computation.not_null = TupleDescAttr(RelationGetDescr(relation), retyping->column - 1)->attnotnull;
	relation_close(relation, NoLock);
	compute_rows(&computation);
	write_rows(&computation);
	tuplestore_end(computation.statements);
	ExecDropSingleTupleTableSlot(computation.row);
	FreeExecutorState(computation.estate);
}

void
kluster_compute_replaced(bool adds_keys)
{
	bool was_used;
	bool has_computed = false;
	ListCell *cell;

	if (retypings == NIL)
		return;
	kluster_track_settle();
	was_used = kluster_uses_shards();
	foreach(cell, retypings)
	{
		const Retyping *retyping = lfirst(cell);

		if (!retyping->is_replaced || !kluster_has_rows(kluster_read_place(retyping->relid)))
			continue;
		compute(retyping);
		has_computed = true;
	}
	if (has_computed && adds_keys)
		kluster_commit_computed(get_rel_name(((const Retyping *) linitial(retypings))->relid), was_used);
	retypings = NIL;
}
