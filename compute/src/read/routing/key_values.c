/*
 * key_values.c: finds the values that conditions allow for a partition key, and asks PostgreSQL for their partition.
 */
#include "postgres.h"

#include "access/hash.h"
#include "access/nbtree.h"
#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "nodes/plannodes.h"
#include "optimizer/optimizer.h"
#include "partitioning/partdesc.h"
#include "partitioning/partprune.h"
#include "utils/array.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"

#include "base/caught.h"
#include "base/compat.h"
#include "read/joins/effects.h"
#include "read/routing/key_values.h"

/* A constant or parameter that a column of the key may equal. */
typedef struct KeyValue
{
	Node *expression;
	bool is_array; /* it may equal any element */
	Oid function;  /* compares it with the bounds of partitions, or hashes it */
} KeyValue;

typedef struct Search
{
	PartitionKey key;
	int part;
	List *conditions;
	List *visited; /* Vars */
	List *values;  /* KeyValues */
} Search;

static Node *
without_relabeling(Node *node)
{
	while (IsA(node, RelabelType))
		node = (Node *) ((RelabelType *) node)->arg;
	return node;
}

static bool
is_same_column(const Node *node, const Var *column)
{
	const Var *other = (const Var *) node;

	return IsA(node, Var) && other->varlevelsup == 0 && other->varno == column->varno &&
		   other->varattno == column->varattno;
}

/* Of functions only casts are computed. Others might fail for values that an earlier condition is meant to keep from them. */
static bool
is_no_value(Node *node, void *context)
{
	const FuncExpr *call = (FuncExpr *) node;

	if (node == NULL || IsA(node, Const) || IsA(node, CaseTestExpr))
		return false;
	if (IsA(node, Param))
		return ((Param *) node)->paramkind != PARAM_EXTERN;
	if (IsA(node, RelabelType) || IsA(node, ArrayExpr) || IsA(node, ArrayCoerceExpr) || IsA(node, List) ||
		(IsA(node, FuncExpr) &&
		 (call->funcformat == COERCE_IMPLICIT_CAST || call->funcformat == COERCE_EXPLICIT_CAST) &&
		 func_volatile(call->funcid) == PROVOLATILE_IMMUTABLE))
		return expression_tree_walker(node, is_no_value, NULL);
	return true;
}

/* Equality is transitive within an operator family. Not so for a date and a timestamp with time zone, which is only stable. */
static bool
is_key_equality(const Search *search, Oid operator, Oid collation)
{
	PartitionKey key = search->key;
	int equal = key->strategy == PARTITION_STRATEGY_HASH ? HTEqualStrategyNumber : BTEqualStrategyNumber;
	Oid function;

	if ((OidIsValid(key->partcollation[search->part]) && key->partcollation[search->part] != collation) ||
		get_op_opfamily_strategy(operator, key->partopfamily[search->part]) != equal)
		return false;
	function = get_opcode(operator);
	return func_strict(function) && func_volatile(function) == PROVOLATILE_IMMUTABLE;
}

static Oid
function_for(const Search *search, Oid type)
{
	PartitionKey key = search->key;
	Oid family = key->partopfamily[search->part];

	if (type == key->partopcintype[search->part])
		return key->partsupfunc[search->part].fn_oid;
	if (key->strategy == PARTITION_STRATEGY_HASH)
		return get_opfamily_proc(family, type, type, HASHEXTENDED_PROC);
	return get_opfamily_proc(family, key->partopcintype[search->part], type, BTORDER_PROC);
}

/* `side`: of the operator, on which the value is. */
static bool
add_value(Search *search, Oid operator, int side, Node *expression, bool is_array)
{
	KeyValue *value;
	Oid types[2];

	if (is_no_value(expression, NULL))
		return false;
	op_input_types(operator, & types[0], &types[1]);
	value = palloc(sizeof(KeyValue));
	*value = (KeyValue){expression, is_array, function_for(search, types[side])};
	search->values = lappend(search->values, value);
	return OidIsValid(value->function);
}

static bool add_values(Search *search, Node *condition, Var *column);

static bool
add_values_of_column(Search *search, Var *column)
{
	ListCell *cell;

	foreach(cell, search->visited)
		if (is_same_column(lfirst(cell), column))
			return false;
	search->visited = lappend(search->visited, column);
	return add_values(search, (Node *) search->conditions, column);
}

