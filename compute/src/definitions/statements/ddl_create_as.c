/*
 * ddl_create_as.c: CREATE TABLE AS and SELECT INTO for sharded tables. The rows are inserted through the
 * foreign data wrapper.
 */
#include "postgres.h"

#include "access/reloptions.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "commands/defrem.h"
#include "executor/executor.h"
#include "executor/tstoreReceiver.h"
#include "lib/stringinfo.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_relation.h"
#include "rewrite/rewriteHandler.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "definitions/log/ddl_text.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_create.h"
#include "definitions/tables/ddl_track.h"

static ColumnDef *
column_for(const TargetEntry *entry, const char *name)
{
	Node *expression = (Node *) entry->expr;
	ColumnDef *column =
		makeColumnDef(name, exprType(expression), exprTypmod(expression), exprCollation(expression));

	if (column->typeName->typeOid == UNKNOWNOID)
		column->typeName = makeTypeNameFromOid(TEXTOID, -1);
	else if (!OidIsValid(column->collOid) && type_is_collatable(column->typeName->typeOid))
		ereport(ERROR, (errcode(ERRCODE_INDETERMINATE_COLLATION),
						errmsg("no collation was derived for column \"%s\" with collatable type %s", name,
							   format_type_be(column->typeName->typeOid)),
						errhint("Use the COLLATE clause to set the collation explicitly.")));
	return column;
}

static CreateStmt *
table_for(const CreateTableAsStmt *statement, const Query *query)
{
	CreateStmt *create = makeNode(CreateStmt);
	ListCell *names = list_head(statement->into->colNames);
	ListCell *cell;

	create->relation = copyObject(statement->into->rel);
	create->options = copyObject(statement->into->options);
	create->oncommit = statement->into->onCommit;
	create->tablespacename = statement->into->tableSpaceName;
	create->accessMethod = statement->into->accessMethod;
	create->if_not_exists = statement->if_not_exists;
	foreach(cell, query->targetList)
	{
		TargetEntry *entry = lfirst_node(TargetEntry, cell);
		const char *name = entry->resname;

		if (entry->resjunk)
			continue;
		if (names != NULL)
		{
			name = strVal(lfirst(names));
			names = lnext(statement->into->colNames, names);
		}
		create->tableElts = lappend(create->tableElts, column_for(entry, name));
	}
	if (names != NULL)
		ereport(ERROR, (errcode(ERRCODE_SYNTAX_ERROR), errmsg("too many column names were specified")));
	return create;
}

/* Those of PostgreSQL. */
static void
append_parameters(StringInfo out, Oid relid)
{
	bool is_null;
	Datum stored = SysCacheGetAttr(RELOID, SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid)),
								   Anum_pg_class_reloptions, &is_null);
	const ListCell *cell;

	foreach(cell, is_null ? NIL : untransformRelOptions(stored))
	{
		DefElem *option = lfirst(cell);

		if (strcmp(option->defname, "shard") != 0)
			appendStringInfo(out, ", %s = %s", quote_identifier(option->defname),
							 quote_literal_cstr(defGetString(option)));
	}
}

/* The statement for the other compute nodes, without the query: the rows are inserted only once. */
static char *
definition_of(Oid relid, uint32 shard, bool mirrored)
{
	StringInfoData out;
	Relation relation = table_open(relid, NoLock);
	TupleDesc descriptor = RelationGetDescr(relation);

	initStringInfo(&out);
	appendStringInfo(&out, "CREATE %sTABLE %s (", RelationIsPermanent(relation) ? "" : "UNLOGGED ",
					 quote_qualified_identifier(get_namespace_name(RelationGetNamespace(relation)),
												RelationGetRelationName(relation)));
	for (int i = 0; i < descriptor->natts; i++)
	{
		appendStringInfoString(&out, i == 0 ? "" : ", ");
		kluster_append_column(&out, TupleDescAttr(descriptor, i));
	}
	table_close(relation, NoLock);
	if (get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE)
		appendStringInfo(&out, ") PARTITION BY HASH (%s) WITH (partitions = %d",
						 pg_get_partkeydef_columns(relid, false),
						 list_length(find_inheritance_children(relid, NoLock)));
	else
		appendStringInfo(&out, ") WITH (shard = %s", mirrored ? "all" : psprintf("%u", shard));
	append_parameters(&out, relid);
	appendStringInfoChar(&out, ')');
	return out.data;
}

