/*
 * table_shape.c: reads the definition of a sharded table from the catalogs.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/pg_am.h"
#include "catalog/pg_class.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_index.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "foreign/foreign.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "base/index_parts.h"
#include "base/quote.h"
#include "table/exclusion.h"
#include "table/layer.h"
#include "table/mirrors.h"
#include "table/shape_foreign_key.h"
#include "table/table_shape.h"
#include "types/text_key.h"

/* Limits of MySQL: bytes of an InnoDB key, bytes per character, length of a name. */
#define KEY_BYTES 3072
#define CHARACTER_BYTES 4
#define NAME_CHARACTERS 64

/* MySQL has no index on an expression with longer values: in characters, or in bytes for binary values. */
#define EXPRESSION_LENGTH 512

/* Assumed size of a column with limited length in a key. */
#define SMALL_COLUMN_BYTES 32

static bool
is_unbounded(const char *type)
{
	return strcmp(type, "longtext") == 0 || strcmp(type, "longblob") == 0;
}

static char *
remote_type(Form_pg_attribute attribute, int key_bytes)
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

static const char *
table_option(Oid relid, const char *name)
{
	ListCell *cell;

	foreach(cell, GetForeignTable(relid)->options)
	{
		DefElem *option = lfirst_node(DefElem, cell);

		if (strcmp(option->defname, name) == 0)
			return defGetString(option);
	}
	return NULL;
}

bool
kluster_is_managed(Oid relid)
{
	const char *managed;

	if (!kluster_is_sharded(relid))
		return false;
	managed = table_option(relid, "managed");
	return managed != NULL && strcmp(managed, "true") == 0;
}

bool
kluster_names_its_place(Oid relid)
{
	return table_option(relid, "remote_database") != NULL || table_option(relid, "remote_table") != NULL;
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
	const char *shard = table_option(relid, "shard");
	const char *database = table_option(relid, "remote_database");
	const char *table = table_option(relid, "remote_table");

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
	column->type = remote_type(attribute, 0);
	column->pg_type = attribute->atttypid;
	kluster_require_type(attribute->atttypid, attribute->atttypmod, column->name, &mapped);
	column->form = mapped.form;
	column->base_type = mapped.type;
	column->modifier = attribute->atttypmod;
	(void) getBaseTypeAndTypmod(attribute->atttypid, &column->modifier);
	column->not_null = attribute->attnotnull;
	column->has_layer = kluster_has_layer(shape->relid, attribute->attnum);
	if (pg_strcasecmp(column->name, KLUSTER_ROW_ID) == 0 ||
		pg_strcasecmp(column->name, KLUSTER_NO_COLUMN) == 0 ||
		pg_strncasecmp(column->name, KLUSTER_LAYER_PREFIX, strlen(KLUSTER_LAYER_PREFIX)) == 0)
		ereport(ERROR,
				(errcode(ERRCODE_RESERVED_NAME), errmsg("column name \"%s\" is reserved", column->name)));
	shape->column_count++;
}

char *(*kluster_condition_text)(Oid relid, List *conditions);
char *(*kluster_key_expression_text)(Oid relid, Expr *expression);

/* Types such as jsonb are stored as text, whose order and equality are others. */
bool
kluster_has_comparable_columns(Relation index)
{
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		Oid type;
		int32 modifier;
		Oid collation;
		KlusterType mapped;

		if (index->rd_index->indkey.values[i] == 0)
			continue;
		get_atttypetypmodcoll(index->rd_index->indrelid, index->rd_index->indkey.values[i], &type, &modifier,
							  &collation);
		if (kluster_type_of(type, modifier, &mapped) && !kluster_has_equality(&mapped))
			return false;
	}
	return true;
}

/* A unique index must be there, so something that the shard cannot compare or compute is an error later. */
bool
kluster_has_index_at_shard(Relation index)
{
	if (index->rd_index->indisexclusion)
		return kluster_has_equal_columns(index);
	return index->rd_rel->relam == BTREE_AM_OID &&
		   (index->rd_index->indisunique ||
			(kluster_index_expressions(index) == NIL && kluster_has_comparable_columns(index)));
}

Oid
kluster_remote_primary_key(Relation relation)
{
	Oid primary = kluster_primary_key_index(relation);
	Relation index;
	bool comparable;

	if (!OidIsValid(primary))
		return InvalidOid;
	index = index_open(primary, AccessShareLock);
	comparable = kluster_has_comparable_columns(index);
	index_close(index, AccessShareLock);
	return comparable ? primary : InvalidOid;
}

