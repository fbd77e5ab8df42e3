/*
 * ddl_create.c: CREATE TABLE for sharded tables.
 *
 * PostgreSQL's own analysis expands LIKE, SERIAL, IDENTITY and constraints. Then the table is created as a
 * foreign table, and its indexes become entries in the catalogs (ddl_index.h).
 */
#include "postgres.h"

#include "access/attmap.h"
#include "access/genam.h"
#include "access/relation.h"
#include "access/reloptions.h"
#include "access/xact.h"
#include "catalog/heap.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "commands/comment.h"
#include "commands/defrem.h"
#include "nodes/makefuncs.h"
#include "parser/parse_utilcmd.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "definitions/distribution/conversion.h"
#include "definitions/distribution/hash_key.h"
#include "definitions/distribution/part_triggers.h"
#include "definitions/distribution/partitions.h"
#include "definitions/distribution/request.h"
#include "definitions/distribution/test_mode.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_create.h"
#include "definitions/keys/ddl_foreign_key.h"
#include "definitions/keys/ddl_foreign_key_partition.h"
#include "definitions/keys/ddl_foreign_key_place.h"
#include "definitions/keys/ddl_index.h"
#include "definitions/placement/chosen_shard.h"
#include "definitions/placement/partition_place.h"
#include "definitions/statements/ddl_distribute.h"
#include "definitions/tables/ddl_kept.h"
#include "definitions/tables/ddl_place.h"
#include "definitions/tables/ddl_rows.h"
#include "base/ddl_settings.h"
#include "definitions/tables/ddl_track.h"
#include "table/partition_shard.h"
#include "table/table_shape.h"

static KlusterOptionNamespace namespaces[] = HEAP_RELOPT_NAMESPACES;

static void
refuse(const CreateStmt *statement, const char *what)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("table \"%s\" cannot be sharded: %s", statement->relation->relname, what)));
}

static void
check_constraint(const CreateStmt *statement, const Constraint *constraint)
{
	const char *unsupported = kluster_unsupported_demand(constraint);

	if (unsupported != NULL)
		refuse(statement, unsupported);
}

static void
check_elements(const CreateStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->tableElts)
	{
		Node *element = lfirst(cell);
		ListCell *inner;

		if (IsA(element, Constraint))
			check_constraint(statement, castNode(Constraint, element));
		if (!IsA(element, ColumnDef))
			continue;
		foreach(inner, castNode(ColumnDef, element)->constraints)
			check_constraint(statement, lfirst_node(Constraint, inner));
	}
}

static void
check_statement(const CreateStmt *statement)
{
	if (statement->tablespacename != NULL)
		refuse(statement, "TABLESPACE is not supported");
	if (statement->accessMethod != NULL && strcmp(statement->accessMethod, "heap") != 0)
		refuse(statement, psprintf("access method %s is not supported", statement->accessMethod));
	check_elements(statement);
}

void
kluster_check_storage_parameters(List *parameters)
{

	(void) heap_reloptions(RELKIND_RELATION,
						   transformRelOptions((Datum) 0, parameters, NULL, namespaces, true, false), true);
	(void) heap_reloptions(RELKIND_TOASTVALUE,
						   transformRelOptions((Datum) 0, parameters, "toast", namespaces, false, false),
						   true);
}

/* The value of WITH (shard = ...); NULL without one. Leaves the other parameters in the statement. */
static char *
take_shard(CreateStmt *statement)
{
	char *shard = NULL;
	List *others = NIL;
	ListCell *cell;

	foreach(cell, statement->options)
	{
		DefElem *parameter = lfirst_node(DefElem, cell);

		if (parameter->defnamespace == NULL && strcmp(parameter->defname, "shard") == 0)
			shard = defGetString(parameter);
		else
			others = lappend(others, parameter);
	}
	kluster_check_storage_parameters(others);
	statement->options = others;
	return shard;
}

/* The shard of a referenced table, or else the session's default shard, or else see ddl_place.h. */
static uint32
choose_by_itself(const CreateStmt *statement)
{
	uint32 shard = kluster_referenced_shard(statement, InvalidOid);

	if (shard == 0)
		shard = (uint32) kluster_default_shard;
	if (shard == 0)
		return kluster_place_table(RangeVarGetCreationNamespace(statement->relation));
	kluster_check_shard(psprintf("%u", shard));
	return shard;
}

