/*
 * search.c: gives the codec of an index column the keys that PostgreSQL would give to its access method.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/skey.h"
#include "nodes/makefuncs.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/deparse.h"
#include "read/indexes/search.h"

typedef enum SearchItem
{
	SEARCH_INDEX, /* OIDs: the index, and the kind of its column */
	SEARCH_COLUMN,
	SEARCH_WITH_MISSING, /* integer */
	SEARCH_KEYS
} SearchItem;

/* A key is a list of OIDs. The members of a row follow their header. */
typedef enum KeyItem
{
	KEY_FLAGS,
	KEY_ATTRIBUTE,
	KEY_STRATEGY,
	KEY_SUBTYPE,
	KEY_COLLATION,
	KEY_FUNCTION
} KeyItem;

#define WITHOUT_VALUE (SK_ROW_HEADER | SK_SEARCHNULL | SK_SEARCHNOTNULL)

struct KlusterSearch
{
	KlusterIndexCodec *codec; /* NULL: the contents of the column cannot be searched any more */
	const char *column;
	const char *table; /* quoted; NULL: the search needs no estimates */
	bool with_missing;
	List *keys;
};

static List *
plain_key(int flags, int part, int strategy)
{
	return lappend_oid(list_make5_oid(flags, part + 1, strategy, InvalidOid, InvalidOid), InvalidOid);
}

static List *
compared_key(const KlusterIndex *index, int flags, int part, Oid operator, Oid collation)
{
	int strategy;
	Oid left;
	Oid right;

	get_op_opfamily_properties(operator, index->info.opfamily[part], false, &strategy, &left, &right);
	return lappend_oid(list_make5_oid(flags, part + 1, strategy, right, collation), get_opcode(operator));
}

static List *
row_keys(const KlusterIndex *index, const KlusterKey *key, List **values)
{
	const RowCompareExpr *rows = (const RowCompareExpr *) key->condition;
	int count = list_length(key->parts);
	List *members = NIL;

	for (int i = 0; i < count; i++)
	{
		members = lappend(members, compared_key(index, SK_ROW_MEMBER | (i == count - 1 ? SK_ROW_END : 0),
												list_nth_int(key->parts, i), list_nth_oid(rows->opnos, i),
												list_nth_oid(rows->inputcollids, i)));
		*values = lappend(*values, list_nth(rows->rargs, i));
	}
	return lcons(plain_key(SK_ROW_HEADER, linitial_int(key->parts),
						   (int) list_nth_oid(linitial(members), KEY_STRATEGY)),
				 members);
}

static List *
keys_of(const KlusterIndex *index, const KlusterKey *key, List **values)
{
	int part = linitial_int(key->parts);
	const OpExpr *operation = (const OpExpr *) key->condition;
	const ScalarArrayOpExpr *list = (const ScalarArrayOpExpr *) key->condition;
	bool is_null;

	switch (nodeTag(key->condition))
	{
		case T_OpExpr:
			*values = lappend(*values, lsecond(operation->args));
			return list_make1(compared_key(index, 0, part, operation->opno, operation->inputcollid));
		case T_ScalarArrayOpExpr:
			*values = lappend(*values, lsecond(list->args));
			return list_make1(compared_key(index, SK_SEARCHARRAY, part, list->opno, list->inputcollid));
		case T_RowCompareExpr:
			return row_keys(index, key, values);
		default:
			is_null = castNode(NullTest, key->condition)->nulltesttype == IS_NULL;
			return list_make1(
				plain_key(SK_ISNULL | (is_null ? SK_SEARCHNULL : SK_SEARCHNOTNULL), part, InvalidStrategy));
	}
}

char *
kluster_searched_column(const KlusterIndex *index)
{
	StringInfoData column;

	initStringInfo(&column);
	kluster_append_alias(&column, index->info.rel->relid);
	appendStringInfoChar(&column, '.');
	kluster_append_identifier(&column, index->column->name);
	return column.data;
}

List *
kluster_plan_search(const KlusterUse *use, bool with_missing, List **values)
{
	const KlusterIndex *index = use->index;
	List *keys = NIL;
	ListCell *cell;

	*values = NIL;
	foreach(cell, use->keys)
		keys = list_concat(keys, keys_of(index, lfirst(cell), values));
	*values = copyObject(*values);
	return list_make4(list_make2_oid(index->info.indexoid, index->column->kind),
					  makeString(kluster_searched_column(index)), makeInteger(with_missing), keys);
}

static int
average_width(Oid relid, const Bitmapset *columns)
{
	int64 bytes = 0;

	for (int column = -1; (column = bms_next_member(columns, column)) >= 0;)
		bytes += get_attavgwidth(relid, (AttrNumber) column);
	return (int) Min(bytes, PG_INT32_MAX);
}

