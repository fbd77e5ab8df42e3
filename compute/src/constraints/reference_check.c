/*
 * reference_check.c: checks values of a foreign key.
 */
#include "postgres.h"

#include "access/table.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "utils/syscache.h"

#include "base/compat.h"
#include "base/relation_facts.h"
#include "constraints/foreign_key_violation.h"
#include "constraints/reference_batch.h"
#include "read/row_digest.h"
#include "constraints/deferred_key.h"
#include "constraints/reference_check.h"
#include "table/options.h"
#include "table/table_shape.h"

/* Number of checked values that a statement remembers, so that it need not check them again. */
#define REMEMBERED_VALUES 100000

#define BATCH_VALUES 500

/* The values of a deferred key that violated it at the end of a statement. */
typedef struct Later
{
	KlusterKeyCheck check; /* first, so that it is found from there */
	bool at_referenced;
	List *rows; /* of KlusterKeyRow */
} Later;

struct KlusterReferenceCheck
{
	KlusterReference *reference;
	const EState *estate;
	bool is_deferred;
	int16 lengths[INDEX_MAX_KEYS];
	bool by_value[INDEX_MAX_KEYS];
	uint64 count;
	HTAB *checked;				  /* NULL: none */
	Later *later;				  /* NULL: no violation so far */
	KlusterReferenceBatch *batch; /* NULL: each value is checked alone */
	MemoryContext waiting_context;
	List *waiting; /* KlusterKeyRows for the batch */
};

static int
count_nulls(const KlusterReference *reference, const KlusterKeyRow *row)
{
	int nulls = 0;

	for (int i = 0; i < reference->key->count; i++)
		nulls += row->nulls[i] ? 1 : 0;
	return nulls;
}

bool
kluster_can_violate(const KlusterReference *reference, const KlusterKeyRow *row)
{
	int nulls = count_nulls(reference, row);

	return nulls == 0 || (!reference->at_referenced && reference->key->match == FKCONSTR_MATCH_FULL &&
						  nulls < reference->key->count);
}

static bool
finds(KlusterReference *reference, KlusterReferenceQuery query, const KlusterKeyRow *row)
{
	const KlusterForeignKeyEntry *key = reference->key;
	KlusterKeyChange change = {.key = *row};
	StringInfoData sql;

	if (reference->texts[query] == NULL)
	{
		initStringInfo(&sql);
		appendStringInfo(&sql, "SELECT 1 FROM %s",
						 kluster_reference_table(query == KLUSTER_FIND_REFERENCED ? key->referenced
																				  : key->relid));
		if (query == KLUSTER_FIND_REFERENCED)
			kluster_append_referenced(&sql, reference);
		else
			kluster_append_referencing(&sql, reference, row->nulls);
		if (query != KLUSTER_FIND_REFERENCED)
			appendStringInfoString(&sql, " LIMIT 1");
		appendStringInfoString(&sql, " FOR KEY SHARE");
		reference->texts[query] = sql.data;
	}
	return kluster_run_reference_query(reference, query, &change);
}

static bool
is_violated(KlusterReference *reference, const KlusterKeyRow *row)
{
	KlusterReference mixed;

	if (count_nulls(reference, row) == 0)
		return !finds(reference, KLUSTER_FIND_REFERENCED, row) &&
			   finds(reference, KLUSTER_FIND_REFERENCING, row);
	/* MATCH FULL. The query depends on which columns are NULL. */
	mixed = *reference;
	kluster_forget_reference_plans(&mixed);
	return finds(&mixed, KLUSTER_FIND_REFERENCING, row);
}

/* The key as "Key (a, b)=(1, x)", or only "Key" for a user who may not read it. */
static char *
describe(const KlusterReference *reference, const KlusterKeyRow *row)
{
	const KlusterForeignKeyEntry *key = reference->key;
	Oid relid = reference->at_referenced ? key->referenced : key->relid;
	const AttrNumber *columns = reference->at_referenced ? key->referenced_columns : key->columns;
	StringInfoData names;
	StringInfoData values;

	if (!kluster_may_show_columns(relid, columns, key->count))
		return "Key";
	initStringInfo(&names);
	initStringInfo(&values);
	for (int i = 0; i < key->count; i++)
	{
		AttrNumber column = columns[i];
		Oid output;
		bool is_variable;

		getTypeOutputInfo(reference->types[i], &output, &is_variable);
		appendStringInfo(&names, "%s%s", i == 0 ? "" : ", ", get_attname(relid, column, false));
		appendStringInfo(&values, "%s%s", i == 0 ? "" : ", ",
						 row->nulls[i] ? "null" : OidOutputFunctionCall(output, row->values[i]));
	}
	return psprintf("Key (%s)=(%s)", names.data, values.data);
}

