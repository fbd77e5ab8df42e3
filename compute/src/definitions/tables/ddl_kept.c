/*
 * ddl_kept.c: definitions that are only kept in the catalogs.
 */
#include "postgres.h"

#include "access/amapi.h"
#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/reloptions.h"
#include "access/table.h"
#include "access/toast_compression.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/indexing.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_class.h"
#include "catalog/pg_index.h"
#include "commands/sequence.h"
#include "commands/tablecmds.h"
#include "rewrite/rewriteDefine.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "base/index_parts.h"
#include "base/relation_facts.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_kept.h"
#include "definitions/tables/ddl_typed_table.h"
#include "table/foreign_key.h"
#include "table/part.h"
#include "table/table_shape.h"

static void
refuse_identity(int code, const char *index, const char *reason)
{
	ereport(ERROR, (errcode(code),
					errmsg("index \"%s\" cannot be the replica identity, because %s", index, reason)));
}

static void
check_identity(Relation relation, Oid index_oid, const char *name)
{
	Relation index;

	if (!OidIsValid(index_oid))
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT), errmsg("index \"%s\" for table \"%s\" does not exist",
														   name, RelationGetRelationName(relation))));
	if (!list_member_oid(RelationGetIndexList(relation), index_oid))
		refuse_identity(ERRCODE_WRONG_OBJECT_TYPE, name, "it does not belong to the table");
	index = index_open(index_oid, ShareLock);
	if (!index->rd_index->indisunique)
		refuse_identity(ERRCODE_WRONG_OBJECT_TYPE, name, "it is not unique");
	if (!index->rd_index->indimmediate)
		refuse_identity(ERRCODE_FEATURE_NOT_SUPPORTED, name, "its constraint is DEFERRABLE");
	if (kluster_index_expressions(index) != NIL || kluster_index_predicate(index) != NIL)
		refuse_identity(ERRCODE_FEATURE_NOT_SUPPORTED, name, "it has an expression or a condition");
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (!TupleDescAttr(RelationGetDescr(relation), index->rd_index->indkey.values[i] - 1)->attnotnull)
			refuse_identity(ERRCODE_WRONG_OBJECT_TYPE, name, "one of its columns can be NULL");
	index_close(index, NoLock);
}

static void
store_identity(Oid relid, char identity)
{
	Relation catalog = table_open(RelationRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid));

	((Form_pg_class) GETSTRUCT(tuple))->relreplident = identity;
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	heap_freetuple(tuple);
	table_close(catalog, RowExclusiveLock);
}

/* `chosen`: InvalidOid for none. */
static void
mark_identity(Relation relation, Oid chosen)
{
	Relation catalog = table_open(IndexRelationId, RowExclusiveLock);
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
	{
		HeapTuple tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(lfirst_oid(cell)));
		Form_pg_index form = (Form_pg_index) GETSTRUCT(tuple);

		if (form->indisreplident != (lfirst_oid(cell) == chosen))
		{
			form->indisreplident = !form->indisreplident;
			CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
		}
		heap_freetuple(tuple);
	}
	table_close(catalog, RowExclusiveLock);
}

static void
keep_identity(Relation relation, const ReplicaIdentityStmt *statement)
{
	Oid index = InvalidOid;

	if (statement->identity_type == REPLICA_IDENTITY_INDEX)
	{
		/* Version 1.1 ignored the statement, also with an unusable index. */
		if (!kluster_follows_postgres() && kluster_replaying())
			return;
		index = get_relname_relid(statement->name, RelationGetNamespace(relation));
		check_identity(relation, index, statement->name);
	}
	store_identity(RelationGetRelid(relation), statement->identity_type);
	mark_identity(relation, index);
}

void
kluster_keep_identity_index(Oid index)
{
	Relation table = relation_open(IndexGetRelation(index, false), NoLock);

	mark_identity(table, index);
	relation_close(table, NoLock);
	CommandCounterIncrement();
}

void
kluster_keep_owner_of_indexes(Oid relid)
{
	Relation table = kluster_is_sharded(relid) ? relation_open(relid, NoLock) : NULL;
	ListCell *cell;

	if (table == NULL)
		return;
	foreach(cell, RelationGetIndexList(table))
		if (kluster_owner_of(lfirst_oid(cell)) != table->rd_rel->relowner && kluster_follows_postgres())
			ATExecChangeOwner(lfirst_oid(cell), table->rd_rel->relowner, true, AccessExclusiveLock);
	relation_close(table, NoLock);
	CommandCounterIncrement();
}

void
kluster_keep_class_parameters(Oid index, AttrNumber number, List *parameters)
{
	Relation catalog = table_open(AttributeRelationId, RowExclusiveLock);
	Relation opened = index_open(index, NoLock);
	Datum stored = transformRelOptions((Datum) 0, parameters, NULL, NULL, false, false);
	int column = Anum_pg_attribute_attoptions;
	bool is_null = false;
	HeapTuple row = heap_modify_tuple_by_cols(SearchSysCacheCopyAttNum(index, number),
											  RelationGetDescr(catalog), 1, &column, &stored, &is_null);

	(void) index_opclass_options(opened, number, stored, true);
	index_close(opened, NoLock);
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}

void
kluster_keep_default_identity(Oid relid)
{
	store_identity(relid, REPLICA_IDENTITY_DEFAULT);
	CommandCounterIncrement();
}

static char
compression_named(const char *name)
{
	char method = strcmp(name, "default") == 0 ? InvalidCompressionMethod : CompressionNameToMethod(name);

	if (method == InvalidCompressionMethod && strcmp(name, "default") != 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("invalid compression method \"%s\"", name)));
	return method;
}

