/*
 * row_identity.c: identifies rows by the primary key, a hidden column, or all their values.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "nodes/makefuncs.h"
#include "optimizer/appendinfo.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "base/quote.h"
#include "read/calls.h"
#include "read/locking/locker.h"
#include "read/row_identity.h"
#include "table/keys/overflow.h"
#include "table/table_keys.h"
#include "table/table_shape.h"

static const char *const row_number_name = "kluster_row_number";
static const char *const whole_row_name = "wholerow";

void
kluster_set_row_number(ItemPointer row, uint64 number)
{
	uint64 page = number == 0 ? 0 : (number - 1) / KLUSTER_ROWS_OF_CTID_PAGE;

	if (page > MaxBlockNumber)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("the number of a row is too large: " UINT64_FORMAT, number)));
	ItemPointerSet(row, (BlockNumber) page, (OffsetNumber) (number - page * KLUSTER_ROWS_OF_CTID_PAGE));
}

/*
 * The name of a key column in the plan. Attribute numbers cannot be used, because they differ between
 * partitions.
 */
static char *
key_name(Relation relation, AttrNumber attribute)
{
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), attribute - 1);

	return psprintf("kluster_key_%d_%s_%u_%d_%u", attribute, NameStr(column->attname), column->atttypid,
					column->atttypmod, column->attcollation);
}

bool
kluster_has_transition_tables(PlannerInfo *root)
{
	Relation named = table_open(planner_rt_fetch(root->parse->resultRelation, root)->relid, NoLock);
	const TriggerDesc *triggers = named->trigdesc;
	bool has = false;

	if (triggers != NULL && root->parse->commandType == CMD_UPDATE)
		has = triggers->trig_update_old_table || triggers->trig_update_new_table;
	if (triggers != NULL && root->parse->commandType == CMD_DELETE)
		has = triggers->trig_delete_old_table;
	table_close(named, NoLock);
	return has;
}

bool
kluster_runs_code_first(PlannerInfo *root)
{
	Relation named = table_open(planner_rt_fetch(root->parse->resultRelation, root)->relid, NoLock);
	const TriggerDesc *triggers = named->trigdesc;
	bool has_trigger =
		triggers != NULL && (root->parse->commandType == CMD_DELETE ? triggers->trig_delete_before_statement
																	: triggers->trig_update_before_statement);

	table_close(named, NoLock);
	return has_trigger || kluster_calls_volatile(root);
}

void
kluster_add_row_identity(PlannerInfo *root, Index table, RangeTblEntry *entry, Relation relation)
{
	Oid id = RelationGetRelid(relation);
	Bitmapset *keys = kluster_key_columns(id);
	int key = -1;

	/* It has the next function, because PostgreSQL 15 does not call this one for it. */
	if (root->parse->commandType == CMD_MERGE)
		return;
	while ((key = bms_next_member(keys, key)) >= 0)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), key - 1);

		add_row_identity_var(root,
							 makeVar(table, column->attnum, column->atttypid, column->atttypmod,
									 column->attcollation, 0),
							 table, key_name(relation, column->attnum));
	}
	if (!bms_is_empty(keys) || kluster_table(id)->row_column != NULL)
		add_row_identity_var(root, makeVar(table, SelfItemPointerAttributeNumber, TIDOID, -1, InvalidOid, 0),
							 table, row_number_name);
	if ((bms_is_empty(keys) && kluster_table(id)->row_column == NULL) ||
		(root->parse->commandType == CMD_DELETE &&
		 (root->parse->returningList != NIL || kluster_has_transition_tables(root) ||
		  kluster_keys_to(id) != NIL || kluster_runs_code_first(root))))
		add_row_identity_var(root, makeVar(table, InvalidAttrNumber, RECORDOID, -1, InvalidOid, 0), table,
							 whole_row_name);
}

