/*
 * rewrite_plan.c: decides whether a change needs a copy of the table, and how its rows are computed.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/sysattr.h"
#include "catalog/dependency.h"
#include "catalog/partition.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_sequence.h"
#include "catalog/pg_type.h"
#include "commands/sequence.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parse_coerce.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "definitions/keys/ddl_overflow.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/rewrite/rewrite_plan.h"
#include "definitions/tables/ddl_alter_step.h"
#include "definitions/tables/ddl_layer.h"
#include "definitions/tables/ddl_layout.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_value.h"
#include "index/virtual_key.h"
#include "table/keys/key_lock.h"
#include "table/keys/shape_key.h"
#include "table/part.h"
#include "table/shape_change.h"
#include "table/shape_text.h"
#include "table/shape_type.h"

/* The shard would not fill the overflow. */
static bool
has_long_default(Relation relation, const KlusterColumnShape *added)
{
	const char *literal = added->longest == 0
							  ? NULL
							  : kluster_constant_literal(kluster_column_default(relation, added->number),
														 RelationGetRelid(relation), added->number);

	return literal != NULL && strlen(literal) > (size_t) added->longest;
}

static KlusterNeed
need_of_column(Relation relation, const KlusterTableShape *after, const KlusterColumnShape *from,
			   const KlusterColumnShape *to)
{
	const KlusterRetyping *retyping = kluster_retyping_of(RelationGetRelid(relation), to->number);

	if (from == NULL)
		return kluster_differs_by_row(relation, to->number) || has_long_default(relation, to)
				   ? KLUSTER_IF_ROWS
				   : KLUSTER_NEVER;
	if (retyping != NULL && (!retyping->is_cast || !kluster_shard_converts(from, to)))
		return KLUSTER_ALWAYS;
	/* MySQL cuts, rounds and checks values by other rules, and a rollback could not bring them back. */
	if (retyping != NULL && !kluster_only_relabels(retyping) &&
		(!kluster_keeps_values(retyping) || IsA(retyping->conversion, CoerceToDomain)))
		return KLUSTER_IF_ROWS;
	if ((kluster_rewrites_column(from, to) && !kluster_fits_layer(after, from, to)) ||
		(retyping != NULL && !kluster_only_relabels(retyping)))
		return KLUSTER_IF_LARGE;
	return KLUSTER_NEVER;
}

static bool
have_same_columns(const KlusterKeyShape *one, const KlusterKeyShape *other)
{
	if (one == NULL || other == NULL)
		return one == other;
	return one->column_count == other->column_count &&
		   memcmp(one->columns, other->columns, sizeof(AttrNumber) * one->column_count) == 0;
}

/* Online, a copy is better than the rebuild that MySQL would soon make under the lock of a statement. */
static bool
lacks_row_versions(const KlusterTableShape *before, const KlusterTableShape *after)
{
	bool changes_row = before->column_count != after->column_count ||
					   list_length(kluster_virtual_keys(before->index_columns)) !=
						   list_length(kluster_virtual_keys(after->index_columns));

	for (int i = 0; i < after->column_count; i++)
		changes_row = changes_row || kluster_shape_column(before, after->columns[i].number) == NULL;
	return changes_row && kluster_is_online() && kluster_has_last_row_version(before);
}

/* Stored ones are filled in place while nobody can write (index_change.h). A virtual one needs no lock, but REINDEX has one. */
static bool
adds_index_columns(const KlusterTableShape *before, const KlusterTableShape *after)
{
	List *added = kluster_other_index_columns(after->index_columns, before->index_columns);

	return kluster_is_online() && added != NIL &&
		   (kluster_without_virtual(added) != NIL || after->key_count == before->key_count);
}

static KlusterNeed
need_of(Relation relation, const KlusterTableShape *before, const KlusterTableShape *after)
{
	KlusterNeed need = KLUSTER_NEVER;

	if (kluster_outgrows_layers(before, after) || kluster_changes_layout(before, after) ||
		kluster_changes_stand_ins(before, after))
		return KLUSTER_ALWAYS;
	if (!have_same_columns(kluster_shape_primary(before), kluster_shape_primary(after)) ||
		kluster_rewrites_for_keys(before, after) || adds_index_columns(before, after) ||
		lacks_row_versions(before, after) ||
		(after->stamps == KLUSTER_INDEXED_STAMPS && !kluster_keeps_key_lock(before, after)))
		need = KLUSTER_IF_LARGE;
	for (int i = 0; i < after->column_count; i++)
	{
		const KlusterColumnShape *to = &after->columns[i];
		KlusterNeed own = need_of_column(relation, after, kluster_shape_column(before, to->number), to);

		need = Max(need, own);
	}
	return need;
}