bool
kluster_is_plain_index(Relation index)
{
	return kluster_has_index_at_shard(index) && kluster_index_predicate(index) == NIL &&
		   kluster_index_expressions(index) == NIL && !index->rd_index->indnullsnotdistinct;
}

char *
kluster_text_of_key(Relation index, Expr *expression)
{
	char *text = kluster_key_expression_text(index->rd_index->indrelid, expression);

	if (text == NULL)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("unique index \"%s\" is not supported: the shard cannot compute its expression",
					RelationGetRelationName(index)),
			 errhint(
				 "Shards can compute lower(), coalesce() and || of text, and +, -, * and abs() of integers. For other expressions, add a generated "
				 "column and a unique index on it.")));
	return text;
}

/* An index that is not unique is simply created for all rows. */
static char *
condition_of(const KlusterTableShape *shape, Relation index)
{
	List *conditions = kluster_index_predicate(index);
	char *text;

	if (conditions == NIL || !index->rd_index->indisunique)
		return NULL;
	text = kluster_condition_text(shape->relid, conditions);
	if (text == NULL)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("unique index \"%s\" is not supported: the shard cannot compute its condition",
							   RelationGetRelationName(index))));
	return text;
}

bool
kluster_has_digest(Relation index, int position)
{
	AttrNumber column = index->rd_index->indkey.values[position];
	Oid type;
	int32 modifier;
	Oid collation;

	if (column == 0 || !index->rd_index->indisunique)
		return false;
	get_atttypetypmodcoll(index->rd_index->indrelid, column, &type, &modifier, &collation);
	return kluster_has_text_key(type, modifier, collation);
}

/* A constant among other parts makes no difference. */
static bool
is_constant(const Node *expression)
{
	return IsA(expression, Const) && !((const Const *) expression)->constisnull;
}

bool
kluster_has_digests(Relation index)
{
	ListCell *cell;

	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (kluster_has_digest(index, i))
			return true;
	foreach(cell, kluster_index_expressions(index))
		if (!is_constant(lfirst(cell)) && kluster_is_text_key(kluster_text_of_key(index, lfirst(cell))))
			return true;
	return false;
}

static bool
has_column(const KlusterKeyShape *key, AttrNumber column)
{
	for (int i = 0; i < key->column_count; i++)
		if (key->columns[i] == column)
			return true;
	return false;
}

/* Does the index contain the column itself at the shard? */
static bool
has_column_at_shard(Relation index, int position)
{
	return index->rd_index->indkey.values[position] != 0 && !kluster_has_digest(index, position) &&
		   (!index->rd_index->indisexclusion || kluster_must_be_equal(index, position));
}

static void
read_sources(KlusterKeyShape *key, Relation index)
{
	Bitmapset *used = NULL;
	int column = -1;

	if (!index->rd_index->indisexclusion)
		pull_varattnos((Node *) kluster_index_expressions(index), 1, &used);
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (has_column_at_shard(index, i))
			used =
				bms_add_member(used, index->rd_index->indkey.values[i] - FirstLowInvalidHeapAttributeNumber);
	key->sources = palloc(sizeof(AttrNumber) * bms_num_members(used));
	while ((column = bms_next_member(used, column)) >= 0)
		key->sources[key->source_count++] = (AttrNumber) (column + FirstLowInvalidHeapAttributeNumber);
}

static void
add_part(KlusterKeyShape *key, AttrNumber column, char *expression, bool descending)
{
	key->columns[key->column_count] = column;
	key->expressions[key->column_count] = expression;
	key->descending[key->column_count++] = descending;
}

static char *
quoted(const char *name)
{
	StringInfoData text;

	initStringInfo(&text);
	kluster_append_identifier(&text, name);
	return text.data;
}

/* In MySQL, NULLs are always distinct. So they are replaced by a value, together with the information that they were NULL. */
static void
add_with_nulls(KlusterKeyShape *key, const KlusterColumnShape *column, char *part, bool descending)
{
	/* The part for an array is a digest. */
	const char *value =
		column->form == KLUSTER_ARRAY ? NULL : kluster_any_literal(column->form, column->base_type);

	add_part(key, 0, psprintf("COALESCE(%s, %s)", part, value == NULL ? "''" : value), descending);
	add_part(key, 0, psprintf("%s IS NULL", quoted(column->name)), descending);
}

/* The check of a deferrable key compares complete values. */
static char *
digest_of(Relation index, const KlusterColumnShape *column)
{
	KlusterType type = {.type = column->base_type, .form = column->form};

	if (!index->rd_index->indimmediate)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("constraint \"%s\" cannot be DEFERRABLE, because shards store column \"%s\" as text",
						RelationGetRelationName(index), column->name)));
	return kluster_text_key(&type, quoted(column->name));
}

