/*
 * shown_objects.c: shows the large objects of the shards in the catalogs (see shown_objects.h).
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_description.h"
#include "catalog/pg_largeobject.h"
#include "catalog/pg_largeobject_metadata.h"
#include "catalog/pg_type.h"
#include "large_objects/first_object.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "nodes/pathnodes.h"
#include "nodes/supportnodes.h"
#include "parser/analyze.h"
#include "parser/parse_func.h"
#include "parser/parsetree.h"
#include "storage/large_object.h"
#include "tcop/tcopprot.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "base/elevation.h"
#include "definitions/log/ddl_snapshot.h"
#include "large_objects/catalog_readers.h"
#include "large_objects/descriptor.h"
#include "large_objects/object_rights.h"
#include "large_objects/object_tables.h"
#include "large_objects/shown_objects.h"
#include "large_objects/takeover.h"
#include "table/dump.h"
#include "table/shown/shown_object.h"

PG_FUNCTION_INFO_V1(kluster_description_support);
PG_FUNCTION_INFO_V1(kluster_has_object_privilege);
PG_FUNCTION_INFO_V1(kluster_object_address);
PG_FUNCTION_INFO_V1(kluster_object_description);
PG_FUNCTION_INFO_V1(kluster_object_identity);
PG_FUNCTION_INFO_V1(kluster_object_names);

static bool
names_objects(const char *text)
{
	return text != NULL && (strcasestr(text, "pg_largeobject") != NULL ||
							strstr(text, CppAsString2(LargeObjectRelationId)) != NULL);
}

/* NULL for other tables. Most queries for comments are about other things, and must work without the shards. */
static const char *
shown_rows(Oid catalog, const char *source)
{
	if (catalog == LargeObjectMetadataRelationId)
		return "SELECT id, kluster.large_object_owner(rights), kluster.large_object_acl(rights) FROM " KLUSTER_OBJECTS
			   " WHERE rights IS NOT NULL AND " KLUSTER_SEES_OBJECT_TABLES;
	/* Of a plain column, the planner would show sampled values to the operators of a query before its privileges are checked. */
	if (catalog == LargeObjectRelationId)
		return "SELECT id, page, bytes || '' FROM " KLUSTER_OBJECT_PAGES " WHERE id <> " KLUSTER_RECEIPTS;
	if (catalog == DescriptionRelationId &&
		(kluster_is_dump() || names_objects(source) || names_objects(debug_query_string)))
		return "SELECT id, 'pg_largeobject'::regclass::oid, 0, comment COLLATE \"C\" FROM " KLUSTER_OBJECTS
			   " WHERE rights IS NOT NULL AND comment IS NOT NULL AND " KLUSTER_SEES_OBJECT_TABLES;
	return NULL;
}

static Query *
all_rows(Oid catalog, const char *shown)
{
	const char *id = catalog == DescriptionRelationId
						 ? "CASE WHEN classoid = 'pg_largeobject'::regclass THEN objoid END"
					 : catalog == LargeObjectRelationId ? "loid"
														: "oid";
	char *sql =
		psprintf("SELECT * FROM ONLY %s WHERE kluster.large_object_is_left_over(%s) IS NOT TRUE UNION ALL %s",
				 get_rel_name(catalog), id, shown);
	KlusterElevation elevation = kluster_elevate();
	ParseState *state = make_parsestate(NULL);
	Query *query;
	ListCell *cell;

	state->p_sourcetext = sql;
	query = transformTopLevelStmt(state, linitial(pg_parse_query(sql)));
	free_parsestate(state);
	kluster_end_elevation(&elevation);
	foreach(cell, query->rtable)
		kluster_waive_permissions(lfirst_node(RangeTblEntry, cell)->subquery);
	return query;
}

typedef struct Place
{
	int table;
	Index depth;
} Place;

static bool
uses_system_column(Node *node, void *argument)
{
	const Place *place = argument;
	Place inner = {place->table, place->depth + 1};

	if (node == NULL)
		return false;
	if (IsA(node, Var))
		return ((Var *) node)->varno == place->table && ((Var *) node)->varlevelsup == place->depth &&
			   ((Var *) node)->varattno < 0;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, uses_system_column, &inner, 0);
	return expression_tree_walker(node, uses_system_column, argument);
}