/* The position of the field for a column of the table; it is added if necessary. */
static int
field_for(KlusterRewrite *rewrite, AttrNumber number, bool is_key)
{
	const KlusterColumnShape *column = kluster_shape_column(rewrite->before, number);
	bool is_whole = !is_key && column != NULL && column->longest > 0;
	KlusterField *field;
	ListCell *cell;

	foreach(cell, rewrite->fields)
		if (((KlusterField *) lfirst(cell))->number == number &&
			((KlusterField *) lfirst(cell))->is_whole == is_whole)
			return foreach_current_index(cell);
	field = palloc0(sizeof(KlusterField));
	field->number = number;
	field->is_whole = is_whole;
	field->name = column == NULL ? KLUSTER_ROW_ID : column->name;
	field->type = column == NULL ? "bigint unsigned" : column->type;
	field->codec =
		column == NULL ? kluster_codec(INT8OID, -1) : kluster_codec(column->base_type, column->modifier);
	rewrite->fields = lappend(rewrite->fields, field);
	return list_length(rewrite->fields) - 1;
}

static KlusterField *
field_of(KlusterRewrite *rewrite, AttrNumber number, bool is_key)
{
	int position = field_for(rewrite, number, is_key);

	return list_nth(rewrite->fields, position);
}

static List *
columns_in(Expr *expression)
{
	Bitmapset *used = NULL;
	List *columns = NIL;
	int column = -1;

	pull_varattnos((Node *) expression, 1, &used);
	while ((column = bms_next_member(used, column)) >= 0)
		columns = lappend_int(columns, column + FirstLowInvalidHeapAttributeNumber);
	return columns;
}

/* Does the shard get the same literal for each value as before? */
static bool
keeps_literals(const KlusterRewrite *rewrite, AttrNumber number)
{
	const KlusterRetyping *retyping = kluster_retyping_of(rewrite->after->relid, number);
	const KlusterColumnShape *from = kluster_shape_column(rewrite->before, number);
	const KlusterColumnShape *to = kluster_shape_column(rewrite->after, number);

	if (from == NULL || from->form != to->form || from->longest != to->longest ||
		((from->layout & KLUSTER_WITH_ROOM) != 0 && strcmp(from->type, to->type) != 0))
		return false;
	return retyping == NULL || kluster_keeps_values(retyping);
}

bool
kluster_has_origins(const KlusterRewrite *rewrite)
{
	return rewrite->spread != NULL && rewrite->spread->source_count > 1;
}

static void
plan_key(KlusterRewrite *rewrite)
{
	const KlusterKeyShape *primary = kluster_shape_primary(rewrite->before);
	const KlusterTableShape *after = rewrite->after;

	rewrite->keeps_key =
		!kluster_has_origins(rewrite) && have_same_columns(primary, kluster_shape_primary(after));
	if (primary == NULL)
		rewrite->key = list_make1(field_of(rewrite, 0, true));
	for (int i = 0; primary != NULL && i < primary->column_count; i++)
	{
		rewrite->key = lappend(rewrite->key, field_of(rewrite, primary->columns[i], true));
		rewrite->keeps_key = rewrite->keeps_key && keeps_literals(rewrite, primary->columns[i]);
	}
	/* Under a lock no comparison would notice that one row has replaced another. */
	rewrite->keeps_unique = kluster_is_online() && rewrite->spread == NULL;
	for (int i = 0; i < after->key_count; i++)
	{
		/* An index with a converted column is created again, and so has another OID. */
		bool is_kept = after->keys[i].primary && rewrite->keeps_key;

		for (int k = 0; k < rewrite->before->key_count; k++)
			is_kept = is_kept || rewrite->before->keys[k].index == after->keys[i].index;
		rewrite->keeps_unique = rewrite->keeps_unique && (is_kept || !after->keys[i].unique);
	}
}

