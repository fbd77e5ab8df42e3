/*
 * table_shape.c: reads the definition of a sharded table from the catalogs.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/pg_class.h"
#include "catalog/pg_foreign_table.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "foreign/foreign.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "base/stored_option.h"
#include "table/layout/key_size.h"
#include "table/keys/overflow.h"
#include "table/keys/shape_key.h"
#include "table/layer.h"
#include "table/mirrors.h"
#include "table/shape_foreign_key.h"
#include "table/table_shape.h"

/* The limit of MySQL. */
#define NAME_CHARACTERS 64

char *
kluster_remote_type(Form_pg_attribute attribute, int key_bytes)
{
	StringInfoData out;

	initStringInfo(&out);
	kluster_append_column_type(&out, attribute->atttypid, attribute->atttypmod, NameStr(attribute->attname),
							   key_bytes);
	return out.data;
}

bool
kluster_is_sharded(Oid relid)
{
	HeapTuple tuple;
	Oid server;

	if (get_rel_relkind(relid) != RELKIND_FOREIGN_TABLE)
		return false;
	tuple = SearchSysCache1(FOREIGNTABLEREL, ObjectIdGetDatum(relid));
	if (!HeapTupleIsValid(tuple))
		return false;
	server = ((Form_pg_foreign_table) GETSTRUCT(tuple))->ftserver;
	ReleaseSysCache(tuple);
	return server == get_foreign_server_oid(KLUSTER_SERVER, true);
}

bool
kluster_is_managed(Oid relid)
{
	const char *managed;

	if (!kluster_is_sharded(relid))
		return false;
	managed = kluster_stored_table_option(relid, "managed");
	return managed != NULL && strcmp(managed, "true") == 0;
}

bool
kluster_names_its_place(Oid relid)
{
	return kluster_stored_table_option(relid, "remote_database") != NULL ||
		   kluster_stored_table_option(relid, "remote_table") != NULL;
}

