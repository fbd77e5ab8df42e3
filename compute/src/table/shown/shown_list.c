/*
 * shown_list.c: hides the rows of the catalogs that the user has not made.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_index.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_func.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "table/dump.h"
#include "table/part.h"
#include "table/shown/shown_list.h"

#define OWN_SCHEMA "kluster"

bool
kluster_shows_parts(void)
{
	return kluster_is_dump() || kluster_shows_foreign_tables() || kluster_manages_parts();
}

static bool
is_in_word(char letter)
{
	return isalnum((unsigned char) letter) || letter == '_' || IS_HIGHBIT_SET(letter);
}

/* The name may be qualified, or in an array or a pattern. */
static bool
is_named(const char *name, const char *names)
{
	for (const char *at = names; name != NULL && (at = strstr(at, name)) != NULL; at++)
		if ((at == names || !is_in_word(at[-1])) && !is_in_word(at[strlen(name)]))
			return true;
	return false;
}

static bool
names_relation(Oid relid, const char *names)
{
	return is_named(get_rel_name(relid), names) || is_named(psprintf("%u", relid), names);
}

static bool
lists_part(Oid relid, KlusterWishedParts parts, const char *names)
{
	Oid part = get_rel_relkind(relid) == RELKIND_PARTITIONED_INDEX ? IndexGetRelation(relid, true) : relid;
	Oid table = parts == KLUSTER_ALL_PARTS ? InvalidOid : kluster_table_of_part(part);

	return !OidIsValid(table) || (parts == KLUSTER_PARTS_OF_ROOTS && !get_rel_relispartition(table)) ||
		   names_relation(part, names) || names_relation(relid, names);
}

static bool
lists_constraint(Oid constraint, KlusterWishedParts parts, const char *names)
{
	HeapTuple row = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(constraint));
	Form_pg_constraint form = row == NULL ? NULL : (Form_pg_constraint) GETSTRUCT(row);

	if (form == NULL)
		return true;
	/* Errors name the key of a part, which is also the name of its index. */
	if (form->contype == CONSTRAINT_PRIMARY || form->contype == CONSTRAINT_UNIQUE ||
		form->contype == CONSTRAINT_EXCLUSION)
		return lists_part(form->conindid, parts, names);
	return lists_part(form->conrelid, parts, names) && lists_part(form->confrelid, parts, names);
}

PG_FUNCTION_INFO_V1(kluster_is_listed);

Datum
kluster_is_listed(PG_FUNCTION_ARGS)
{
	Oid object = PG_GETARG_OID(1);
	KlusterWishedParts parts = (KlusterWishedParts) PG_GETARG_INT32(2);
	const char *names = text_to_cstring(PG_GETARG_TEXT_PP(3));

	if (PG_GETARG_OID(0) == ConstraintRelationId)
		PG_RETURN_BOOL(lists_constraint(object, parts, names));
	if (PG_GETARG_OID(0) == TypeRelationId)
		object = get_typ_typrelid(type_is_array(object) ? get_element_type(object) : object);
	if (!OidIsValid(object))
		PG_RETURN_BOOL(true);
	if (PG_GETARG_OID(0) != IndexRelationId &&
		get_rel_namespace(object) == get_namespace_oid(OWN_SCHEMA, true))
		PG_RETURN_BOOL(get_rel_relkind(object) == RELKIND_VIEW || is_named(OWN_SCHEMA, names));
	PG_RETURN_BOOL(lists_part(object, parts, names));
}

typedef struct Hiding
{
	const KlusterListWish *wish;
	Oid function; /* kluster.is_listed() */
} Hiding;

static Expr *
as_text(Expr *value)
{
	CoerceViaIO *cast = makeNode(CoerceViaIO);

	cast->arg = copyObject(value);
	if (exprType((Node *) value) == OIDOID)
		cast->arg = (Expr *) makeRelabelType(cast->arg, REGCLASSOID, -1, InvalidOid, COERCE_EXPLICIT_CAST);
	cast->resulttype = TEXTOID;
	cast->resultcollid = C_COLLATION_OID;
	cast->coerceformat = COERCE_EXPLICIT_CAST;
	return (Expr *) cast;
}

/* Through an array, because a function takes at most 100 arguments. */
static Expr *
all_names(const KlusterListWish *wish)
{
	Const *space = makeConst(TEXTOID, -1, C_COLLATION_OID, -1, CStringGetTextDatum(" "), false, false);
	ArrayExpr *texts = makeNode(ArrayExpr);
	ListCell *cell;

	if (wish->names == NIL)
		return (Expr *) space;
	texts->array_typeid = TEXTARRAYOID;
	texts->array_collid = C_COLLATION_OID;
	texts->element_typeid = TEXTOID;
	foreach(cell, wish->names)
		texts->elements = lappend(texts->elements, as_text(lfirst(cell)));
	return (Expr *) makeFuncExpr(F_ARRAY_TO_STRING_ANYARRAY_TEXT, TEXTOID, list_make2(texts, space),
								 C_COLLATION_OID, C_COLLATION_OID, COERCE_EXPLICIT_CALL);
}