/* Partitions can have their columns with other numbers, and in another order. */
static AttrNumber
number_of(const KlusterTableShape *shape, const char *name)
{
	for (int i = 0; i < shape->column_count; i++)
		if (strcmp(shape->columns[i].name, name) == 0)
			return shape->columns[i].number;
	elog(ERROR, "table \"%s\" has no column \"%s\" on its shard", shape->label, name);
}

static bool
have_same_fields(const KlusterRewrite *one, const KlusterRewrite *other)
{
	bool same = list_length(one->key) == list_length(other->key) &&
				list_length(one->fields) == list_length(other->fields);

	for (int i = 0; same && i < list_length(one->fields); i++)
	{
		const KlusterField *a = list_nth(one->fields, i);
		const KlusterField *b = list_nth(other->fields, i);

		same = strcmp(a->name, b->name) == 0 && (i >= list_length(one->key) || strcmp(a->type, b->type) == 0);
	}
	return same;
}

/* After its key, it reads all columns in the order of the first source. */
static void
join_spread(KlusterRewrite *source)
{
	KlusterSpread *spread = source->spread;
	const KlusterRewrite *first;

	source->origin = list_length(spread->sources);
	spread->sources = lappend(spread->sources, source);
	first = linitial(spread->sources);
	for (int i = 0; i < first->before->column_count; i++)
		(void) field_for(source, number_of(source->before, first->before->columns[i].name), false);
	if (!have_same_fields(first, source))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot move the rows of table \"%s\" to other partitions", source->label),
						errdetail("The shards store the primary keys of \"%s\" and \"%s\" in different ways.",
								  first->before->label, source->before->label),
						errhint("Drop a key that only one of them has, or run REINDEX TABLE first.")));
}

/* The sequence that was created with a new column; InvalidOid if the value is anything else. */
static Oid
own_sequence(Oid relid, const char *column, Node *value)
{
	Node *call = strip_implicit_coercions(value);
	Oid sequence = InvalidOid;
	Oid table;
	int32 number;

	if (IsA(call, NextValueExpr))
		return castNode(NextValueExpr, call)->seqid;
	if (IsA(call, FuncExpr) && castNode(FuncExpr, call)->funcid == F_NEXTVAL &&
		IsA(linitial(castNode(FuncExpr, call)->args), Const))
		sequence = DatumGetObjectId(linitial_node(Const, castNode(FuncExpr, call)->args)->constvalue);
	if (!OidIsValid(sequence) || !sequenceIsOwned(sequence, DEPENDENCY_AUTO, &table, &number))
		return InvalidOid;
	return strcmp(get_attname(table, (AttrNumber) number, false), column) == 0 &&
				   list_member_oid(find_all_inheritors(table, NoLock, NULL), relid)
			   ? sequence
			   : InvalidOid;
}

/* A new sequence can have RESTART WITH. */
static int64
first_value(Oid sequence)
{
	Relation relation = relation_open(sequence, AccessShareLock);
	SysScanDesc scan = systable_beginscan(relation, InvalidOid, false, NULL, 0, NULL);
	HeapTuple row = systable_getnext(scan);
	int64 value = ((Form_pg_sequence_data) GETSTRUCT(row))->last_value;

	systable_endscan(scan);
	relation_close(relation, NoLock);
	return value;
}

/* PostgreSQL has numbered the rows of such a table already, and a counter would repeat these numbers. */
static void
refuse_local_children(Oid sequence)
{
	Oid table;
	int32 number;
	ListCell *cell;

	foreach(cell, sequenceIsOwned(sequence, DEPENDENCY_AUTO, &table, &number)
					  ? find_all_inheritors(table, NoLock, NULL)
					  : NIL)
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_RELATION)
			ereport(
				ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot add a serial column while table \"%s\", which is on no shard, inherits it",
						get_rel_name(lfirst_oid(cell)))));
}

