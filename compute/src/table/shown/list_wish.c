/*
 * list_wish.c: finds out what a statement on the catalogs wants to see of distributed tables.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_partitioned_table.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "table/shown/list_wish.h"
#include "table/shown/shown_sum.h"

/* No relation has it, so only a negation accepts it. */
#define OTHER_KIND '-'

typedef struct Findings
{
	KlusterListWish wish;
	bool reads_kind;		/* in another way than by a test */
	bool needs_ordinary;	/* a test would miss the table if it were partitioned */
	bool needs_partitioned; /* a condition looks for this kind */
	bool reads_partition_keys;
	bool reads_children;
	bool reads_figures; /* see shown_sum.h */
} Findings;

typedef struct Search
{
	Findings *found;
	List *queries;	 /* around the expression, the innermost first */
	bool selects;	 /* false in the output of a list, and in conditions that leave out what they describe */
	bool is_exact;	 /* in an operand of = */
	bool is_oid;	 /* in a cast to an OID */
	bool only_sorts; /* in an ORDER BY that does not decide which rows there are */
} Search;

static bool
needs_parts(Oid function)
{
	return function == F_PG_PARTITION_TREE || function == F_PG_PARTITION_ROOT ||
		   function == F_PG_PARTITION_ANCESTORS;
}

static bool
is_cast_to_oid(const Node *node)
{
	Oid type = IsA(node, RelabelType) || IsA(node, FuncExpr) || IsA(node, ArrayCoerceExpr) ? exprType(node)
																						   : InvalidOid;

	return type == OIDOID || type == REGCLASSOID || type == OIDARRAYOID;
}

static bool
can_be_name(const Search *search, Oid type)
{
	Oid base = getBaseType(type_is_array(type) ? get_element_type(type) : type);

	return base == NAMEOID || base == TEXTOID || base == VARCHAROID || base == REGCLASSOID ||
		   base == REGNAMESPACEOID || base == OIDOID ||
		   (search->is_oid && (base == INT2OID || base == INT4OID || base == INT8OID));
}

/* Such as 'orders_p%', '_p[0-9]+' and '%_p0', or a piece to which the query appends the number. */
static bool
is_pattern_of_parts(const char *text)
{
	for (const char *rest = text; (rest = strstr(rest, "_p")) != NULL; rest++)
		if (rest[2] == '\0' || strchr("%[\\.", rest[2]) != NULL ||
			(isdigit((unsigned char) rest[2]) && (rest == text || strpbrk(text, "%\\") != NULL)))
			return true;
	return false;
}

static void
wish_parts(const Search *search, bool does, KlusterWishedParts parts)
{
	if (does)
		search->found->wish.parts = Max(search->found->wish.parts, parts);
}

/* Returns whether it may name something that lists leave out. */
static bool
examine_constant(const Search *search, const Const *value)
{
	Oid output;
	bool is_long;
	char *text;

	if (value->consttype == OIDOID)
		return DatumGetObjectId(value->constvalue) >= FirstNormalObjectId;
	getTypeOutputInfo(value->consttype, &output, &is_long);
	text = OidOutputFunctionCall(output, value->constvalue);
	wish_parts(search, search->selects && !search->is_exact && is_pattern_of_parts(text), KLUSTER_ALL_PARTS);
	return search->is_oid || value->consttype == OIDARRAYOID || value->consttype == REGCLASSOID ||
		   strstr(text, "_p") != NULL || strstr(text, "kluster") != NULL;
}

static RangeTblEntry *
source_of(const Search *search, const Var *column)
{
	return rt_fetch(column->varno, list_nth_node(Query, search->queries, column->varlevelsup)->rtable);
}

static bool
is_column(const Search *search, const Node *node, AttrNumber of_pg_class)
{
	const Var *column = (const Var *) node;

	return IsA(node, Var) && column->varattno == of_pg_class &&
		   source_of(search, column)->relid == RelationRelationId;
}

static bool
reads_more_than_one(Node *node, void *argument)
{
	Var **column = argument;

	if (node == NULL)
		return false;
	if (!IsA(node, Var))
		return IsA(node, SubLink) || IsA(node, Aggref) || IsA(node, GroupingFunc) ||
			   expression_tree_walker(node, reads_more_than_one, argument);
	if (*column == NULL)
		*column = (Var *) node;
	return (*column)->vartype != CHAROID || !equal(*column, node);
}

