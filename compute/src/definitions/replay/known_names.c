/*
 * known_names.c: objects that a statement has not seen (see known_names.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/namespace.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_statistic_ext.h"
#include "catalog/pg_ts_config.h"
#include "catalog/pg_ts_dict.h"
#include "catalog/pg_type.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "parser/scanner.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/varlena.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "definitions/replay/generated_names.h"
#include "definitions/replay/known_names.h"

/* parser/scanner.h promises these numbers. */
#define IDENTIFIER_TOKEN 258
#define STRING_TOKEN 261
#define OPERATOR_TOKEN 265
#define LAST_SYMBOL_TOKEN 274

/* Each index begins with the name. */
static const struct
{
	Oid class;
	Oid index;
} catalogs[] = {
	{RelationRelationId, ClassNameNspIndexId},
	{TypeRelationId, TypeNameNspIndexId},
	{ProcedureRelationId, ProcedureNameArgsNspIndexId},
	{OperatorRelationId, OperatorNameNspIndexId},
	{CollationRelationId, CollationNameEncNspIndexId},
	{ConstraintRelationId, ConstraintNameNspIndexId},
	{StatisticExtRelationId, StatisticExtNameIndexId},
	{TSConfigRelationId, TSConfigNameNspIndexId},
	{TSDictionaryRelationId, TSDictionaryNameNspIndexId},
};

typedef struct Named
{
	ObjectAddress address;
	const char *name;
	Oid schema;
	bool is_own; /* this transaction has created or changed it */
} Named;

/* An object that gets another name or schema counts as a new one. */
static Oid
hash_of(const Named *named)
{
	return hash_combine(hash_combine(hash_bytes_uint32(named->address.objectId),
									 hash_bytes_uint32(named->schema)),
						hash_bytes((const unsigned char *) named->name, (int) strlen(named->name)));
}

static List *
named_in(Relation catalog, Oid index, const char *name)
{
	Oid class = RelationGetRelid(catalog);
	TupleDesc columns = RelationGetDescr(catalog);
	List *found = NIL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;
	bool is_null;

	ScanKeyInit(&key, get_object_attnum_name(class), BTEqualStrategyNumber, F_NAMEEQ,
				DirectFunctionCall1(namein, CStringGetDatum(name)));
	scan = systable_beginscan(catalog, index, true, NULL, 1, &key);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Oid object = DatumGetObjectId(heap_getattr(row, get_object_attnum_oid(class), columns, &is_null));
		Named *named;

		if (object < FirstNormalObjectId)
			continue;
		named = palloc(sizeof(Named));
		ObjectAddressSet(named->address, class, object);
		named->name = name;
		named->schema =
			DatumGetObjectId(heap_getattr(row, get_object_attnum_namespace(class), columns, &is_null));
		named->is_own = TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(row->t_data));
		found = lappend(found, named);
	}
	systable_endscan(scan);
	return found;
}

/* Of Named, in all schemas. */
static List *
objects_named(const List *words)
{
	List *found = NIL;
	const ListCell *cell;

	for (size_t i = 0; i < lengthof(catalogs); i++)
	{
		Relation catalog = table_open(catalogs[i].class, AccessShareLock);

		foreach(cell, words)
			found = list_concat(found, named_in(catalog, catalogs[i].index, strVal(lfirst(cell))));
		table_close(catalog, AccessShareLock);
	}
	return found;
}

/* Those in the schemas that the statement can reach. A database may have thousands of schemas with the same names. */
static List *
reachable_objects(const KlusterNames *names)
{
	List *schemas = list_copy(names->schemas);
	List *found = NIL;
	ListCell *cell;

	foreach(cell, names->words)
		schemas = list_append_unique_oid(schemas, get_namespace_oid(strVal(lfirst(cell)), true));
	foreach(cell, objects_named(names->words))
		if (list_member_oid(schemas, ((Named *) lfirst(cell))->schema))
			found = lappend(found, lfirst(cell));
	return found;
}

static int
compare_words(const ListCell *one, const ListCell *other)
{
	return strcmp(lfirst(one), lfirst(other));
}

int
kluster_next_token(core_YYSTYPE *value, YYLTYPE *position, core_yyscan_t scanner)
{
	int level = client_min_messages;
	volatile int token = 0;

	client_min_messages = ERROR;
	PG_TRY();
	{
		token = core_yylex(value, position, scanner);
	}
	PG_FINALLY();
	{
		client_min_messages = level;
	}
	PG_END_TRY();
	return token;
}

/* Also keywords, most of which can be names, and strings as in nextval('s'). */
static List *
words_of(const char *source)
{
	core_yy_extra_type state;
	core_yyscan_t scanner = scanner_init(source, &state, &ScanKeywords, ScanKeywordTokens);
	core_YYSTYPE value;
	YYLTYPE position;
	List *all = NIL;
	List *words = NIL;
	List *parts;
	ListCell *cell;

	state.escape_string_warning = false;
	for (int token; (token = kluster_next_token(&value, &position, scanner)) != 0;)
	{
		size_t symbols = strspn(source + position, "+-*/%^<>=");

		if (token == IDENTIFIER_TOKEN || token == OPERATOR_TOKEN)
			all = lappend(all, value.str);
		else if (token > LAST_SYMBOL_TOKEN)
			all = lappend(all, pstrdup(value.keyword));
		else if (token == STRING_TOKEN && SplitIdentifierString(value.str, '.', &parts))
			all = list_concat(all, parts);
		else if (symbols > 0)
			all = lappend(all, pnstrdup(source + position, token < IDENTIFIER_TOKEN ? 1 : 2));
	}
	scanner_finish(scanner);
	list_sort(all, compare_words);
	foreach(cell, all)
		if (words == NIL || strcmp(strVal(llast(words)), lfirst(cell)) != 0)
			words = lappend(words, makeString(lfirst(cell)));
	return words;
}