static KlusterCounter *
counter_for(Oid sequence, List **counters)
{
	KlusterCounter *counter;
	HeapTuple tuple;
	Form_pg_sequence form;
	ListCell *cell;

	foreach(cell, *counters)
	{
		counter = lfirst(cell);
		if (get_relname_relid(counter->name, counter->namespace) == sequence)
			return counter;
	}
	refuse_local_children(sequence);
	tuple = SearchSysCache1(SEQRELID, ObjectIdGetDatum(sequence));
	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for sequence %u", sequence);
	form = (Form_pg_sequence) GETSTRUCT(tuple);
	counter = palloc(sizeof(KlusterCounter));
	*counter = (KlusterCounter){.namespace = get_rel_namespace(sequence),
								.name = get_rel_name(sequence),
								.start = first_value(sequence),
								.increment = form->seqincrement,
								.minimum = form->seqmin,
								.maximum = form->seqmax,
								.cycles = form->seqcycle};
	ReleaseSysCache(tuple);
	*counters = lappend(*counters, counter);
	return counter;
}

static void
plan_new_column(KlusterTarget *target, Relation relation, List **counters)
{
	const KlusterColumnShape *column = target->column;
	Node *value = kluster_column_default(relation, column->number);
	Oid sequence =
		value == NULL ? InvalidOid : own_sequence(RelationGetRelid(relation), target->label, value);

	if (OidIsValid(sequence))
	{
		target->counter = counter_for(sequence, counters);
		return;
	}
	/* A domain may refuse NULL. */
	if (value == NULL)
		value = coerce_to_target_type(NULL,
									  (Node *) makeNullConst(column->base_type, column->modifier, InvalidOid),
									  column->base_type, column->pg_type, -1, COERCION_ASSIGNMENT,
									  COERCE_IMPLICIT_CAST, -1);
	target->value = (Expr *) value;
	target->is_generated =
		TupleDescAttr(RelationGetDescr(relation), column->number - 1)->attgenerated != '\0';
}

static KlusterTarget *
make_target(Oid relid, const KlusterColumnShape *column)
{
	KlusterTarget *target = palloc0(sizeof(KlusterTarget));

	target->column = column;
	target->label = get_attname(relid, column->number, false);
	target->codec = kluster_codec(column->base_type, column->modifier);
	target->codec->longest = column->longest;
	target->codec->lacks_room = kluster_lacks_room(relid, column->number);
	target->field = -1;
	return target;
}

static KlusterTarget *
plan_target(KlusterRewrite *rewrite, Relation relation, const KlusterColumnShape *column, List **counters)
{
	const KlusterRetyping *retyping = kluster_retyping_of(RelationGetRelid(relation), column->number);
	KlusterTarget *target = make_target(RelationGetRelid(relation), column);
	ListCell *cell;

	if (kluster_shape_column(rewrite->before, column->number) == NULL)
		plan_new_column(target, relation, counters);
	else if (retyping == NULL)
		target->field = field_for(rewrite, column->number, false);
	else
	{
		target->value = copyObject(retyping->conversion);
		rewrite->old_row = CreateTupleDescCopy(retyping->before);
		foreach(cell, columns_in(target->value))
			field_of(rewrite, (AttrNumber) lfirst_int(cell), false)->is_source = true;
	}
	return target;
}

/* Notes that an expression reads the new row. False if it needs more than its columns. */
static bool
note_sources(KlusterRewrite *rewrite, Expr *expression)
{
	List *columns = columns_in(expression);
	ListCell *cell;

	foreach(cell, rewrite->targets)
	{
		KlusterTarget *target = lfirst(cell);

		target->is_source = target->is_source || list_member_int(columns, target->column->number);
	}
	return !list_member_int(columns, InvalidAttrNumber);
}

static void
plan_check(KlusterRewrite *rewrite, Oid constraint)
{
	HeapTuple tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint));
	KlusterCheck *check = palloc(sizeof(KlusterCheck));
	bool is_null;

	check->constraint = constraint;
	check->name = get_constraint_name(constraint);
	check->condition = stringToNode(
		TextDatumGetCString(SysCacheGetAttr(CONSTROID, tuple, Anum_pg_constraint_conbin, &is_null)));
	ReleaseSysCache(tuple);
	/* A check of the whole row is left to kluster_check_rows(), because it needs the new type of the rows. */
	if (note_sources(rewrite, check->condition))
		rewrite->checks = lappend(rewrite->checks, check);
}

static void
note_index_sources(KlusterRewrite *rewrite)
{
	ListCell *cell;
	ListCell *other;

	foreach(cell, rewrite->after->index_columns)
	{
		const KlusterIndexColumn *column = lfirst(cell);

		foreach(other, rewrite->targets)
		{
			KlusterTarget *target = lfirst(other);

			target->is_source =
				target->is_source || bms_is_member(target->column->number, column->definition->sources);
		}
	}
}