/* The keys are taken from the whole row: since PostgreSQL 16, no column can identify a row across an outer join. */
void
kluster_add_merge_identity(PlannerInfo *root, Index table, Oid relid)
{
	if (root->parse->commandType != CMD_MERGE || !kluster_is_managed(relid))
		return;
	/* Some releases, such as 17.12, list the named table only later, and open it again whenever they have removed a join. */
	if (table == root->parse->resultRelation
			? planner_rt_fetch(table, root)->inh ||
				  AttributeNumberIsValid(ExecFindJunkAttributeInTlist(root->processed_tlist, row_number_name))
			: !bms_is_member(table, root->leaf_result_relids))
		return;
	add_row_identity_var(root, makeVar(table, SelfItemPointerAttributeNumber, TIDOID, -1, InvalidOid, 0),
						 table, row_number_name);
	add_row_identity_var(root, makeVar(table, InvalidAttrNumber, RECORDOID, -1, InvalidOid, 0), table,
						 whole_row_name);
}

static void
set_row_type(List *expressions, Index table, Oid type)
{
	ListCell *cell;

	foreach(cell, expressions)
	{
		Var *column =
			IsA(lfirst(cell), TargetEntry) ? (Var *) lfirst_node(TargetEntry, cell)->expr : lfirst(cell);

		if (IsA(column, Var) && column->varno == table && column->varattno == InvalidAttrNumber)
			column->vartype = type;
	}
}

void
kluster_type_whole_row(PlannerInfo *root, RelOptInfo *rel, Oid relation)
{
	/* Partitions have their own row types, and PostgreSQL converts their rows with expressions. */
	if (rel->relid != root->parse->resultRelation)
		return;
	set_row_type(root->processed_tlist, rel->relid, get_rel_type_id(relation));
	set_row_type(rel->reltarget->exprs, rel->relid, get_rel_type_id(relation));
}

static void
take_column(KlusterIdentity *identity, Relation relation, AttrNumber attribute)
{
	identity->attributes[identity->count] = attribute;
	identity->names[identity->count] = kluster_column_name(RelationGetRelid(relation), attribute);
	identity->codecs[identity->count] = kluster_column_codec(RelationGetRelid(relation), attribute);
	identity->count++;
}

static AttrNumber
find_junk(List *targets, const char *name)
{
	AttrNumber found = ExecFindJunkAttributeInTlist(targets, name);

	if (!AttributeNumberIsValid(found))
		elog(ERROR, "the plan does not deliver \"%s\"", name);
	return found;
}

static KlusterIdentity *
new_identity(TupleDesc description)
{
	KlusterIdentity *identity = palloc0(sizeof(KlusterIdentity));

	identity->description = description;
	identity->attributes = palloc(sizeof(AttrNumber) * (description->natts + 1));
	identity->junk = palloc(sizeof(AttrNumber) * (description->natts + 1));
	identity->names = palloc(sizeof(char *) * (description->natts + 1));
	identity->codecs = palloc(sizeof(KlusterCodec *) * (description->natts + 1));
	return identity;
}

KlusterIdentity *
kluster_key_identity(Relation relation)
{
	Bitmapset *keys = kluster_key_columns(RelationGetRelid(relation));
	KlusterIdentity *identity = bms_is_empty(keys) ? NULL : new_identity(RelationGetDescr(relation));

	for (int key = -1; (key = bms_next_member(keys, key)) >= 0;)
		take_column(identity, relation, (AttrNumber) key);
	return identity;
}

KlusterIdentity *
kluster_whole_identity(Relation relation)
{
	KlusterIdentity *identity = new_identity(RelationGetDescr(relation));

	identity->whole = true;
	for (AttrNumber attribute = 1; attribute <= identity->description->natts; attribute++)
		if (!TupleDescAttr(identity->description, attribute - 1)->attisdropped)
			take_column(identity, relation, attribute);
	return identity;
}