static void
keep_compression(Relation relation, const char *column, const char *method)
{
	Relation catalog = table_open(AttributeRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopyAttName(RelationGetRelid(relation), column);
	Form_pg_attribute form = HeapTupleIsValid(tuple) ? (Form_pg_attribute) GETSTRUCT(tuple) : NULL;

	if (form == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_COLUMN), errmsg("column \"%s\" of relation \"%s\" does not exist",
														   column, RelationGetRelationName(relation))));
	if (!TypeIsToastable(form->atttypid) && !(strcmp(method, "default") == 0 && kluster_follows_postgres()))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("the type of column \"%s\" does not support compression", column)));
	form->attcompression = compression_named(method);
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	heap_freetuple(tuple);
	table_close(catalog, RowExclusiveLock);
}

/* PostgreSQL could not restore the dump of a logged table that refers to an unlogged one. */
static void
check_persistence(Oid relid, char persistence)
{
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
	{
		const KlusterForeignKey *key = kluster_foreign_key(lfirst_oid(cell));
		Oid other = persistence == RELPERSISTENCE_PERMANENT ? key->referenced : key->relid;

		if (other != relid && !OidIsValid(kluster_table_of_part(other)) &&
			get_rel_persistence(other) != persistence)
			ereport(ERROR, (errcode(ERRCODE_INVALID_TABLE_DEFINITION),
							errmsg("logged table \"%s\" would reference unlogged table \"%s\"",
								   get_rel_name(key->relid), get_rel_name(key->referenced))));
	}
}

static void
keep_persistence(Relation relation, char persistence)
{
	Relation catalog = table_open(RelationRelationId, RowExclusiveLock);
	ListCell *cell;

	if (relation->rd_rel->relpersistence != persistence && kluster_follows_postgres())
	{
		if (!kluster_replaying())
			check_persistence(RelationGetRelid(relation), persistence);
		foreach(cell, getOwnedSequences(RelationGetRelid(relation)))
			SequenceChangePersistence(lfirst_oid(cell), persistence);
	}
	foreach(cell, kluster_follows_postgres()
					  ? lcons_oid(RelationGetRelid(relation), RelationGetIndexList(relation))
					  : NIL)
	{
		HeapTuple row = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(lfirst_oid(cell)));

		((Form_pg_class) GETSTRUCT(row))->relpersistence = persistence;
		CatalogTupleUpdate(catalog, &row->t_self, row);
	}
	table_close(catalog, RowExclusiveLock);
}

bool
kluster_keep_definition(Oid relid, const AlterTableCmd *command)
{
	Relation relation = relation_open(relid, NoLock);
	bool is_kept = true;

	switch (command->subtype)
	{
		case AT_ReplicaIdentity:
			keep_identity(relation, castNode(ReplicaIdentityStmt, command->def));
			break;
		case AT_SetCompression:
			keep_compression(relation, command->name, strVal(command->def));
			break;
		case AT_SetLogged:
			keep_persistence(relation, RELPERSISTENCE_PERMANENT);
			break;
		case AT_SetUnLogged:
			keep_persistence(relation, RELPERSISTENCE_UNLOGGED);
			break;
		case AT_AddOf:
			kluster_set_type_of_table(relation, castNode(TypeName, command->def));
			break;
		case AT_DropOf:
			kluster_set_type_of_table(relation, NULL);
			break;
		case AT_EnableRule:
			EnableDisableRule(relation, command->name, RULE_FIRES_ON_ORIGIN);
			break;
		case AT_EnableAlwaysRule:
			EnableDisableRule(relation, command->name, RULE_FIRES_ALWAYS);
			break;
		case AT_EnableReplicaRule:
			EnableDisableRule(relation, command->name, RULE_FIRES_ON_REPLICA);
			break;
		case AT_DisableRule:
			EnableDisableRule(relation, command->name, RULE_DISABLED);
			break;
		default:
			is_kept = false;
	}
	relation_close(relation, NoLock);
	if (is_kept)
		CommandCounterIncrement();
	return is_kept;
}

Datum
kluster_index_parameters(Oid method, Datum former, List *parameters, bool reset)
{
	Datum stored = transformRelOptions(former, parameters, NULL, NULL, false, reset);

	/* Version 1.1 ignored parameters, also wrong ones. */
	(void) index_reloptions(GetIndexAmRoutineByAmId(method, false)->amoptions, stored, !kluster_replaying());
	return stored;
}

void
kluster_keep_index_parameters(Oid index, List *parameters, bool reset)
{
	Relation catalog = table_open(RelationRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(index));
	Datum values[Natts_pg_class] = {0};
	bool nulls[Natts_pg_class] = {false};
	bool replaced[Natts_pg_class] = {false};
	bool is_null;
	Datum former = SysCacheGetAttr(RELOID, tuple, Anum_pg_class_reloptions, &is_null);
	Datum stored = kluster_index_parameters(((Form_pg_class) GETSTRUCT(tuple))->relam,
											is_null ? (Datum) 0 : former, parameters, reset);
	HeapTuple changed;

	values[Anum_pg_class_reloptions - 1] = stored;
	nulls[Anum_pg_class_reloptions - 1] = stored == (Datum) 0;
	replaced[Anum_pg_class_reloptions - 1] = true;
	changed = heap_modify_tuple(tuple, RelationGetDescr(catalog), values, nulls, replaced);
	CatalogTupleUpdate(catalog, &changed->t_self, changed);
	heap_freetuple(changed);
	ReleaseSysCache(tuple);
	table_close(catalog, RowExclusiveLock);
}