static void
plan_index_columns(KlusterRewrite *rewrite)
{
	ListCell *cell;

	note_index_sources(rewrite);
	foreach(cell, rewrite->after->index_columns)
	{
		const KlusterIndexColumn *column = lfirst(cell);

		if (column->kind == KLUSTER_DIGEST &&
			kluster_named_index_column(rewrite->before->index_columns, column->name) == NULL)
			rewrite->keeps_unique = false;
	}
}

/* A counter does not move its sequence until the end, so nextval() would repeat its numbers. */
static bool
refuse_counted_sequences(Node *node, void *counters)
{
	const Const *value = (const Const *) node;
	ListCell *cell;

	if (node == NULL || !IsA(node, Const) || value->consttype != REGCLASSOID || value->constisnull)
		return expression_tree_walker(node, refuse_counted_sequences, counters);
	foreach(cell, (List *) counters)
	{
		const KlusterCounter *counter = lfirst(cell);

		if (get_relname_relid(counter->name, counter->namespace) == DatumGetObjectId(value->constvalue))
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("new sequence \"%s\" cannot fill two columns in one statement", counter->name),
					 errhint("Add the columns one after the other.")));
	}
	return false;
}

static void
plan_rows(KlusterRewrite *rewrite, Relation relation, const KlusterKnown *known, List **counters)
{
	ListCell *cell;

	rewrite->schema = get_namespace_name(RelationGetNamespace(relation));
	rewrite->new_row = CreateTupleDescCopy(RelationGetDescr(relation));
	rewrite->old_row = rewrite->new_row;
	plan_key(rewrite);
	if (rewrite->spread != NULL)
	{
		join_spread(rewrite);
		rewrite->spread->copies = lappend(rewrite->spread->copies, rewrite);
	}
	for (int i = 0; i < rewrite->after->column_count; i++)
		rewrite->targets =
			lappend(rewrite->targets, plan_target(rewrite, relation, &rewrite->after->columns[i], counters));
	foreach(cell, rewrite->targets)
		if (((KlusterTarget *) lfirst(cell))->is_generated)
			(void) note_sources(rewrite, ((KlusterTarget *) lfirst(cell))->value);
	foreach(cell, rewrite->targets)
		(void) refuse_counted_sequences((Node *) ((KlusterTarget *) lfirst(cell))->value, *counters);
	plan_index_columns(rewrite);
	foreach(cell, kluster_valid_checks(RelationGetRelid(relation), InvalidOid))
		if (!list_member_oid(known->checks, lfirst_oid(cell)))
			plan_check(rewrite, lfirst_oid(cell));
}

static KlusterRewrite *
make_rewrite(KlusterTableShape *before, KlusterTableShape *after, KlusterSpread *spread)
{
	KlusterRewrite *rewrite = palloc0(sizeof(KlusterRewrite));
	Oid whole;

	rewrite->relid = spread != NULL ? spread->relid : before->relid;
	whole = kluster_table_of_part(rewrite->relid);
	rewrite->label = get_rel_name(OidIsValid(whole) ? whole : rewrite->relid);
	rewrite->before = before;
	rewrite->after = after;
	rewrite->source = before->table;
	rewrite->spread = spread;
	return rewrite;
}

KlusterRewrite *
kluster_plan_rewrite(KlusterTableShape *before, KlusterTableShape *after, const KlusterKnown *known,
					 KlusterNeed least, List **counters, KlusterSpread *spread)
{
	Relation relation = relation_open(after->relid, NoLock);
	KlusterRewrite *rewrite = make_rewrite(before, after, spread);

	KLUSTER_ASSERT(before->relid == after->relid && known->relid == after->relid);
	rewrite->need = least == KLUSTER_ALWAYS ? least : need_of(relation, before, after);
	rewrite->need = Max(rewrite->need, least);
	for (int i = 0; i < after->column_count; i++)
		after->columns[i].has_layer = false;
	if (rewrite->need != KLUSTER_NEVER)
		plan_rows(rewrite, relation, known, counters);
	relation_close(relation, NoLock);
	return rewrite->need == KLUSTER_NEVER ? NULL : rewrite;
}