KlusterSearch *
kluster_begin_search(List *node)
{
	KlusterSearch *search = palloc0(sizeof(KlusterSearch));
	List *oids = list_nth(node, SEARCH_INDEX);
	Relation index = index_open(linitial_oid(oids), AccessShareLock);
	const KlusterIndexColumn *column = kluster_index_column(index, (KlusterIndexKind) lsecond_oid(oids));

	/* A new label of an enumeration can change the version, and does not make plans invalid. */
	if (column != NULL && column->is_current)
		search->codec = kluster_index_codec(column->definition, column->kind);
	if (search->codec != NULL && column->kind == KLUSTER_TERMS)
	{
		StringInfo table = makeStringInfo();

		kluster_append_table(table, kluster_table(index->rd_index->indrelid));
		search->table = table->data;
		kluster_note_width(search->codec,
						   average_width(index->rd_index->indrelid, column->definition->sources));
	}
	index_close(index, AccessShareLock);
	search->column = strVal(list_nth(node, SEARCH_COLUMN));
	search->with_missing = intVal(list_nth(node, SEARCH_WITH_MISSING)) != 0;
	search->keys = list_nth(node, SEARCH_KEYS);
	return search;
}

int
kluster_search_values(List *node)
{
	int count = 0;
	ListCell *cell;

	foreach(cell, (List *) list_nth(node, SEARCH_KEYS))
		count += (list_nth_oid(lfirst(cell), KEY_FLAGS) & WITHOUT_VALUE) == 0;
	return count;
}

bool
kluster_search_estimates(const KlusterSearch *search)
{
	return search->table != NULL;
}

bool
kluster_search_lacks_estimate(const KlusterSearch *search)
{
	return kluster_search_estimates(search) && kluster_lacks_estimate(search->codec);
}

void
kluster_give_estimator(KlusterSearch *search, KlusterConnection *connection)
{
	kluster_estimate_on(search->codec, connection, search->table, strchr(search->column, '.') + 1);
}

static void
fill_key(ScanKey key, const List *planned, Datum value, bool is_null)
{
	int flags = (int) list_nth_oid(planned, KEY_FLAGS) | (is_null ? SK_ISNULL : 0);

	*key = (ScanKeyData){.sk_flags = flags,
						 .sk_attno = (AttrNumber) list_nth_oid(planned, KEY_ATTRIBUTE),
						 .sk_strategy = (StrategyNumber) list_nth_oid(planned, KEY_STRATEGY),
						 .sk_subtype = list_nth_oid(planned, KEY_SUBTYPE),
						 .sk_collation = list_nth_oid(planned, KEY_COLLATION),
						 .sk_argument = value};
	if (OidIsValid(list_nth_oid(planned, KEY_FUNCTION)))
		fmgr_info(list_nth_oid(planned, KEY_FUNCTION), &key->sk_func);
}

void
kluster_append_searched(StringInfo out, const KlusterSearch *search, const Datum *values, const bool *nulls)
{
	ScanKey keys = palloc(sizeof(ScanKeyData) * (list_length(search->keys) + 1));
	ScanKey members = palloc(sizeof(ScanKeyData) * (list_length(search->keys) + 1));
	int count = 0;
	ListCell *cell;

	foreach(cell, search->keys)
	{
		int flags = (int) list_nth_oid(lfirst(cell), KEY_FLAGS);
		ScanKey key = (flags & SK_ROW_MEMBER) != 0 ? members++ : &keys[count++];

		if ((flags & WITHOUT_VALUE) == 0)
			fill_key(key, lfirst(cell), *values++, *nulls++);
		else
			fill_key(key, lfirst(cell), (flags & SK_ROW_HEADER) != 0 ? PointerGetDatum(members) : 0, false);
	}
	appendStringInfoChar(out, '(');
	if (search->codec == NULL)
		appendStringInfoString(out,
							   search->with_missing ? "TRUE" : psprintf("%s IS NOT NULL", search->column));
	else if (search->with_missing)
		kluster_append_lookup(out, search->codec, search->column, keys, count);
	else
		kluster_append_search(out, search->codec, search->column, keys, count);
	appendStringInfoChar(out, ')');
}

void
kluster_show_search(StringInfo out, List *node, int first)
{
	appendStringInfo(out, "SEARCH(%s", strVal(list_nth(node, SEARCH_COLUMN)));
	for (int i = 0; i < kluster_search_values(node); i++)
		appendStringInfo(out, ", $%d", first + i);
	appendStringInfoChar(out, ')');
}