List *
kluster_sharded_tables_of(Oid namespace)
{
	Relation catalog = table_open(RelationRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;
	List *tables = NIL;

	ScanKeyInit(&key, Anum_pg_class_relnamespace, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(namespace));
	scan = systable_beginscan(catalog, InvalidOid, false, NULL, 1, &key);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Oid relid = ((Form_pg_class) GETSTRUCT(tuple))->oid;

		if (kluster_is_managed(relid))
			tables = lappend_oid(tables, relid);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return tables;
}

List *
kluster_foreign_tables(void)
{
	Relation catalog = table_open(ForeignTableRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *tables = NIL;
	HeapTuple tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		tables = lappend_oid(tables, ((Form_pg_foreign_table) GETSTRUCT(tuple))->ftrelid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return tables;
}

Oid
kluster_table_of_index(Oid index)
{
	return IndexGetRelation(index, false);
}

char *
kluster_remote_database(const char *schema)
{
	char *name = psprintf("%s_$$_%s", get_database_name(MyDatabaseId), schema);

	if (pg_mbstrlen(name) > NAME_CHARACTERS)
		ereport(ERROR, (errcode(ERRCODE_NAME_TOO_LONG),
						errmsg("the names of database and schema are too long together for a sharded table"),
						errdetail("The MySQL database would be called \"%s\"; a name may have %d characters.",
								  name, NAME_CHARACTERS)));
	return name;
}

KlusterTableShape *
kluster_read_place(Oid relid)
{
	KlusterTableShape *shape = palloc0(sizeof(KlusterTableShape));
	const char *shard = kluster_stored_table_option(relid, "shard");
	const char *database = kluster_stored_table_option(relid, "remote_database");
	const char *table = kluster_stored_table_option(relid, "remote_table");
	const char *stamps = kluster_stored_table_option(relid, KLUSTER_STAMPS);

	shape->relid = relid;
	shape->label = get_rel_name(relid);
	if (shard == NULL)
		ereport(ERROR, (errcode(ERRCODE_FDW_OPTION_NAME_NOT_FOUND),
						errmsg("foreign table \"%s\" has no option \"shard\"", shape->label)));
	shape->mirrored = strcmp(shard, "all") == 0;
	shape->shard = shape->mirrored ? 0 : (uint32) strtoul(shard, NULL, 10);
	shape->database = database != NULL
						  ? pstrdup(database)
						  : kluster_remote_database(get_namespace_name(get_rel_namespace(relid)));
	shape->table = table != NULL ? pstrdup(table) : shape->label;
	shape->stamps = stamps == NULL ? KLUSTER_NO_STAMPS : (KlusterStamps) atoi(stamps);
	return shape;
}

static char *
remote_column_name(Oid relid, Form_pg_attribute attribute)
{
	ListCell *cell;

	foreach(cell, GetForeignColumnOptions(relid, attribute->attnum))
	{
		DefElem *option = lfirst_node(DefElem, cell);

		if (strcmp(option->defname, "remote_column") == 0)
			return pstrdup(defGetString(option));
	}
	return pstrdup(NameStr(attribute->attname));
}

static void
read_column(KlusterTableShape *shape, Form_pg_attribute attribute)
{
	KlusterColumnShape *column = &shape->columns[shape->column_count];
	KlusterType mapped;

	column->number = attribute->attnum;
	column->name = remote_column_name(shape->relid, attribute);
	column->type = kluster_remote_type(attribute, 0);
	column->pg_type = attribute->atttypid;
	kluster_require_type(attribute->atttypid, attribute->atttypmod, column->name, &mapped);
	column->form = mapped.form;
	column->base_type = mapped.type;
	column->modifier = attribute->atttypmod;
	(void) getBaseTypeAndTypmod(attribute->atttypid, &column->modifier);
	column->not_null = attribute->attnotnull;
	column->layout = kluster_column_layout(shape->relid, attribute->attnum);
	if ((column->layout & KLUSTER_WITH_ROOM) != 0 && kluster_type_with_room(&mapped) != NULL)
		column->type = kluster_type_with_room(&mapped);
	column->has_layer = kluster_has_layer(shape->relid, attribute->attnum);
	if (kluster_is_string(column->form))
		column->longest = kluster_longest_value(shape->relid, attribute->attnum);
	if (pg_strcasecmp(column->name, KLUSTER_ROW_ID) == 0 ||
		pg_strcasecmp(column->name, KLUSTER_NO_COLUMN) == 0 ||
		pg_strncasecmp(column->name, KLUSTER_LAYER_PREFIX, strlen(KLUSTER_LAYER_PREFIX)) == 0)
		ereport(ERROR,
				(errcode(ERRCODE_RESERVED_NAME), errmsg("column name \"%s\" is reserved", column->name)));
	shape->column_count++;
}

const KlusterColumnShape *
kluster_shape_column(const KlusterTableShape *shape, AttrNumber number)
{
	if (number > 0 && number <= shape->column_count && shape->columns[number - 1].number == number)
		return &shape->columns[number - 1];
	for (int i = 0; i < shape->column_count; i++)
		if (shape->columns[i].number == number)
			return &shape->columns[i];
	return NULL;
}

const KlusterKeyShape *
kluster_shape_primary(const KlusterTableShape *shape)
{
	for (int i = 0; i < shape->key_count; i++)
		if (shape->keys[i].primary)
			return &shape->keys[i];
	return NULL;
}

static Bitmapset *
with_columns(Bitmapset *set, const AttrNumber *columns, int count)
{
	for (int i = 0; i < count; i++)
		set = bms_add_member(set, columns[i]);
	return set;
}

Bitmapset *
kluster_indexed_columns(const KlusterTableShape *shape, bool only_constraints)
{
	Bitmapset *set = NULL;

	for (int i = 0; i < shape->key_count; i++)
	{
		const KlusterKeyShape *key = &shape->keys[i];

		if (key->unique)
			set = with_columns(set, key->sources, key->source_count);
		if (key->unique || !only_constraints)
			set = with_columns(set, key->columns, key->column_count);
	}
	for (int i = 0; i < shape->foreign_key_count; i++)
		set = with_columns(set, shape->foreign_keys[i].columns, shape->foreign_keys[i].column_count);
	return set;
}

/* After the lengths for keys, which must not depend on it: other compute nodes learn the layouts only at the end of a statement. */
static void
lengthen_texts(KlusterTableShape *shape)
{
	const Bitmapset *in_keys = kluster_indexed_columns(shape, true);
	Bitmapset *lengthened = NULL;

	for (int i = 0; i < shape->column_count; i++)
	{
		KlusterColumnShape *column = &shape->columns[i];

		if ((column->layout & ~KLUSTER_WITH_ROOM) == 0 || bms_is_member(column->number, in_keys) ||
			strncmp(column->type, "varchar", strlen("varchar")) != 0)
			continue;
		column->type = "longtext";
		lengthened = bms_add_member(lengthened, column->number);
	}
	for (int i = 0; lengthened != NULL && i < shape->key_count; i++)
		if (bms_overlap(with_columns(NULL, shape->keys[i].columns, shape->keys[i].column_count), lengthened))
			kluster_fit_key(shape, &shape->keys[i], false);
}

static void
check_shape(const KlusterTableShape *shape)
{
	kluster_check_key_columns(shape);
	if (shape->mirrored && !shape->has_primary)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("table \"%s\" is mirrored on every shard and needs a primary key", shape->label),
			 errhint(
				 "Add it to CREATE TABLE. It must not be DEFERRABLE, and needs columns that shards can compare.")));
}

KlusterTableShape *
kluster_read_columns(Relation relation)
{
	KlusterTableShape *shape = kluster_read_place(RelationGetRelid(relation));
	TupleDesc descriptor = RelationGetDescr(relation);

	shape->command = GetCurrentCommandId(false);
	shape->columns = palloc0(sizeof(KlusterColumnShape) * (descriptor->natts + 1));
	for (int i = 0; i < descriptor->natts; i++)
		if (!TupleDescAttr(descriptor, i)->attisdropped)
			read_column(shape, TupleDescAttr(descriptor, i));
	return shape;
}

KlusterTableShape *
kluster_read_shape(Oid relid)
{
	Relation relation = relation_open(relid, NoLock);
	KlusterTableShape *shape = kluster_read_columns(relation);

	kluster_read_shape_keys(shape, relation);
	shape->index_columns = kluster_index_columns(relation);
	kluster_read_foreign_keys(shape);
	kluster_bound_key_columns(shape, RelationGetDescr(relation));
	kluster_refit_key_columns(shape, relation);
	lengthen_texts(shape);
	relation_close(relation, NoLock);
	check_shape(shape);
	kluster_check_names(shape);
	return shape;
}

List *
kluster_shards_of(const KlusterTableShape *shape)
{
	uint32 first;

	if (!shape->mirrored)
		return list_make1_int((int) shape->shard);
	first = kluster_first_mirror();
	return lcons_int((int) first, kluster_other_mirrors(kluster_ddl_connection(first)));
}

bool
kluster_is_computed_key(const KlusterKeyShape *key)
{
	for (int i = 0; i < key->column_count; i++)
		if (key->expressions[i] != NULL)
			return true;
	return key->condition != NULL;
}