static void
replace_catalog(Query *query, int number, const char *source)
{
	RangeTblEntry *entry = rt_fetch(number, query->rtable);
	const char *shown = entry->rtekind == RTE_RELATION ? shown_rows(entry->relid, source) : NULL;
	Place place = {number, 0};

	if (entry->rtekind == RTE_FUNCTION)
		kluster_examine_function(entry);
	if (shown == NULL || (!entry->inh && superuser()) || kluster_reads_definitions() ||
		!kluster_shares_objects() || !kluster_has_object_tables())
		return;
	if (entry->rellockmode != AccessShareLock || entry->tablesample != NULL ||
		query_tree_walker(query, uses_system_column, &place, 0))
	{
		if (entry->relid == DescriptionRelationId)
			return;
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("%s can only be read, and has no system columns", get_rel_name(entry->relid)),
						errdetail("Large objects are stored on the shards.")));
	}
	kluster_replace_by_subquery(query, entry, all_rows(entry->relid, shown));
}

static bool
is_catalog_of_objects(const Const *catalog)
{
	if (!IsA(catalog, Const) || catalog->constisnull)
		return false;
	return catalog->consttype == NAMEOID ? names_objects(NameStr(*DatumGetName(catalog->constvalue)))
										 : DatumGetObjectId(catalog->constvalue) == LargeObjectRelationId;
}

/* The planner calls it for obj_description() and pg_describe_object(), which would read the catalogs of this compute node. */
Datum
kluster_description_support(PG_FUNCTION_ARGS)
{
	Node *request = (Node *) PG_GETARG_POINTER(0);
	PlannerInfo *root;
	FuncExpr *call;
	Oid *types;
	int count;

	if (!IsA(request, SupportRequestSimplify))
		PG_RETURN_POINTER(NULL);
	call = ((SupportRequestSimplify *) request)->fcall;
	root = ((SupportRequestSimplify *) request)->root;

	/* The first object of the database invalidates the plans for this catalog. */
	if (root != NULL && root->glob != NULL)
		root->glob->relationOids = lappend_oid(root->glob->relationOids, DescriptionRelationId);
	(void) get_func_signature(call->funcid, &types, &count);
	if (count == 1 || (count == 2 && !IsA(lsecond(call->args), Const))
			? !kluster_has_object_tables()
			: !is_catalog_of_objects(list_nth(call->args, count == 2 ? 1 : 0)))
		PG_RETURN_POINTER(NULL);
	/* The planner has judged the original. A parallel worker does not share the transaction on the shards. */
	if (root != NULL && root->glob != NULL)
		root->glob->parallelModeOK = root->glob->parallelModeNeeded = false;
	call = copyObject(call);
	call->funcid = LookupFuncName(list_make2(makeString("kluster"), makeString("large_object_description")),
								  count, types, false);
	PG_RETURN_POINTER(call);
}

static bool
replace_catalogs(Node *node, void *source)
{
	if (node != NULL && IsA(node, FuncExpr))
		kluster_note_planned_call(((FuncExpr *) node)->funcid);
	if (node == NULL || !IsA(node, Query))
		return expression_tree_walker(node, replace_catalogs, source);
	(void) query_tree_walker((Query *) node, replace_catalogs, source, 0);
	for (int number = list_length(((Query *) node)->rtable); number > 0; number--)
		replace_catalog((Query *) node, number, source);
	return false;
}

void
kluster_show_large_objects(Query *query, const char *source)
{
	(void) replace_catalogs((Node *) query, (void *) source);
}

static ResTarget *
column_target(void *name)
{
	ResTarget *target = makeNode(ResTarget);
	ColumnRef *column = makeNode(ColumnRef);

	column->fields = list_make1(name);
	column->location = target->location = -1;
	target->val = (Node *) column;
	return target;
}

PlannedStmt *
kluster_copy_shown_objects(PlannedStmt *planned)
{
	CopyStmt *copy = (CopyStmt *) planned->utilityStmt;
	SelectStmt *query;
	ListCell *cell;

	if (!IsA(copy, CopyStmt) || copy->is_from || copy->relation == NULL ||
		!kluster_is_object_catalog(RangeVarGetRelid(copy->relation, NoLock, true)))
		return planned;
	planned = copyObject(planned);
	copy = castNode(CopyStmt, planned->utilityStmt);
	query = makeNode(SelectStmt);
	query->fromClause = list_make1(copy->relation);
	foreach(cell, copy->attlist != NIL ? copy->attlist : list_make1(makeNode(A_Star)))
		query->targetList = lappend(query->targetList, column_target(lfirst(cell)));
	copy->query = (Node *) query;
	copy->relation = NULL;
	copy->attlist = NIL;
	return planned;
}