static void
raise_violation(const KlusterReference *reference, const KlusterKeyRow *row, bool restricts)
{
	Relation relation = table_open(reference->key->relid, AccessShareLock);
	const char *table = RelationGetRelationName(relation);
	bool restricted = restricts && KLUSTER_NAMES_RESTRICT;

	if (reference->at_referenced)
		ereport(
			ERROR,
			(errcode(restricted ? ERRCODE_RESTRICT_VIOLATION : ERRCODE_FOREIGN_KEY_VIOLATION),
			 errmsg(
				 "update or delete on table \"%s\" violates %sforeign key constraint \"%s\" on table \"%s\"",
				 get_rel_name(reference->changed), restricted ? "RESTRICT setting of " : "", reference->name,
				 table),
			 errdetail("%s is %sreferenced from table \"%s\".", describe(reference, row),
					   restricted ? "" : "still ", table),
			 errtableconstraint(relation, reference->name)));
	ereport(ERROR, (errcode(ERRCODE_FOREIGN_KEY_VIOLATION),
					errmsg("insert or update on table \"%s\" violates foreign key constraint \"%s\"", table,
						   reference->name),
					count_nulls(reference, row) > 0
						? errdetail("MATCH FULL does not allow mixing of null and nonnull key values.")
						: errdetail("%s is not present in table \"%s\".", describe(reference, row),
									get_rel_name(reference->key->referenced)),
					errtableconstraint(relation, reference->name)));
}

bool
kluster_has_referencing(KlusterReference *reference, const KlusterKeyRow *row)
{
	return finds(reference, KLUSTER_FIND_REFERENCING, row);
}

void
kluster_check_restricted(KlusterReference *reference, const KlusterKeyRow *row)
{
	if (finds(reference, KLUSTER_FIND_REFERENCING, row))
		raise_violation(reference, row, true);
}

void
kluster_check_lost(KlusterReference *reference, const KlusterKeyRow *row)
{
	/* In this order one query is mostly enough. */
	if (finds(reference, KLUSTER_FIND_REFERENCING, row) && !finds(reference, KLUSTER_FIND_REFERENCED, row))
		raise_violation(reference, row, false);
}

static void
run_later(const KlusterKeyCheck *check)
{
	const Later *later = (const Later *) check;
	KlusterReference *reference;
	ListCell *cell;

	if (!SearchSysCacheExists1(CONSTROID, ObjectIdGetDatum(check->constraint)))
		return;
	kluster_begin_reference_queries();
	reference = kluster_reference(check->constraint, later->at_referenced);
	foreach(cell, later->rows)
		if (is_violated(reference, lfirst(cell)))
			raise_violation(reference, lfirst(cell), false);
	kluster_end_reference_queries();
}

static KlusterKeyRow *
copy_row(const KlusterReferenceCheck *check, const KlusterKeyRow *row)
{
	KlusterKeyRow *copy = palloc(sizeof(KlusterKeyRow));

	*copy = *row;
	for (int i = 0; i < check->reference->key->count; i++)
		if (!row->nulls[i])
			copy->values[i] = datumCopy(row->values[i], check->by_value[i], check->lengths[i]);
	return copy;
}

static void
put_off(KlusterReferenceCheck *check, const KlusterKeyRow *row)
{
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);

	if (check->later == NULL)
	{
		check->later = palloc0(sizeof(Later));
		check->later->check.constraint = check->reference->key->constraint;
		check->later->check.run = run_later;
		check->later->at_referenced = check->reference->at_referenced;
		check->later->check.changed = check->reference->changed;
		kluster_put_off(&check->later->check, check->estate);
	}
	check->later->rows = lappend(check->later->rows, copy_row(check, row));
	MemoryContextSwitchTo(caller);
}

KlusterReferenceCheck *
kluster_begin_reference_check(KlusterReference *reference, uint64 count, const EState *estate)
{
	KlusterReferenceCheck *check = palloc0(sizeof(KlusterReferenceCheck));
	const KlusterForeignKeyEntry *key = reference->key;

	check->reference = reference;
	check->estate = estate;
	check->is_deferred = key->deferrable && kluster_is_deferred_now(key->constraint, key->deferred);
	for (int i = 0; i < key->count; i++)
		get_typlenbyval(reference->types[i], &check->lengths[i], &check->by_value[i]);
	check->batch = count > 1 ? kluster_begin_reference_batch(reference) : NULL;
	if (check->batch != NULL)
		check->waiting_context =
			AllocSetContextCreate(CurrentMemoryContext, "kluster references", ALLOCSET_DEFAULT_SIZES);
	return check;
}