/* A condition on nothing but relkind, which may come from a subquery or view. */
static bool
is_test_of_kind(const Search *search, Node *node)
{
	Var *column = NULL;

	return (IsA(node, OpExpr) || IsA(node, ScalarArrayOpExpr) || IsA(node, BoolExpr) ||
			IsA(node, CaseExpr)) &&
		   exprType(node) == BOOLOID && !reads_more_than_one(node, &column) && column != NULL &&
		   strcmp(get_rte_attribute_name(source_of(search, column), column->varattno), "relkind") == 0;
}

static Node *
with_kind(Node *node, void *kind)
{
	return node != NULL && IsA(node, Var) ? copyObject((Node *) kind)
										  : expression_tree_mutator(node, with_kind, kind);
}

/* `otherwise`: the answer if it depends on a parameter. */
static bool
accepts(Node *test, char kind, bool otherwise)
{
	Const *result =
		(Const *) eval_const_expressions(NULL, with_kind(test, makeConst(CHAROID, -1, InvalidOid, 1,
																		 CharGetDatum(kind), false, true)));

	return IsA(result, Const) ? !result->constisnull && DatumGetBool(result->constvalue) : otherwise;
}

static void
examine_test(const Search *search, Node *test, char ordinary_kind, char partitioned_kind)
{
	bool ordinary = accepts(test, ordinary_kind, true);
	bool partitioned = accepts(test, partitioned_kind, false);

	search->found->wish.is_list |= ordinary;
	search->found->needs_ordinary |= ordinary && !partitioned;
	search->found->needs_partitioned |=
		search->selects && ordinary != partitioned && ordinary == accepts(test, OTHER_KIND, false);
}

static void
enter_operator(Search *search, Oid operator, List * operands)
{
	const char *name = get_opname(operator);
	Node *left = linitial(operands);
	Node *right = llast(operands);
	bool is_false =
		IsA(right, Const) && exprType(right) == BOOLOID && !DatumGetBool(castNode(Const, right)->constvalue);

	search->is_exact = strcmp(name, "=") == 0;
	search->selects &= name[0] != '!' && strcmp(name, "<>") != 0 && !is_false;
	search->found->wish.names_relation |=
		search->is_exact && !contain_var_clause(right) && list_length(search->queries) == 1 &&
		(is_column(search, left, Anum_pg_class_oid) || is_column(search, left, Anum_pg_class_relname));
}

static bool
is_negation(Node *node)
{
	if (IsA(node, BooleanTest))
		return castNode(BooleanTest, node)->booltesttype == IS_FALSE ||
			   castNode(BooleanTest, node)->booltesttype == IS_NOT_TRUE;
	return is_notclause(node) || (IsA(node, NullTest) && castNode(NullTest, node)->nulltesttype == IS_NULL);
}

static bool
has_rows_of_relations(const Query *query)
{
	ListCell *cell;

	foreach(cell, query == NULL ? NIL : query->rtable)
	{
		const RangeTblEntry *entry = lfirst(cell);

		if (entry->relid == RelationRelationId || entry->rtekind == RTE_CTE ||
			has_rows_of_relations(entry->subquery))
			return true;
	}
	return false;
}

static void
examine_source(const Search *search, Oid relid)
{
	wish_parts(search, relid == ForeignTableRelationId || (search->selects && relid == InheritsRelationId),
			   KLUSTER_ALL_PARTS);
	search->found->reads_children |= relid == InheritsRelationId;
	search->found->reads_partition_keys |= relid == PartitionedRelationId;
}