static AclMode
named_privileges(char *names)
{
	AclMode all = 0;
	char *name;

	while ((name = strsep(&names, ",")) != NULL)
	{
		name = TextDatumGetCString(DirectFunctionCall1(btrim1, CStringGetTextDatum(name)));
		if (pg_strcasecmp(name, "SELECT") == 0)
			all |= ACL_SELECT;
		else if (pg_strcasecmp(name, "UPDATE") == 0)
			all |= ACL_UPDATE;
		else if (pg_strcasecmp(name, "SELECT WITH GRANT OPTION") == 0)
			all |= ACL_GRANT_OPTION_FOR(ACL_SELECT);
		else if (pg_strcasecmp(name, "UPDATE WITH GRANT OPTION") == 0)
			all |= ACL_GRANT_OPTION_FOR(ACL_UPDATE);
		else
			ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
							errmsg("unrecognized privilege type: \"%s\"", name)));
	}
	return all;
}

/* has_largeobject_privilege() of PostgreSQL 18. */
Datum
kluster_has_object_privilege(PG_FUNCTION_ARGS)
{
	AclMode privileges = named_privileges(text_to_cstring(PG_GETARG_TEXT_PP(PG_NARGS() - 1)));
	const KlusterObject *object = kluster_find_object(PG_GETARG_OID(PG_NARGS() - 2));
	Oid role = GetUserId();

	if (PG_NARGS() == 3)
		role = get_fn_expr_argtype(fcinfo->flinfo, 0) == NAMEOID
				   ? get_role_oid_or_public(NameStr(*PG_GETARG_NAME(0)))
				   : PG_GETARG_OID(0);
	if (object == NULL)
		PG_RETURN_NULL();
	PG_RETURN_BOOL(lo_compat_privileges || kluster_rights_allow(object->rights, role, privileges));
}

/* pg_get_object_address(). PostgreSQL reports wrong arguments and missing objects. */
Datum
kluster_object_address(PG_FUNCTION_ARGS)
{
	Datum address[] = {ObjectIdGetDatum(LargeObjectRelationId), 0, Int32GetDatum(0)};
	bool nulls[lengthof(address)] = {false};
	Datum *names;
	bool *missing;
	int count;
	TupleDesc columns;

	deconstruct_array(PG_GETARG_ARRAYTYPE_P(1), TEXTOID, -1, false, TYPALIGN_INT, &names, &missing, &count);
	if (strcmp(TextDatumGetCString(PG_GETARG_DATUM(0)), "large object") != 0 || count != 1 || missing[0] ||
		array_contains_nulls(PG_GETARG_ARRAYTYPE_P(2)) || !kluster_shares_objects())
		return kluster_shown_object(fcinfo);
	address[1] = DirectFunctionCall1(oidin, CStringGetDatum(TextDatumGetCString(names[0])));
	if (kluster_find_object(DatumGetObjectId(address[1])) == NULL)
		return kluster_shown_object(fcinfo);
	(void) get_call_result_type(fcinfo, NULL, &columns);
	return HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(columns), address, nulls));
}

/* For the arguments of the next three functions: the OID as a text; NULL unless they name a large object that exists. */
static char *
named_object(FunctionCallInfo fcinfo)
{
	return PG_GETARG_OID(0) == LargeObjectRelationId && kluster_shares_objects() &&
				   kluster_find_object(PG_GETARG_OID(1)) != NULL
			   ? psprintf("%u", PG_GETARG_OID(1))
			   : NULL;
}

static Datum
result_row(FunctionCallInfo fcinfo, char **texts)
{
	TupleDesc columns;

	(void) get_call_result_type(fcinfo, NULL, &columns);
	return HeapTupleGetDatum(BuildTupleFromCStrings(TupleDescGetAttInMetadata(columns), texts));
}

/* pg_describe_object() */
Datum
kluster_object_description(PG_FUNCTION_ARGS)
{
	char *id = named_object(fcinfo);

	return id == NULL ? kluster_shown_description(fcinfo)
					  : CStringGetTextDatum(psprintf("large object %s", id));
}

/* pg_identify_object() */
Datum
kluster_object_identity(PG_FUNCTION_ARGS)
{
	char *id = named_object(fcinfo);

	return id == NULL ? kluster_shown_identity(fcinfo)
					  : result_row(fcinfo, (char *[]){"large object", NULL, NULL, id});
}

/* pg_identify_object_as_address() */
Datum
kluster_object_names(PG_FUNCTION_ARGS)
{
	char *id = named_object(fcinfo);

	return id == NULL ? kluster_shown_address(fcinfo)
					  : result_row(fcinfo, (char *[]){"large object", psprintf("{%s}", id), "{}"});
}