KlusterNames
kluster_read_names(const char *source)
{
	KlusterNames names = {.words = words_of(source)};
	ListCell *cell;

	foreach(cell, fetch_search_path(false))
		if (!isTempNamespace(lfirst_oid(cell)))
			names.schemas = lappend_oid(names.schemas, lfirst_oid(cell));
	foreach(cell, reachable_objects(&names))
		names.known = lappend_oid(names.known, hash_of(lfirst(cell)));
	return names;
}

char *
kluster_path_text(const KlusterNames *names)
{
	StringInfoData out;
	const ListCell *cell;

	initStringInfo(&out);
	foreach(cell, names->schemas)
	{
		const char *name = get_namespace_name(lfirst_oid(cell));

		if (name != NULL)
			appendStringInfo(&out, "%s%s", out.len > 0 ? ", " : "", quote_identifier(name));
	}
	return out.data;
}

static LOCKTAG
tag_of(const Named *named)
{
	LOCKTAG tag;

	if (named->address.classId == RelationRelationId)
		SET_LOCKTAG_RELATION(tag, MyDatabaseId, named->address.objectId);
	else
		SET_LOCKTAG_OBJECT(tag, MyDatabaseId, named->address.classId, named->address.objectId, 0);
	return tag;
}

static bool
is_locked(const Named *named)
{
	LOCKTAG tag = tag_of(named);

	for (LOCKMODE mode = AccessShareLock; mode <= AccessExclusiveLock; mode++)
		if (kluster_holds_tag(&tag, mode))
			return true;
	return false;
}

static void
add_generated_name(KlusterNames *names, const ObjectAddress *object)
{
	char *name = object->classId == RelationRelationId	   ? get_rel_name(object->objectId)
				 : object->classId == ConstraintRelationId ? get_constraint_name(object->objectId)
														   : NULL;
	ListCell *cell;

	if (name == NULL || list_member(names->words, makeString(name)))
		return;
	names->words = lappend(names->words, makeString(name));
	foreach(cell, objects_named(list_make1(makeString(name))))
		if (((Named *) lfirst(cell))->schema == get_object_namespace(object))
			names->known = lappend_oid(names->known, hash_of(lfirst(cell)));
	kluster_keep_predecessors(name, get_object_namespace(object));
}

void
kluster_complete_names(KlusterNames *names, const List *defined)
{
	const ListCell *cell;

	/* After a wait for a lock, PostgreSQL looks the name up again. */
	foreach(cell, reachable_objects(names))
		if (is_locked(lfirst(cell)))
			names->known = list_append_unique_oid(names->known, hash_of(lfirst(cell)));
	foreach(cell, defined)
		add_generated_name(names, lfirst(cell));
}

static char *
in_digits(const char *text)
{
	char *digits = palloc0(2 * strlen(text) + 1);

	hex_encode(text, strlen(text), digits);
	return digits;
}

/* The name, the catalog and the identity, which are the same on all compute nodes. */
static char *
note_for(const Named *named)
{
	const char *identity = getObjectIdentity(&named->address, true);

	return psprintf("%s.%u.%s", in_digits(named->name), named->address.classId,
					in_digits(identity == NULL ? "" : identity));
}

char *
kluster_unseen_objects(const KlusterNames *names, char *note)
{
	ListCell *cell;

	foreach(cell, reachable_objects(names))
	{
		const Named *named = lfirst(cell);

		if (!named->is_own && !list_member_oid(names->known, hash_of(named)) &&
			(note == NULL || strstr(note, note_for(named)) == NULL))
			note = note == NULL ? note_for(named) : psprintf("%s,%s", note, note_for(named));
	}
	return note;
}

/* The statement may have dropped the object, together with one that it has seen. */
static void
set_name(const ObjectAddress *object, const char *name)
{
	Relation catalog = table_open(object->classId, RowExclusiveLock);
	HeapTuple row =
		get_catalog_object_by_oid(catalog, get_object_attnum_oid(object->classId), object->objectId);
	int column = get_object_attnum_name(object->classId);
	Datum value = DirectFunctionCall1(namein, CStringGetDatum(name));
	bool is_null = false;

	KLUSTER_ASSERT(MyBackendType == B_BG_WORKER || !IsUnderPostmaster);
	if (HeapTupleIsValid(row))
		CatalogTupleUpdate(catalog, &row->t_self,
						   heap_modify_tuple_by_cols(row, RelationGetDescr(catalog), 1, &column, &value,
													 &is_null));
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}

List *
kluster_hide_unseen(const char *note)
{
	List *hidden = NIL;
	ListCell *cell;
	char *rest;

	if (note == NULL)
		return NIL;
	for (char *one = strtok_r(pstrdup(note), ",", &rest); one != NULL; one = strtok_r(NULL, ",", &rest))
	{
		char *name = palloc0(strlen(one));

		hex_decode(one, strcspn(one, "."), name);
		foreach(cell, objects_named(list_make1(makeString(name))))
			if (strcmp(note_for(lfirst(cell)), one) == 0)
				hidden = lappend(hidden, lfirst(cell));
	}
	foreach(cell, hidden)
	{
		const ObjectAddress *object = &((Named *) lfirst(cell))->address;

		set_name(object, psprintf("kluster$unseen_%u", object->objectId));
	}
	return hidden;
}

void
kluster_show_unseen(const List *hidden)
{
	const ListCell *cell;

	foreach(cell, hidden)
		set_name(&((const Named *) lfirst(cell))->address, ((const Named *) lfirst(cell))->name);
}