KlusterRewrite *
kluster_plan_reading(KlusterTableShape *shape, const Bitmapset *sources)
{
	Relation relation = relation_open(shape->relid, NoLock);
	KlusterRewrite *rewrite = make_rewrite(shape, shape, NULL);

	rewrite->shards = kluster_shards_of(shape);
	rewrite->old_row = CreateTupleDescCopy(RelationGetDescr(relation));
	relation_close(relation, NoLock);
	plan_key(rewrite);
	rewrite->keeps_key = true;
	for (int number = -1; (number = bms_next_member(sources, number)) >= 0;)
		field_of(rewrite, (AttrNumber) number, false)->is_source = true;
	return rewrite;
}

static bool
has_same_key(const KlusterTableShape *before, const KlusterTableShape *after)
{
	const KlusterKeyShape *from = kluster_shape_primary(before);
	const KlusterKeyShape *to = kluster_shape_primary(after);

	if (from == NULL || to == NULL || from->column_count != to->column_count)
		return from == to;
	for (int i = 0; i < from->column_count; i++)
	{
		const KlusterColumnShape *one = kluster_shape_column(before, from->columns[i]);
		const KlusterColumnShape *other = kluster_shape_column(after, to->columns[i]);

		if (strcmp(one->name, other->name) != 0 || one->longest != other->longest)
			return false;
	}
	return true;
}

static KlusterRewrite *
plan_copy(KlusterRewrite *first, KlusterTableShape *after)
{
	Relation relation = relation_open(after->relid, NoLock);
	KlusterRewrite *copy = memcpy(palloc(sizeof(KlusterRewrite)), first, sizeof(KlusterRewrite));

	KLUSTER_ASSERT(after->column_count == first->before->column_count && after->foreign_key_count == 0);
	copy->after = after;
	copy->is_new = true;
	copy->schema = get_namespace_name(RelationGetNamespace(relation));
	copy->shards = kluster_shards_of(after);
	copy->old_row = copy->new_row = CreateTupleDescCopy(RelationGetDescr(relation));
	copy->keeps_key = !kluster_has_origins(first) && has_same_key(first->before, after);
	/* Under a lock all rows are of one moment, and no comparison would notice that one has replaced another. */
	copy->keeps_unique = kluster_is_online();
	for (int i = 0; i < after->column_count; i++)
	{
		KlusterTarget *target = make_target(after->relid, &after->columns[i]);

		after->columns[i].has_layer = false;
		target->field = field_for(first, number_of(first->before, after->columns[i].name), false);
		copy->targets = lappend(copy->targets, target);
	}
	note_index_sources(copy);
	relation_close(relation, NoLock);
	return copy;
}

KlusterSpread *
kluster_begin_spread(Oid relid, int source_count)
{
	KlusterSpread *spread = palloc0(sizeof(KlusterSpread));

	spread->relid = relid;
	spread->source_count = source_count;
	return spread;
}

static void
plan_routing(KlusterSpread *spread, Relation table)
{
	KlusterRewrite *first = linitial(spread->copies);
	Relation part = relation_open(first->after->relid, NoLock);
	PartitionKey key = RelationGetPartitionKey(table);
	int expressions = 0;

	for (int i = 0; i < key->partnatts; i++)
	{
		spread->key = lappend(spread->key, key->partattrs[i] == 0
											   ? list_nth(key->partexprs, expressions++)
											   : makeVar(1, key->partattrs[i], key->parttypid[i],
														 key->parttypmod[i], key->parttypcoll[i], 0));
		spread->collations[i] = key->partcollation[i];
		fmgr_info(key->partsupfunc[i].fn_oid, &spread->hashes[i]);
	}
	spread->key = map_partition_varattnos(copyObject(spread->key), 1, part, table);
	if (!note_sources(first, (Expr *) spread->key))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot move the rows of table \"%s\" to other partitions", first->label),
				 errdetail("Its key contains the whole row."), errhint("Distribute it by columns first.")));
	relation_close(part, NoLock);
}

void
kluster_complete_spread(KlusterSpread *spread)
{
	Relation table = relation_open(spread->relid, NoLock);
	const KlusterRewrite *first = linitial(spread->copies);
	ListCell *copy;
	ListCell *cell;

	KLUSTER_ASSERT(list_length(spread->sources) == spread->source_count);
	if (list_length(spread->copies) > 1)
		plan_routing(spread, table);
	relation_close(table, NoLock);
	foreach(copy, spread->copies)
		foreach(cell, ((const KlusterRewrite *) lfirst(copy))->targets)
		{
			KlusterTarget *target = lfirst(cell);

			if (target->field < 0)
				target->computed = number_of(first->after, target->column->name);
		}
}