static bool
add_compared_value(Search *search, const OpExpr *comparison, const Var *column)
{
	for (int side = 0; side < 2 && list_length(comparison->args) == 2; side++)
	{
		Node *other = without_relabeling(list_nth(comparison->args, side));

		if (!is_same_column(without_relabeling(list_nth(comparison->args, 1 - side)), column) ||
			!is_key_equality(search, comparison->opno, comparison->inputcollid))
			continue;
		if (IsA(other, Var))
			return ((Var *) other)->varlevelsup == 0 && add_values_of_column(search, (Var *) other);
		return add_value(search, comparison->opno, side, other, false);
	}
	return false;
}

/* True if the condition can only hold where the column has one of the added values. After false, they mean nothing. */
static bool
add_values(Search *search, Node *condition, Var *column)
{
	const ScalarArrayOpExpr *any = (ScalarArrayOpExpr *) condition;
	int before = list_length(search->values);
	ListCell *cell;

	check_stack_depth();
	if (condition == NULL)
		return false;
	if (IsA(condition, OpExpr))
		return add_compared_value(search, (OpExpr *) condition, column);
	if (IsA(condition, ScalarArrayOpExpr))
		return any->useOr && is_same_column(without_relabeling(linitial(any->args)), column) &&
			   is_key_equality(search, any->opno, any->inputcollid) &&
			   add_value(search, any->opno, 1, lsecond(any->args), true);
	if (is_orclause(condition))
	{
		foreach(cell, ((BoolExpr *) condition)->args)
			if (!add_values(search, lfirst(cell), column))
				return false;
		return true;
	}
	if (is_andclause(condition))
		condition = (Node *) ((BoolExpr *) condition)->args;
	foreach(cell, IsA(condition, List) ? (List *) condition : NIL)
	{
		if (add_values(search, lfirst(cell), column))
			return true;
		search->values = list_truncate(search->values, before);
	}
	return false;
}

/* Parameters without a value stay. */
static Node *
with_parameters(Node *node, void *context)
{
	const KlusterParameters *parameters = context;
	const Param *parameter = (Param *) node;
	ParamListInfo list = parameters->list;
	const ParamExternData *data;
	ParamExternData fetched;
	int16 length;
	bool by_value;

	if (node == NULL || !IsA(node, Param))
		return expression_tree_mutator(node, with_parameters, context);
	if (list == NULL || parameter->paramid <= 0 || parameter->paramid > list->numParams)
		return node;
	data = list->paramFetch != NULL ? list->paramFetch(list, parameter->paramid, true, &fetched)
									: &list->params[parameter->paramid - 1];
	if (data->ptype != parameter->paramtype ||
		(!parameters->are_final && (data->pflags & PARAM_FLAG_CONST) == 0))
		return node;
	get_typlenbyval(data->ptype, &length, &by_value);
	return (Node *) makeConst(data->ptype, parameter->paramtypmod, parameter->paramcollid, length,
							  data->value, data->isnull, by_value);
}