static void
read_parts(KlusterTableShape *shape, KlusterKeyShape *key, Relation index)
{
	Form_pg_index form = index->rd_index;
	List *expressions = kluster_index_expressions(index);

	for (int i = 0; i < form->indnkeyatts; i++)
	{
		AttrNumber number = form->indkey.values[i];
		const KlusterColumnShape *column = kluster_shape_column(shape, number);
		bool descending = (index->rd_indoption[i] & INDOPTION_DESC) != 0;
		char *digest = kluster_has_digest(index, i) ? digest_of(index, column) : NULL;

		if (number == 0)
		{
			if (form->indnkeyatts == 1 || !is_constant(linitial(expressions)))
				add_part(key, 0, kluster_text_of_key(index, linitial(expressions)), descending);
			expressions = list_delete_first(expressions);
		}
		else if (form->indnullsnotdistinct)
			add_with_nulls(key, column, digest != NULL ? digest : quoted(column->name), descending);
		else if (digest != NULL)
			add_part(key, 0, digest, descending);
		else if (!has_column(key, number))
			add_part(key, number, NULL, descending);
	}
}

/* The columns of an exclusion constraint by which its check finds rows. */
static void
read_equal_columns(KlusterKeyShape *key, Relation index)
{
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
		if (kluster_must_be_equal(index, i) && !has_column(key, index->rd_index->indkey.values[i]))
			add_part(key, index->rd_index->indkey.values[i], NULL, false);
}

static void
read_key(KlusterTableShape *shape, Relation index)
{
	KlusterKeyShape *key = &shape->keys[shape->key_count];
	Form_pg_index form = index->rd_index;
	int most_parts = form->indnkeyatts * 2;

	key->index = RelationGetRelid(index);
	key->name = pstrdup(RelationGetRelationName(index));
	key->primary = form->indisprimary && form->indimmediate && kluster_has_comparable_columns(index);
	key->unique = form->indisunique;
	key->deferrable = form->indisunique && !form->indimmediate;
	key->condition = condition_of(shape, index);
	key->columns = palloc(sizeof(AttrNumber) * most_parts);
	key->expressions = palloc0(sizeof(char *) * most_parts);
	key->descending = palloc(sizeof(bool) * most_parts);
	if (form->indisexclusion)
		read_equal_columns(key, index);
	else
		read_parts(shape, key, index);
	read_sources(key, index);
	shape->has_primary = shape->has_primary || key->primary;
	shape->key_count++;
}

static void
read_keys(KlusterTableShape *shape, Relation relation)
{
	List *indexes = RelationGetIndexList(relation);
	ListCell *cell;

	shape->keys = palloc0(sizeof(KlusterKeyShape) * (list_length(indexes) + 1));
	foreach(cell, indexes)
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (kluster_has_index_at_shard(index))
			read_key(shape, index);
		index_close(index, AccessShareLock);
	}
}

const KlusterColumnShape *
kluster_shape_column(const KlusterTableShape *shape, AttrNumber number)
{
	for (int i = 0; i < shape->column_count; i++)
		if (shape->columns[i].number == number)
			return &shape->columns[i];
	return NULL;
}

/* Maximum bytes in the key for each column without a length limit. */
static int
share_of_key(const KlusterTableShape *shape, const AttrNumber *columns, int count)
{
	int unbounded = 0;
	int rest = KEY_BYTES;

	for (int i = 0; i < count; i++)
	{
		const KlusterColumnShape *column = kluster_shape_column(shape, columns[i]);
		int length;

		if (column == NULL)
			continue;
		if (is_unbounded(column->type))
			unbounded++;
		else if (sscanf(column->type, "varchar(%d)", &length) == 1 ||
				 sscanf(column->type, "char(%d)", &length) == 1)
			rest -= length * CHARACTER_BYTES;
		else
			rest -= SMALL_COLUMN_BYTES;
	}
	return unbounded == 0 ? 0 : rest / unbounded;
}

/* `most`: in characters, or in bytes for binary values; 0: what an index can hold. */
static void
bound_columns(KlusterTableShape *shape, TupleDesc descriptor, const AttrNumber *columns, int count, int most)
{
	int share = share_of_key(shape, columns, count);

	for (int i = 0; i < count; i++)
	{
		KlusterColumnShape *column =
			unconstify(KlusterColumnShape *, kluster_shape_column(shape, columns[i]));

		if (column != NULL && is_unbounded(column->type))
		{
			bool is_text = strcmp(column->type, "longtext") == 0;
			int bytes = most == 0 ? share : Min(share, is_text ? most * CHARACTER_BYTES : most);

			column->type = remote_type(TupleDescAttr(descriptor, columns[i] - 1), bytes);
		}
	}
}