/* The shard in the log entry. Earlier versions did not store it for the tables of a CREATE SCHEMA. */
static uint32
logged_shard(const CreateStmt *statement)
{
	uint32 shard = kluster_replay_shard();

	if (shard == 0)
		ereport(
			ERROR,
			(errcode(ERRCODE_UNDEFINED_OBJECT),
			 errmsg("the DDL log has no shard for table \"%s\"", statement->relation->relname),
			 errhint(
				 "Write the id of the shard that has the table as target_shard_id into this entry of the log.")));
	return shard;
}

/*
 * The shard that the partitioned table names; NULL: none. A new partition must not fail because this shard was deleted, so
 * the log decides where it is. But the log has only the shard of the first table of a CREATE SCHEMA.
 */
static char *
shard_of_parent(Oid parent, bool is_first)
{
	char *shard = kluster_shard_for_partitions(parent);
	const KlusterShard *found;

	if (shard == NULL || strcmp(shard, "all") == 0)
		return shard;
	if (kluster_replaying())
		return is_first ? NULL : shard;
	if (!is_first)
		kluster_check_shard(shard);
	found = kluster_shard_with_id(shard);
	if (found != NULL && !found->mirrors_only)
		return shard;
	ereport(NOTICE,
			(errmsg("the partition goes to another shard, because the one for table \"%s\" accepts no tables",
					get_rel_name(parent)),
			 errhint("Name another shard with ALTER TABLE ... SET (shard = ...).")));
	return NULL;
}

/*
 * Changes the elements of an analysed statement so that they can be analysed again without further changes. The second
 * analysis adds the columns of an OF type again.
 */
static List *
settled_elements(const CreateStmt *statement)
{
	List *elements = NIL;
	ListCell *cell;

	foreach(cell, statement->tableElts)
	{
		ColumnDef *column = copyObject(lfirst_node(ColumnDef, cell));

		column->constraints = NIL;
		if (!column->is_from_type)
			elements = lappend(elements, column);
	}
	elements = list_concat(elements, statement->constraints);
	return list_concat(elements, kluster_not_null_constraints(statement));
}

static CreateForeignTableStmt *
as_foreign_table(const CreateStmt *statement, const char *shard)
{
	CreateForeignTableStmt *foreign = makeNode(CreateForeignTableStmt);

	foreign->base = *statement;
	foreign->base.type = T_CreateForeignTableStmt;
	foreign->base.accessMethod = NULL;
	foreign->servername = KLUSTER_SERVER;
	foreign->options = list_make2(makeDefElem("shard", (Node *) makeString(pstrdup(shard)), -1),
								  makeDefElem("managed", (Node *) makeString(pstrdup("true")), -1));
	return foreign;
}

/* The new table, for the statements that follow. */
typedef struct Creation
{
	RangeVar *name;
	Oid relid;
	Oid parent;			   /* of a partition */
	char *shard;		   /* NULL: partitioned */
	char *partition_shard; /* that a partitioned table names; NULL: none */
	List *parameters;	   /* for the storage */
	uint32 beside;
	bool is_chosen;	   /* the statement names no shard */
	bool awaits_place; /* a partition, whose shard depends on its bounds */
	uint32 referenced; /* the shard that could enforce the foreign keys of such a partition; 0: none */
	const KlusterDistribution *distribution; /* NULL: none */
	KlusterExecute execute;
} Creation;

/* The shard for a table that names none: from its partitioned table, from the log, or chosen here. */
static char *
choose_shard(Creation *creation, const CreateStmt *statement)
{
	bool is_partition = OidIsValid(creation->parent);
	char *shard = is_partition ? shard_of_parent(creation->parent, creation->beside == 0) : NULL;

	creation->is_chosen = shard == NULL || strcmp(shard, "all") != 0;
	if (shard != NULL)
		return shard;
	creation->awaits_place = is_partition;
	if (kluster_replaying())
		return psprintf("%u", logged_shard(statement));
	if (is_partition)
		creation->referenced = kluster_referenced_shard(statement, creation->parent);
	if (creation->beside != 0)
		return psprintf("%u", creation->beside);
	return psprintf("%u", is_partition ? (uint32) linitial_int(kluster_accepting_shards())
									   : choose_by_itself(statement));
}

/* In PostgreSQL a partition inherits its keys before it gets its own checks. This order decides about their names. */
static List *
take_checks(CreateStmt *statement, bool inherits_keys)
{
	List *checks = statement->constraints;

	if (!inherits_keys || !kluster_follows_new_rule("checks after keys", checks != NIL))
		return NIL;
	statement->constraints = NIL;
	return checks;
}