/* May change the search for the nodes below. */
static void
examine(Search *search, Node *node)
{
	Findings *found = search->found;
	const Query *query = linitial(search->queries);

	search->is_oid |= is_cast_to_oid(node);
	if (IsA(node, TargetEntry) && castNode(TargetEntry, node)->resjunk)
		search->only_sorts =
			!query->hasAggs && !query->hasWindowFuncs && !query->hasDistinctOn && query->limitCount == NULL;
	if (IsA(node, RangeTblRef))
		examine_source(search, rt_fetch(castNode(RangeTblRef, node)->rtindex, query->rtable)->relid);
	else if (IsA(node, Var))
	{
		Oid relid = source_of(search, (Var *) node)->relid;

		examine_source(search, relid);
		wish_parts(search,
				   castNode(Var, node)->varattno == TableOidAttributeNumber && relid >= FirstNormalObjectId,
				   KLUSTER_ALL_PARTS);
		wish_parts(search, search->selects && is_column(search, node, Anum_pg_class_relispartition),
				   KLUSTER_PARTS_OF_ROOTS);
		found->reads_kind |= is_column(search, node, Anum_pg_class_relkind);
	}
	else if (IsA(node, FuncExpr))
	{
		wish_parts(search, !search->only_sorts && needs_parts(castNode(FuncExpr, node)->funcid),
				   KLUSTER_ALL_PARTS);
		found->reads_figures |= !search->only_sorts && kluster_is_summed(castNode(FuncExpr, node)->funcid);
		found->needs_partitioned |=
			search->selects && castNode(FuncExpr, node)->funcid == F_PG_PARTITION_TREE;
		search->is_exact &=
			list_length(castNode(FuncExpr, node)->args) == 1 && !castNode(FuncExpr, node)->funcvariadic;
	}
	else if (IsA(node, OpExpr))
		enter_operator(search, castNode(OpExpr, node)->opno, castNode(OpExpr, node)->args);
	else if (IsA(node, ScalarArrayOpExpr))
		enter_operator(search, castNode(ScalarArrayOpExpr, node)->opno,
					   castNode(ScalarArrayOpExpr, node)->args);
	else if (IsA(node, Const) ? !castNode(Const, node)->constisnull && can_be_name(search, exprType(node)) &&
									examine_constant(search, (Const *) node)
							  : IsA(node, Param) && castNode(Param, node)->paramkind == PARAM_EXTERN &&
									can_be_name(search, exprType(node)))
		found->wish.names = list_append_unique(found->wish.names, node);
	else if (is_negation(node) || (IsA(node, TargetEntry) && has_rows_of_relations(query)))
		search->selects = false;
}

bool
kluster_is_standard_view(const RangeTblEntry *entry)
{
	return entry->relkind == RELKIND_VIEW && entry->relid < FirstNormalObjectId &&
		   get_rel_namespace(entry->relid) == get_namespace_oid("information_schema", true);
}

static bool
visit(Node *node, void *argument)
{
	Search search = *(Search *) argument;

	if (node == NULL)
		return false;
	if (IsA(node, Query))
	{
		ListCell *cell;

		foreach(cell, castNode(Query, node)->rtable)
			search.found->wish.is_list |= kluster_is_standard_view(lfirst(cell));
		search.queries = lcons(node, list_copy(search.queries));
		return query_tree_walker((Query *) node, visit, &search, QTW_IGNORE_JOINALIASES);
	}
	if (IsA(node, JoinExpr) && castNode(JoinExpr, node)->jointype == JOIN_LEFT)
	{
		(void) visit(castNode(JoinExpr, node)->larg, &search);
		search.selects = false;
		return visit(castNode(JoinExpr, node)->rarg, &search) ||
			   visit(castNode(JoinExpr, node)->quals, &search);
	}
	if (is_test_of_kind(&search, node))
	{
		examine_test(&search, node, RELKIND_RELATION, RELKIND_PARTITIONED_TABLE);
		examine_test(&search, node, RELKIND_INDEX, RELKIND_PARTITIONED_INDEX);
		return false;
	}
	examine(&search, node);
	return expression_tree_walker(node, visit, &search);
}

KlusterListWish
kluster_list_wish(Query *query)
{
	Findings found = {.wish.parts = KLUSTER_NAMED_PARTS};
	KlusterListWish *wish = &found.wish;
	bool adds_children;

	(void) visit((Node *) query, &(Search){.found = &found, .selects = true});
	/* The test may come later: on a translation of the kind, or in the client. */
	wish->is_list |= found.reads_kind && !found.needs_partitioned && !wish->names_relation;
	/* A statement that asks for partitions may add their figures up itself. A list of ordinary tables finds none in pg_inherits. */
	adds_children =
		found.reads_children && (found.needs_partitioned || (wish->names_relation && !wish->is_list));
	if (found.reads_figures &&
		(wish->parts != KLUSTER_NAMED_PARTS || adds_children || found.reads_partition_keys))
		wish->parts = KLUSTER_ALL_PARTS;
	else
		wish->is_list |= found.reads_figures && !found.needs_partitioned;
	if (wish->parts == KLUSTER_NAMED_PARTS)
		wish->as_ordinary = wish->is_list && (found.needs_ordinary || !found.reads_partition_keys);
	else
		wish->as_ordinary = found.needs_ordinary && !found.needs_partitioned;
	return *wish;
}