/* Another condition may keep the statement from a cast that fails. Functions in C need no rollback. */
static Node *
try_casts(Node *value)
{
	MemoryContext memory = CurrentMemoryContext;
	uint32 held = InterruptHoldoffCount;
	Node *volatile computed = value;

	PG_TRY();
	{
		computed = eval_const_expressions(NULL, value);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(memory);
		if (ERRCODE_TO_CATEGORY(geterrcode()) != ERRCODE_DATA_EXCEPTION)
			PG_RE_THROW();
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	return computed;
}

/* NULL if it is not known. */
static Const *
compute(const KeyValue *value, const KlusterParameters *parameters)
{
	Node *computed = value->expression;

	if (!IsA(computed, Const))
		computed = with_parameters(computed, unconstify(KlusterParameters *, parameters));
	if (!IsA(computed, Const))
		computed = kluster_expression_effects(computed).runs_code ? eval_const_expressions(NULL, computed)
																  : try_casts(computed);
	return IsA(computed, Const) ? (Const *) computed : NULL;
}

/* Asks for the partitions of one value for each column of the key. */
typedef struct Pruning
{
	PartitionPruneContext context;
	PartitionPruneStepOp *step;
	Bitmapset *found;
} Pruning;

static void
begin_pruning(Pruning *pruning, PartitionKey key, PartitionDesc partitions)
{
	pruning->context = (PartitionPruneContext){
		.strategy = key->strategy,
		.partnatts = key->partnatts,
		.nparts = partitions->nparts,
		.boundinfo = partitions->boundinfo,
		.partcollation = key->partcollation,
		.partsupfunc = key->partsupfunc,
		.stepcmpfuncs = palloc0(sizeof(FmgrInfo) * key->partnatts),
		.ppccontext = CurrentMemoryContext,
	};
	pruning->step = makeNode(PartitionPruneStepOp);
	pruning->step->opstrategy =
		key->strategy == PARTITION_STRATEGY_HASH ? HTEqualStrategyNumber : BTEqualStrategyNumber;
	pruning->found = NULL;
}

/* The step has the values of all other columns. False if there are several partitions now. */
static bool
add_partition(Pruning *pruning, Const *last)
{
	llast(pruning->step->exprs) = last;
	pruning->found =
		bms_join(pruning->found, get_matching_partitions(&pruning->context, list_make1(pruning->step)));
	return bms_membership(pruning->found) != BMS_MULTIPLE;
}

static bool
add_partitions_of_array(Pruning *pruning, const Const *array)
{
	ArrayType *elements;
	ArrayIterator iterator;
	Const *element;

	if (array->constisnull)
		return true;
	elements = DatumGetArrayTypeP(array->constvalue);
	element = makeNullConst(ARR_ELEMTYPE(elements), -1, array->constcollid);
	iterator = array_create_iterator(elements, 0, NULL);
	while (array_iterate(iterator, &element->constvalue, &element->constisnull))
		if (!add_partition(pruning, element))
			return false;
	return true;
}

/* `values`: a list for each column. Only the last one may have several. */
static KlusterConfinement
prune(Pruning *pruning, List *values, const KlusterParameters *parameters)
{
	ListCell *column;
	ListCell *cell;

	foreach(column, values)
	{
		pruning->step->exprs = lappend(pruning->step->exprs, NULL);
		pruning->step->cmpfns = lappend_oid(pruning->step->cmpfns, InvalidOid);
		foreach(cell, (List *) lfirst(column))
		{
			const KeyValue *value = lfirst(cell);
			Const *computed = compute(value, parameters);

			if (computed == NULL)
				return KLUSTER_NEEDS_VALUES;
			llast(pruning->step->exprs) = computed;
			llast_oid(pruning->step->cmpfns) = value->function;
			if (lnext(values, column) == NULL &&
				!(value->is_array ? add_partitions_of_array(pruning, computed)
								  : add_partition(pruning, computed)))
				return KLUSTER_NOT_CONFINED;
		}
	}
	return bms_is_empty(pruning->found) ? KLUSTER_NOT_CONFINED : KLUSTER_CONFINED;
}

static bool
is_single(const List *values)
{
	return list_length(values) == 1 && !((const KeyValue *) linitial(values))->is_array;
}

/* 0 for an expression. */
static AttrNumber
named_column(Relation table, Oid named, AttrNumber column)
{
	if (column == InvalidAttrNumber || RelationGetRelid(table) == named)
		return column;
	return get_attnum(named, NameStr(TupleDescAttr(RelationGetDescr(table), column - 1)->attname));
}

KlusterConfinement
kluster_only_partition(Relation table, Oid named, Index number, List *conditions,
					   const KlusterParameters *parameters, Oid *partition)
{
	PartitionKey key = RelationGetPartitionKey(table);
	PartitionDesc partitions;
	List *values = NIL;
	Pruning pruning;
	KlusterConfinement confinement;

	for (int part = 0; part < key->partnatts; part++)
	{
		Search search = {.key = key, .part = part, .conditions = conditions};
		Var column = {.xpr = {T_Var},
					  .varno = (int) number,
					  .varattno = named_column(table, named, key->partattrs[part])};

		if (column.varattno == InvalidAttrNumber || !add_values_of_column(&search, &column) ||
			(part < key->partnatts - 1 && !is_single(search.values)))
			return KLUSTER_NOT_CONFINED;
		values = lappend(values, search.values);
	}
	partitions = RelationGetPartitionDesc(table, true);
	if (partitions->nparts == 0 ||
		(partitions->is_leaf[0] && get_rel_relkind(partitions->oids[0]) != RELKIND_FOREIGN_TABLE))
		return KLUSTER_NOT_CONFINED;
	begin_pruning(&pruning, key, partitions);
	confinement = prune(&pruning, values, parameters);
	if (confinement == KLUSTER_CONFINED)
		*partition = partitions->oids[bms_singleton_member(pruning.found)];
	return confinement;
}