static void
add_checks(Oid relid, List *checks)
{
	Relation relation;

	CommandCounterIncrement();
	relation = relation_open(relid, AccessExclusiveLock);
	(void) AddRelationNewConstraints(relation, NIL, checks, true, true, false, NULL);
	relation_close(relation, NoLock);
	CommandCounterIncrement();
	kluster_review_keys(relid);
}

static void
let_parts_inherit(const CreateStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->tableElts)
		if (IsA(lfirst(cell), Constraint) && lfirst_node(Constraint, cell)->is_no_inherit &&
			kluster_follows_new_rule(KLUSTER_AS_ORDINARY, true))
		{
			lfirst_node(Constraint, cell)->is_no_inherit = false;
			kluster_report_inherited_constraint(statement->relation->relname);
		}
}

static void
create_relation(Creation *creation, CreateStmt *statement)
{
	List *hidden = OidIsValid(creation->parent) ? kluster_hide_indexes(creation->parent) : NIL;
	List *hidden_keys = OidIsValid(creation->parent) ? kluster_hide_foreign_keys(creation->parent) : NIL;
	bool redistributes = IsA(kluster_defining.current->planned->utilityStmt, AlterTableStmt);
	List *triggers =
		OidIsValid(creation->parent) ? kluster_hide_triggers(creation->parent, redistributes) : NIL;
	List *checks = take_checks(statement, hidden != NIL || hidden_keys != NIL);

	if (creation->distribution != NULL)
		kluster_check_new_key_columns(statement, creation->distribution->columns);
	creation->name = statement->relation;
	statement->tableElts = settled_elements(statement);
	if (creation->distribution != NULL)
		let_parts_inherit(statement);
	statement->constraints = NIL;
	statement->if_not_exists = false;
	/* PostgreSQL 18 creates no unlogged partitioned table. The next statement of the snapshot corrects this. */
	if (creation->shard == NULL && kluster_loads_snapshot())
		statement->relation->relpersistence = RELPERSISTENCE_PERMANENT;
	if (creation->shard == NULL)
		creation->execute((Node *) statement);
	else
		creation->execute((Node *) as_foreign_table(statement, creation->shard));
	kluster_show_indexes(hidden);
	kluster_show_foreign_keys(hidden_keys);
	CommandCounterIncrement();
	creation->relid = RangeVarGetRelid(statement->relation, NoLock, false);
	if (creation->distribution != NULL)
		kluster_expect_parts(creation->relid);

	/* Earlier versions accepted every key. */
	if (statement->partspec != NULL && !kluster_replaying())
		kluster_check_stable_hash(creation->relid);
	/* Only now, because PostgreSQL has computed the bounds. */
	if (creation->awaits_place)
		creation->shard = psprintf("%u", kluster_place_new_partition(creation->relid, creation->referenced,
																	 creation->beside));
	if (creation->is_chosen)
		kluster_mark_chosen_shard(creation->relid);
	if (creation->shard != NULL)
		kluster_keep_default_identity(creation->relid);
	if (creation->partition_shard != NULL)
		kluster_set_partition_shard(creation->relid, creation->partition_shard);
	if (creation->parameters != NIL && kluster_follows_postgres())
		kluster_store_parameters(creation->relid, creation->parameters, false);
	kluster_track_creation(creation->relid);
	if (!OidIsValid(creation->parent))
		return;
	kluster_inherit_triggers(triggers, creation->relid);
	kluster_inherit_indexes(creation->parent, creation->relid);
	(void) kluster_inherit_foreign_keys(creation->parent, creation->relid);
	if (checks != NIL)
		add_checks(creation->relid, checks);
}

static void
create_foreign_keys(Oid relid, const AlterTableStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->cmds)
		(void) kluster_define_foreign_key(relid, castNode(Constraint, lfirst_node(AlterTableCmd, cell)->def),
										  true);
}

static void
execute_part(Creation *creation, Node *statement)
{
	if (kluster_is_foreign_keys(statement))
		create_foreign_keys(creation->relid, castNode(AlterTableStmt, statement));
	else if (IsA(statement, CreateStmt))
		create_relation(creation, castNode(CreateStmt, statement));
	else if (IsA(statement, IndexStmt))
		(void) kluster_define_index(creation->relid, castNode(IndexStmt, statement));
	else
		creation->execute(statement);
	CommandCounterIncrement();
}