bool
kluster_is_computed_key(const KlusterKeyShape *key)
{
	for (int i = 0; i < key->column_count; i++)
		if (key->expressions[i] != NULL)
			return true;
	return key->condition != NULL;
}

/* Shortens text columns that have got more characters for another key than an index on expressions allows. */
static void
shorten_columns(KlusterTableShape *shape, TupleDesc descriptor, const KlusterKeyShape *key)
{
	for (int i = 0; i < key->source_count; i++)
	{
		Form_pg_attribute attribute = TupleDescAttr(descriptor, key->sources[i] - 1);
		KlusterColumnShape *column =
			unconstify(KlusterColumnShape *, kluster_shape_column(shape, key->sources[i]));
		const char *unlimited = remote_type(attribute, 0);
		int length;

		if (!is_unbounded(unlimited) || (sscanf(column->type, "varchar(%d)", &length) != 1 &&
										 sscanf(column->type, "varbinary(%d)", &length) != 1))
			continue;
		if (length > EXPRESSION_LENGTH)
			column->type = remote_type(attribute, strcmp(unlimited, "longtext") == 0
													  ? EXPRESSION_LENGTH * CHARACTER_BYTES
													  : EXPRESSION_LENGTH);
	}
}

/*
 * Unique and foreign keys need complete values. So a text column in such a key becomes a varchar with the
 * maximum length for an InnoDB key (PostgreSQL's own limit is lower).
 */
static void
bound_key_columns(KlusterTableShape *shape, TupleDesc descriptor)
{
	for (int k = 0; k < shape->key_count; k++)
	{
		const KlusterKeyShape *key = &shape->keys[k];

		if (key->unique)
			bound_columns(shape, descriptor, key->sources, key->source_count,
						  kluster_is_computed_key(key) ? EXPRESSION_LENGTH : 0);
	}
	for (int k = 0; k < shape->foreign_key_count; k++)
		bound_columns(shape, descriptor, shape->foreign_keys[k].columns, shape->foreign_keys[k].column_count,
					  0);
	for (int k = 0; k < shape->key_count; k++)
		if (shape->keys[k].unique && kluster_is_computed_key(&shape->keys[k]))
			shorten_columns(shape, descriptor, &shape->keys[k]);
}

static void
check_computed_column(const KlusterKeyShape *key, const KlusterColumnShape *column)
{
	int length;

	if (!kluster_is_computed_key(key) || (sscanf(column->type, "varchar(%d)", &length) != 1 &&
										  sscanf(column->type, "varbinary(%d)", &length) != 1))
		return;
	if (length > EXPRESSION_LENGTH)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg(
				 "unique index \"%s\" cannot have a condition or an expression, because column \"%s\" can hold "
				 "more than %d characters",
				 key->name, column->name, EXPRESSION_LENGTH),
			 errhint("Use a shorter column, such as varchar(%d).", EXPRESSION_LENGTH)));
}

static void
check_shape(const KlusterTableShape *shape)
{
	for (int k = 0; k < shape->key_count; k++)
		for (int i = 0; i < shape->keys[k].source_count; i++)
		{
			const KlusterColumnShape *column = kluster_shape_column(shape, shape->keys[k].sources[i]);

			if (column != NULL && strcmp(column->type, "json") == 0)
				ereport(
					ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg(
						 "index \"%s\": column \"%s\" is stored as JSON, which cannot be indexed in a shard",
						 shape->keys[k].name, column->name)));
			if (column != NULL)
				check_computed_column(&shape->keys[k], column);
		}
	if (shape->mirrored && !shape->has_primary)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("table \"%s\" is mirrored on every shard and needs a primary key", shape->label),
			 errhint(
				 "Add it to CREATE TABLE. It must not be DEFERRABLE, and needs columns that shards can compare.")));
}

KlusterTableShape *
kluster_read_shape(Oid relid)
{
	KlusterTableShape *shape = kluster_read_place(relid);
	Relation relation = relation_open(relid, NoLock);
	TupleDesc descriptor = RelationGetDescr(relation);

	shape->command = GetCurrentCommandId(false);
	shape->columns = palloc0(sizeof(KlusterColumnShape) * (descriptor->natts + 1));
	for (int i = 0; i < descriptor->natts; i++)
		if (!TupleDescAttr(descriptor, i)->attisdropped)
			read_column(shape, TupleDescAttr(descriptor, i));
	read_keys(shape, relation);
	kluster_read_foreign_keys(shape);
	bound_key_columns(shape, descriptor);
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