/* `depth`: the number of queries around the node. */
static bool
refer_one_level_up(Node *node, void *depth)
{
	RangeTblEntry *entry = (RangeTblEntry *) node;

	if (node == NULL)
		return false;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, refer_one_level_up, &(Index){*(Index *) depth + 1},
								 QTW_EXAMINE_RTES_BEFORE);
	if (!IsA(node, RangeTblEntry))
		return expression_tree_walker(node, refer_one_level_up, depth);
	if (entry->rtekind == RTE_CTE && entry->ctelevelsup + 1 == *(Index *) depth)
		entry->ctelevelsup++;
	return false;
}

/* PostgreSQL applies defaults and rules to a change in WITH, and completes it, only at the top of a statement. */
static void
lift_with(Query *insert, Query *query)
{
	insert->cteList = query->cteList;
	insert->hasRecursive = query->hasRecursive;
	insert->hasModifyingCTE = true;
	query->cteList = NIL;
	query->hasRecursive = query->hasModifyingCTE = false;
	(void) refer_one_level_up((Node *) query, &(Index){0});
}

/* INSERT INTO the table <query>. */
static Query *
insert_of(Oid relid, Query *query)
{
	ParseState *state = make_parsestate(NULL);
	Relation relation = table_open(relid, NoLock);
	ParseNamespaceItem *target =
		addRangeTableEntryForRelation(state, relation, RowExclusiveLock, NULL, false, false);
	ParseNamespaceItem *source =
		addRangeTableEntryForSubquery(state, query, makeAlias("source", NIL), false, false);
	Query *insert = makeNode(Query);
	RangeTblRef *reference = makeNode(RangeTblRef);
	AttrNumber position = 0;
	ListCell *cell;

	/* The owner of a new table may fill it, also if default privileges do not let him insert rows later. */
	kluster_require_permission(target, ACL_NO_RIGHTS);
	insert->commandType = CMD_INSERT;
	insert->canSetTag = true;
	insert->resultRelation = target->p_rtindex;
	reference->rtindex = source->p_rtindex;
	foreach(cell, query->targetList)
	{
		TargetEntry *entry = lfirst_node(TargetEntry, cell);
		Expr *value;

		if (entry->resjunk)
			continue;
		position++;
		value = (Expr *) makeVar(source->p_rtindex, entry->resno, exprType((Node *) entry->expr),
								 exprTypmod((Node *) entry->expr), exprCollation((Node *) entry->expr), 0);
		insert->targetList =
			lappend(insert->targetList,
					makeTargetEntry(value, position,
									pstrdup(NameStr(
										TupleDescAttr(RelationGetDescr(relation), position - 1)->attname)),
									false));
	}
	if (query->hasModifyingCTE)
		lift_with(insert, query);
	kluster_take_tables(insert, state);
	insert->jointree = makeFromExpr(list_make1(reference), NULL);
	table_close(relation, NoLock);
	free_parsestate(state);
	return insert;
}

/* `command`: the one before the table was created, because the query must not find it in the catalogs. */
static uint64
execute_insert(Query *insert, const char *source, CommandId command)
{
	const KlusterCall *call = kluster_defining.current;
	PlannedStmt *plan;
	QueryDesc *description;
	uint64 rows;

	AcquireRewriteLocks(insert, true, false);
	plan = pg_plan_query(linitial_node(Query, QueryRewrite(insert)), source, CURSOR_OPT_PARALLEL_OK,
						 call->parameters);
	PushCopiedSnapshot(GetActiveSnapshot());
	GetActiveSnapshot()->curcid = command;
	description = CreateQueryDesc(plan, source, GetActiveSnapshot(), InvalidSnapshot, None_Receiver,
								  call->parameters, call->environment, 0);
	ExecutorStart(description, 0);
	kluster_run_to_end(description);
	ExecutorFinish(description);
	rows = description->estate->es_processed;
	ExecutorEnd(description);
	FreeQueryDesc(description);
	PopActiveSnapshot();
	return rows;
}

uint32
kluster_create_table_as(CreateTableAsStmt *statement, const char *source, KlusterExecute execute,
						char **definition, uint64 *rows)
{
	Query *query = castNode(Query, statement->query);
	CommandId command = GetCurrentCommandId(false);
	CreateStmt *create;
	uint32 shard;
	Oid relid;

	create = table_for(statement, query);
	if (kluster_skips_existing(create))
	{
		ereport(NOTICE, (errcode(ERRCODE_DUPLICATE_TABLE),
						 errmsg("relation \"%s\" already exists, skipping", create->relation->relname)));
		return 0;
	}
	shard = kluster_create_table(create, source, 0, execute);
	relid = RangeVarGetRelid(create->relation, NoLock, false);
	*definition = definition_of(relid, shard, shard == 0);
	kluster_track_settle();
	if (!statement->into->skipData)
		*rows = execute_insert(insert_of(relid, copyObject(query)), source, command);
	return shard;
}