static List *
indexes_like(RangeVar *table, Relation to, const TableLikeClause *like)
{
	Relation from = relation_open(like->relationOid, NoLock);
	AttrMap *map = kluster_map_columns(RelationGetDescr(to), RelationGetDescr(from));
	List *statements = NIL;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(from))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);
		IndexStmt *statement = generateClonedIndexStmt(table, index, map, NULL);

		if ((like->options & CREATE_TABLE_LIKE_COMMENTS) != 0)
			statement->idxcomment = GetComment(lfirst_oid(cell), RelationRelationId, 0);
		statements = lappend(statements, statement);
		index_close(index, AccessShareLock);
	}
	relation_close(from, NoLock);
	return statements;
}

/* Adds what LIKE copies after the table was created. */
static List *
expand_like(RangeVar *table, const TableLikeClause *like)
{
	List *parts = expandTableLikeClause(table, (TableLikeClause *) like);
	Relation relation;

	if (KLUSTER_LIKE_GIVES_INDEXES || (like->options & CREATE_TABLE_LIKE_INDEXES) == 0)
		return parts;
	relation = relation_openrv(table, NoLock);
	if (relation->rd_rel->relkind == RELKIND_FOREIGN_TABLE)
		parts = list_concat(parts, indexes_like(table, relation, like));
	relation_close(relation, NoLock);
	return parts;
}

/* PostgreSQL would refuse the exclusion constraints of a distributed table if it saw its key. */
static List *
analyse(const Creation *creation, CreateStmt *statement, const char *source)
{
	PartitionSpec *key = statement->partspec;
	List *parts;

	if (creation->distribution != NULL && (statement->inhRelations == NIL || statement->partbound != NULL))
		statement->partspec = NULL;
	parts = transformCreateStmt(statement, source);
	statement->partspec = key;
	KLUSTER_ASSERT(parts == NIL || list_member_ptr(parts, statement));
	return parts;
}

bool
kluster_skips_existing(const CreateStmt *statement)
{
	const RangeVar *name = statement->relation;

	/* Only the schema for the new table counts, and not the whole search_path. */
	return statement->if_not_exists &&
		   OidIsValid(get_relname_relid(name->relname, RangeVarGetCreationNamespace(name)));
}

uint32
kluster_create_table(CreateStmt *statement, const char *source, uint32 beside, KlusterExecute execute)
{
	Creation creation = {.beside = beside, .execute = execute};
	List *parts;
	char *named;

	check_statement(statement);
	if (statement->partbound != NULL)
		creation.parent =
			RangeVarGetRelid(linitial_node(RangeVar, statement->inhRelations), ShareUpdateExclusiveLock,
							 kluster_skips_existing(statement) && kluster_follows_postgres());
	kluster_read_dumped_distribution(statement, source);
	kluster_distribute_for_tests(statement);
	creation.distribution = kluster_take_distribution(statement);
	/* It can only be heap, which PostgreSQL before 17 refuses for a partitioned table. */
	if (creation.distribution != NULL)
		statement->accessMethod = NULL;
	named = take_shard(statement);
	/* A snapshot has a distributed table as a partitioned one. */
	if (statement->partspec == NULL || creation.distribution != NULL || kluster_loads_snapshot())
		creation.parameters = statement->options;
	else if (!kluster_replaying())
		(void) partitioned_table_reloptions(transformRelOptions((Datum) 0, statement->options, NULL,
																namespaces, true, false),
											true);
	statement->options = NIL;
	if (named != NULL && !kluster_replaying())
		kluster_check_shard(named);
	if (statement->partspec != NULL)
		creation.partition_shard = named;
	else
		creation.shard = named != NULL ? named : choose_shard(&creation, statement);
	parts = analyse(&creation, statement, source);
	while (parts != NIL)
	{
		Node *part = linitial(parts);

		parts = list_delete_first(parts);
		if (IsA(part, TableLikeClause))
			parts = list_concat(expand_like(creation.name, castNode(TableLikeClause, part)), parts);
		else
			execute_part(&creation, part);
	}
	if (OidIsValid(creation.parent) && OidIsValid(creation.relid))
		kluster_check_default_partition(creation.parent, creation.relid);
	if (creation.distribution != NULL && OidIsValid(creation.relid))
	{
		(void) kluster_create_partitions(creation.relid, creation.distribution->partitions);
		return kluster_defining.created_at;
	}
	return creation.shard == NULL ? 0 : (uint32) strtoul(creation.shard, NULL, 10);
}