KlusterIdentity *
kluster_identity(Relation relation, const KlusterTable *table, List *subplan_targets)
{
	TupleDesc description = RelationGetDescr(relation);
	KlusterIdentity *identity = new_identity(description);
	Bitmapset *keys = kluster_key_columns(RelationGetRelid(relation));

	identity->whole_row = ExecFindJunkAttributeInTlist(subplan_targets, whole_row_name);
	identity->whole = bms_is_empty(keys) && table->row_column == NULL;
	if (!identity->whole)
		identity->ctid = find_junk(subplan_targets, row_number_name);
	if (bms_is_empty(keys) && table->row_column != NULL)
	{
		identity->row_column = table->row_column;
		return identity;
	}
	if (identity->whole)
		(void) find_junk(subplan_targets, whole_row_name);
	for (AttrNumber attribute = 1; attribute <= description->natts; attribute++)
	{
		if (TupleDescAttr(description, attribute - 1)->attisdropped ||
			(!identity->whole && !bms_is_member(attribute, keys)))
			continue;
		if (!identity->whole)
			identity->junk[identity->count] =
				ExecFindJunkAttributeInTlist(subplan_targets, key_name(relation, attribute));
		take_column(identity, relation, attribute);
	}
	return identity;
}

static void
append_comparison(StringInfo out, KlusterIdentity *identity, int column, Datum value, bool is_null)
{
	bool is_json = identity->codecs[column]->mapped.form == KLUSTER_ARRAY;

	if (column > 0)
		appendStringInfoString(out, " AND ");
	kluster_append_identifier(out, identity->names[column]);
	if (is_null)
	{
		appendStringInfoString(out, " IS NULL");
		return;
	}
	appendStringInfoString(out, is_json ? " = CAST(" : " = ");
	kluster_append_value(out, identity->codecs[column], value);
	if (is_json)
		appendStringInfoString(out, " AS JSON)");
}

/* Rows with equal values in all columns are interchangeable, so any of them can be used. */
static void
append_whole_row(StringInfo out, KlusterIdentity *identity, TupleTableSlot *delivered)
{
	bool is_null;
	Datum row = ExecGetJunkAttribute(delivered, identity->whole_row, &is_null);
	HeapTupleHeader header;
	HeapTupleData tuple;

	if (is_null)
		elog(ERROR, "a row to change is not there");
	header = DatumGetHeapTupleHeader(row);
	tuple.t_len = HeapTupleHeaderGetDatumLength(header);
	tuple.t_data = header;
	ItemPointerSetInvalid(&tuple.t_self);
	tuple.t_tableOid = InvalidOid;
	for (int i = 0; i < identity->count; i++)
	{
		Datum value = heap_getattr(&tuple, identity->attributes[i], identity->description, &is_null);

		append_comparison(out, identity, i, value, is_null);
	}
	appendStringInfoString(out, identity->count == 0 ? "TRUE LIMIT 1" : " LIMIT 1");
}

void
kluster_append_key(StringInfo out, KlusterIdentity *identity, TupleTableSlot *row)
{
	slot_getallattrs(row);
	for (int i = 0; i < identity->count; i++)
		append_comparison(out, identity, i, row->tts_values[identity->attributes[i] - 1],
						  row->tts_isnull[identity->attributes[i] - 1]);
}

static Datum
delivered_key(const KlusterIdentity *identity, TupleTableSlot *delivered, int column, bool *is_null)
{
	HeapTupleData row = {0};

	if (AttributeNumberIsValid(identity->junk[column]))
		return ExecGetJunkAttribute(delivered, identity->junk[column], is_null);
	KLUSTER_ASSERT(AttributeNumberIsValid(identity->whole_row));
	row.t_data = DatumGetHeapTupleHeader(ExecGetJunkAttribute(delivered, identity->whole_row, is_null));
	return heap_getattr(&row, identity->attributes[column], identity->description, is_null);
}

void
kluster_append_identity(StringInfo out, KlusterIdentity *identity, TupleTableSlot *delivered)
{
	if (identity->row_column != NULL)
	{
		kluster_append_identifier(out, identity->row_column);
		appendStringInfo(out, " = %s", identity->locked->key);
	}
	else if (identity->whole)
		append_whole_row(out, identity, delivered);
	else
		for (int i = 0; i < identity->count; i++)
		{
			bool is_null;
			Datum value = delivered_key(identity, delivered, i, &is_null);

			append_comparison(out, identity, i, value, is_null);
		}
}
