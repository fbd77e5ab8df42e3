/*
 * ddl_retype.c: the expressions that convert the values of columns with a new type.
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/sysattr.h"
#include "catalog/pg_type.h"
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
#include "utils/typcache.h"

#include "base/assertion.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_track.h"
#include "table/foreign_key_entry.h"
#include "table/table_shape.h"

static List *retypings = NIL;

/* OIDs of foreign keys that were defined again, and still hold. */
static List *kept_keys = NIL;

void
kluster_forget_retypings(void)
{
	retypings = NIL;
	kept_keys = NIL;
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

/* As PostgreSQL does for its own tables. `named`: the table in the statement. */
static Expr *
conversion_of(Oid named, Relation relation, AttrNumber number, const AlterTableCmd *command)
{
	const ColumnDef *definition = castNode(ColumnDef, command->def);
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), number - 1);
	ParseState *state = make_parsestate(NULL);
	ParseNamespaceItem *item = addRangeTableEntryForRelation(state, relation, AccessShareLock,
															 named == RelationGetRelid(relation)
																 ? NULL
																 : makeAlias(get_rel_name(named), NIL),
															 false, true);
	Node *value;
	Oid type;
	int32 modifier;

	if (column->attgenerated != '\0' && definition->raw_default != NULL)
		ereport(ERROR, (errcode(ERRCODE_INVALID_COLUMN_DEFINITION),
						errmsg("cannot specify USING when altering type of generated column")));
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
check_sources(const KlusterRetyping *retyping)
{
	Bitmapset *used = NULL;

	pull_varattnos((Node *) retyping->conversion, 1, &used);
	if (!bms_is_empty(used) && bms_next_member(used, -1) + FirstLowInvalidHeapAttributeNumber <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("USING cannot contain the whole row or a system column of sharded table \"%s\"",
						get_rel_name(retyping->relid))));
}

static void
plan_table(Oid named, Oid relid, const AlterTableCmd *command, bool is_cast)
{
	Relation relation = relation_open(relid, NoLock);
	KlusterRetyping *retyping = palloc0(sizeof(KlusterRetyping));

	KLUSTER_ASSERT(!kluster_replaying());
	KLUSTER_ASSERT(kluster_has_exclusive_lock(relid));
	retyping->relid = relid;
	retyping->column = get_attnum(relid, command->name);
	retyping->is_cast = is_cast;
	retyping->before = CreateTupleDescCopy(RelationGetDescr(relation));
	retyping->conversion = conversion_of(named, relation, retyping->column, command);
	relation_close(relation, NoLock);
	check_sources(retyping);
	/* The last conversion of a column counts. */
	retypings = lcons(retyping, retypings);
}

/* For the errors: USING may name only columns of the table in the statement, and a partitioned table can be empty. */
static void
check_conversion(Oid relid, const AlterTableCmd *command)
{
	Relation relation = relation_open(relid, NoLock);

	(void) conversion_of(relid, relation, get_attnum(relid, command->name), command);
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
			plan_table(linitial_oid(tables), lfirst_oid(cell), command, is_cast);
	return true;
}

const KlusterRetyping *
kluster_retyping_of(Oid relid, AttrNumber column)
{
	ListCell *cell;

	foreach(cell, retypings)
	{
		const KlusterRetyping *retyping = lfirst(cell);

		if (retyping->relid == relid && retyping->column == column)
			return retyping;
	}
	return NULL;
}

void
kluster_note_moving_rows(Oid relid, AttrNumber column)
{
	unconstify(KlusterRetyping *, kluster_retyping_of(relid, column))->moves_rows = true;
}

bool
kluster_retyping_moves_rows(Oid relid)
{
	ListCell *cell;

	foreach(cell, retypings)
		if (((const KlusterRetyping *) lfirst(cell))->relid == relid &&
			((const KlusterRetyping *) lfirst(cell))->moves_rows)
			return true;
	return false;
}

void
kluster_end_retypings(Oid relid)
{
	ListCell *cell;

	foreach(cell, retypings)
		if (((const KlusterRetyping *) lfirst(cell))->relid == relid)
			retypings = foreach_delete_current(retypings, cell);
}

static bool
is_relabeling(const Node *conversion, AttrNumber column)
{
	if (IsA(conversion, RelabelType))
		return is_relabeling((const Node *) ((const RelabelType *) conversion)->arg, column);
	if (IsA(conversion, CoerceToDomain))
		return !DomainHasConstraints(((const CoerceToDomain *) conversion)->resulttype) &&
			   is_relabeling((const Node *) ((const CoerceToDomain *) conversion)->arg, column);
	return IsA(conversion, Var) && ((const Var *) conversion)->varattno == column;
}

bool
kluster_only_relabels(const KlusterRetyping *retyping)
{
	return is_relabeling((Node *) retyping->conversion, retyping->column);
}

static bool
is_integer(Oid type)
{
	Oid base = getBaseType(type);

	return base == INT2OID || base == INT4OID || base == INT8OID;
}

static bool
keeps_equality(const KlusterRetyping *retyping)
{
	Form_pg_attribute column = TupleDescAttr(retyping->before, retyping->column - 1);

	return lookup_type_cache(column->atttypid, TYPECACHE_BTREE_OPFAMILY)->btree_opf ==
			   lookup_type_cache(exprType((Node *) retyping->conversion), TYPECACHE_BTREE_OPFAMILY)
				   ->btree_opf &&
		   (!OidIsValid(column->attcollation) || get_collation_isdeterministic(column->attcollation));
}

bool
kluster_keeps_values(const KlusterRetyping *retyping)
{
	return (kluster_only_relabels(retyping) && keeps_equality(retyping)) ||
		   (retyping->is_cast &&
			is_integer(TupleDescAttr(retyping->before, retyping->column - 1)->atttypid) &&
			is_integer(exprType((Node *) retyping->conversion)));
}

bool
kluster_retypings_keep_values(void)
{
	ListCell *cell;

	foreach(cell, retypings)
		if (!kluster_keeps_values(lfirst(cell)))
			return false;
	return retypings != NIL;
}

void
kluster_note_restored_keys(const List *constraints)
{
	ListCell *cell;

	/* The statement may go on to validate a key. */
	foreach(cell, kluster_retypings_keep_values() ? constraints : NIL)
		if (!kluster_read_foreign_key_entry(lfirst_oid(cell))->not_valid)
			kept_keys = lappend_oid(kept_keys, lfirst_oid(cell));
}

bool
kluster_is_kept_key(Oid constraint)
{
	return list_member_oid(kept_keys, constraint);
}