/* Records the values; false if the statement has checked them already. */
static bool
is_new(KlusterReferenceCheck *check, const KlusterKeyRow *row)
{
	int count = check->reference->key->count;
	Size size = 0;
	char *bytes;
	char *end;
	bool is;

	/* Most statements have only one. */
	if (check->count++ == 0)
		return true;
	if (check->checked != NULL && hash_get_num_entries(check->checked) >= REMEMBERED_VALUES)
	{
		hash_destroy(check->checked);
		check->checked = NULL;
	}
	if (check->checked == NULL)
		check->checked = kluster_make_digests();
	for (int i = 0; i < count; i++)
		size += datumEstimateSpace(row->values[i], row->nulls[i], check->by_value[i], check->lengths[i]);
	end = bytes = palloc(size);
	for (int i = 0; i < count; i++)
		datumSerialize(row->values[i], row->nulls[i], check->by_value[i], check->lengths[i], &end);
	is = kluster_note(check->checked, bytes, (int) size);
	pfree(bytes);
	return is;
}

static void
check_alone(KlusterReferenceCheck *check, const KlusterKeyRow *row)
{
	if (!is_violated(check->reference, row))
		return;
	if (!check->is_deferred)
		raise_violation(check->reference, row, false);
	put_off(check, row);
}

void
kluster_end_reference_check(KlusterReferenceCheck *check)
{
	MemoryContext caller;
	bool has_all;
	ListCell *cell;

	if (check->waiting == NIL)
		return;
	caller = MemoryContextSwitchTo(check->waiting_context);
	has_all = kluster_lock_all_referenced(check->batch, check->waiting);
	MemoryContextSwitchTo(caller);
	foreach(cell, has_all ? NIL : check->waiting)
		check_alone(check, lfirst(cell));
	MemoryContextReset(check->waiting_context);
	check->waiting = NIL;
}

void
kluster_check_reference(KlusterReferenceCheck *check, const KlusterKeyRow *row)
{
	MemoryContext caller;

	if (!is_new(check, row))
		return;
	if (check->batch == NULL || count_nulls(check->reference, row) > 0)
	{
		kluster_end_reference_check(check);
		check_alone(check, row);
		return;
	}
	caller = MemoryContextSwitchTo(check->waiting_context);
	check->waiting = lappend(check->waiting, copy_row(check, row));
	MemoryContextSwitchTo(caller);
	if (list_length(check->waiting) >= BATCH_VALUES)
		kluster_end_reference_check(check);
}

/* Leaves out the rows that have their referenced row. The owner of the referencing table runs the query. */
static void
append_without_referenced(StringInfo sql, const KlusterForeignKeyEntry *key)
{
	char *column = NULL;

	if (!has_privs_of_role(kluster_owner_of(key->relid), kluster_owner_of(key->referenced)))
		return;
	appendStringInfo(sql, " LEFT JOIN %s AS r", kluster_reference_table(key->referenced));
	for (int i = 0; i < key->count; i++)
	{
		AttrNumber referenced = key->referenced_columns[i];

		column = psprintf("r.%s", quote_identifier(get_attname(key->referenced, referenced, false)));
		appendStringInfoString(sql, i == 0 ? " ON " : " AND ");
		generate_operator_clause(sql, column, get_atttype(key->referenced, referenced), key->between[i],
								 psprintf("t.%s",
										  quote_identifier(get_attname(key->relid, key->columns[i], false))),
								 get_atttype(key->relid, key->columns[i]));
		kluster_append_key_collation(sql, key, i, true);
	}
	appendStringInfo(sql, " WHERE %s IS NULL", column);
}

/* The query locks nothing, and may read its tables at different moments. So each value that it finds is checked again. */
void
kluster_check_all_references(Oid constraint)
{
	KlusterReference *reference = kluster_reference(constraint, false);
	const KlusterForeignKeyEntry *key = reference->key;
	KlusterKeyChange none = {0};
	StringInfoData sql;
	SPITupleTable *found;

	kluster_begin_reference_queries();
	initStringInfo(&sql);
	for (int i = 0; i < key->count; i++)
		appendStringInfo(&sql, "%st.%s", i == 0 ? "SELECT DISTINCT " : ", ",
						 quote_identifier(get_attname(key->relid, key->columns[i], false)));
	appendStringInfo(&sql, " FROM %s AS t", kluster_reference_table(key->relid));
	append_without_referenced(&sql, key);
	reference->texts[KLUSTER_ALL_REFERENCING] = sql.data;
	memset(none.key.nulls, true, sizeof(none.key.nulls));
	(void) kluster_run_reference_query(reference, KLUSTER_ALL_REFERENCING, &none);
	found = SPI_tuptable;
	for (uint64 i = 0; i < found->numvals; i++)
	{
		KlusterKeyRow row;

		heap_deform_tuple(found->vals[i], found->tupdesc, row.values, row.nulls);
		if (kluster_can_violate(reference, &row) && is_violated(reference, &row))
			raise_violation(reference, &row, false);
	}
	kluster_end_reference_queries();
}