static Expr *
number(Oid type, uint32 value)
{
	return (Expr *) makeConst(type, -1, InvalidOid, sizeof(value), UInt32GetDatum(value), false, true);
}

static Expr *
column(int source, AttrNumber attribute, Oid type)
{
	return (Expr *) makeVar(source, attribute, type, -1, InvalidOid, 0);
}

static Expr *
has_oid(int source, AttrNumber attribute, Oid value)
{
	return make_opclause(lookup_type_cache(OIDOID, TYPECACHE_EQ_OPR)->eq_opr, BOOLOID, false,
						 column(source, attribute, OIDOID), number(OIDOID, value), InvalidOid, InvalidOid);
}

/* `is_suspect` spares most rows the call, and tells the planner how few are hidden. */
static Expr *
is_listed(const Hiding *hiding, Expr *is_suspect, Oid catalog, Expr *object)
{
	List *arguments = list_make4(number(OIDOID, catalog), object, number(INT4OID, hiding->wish->parts),
								 all_names(hiding->wish));

	return make_orclause(
		list_make2(make_notclause(is_suspect), makeFuncExpr(hiding->function, BOOLOID, arguments, InvalidOid,
															C_COLLATION_OID, COERCE_EXPLICIT_CALL)));
}

/* For catalogs in which nothing tells the rows of partitions from others. */
static Expr *
is_built_in_or_listed(const Hiding *hiding, Oid catalog, Expr *object)
{
	Expr *is_added =
		make_opclause(lookup_type_cache(OIDOID, TYPECACHE_GT_OPR)->gt_opr, BOOLOID, false, copyObject(object),
					  number(OIDOID, FirstNormalObjectId - 1), InvalidOid, InvalidOid);

	return is_listed(hiding, is_added, catalog, object);
}

/* NULL: all rows are visible. */
static Expr *
filter_of(const Hiding *hiding, Oid catalog, int source)
{
	if (catalog == RelationRelationId && hiding->wish->is_list)
		return is_listed(hiding,
						 make_orclause(list_make2(column(source, Anum_pg_class_relispartition, BOOLOID),
												  has_oid(source, Anum_pg_class_relnamespace,
														  get_func_namespace(hiding->function)))),
						 catalog, column(source, Anum_pg_class_oid, OIDOID));
	if (catalog == TypeRelationId && hiding->wish->is_list)
		return is_built_in_or_listed(hiding, catalog, column(source, Anum_pg_type_oid, OIDOID));
	if (hiding->wish->parts == KLUSTER_ALL_PARTS)
		return NULL;
	if (catalog == IndexRelationId)
		return is_built_in_or_listed(hiding, catalog, column(source, Anum_pg_index_indexrelid, OIDOID));
	if (catalog == ConstraintRelationId)
		return is_listed(hiding, make_notclause(column(source, Anum_pg_constraint_conislocal, BOOLOID)),
						 catalog, column(source, Anum_pg_constraint_oid, OIDOID));
	if (catalog == TriggerRelationId)
		return is_listed(hiding, make_notclause(has_oid(source, Anum_pg_trigger_tgparentid, InvalidOid)),
						 RelationRelationId, column(source, Anum_pg_trigger_tgrelid, OIDOID));
	if (catalog == InheritsRelationId && hiding->wish->as_ordinary)
		return is_listed(hiding, (Expr *) makeBoolConst(true, false), RelationRelationId,
						 column(source, Anum_pg_inherits_inhrelid, OIDOID));
	return NULL;
}

bool
kluster_has_unlisted_rows(const RangeTblEntry *entry)
{
	return entry->relid == RelationRelationId || entry->relid == ConstraintRelationId ||
		   entry->relid == TriggerRelationId || entry->relid == IndexRelationId ||
		   kluster_is_standard_view(entry);
}

static bool
add_filters(Node *node, void *hiding)
{
	Query *query = (Query *) node;

	if (node == NULL || !IsA(node, Query))
		return expression_tree_walker(node, add_filters, hiding);
	for (int source = 1; source <= list_length(query->rtable); source++)
	{
		RangeTblEntry *entry = rt_fetch(source, query->rtable);
		Expr *filter = source == query->resultRelation ? NULL : filter_of(hiding, entry->relid, source);

		/* Unlike a condition in WHERE, these apply before outer joins. */
		if (filter != NULL)
			entry->securityQuals = lappend(entry->securityQuals, filter);
	}
	return query_tree_walker(query, add_filters, hiding, 0);
}

void
kluster_hide_unlisted_rows(Query *query, const KlusterListWish *wish)
{
	Oid types[] = {OIDOID, OIDOID, INT4OID, TEXTOID};
	Hiding hiding = {wish, LookupFuncName(list_make2(makeString(OWN_SCHEMA), makeString("is_listed")),
										  lengthof(types), types, true)};

	if (OidIsValid(hiding.function))
		(void) add_filters((Node *) query, &hiding);
}
