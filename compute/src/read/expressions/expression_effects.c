/*
 * expression_effects.c: looks at the functions of expressions.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "read/expressions/expression_effects.h"

/* These are frequent in conditions, and accept all values although they are not leakproof. */
static const Oid total_functions[] = {
	F_LOWER_TEXT,
	F_UPPER_TEXT,
	F_LENGTH_TEXT,
	F_TEXTCAT,
	F_JSONB_OBJECT_FIELD,
	F_JSONB_OBJECT_FIELD_TEXT,
	F_JSONB_EXTRACT_PATH,
	F_JSONB_EXTRACT_PATH_TEXT,
	F_JSONB_ARRAY_ELEMENT,
	F_JSONB_ARRAY_ELEMENT_TEXT,
	F_NUMERIC_INT4,
	F_NUMERIC_INT8,
	F_NOW,
	F_SATISFIES_HASH_PARTITION,
};

/*
 * Comparisons in C count too. They fail for a wrong pattern, which is usually the same for all rows. The tests of privileges only look
 * like comparisons.
 */
static bool
is_total(const FormData_pg_proc *function, bool is_compiled)
{
	for (size_t i = 0; i < lengthof(total_functions); i++)
		if (function->oid == total_functions[i])
			return true;
	return function->proleakproof ||
		   (is_compiled && function->prorettype == BOOLOID && function->pronargs == 2 &&
			strstr(NameStr(function->proname), "has_") == NULL);
}

/* Functions that make a value of any type run the checks of domains. Those that make JSON of any type run casts. XML can come from queries. */
static bool
runs_code_of_types(const FormData_pg_proc *function)
{
	Oid result = function->prorettype;
	Oid general = (result == JSONOID || result == JSONBOID) && function->pronargs > 0
					  ? function->proargtypes.values[0]
					  : result;

	return result == XMLOID || (function->provolatile != PROVOLATILE_IMMUTABLE &&
								(IsPolymorphicType(general) || general == RECORDOID || general == ANYOID));
}

static bool
note_function(Oid id, void *context)
{
	KlusterEffects *effects = context;
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(id));
	Form_pg_proc function;
	bool is_compiled;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for function %u", id);
	function = (Form_pg_proc) GETSTRUCT(tuple);
	is_compiled = (function->prolang == INTERNALlanguageId || function->prolang == ClanguageId) &&
				  (id < FirstNormalObjectId || function->provolatile == PROVOLATILE_IMMUTABLE) &&
				  !runs_code_of_types(function);
	effects->is_volatile |= function->provolatile == PROVOLATILE_VOLATILE;
	effects->runs_code |= !is_compiled;
	effects->may_fail |= !is_total(function, is_compiled);
	ReleaseSysCache(tuple);
	return false;
}

static bool
note_expression(Node *node, void *context)
{
	KlusterEffects *effects = context;

	if (node == NULL)
		return false;
	switch (nodeTag(node))
	{
		case T_NextValueExpr:
			effects->is_volatile = true;
			break;
		case T_OpExpr:
			/* A pattern that differs from row to row. */
			effects->may_fail |= strchr(get_opname(((OpExpr *) node)->opno), '~') != NULL &&
								 contain_var_clause(llast(((OpExpr *) node)->args));
			break;
		case T_SubPlan:
			effects->runs_code = true;
			effects->may_fail |= ((SubPlan *) node)->subLinkType == EXPR_SUBLINK;
			break;
		case T_Aggref:
		case T_WindowFunc:
		case T_GroupingFunc:
		case T_CoerceToDomain:
		case T_XmlExpr:
			effects->runs_code = effects->may_fail = true;
			break;
		default:
			break;
	}
	(void) check_functions_in_node(node, note_function, effects);
	return expression_tree_walker(node, note_expression, effects);
}

KlusterEffects
kluster_function_effects(Oid function)
{
	KlusterEffects effects = {0};

	(void) note_function(function, &effects);
	return effects;
}

KlusterEffects
kluster_expression_effects(Node *expression)
{
	KlusterEffects effects = {0};

	(void) note_expression(expression, &effects);
	return effects;
}

void
kluster_add_effects(Node *expression, KlusterEffects *effects)
{
	(void) note_expression(expression, effects);
}