List *
kluster_plan_spreading(Oid relid, const List *former, const List *shapes)
{
	KlusterSpread *spread = kluster_begin_spread(relid, list_length(former));
	const ListCell *cell;

	/* The catalogs do not have former partitions any more. */
	foreach(cell, former)
	{
		KlusterTableShape *unlinked =
			memcpy(palloc(sizeof(KlusterTableShape)), lfirst(cell), sizeof(KlusterTableShape));
		KlusterRewrite *source = make_rewrite(lfirst(cell), unlinked, spread);

		unlinked->foreign_key_count = 0;
		source->need = KLUSTER_ALWAYS;
		plan_key(source);
		join_spread(source);
	}
	foreach(cell, shapes)
		spread->copies = lappend(spread->copies, plan_copy(linitial(spread->sources), lfirst(cell)));
	kluster_complete_spread(spread);
	return list_copy(spread->sources);
}

List *
kluster_copies_of(const List *rewrites)
{
	List *copies = NIL;
	const ListCell *cell;

	foreach(cell, rewrites)
	{
		KlusterRewrite *rewrite = lfirst(cell);

		if (rewrite->spread == NULL)
			copies = lappend(copies, rewrite);
		else if (rewrite->origin == 0)
			copies = list_concat(copies, rewrite->spread->copies);
	}
	return copies;
}

/* The lock of the table does not keep others from adding a constraint to a domain that it does not have yet. */
static void
append_domain(StringInfo text, Oid type)
{
	while (get_typtype(type) == TYPTYPE_DOMAIN)
	{
		HeapTuple tuple = SearchSysCache1(TYPEOID, ObjectIdGetDatum(type));
		Form_pg_type form = (Form_pg_type) GETSTRUCT(tuple);

		appendStringInfo(text, " %d %s", form->typnotnull,
						 nodeToString(kluster_valid_checks(InvalidOid, type)));
		type = form->typbasetype;
		ReleaseSysCache(tuple);
	}
}

char *
kluster_plan_text(const KlusterRewrite *rewrite)
{
	KlusterTableShape unlinked = *rewrite->after;
	StringInfoData text;
	ListCell *cell;

	unlinked.foreign_key_count = 0;
	initStringInfo(&text);
	appendStringInfo(&text, "%s %s", nodeToString(kluster_shards_of(rewrite->after)),
					 kluster_create_table_text(&unlinked, ""));
	for (int i = 0; i < rewrite->after->foreign_key_count; i++)
		appendStringInfo(&text, " %s", rewrite->after->foreign_keys[i].label);
	foreach(cell, rewrite->targets)
	{
		const KlusterTarget *target = lfirst(cell);

		appendStringInfo(&text, " %u %d %s", target->column->pg_type, target->column->longest,
						 nodeToString(target->value));
		append_domain(&text, target->column->pg_type);
	}
	foreach(cell, rewrite->checks)
		appendStringInfo(&text, " %s", ((const KlusterCheck *) lfirst(cell))->name);
	foreach(cell,
			rewrite->is_new ? NIL : kluster_copies_of(list_make1(unconstify(KlusterRewrite *, rewrite))))
		if (((const KlusterRewrite *) lfirst(cell))->is_new)
			appendStringInfo(&text, " %s", kluster_plan_text(lfirst(cell)));
	return text.data;
}

void
kluster_note_checked(const List *known, const KlusterRewrite *rewrite)
{
	const ListCell *cell;
	const ListCell *check;

	foreach(cell, known)
	{
		KlusterKnown *table = lfirst(cell);

		if (table->relid != rewrite->after->relid)
			continue;
		foreach(check, rewrite->checks)
			table->checks = lappend_oid(table->checks, ((const KlusterCheck *) lfirst(check))->constraint);
		table->column_count = rewrite->new_row->natts;
		table->types = palloc(sizeof(Oid) * (table->column_count + 1));
		for (int i = 0; i < table->column_count; i++)
			table->types[i] = TupleDescAttr(rewrite->new_row, i)->atttypid;
	}
}
