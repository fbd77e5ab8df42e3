/*
 * reference_check.c: checks values of a foreign key.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "base/relation_facts.h"
#include "constraints/reference_check.h"
#include "constraints/reference_known.h"
#include "constraints/reference_probe.h"
#include "constraints/violation.h"
#include "read/locking/locker.h"
#include "read/snapshot_rows.h"
#include "table/part.h"
#include "table/table_shape.h"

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
		if (query == KLUSTER_FIND_WRITTEN)
			appendStringInfo(&sql, " AND xmin OPERATOR(pg_catalog.=) $%d", key->count + 1);
		if (query != KLUSTER_FIND_REFERENCED)
			appendStringInfoString(&sql, " LIMIT 1");
		if (!reference->only_reads &&
			(query == KLUSTER_FIND_REFERENCED || reference->at_referenced || reference->is_validating))
			appendStringInfoString(&sql, " FOR KEY SHARE");
		reference->texts[query] = sql.data;
	}
	return kluster_run_reference_query(reference, query, &change);
}

/* A row that cannot be followed to its new primary key is found by the next search. */
bool
kluster_has_referencing(KlusterReference *reference, const KlusterKeyRow *row)
{
	for (int searches = 1;; searches++)
	{
		uint64 missed = kluster_missed_rows;
		bool has = finds(reference, KLUSTER_FIND_REFERENCING, row);

		if (has || missed == kluster_missed_rows)
			return has;
		if (searches == KLUSTER_MOST_SEARCHES)
			kluster_raise_concurrent_update();
	}
}

static bool
locks_referenced(KlusterReference *reference, const KlusterKeyRow *row)
{
	if (reference->only_reads)
		return finds(reference, KLUSTER_FIND_REFERENCED, row);
	if (!finds(reference, KLUSTER_FIND_REFERENCED, row) || !kluster_lock_unique_entry(reference, row))
		return false;
	kluster_note_known_value(false, kluster_value_digest(reference, row));
	return true;
}

/* Does a row still have the new value? Under a key that is not valid, earlier rows may have it too. */
static bool
is_still_stored(KlusterReference *reference, const KlusterKeyRow *row)
{
	Oid relid = reference->key->relid;
	bool skips_earlier = reference->key->not_valid && !reference->is_validating && !reference->only_reads &&
						 kluster_is_managed(relid) && kluster_table(relid)->has_stamps;

	return skips_earlier ? finds(reference, KLUSTER_FIND_WRITTEN, row)
						 : kluster_has_referencing(reference, row);
}

/* In this order one query is mostly enough. */
bool
kluster_violates_reference(KlusterReference *reference, const KlusterKeyRow *row)
{
	uint64 missed = kluster_missed_rows;

	if (count_nulls(reference, row) > 0)
	{
		/* MATCH FULL. The query depends on which columns are NULL. */
		KlusterReference mixed = *reference;

		kluster_forget_reference_plans(&mixed);
		return is_still_stored(&mixed, row);
	}
	if (kluster_is_known_value(reference, row))
		return false;
	if (reference->at_referenced)
		return kluster_has_referencing(reference, row) && !finds(reference, KLUSTER_FIND_REFERENCED, row);
	if (reference->may_be_withdrawn && !finds(reference, KLUSTER_FIND_REFERENCING, row))
		return false;
	if (locks_referenced(reference, row) || !is_still_stored(reference, row))
		return false;
	/* Another row with the same key does not make up for one that was deleted during the wait. */
	if (IsolationUsesXactSnapshot() || missed != kluster_missed_rows)
		return true;
	kluster_await_referenced(reference);
	return !locks_referenced(reference, row);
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
	Oid whole = reference->at_referenced ? kluster_table_of_part(reference->changed) : InvalidOid;
	Oid parent =
		OidIsValid(whole) ? kluster_read_foreign_key_entry(reference->constraint)->parent : InvalidOid;
	const char *name = OidIsValid(parent) ? get_constraint_name(parent) : reference->name;

	if (reference->at_referenced)
		ereport(
			ERROR,
			(errcode(restricted ? ERRCODE_RESTRICT_VIOLATION : ERRCODE_FOREIGN_KEY_VIOLATION),
			 errmsg(
				 "update or delete on table \"%s\" violates %sforeign key constraint \"%s\" on table \"%s\"",
				 get_rel_name(OidIsValid(parent) ? whole : reference->changed),
				 restricted ? "RESTRICT setting of " : "", name, table),
			 errdetail("%s is %sreferenced from table \"%s\".", describe(reference, row),
					   restricted ? "" : "still ", table),
			 errtableconstraint(relation, name)));
	ereport(ERROR, (errcode(ERRCODE_FOREIGN_KEY_VIOLATION),
					errmsg("insert or update on table \"%s\" violates foreign key constraint \"%s\"", table,
						   reference->name),
					count_nulls(reference, row) > 0
						? errdetail("MATCH FULL does not allow mixing of null and nonnull key values.")
						: errdetail("%s is not present in table \"%s\".", describe(reference, row),
									get_rel_name(reference->key->referenced)),
					errtableconstraint(relation, reference->name)));
}

void
kluster_check_restricted(KlusterReference *reference, const KlusterKeyRow *row)
{
	if (kluster_has_referencing(reference, row))
		raise_violation(reference, row, true);
}

void
kluster_check_reference(KlusterReference *reference, const KlusterKeyRow *row)
{
	if (kluster_violates_reference(reference, row))
		raise_violation(reference, row, false);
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
static SPITupleTable *
doubtful_values(KlusterReference *reference)
{
	const KlusterForeignKeyEntry *key = reference->key;
	KlusterKeyChange none = {0};
	StringInfoData sql;

	initStringInfo(&sql);
	for (int i = 0; i < key->count; i++)
		appendStringInfo(&sql, "%st.%s", i == 0 ? "SELECT DISTINCT " : ", ",
						 quote_identifier(get_attname(key->relid, key->columns[i], false)));
	appendStringInfo(&sql, " FROM %s AS t", kluster_reference_table(key->relid));
	append_without_referenced(&sql, key);
	reference->texts[KLUSTER_ALL_REFERENCING] = sql.data;
	memset(none.key.nulls, true, sizeof(none.key.nulls));
	(void) kluster_run_reference_query(reference, KLUSTER_ALL_REFERENCING, &none);
	return SPI_tuptable;
}

void
kluster_check_all_references(Oid constraint)
{
	KlusterReference *reference = kluster_reference(constraint, false);
	SPITupleTable *found;

	reference->is_validating = true;
	kluster_begin_reference_queries();
	found = doubtful_values(reference);
	for (uint64 i = 0; i < found->numvals; i++)
	{
		KlusterKeyRow row;

		heap_deform_tuple(found->vals[i], found->tupdesc, row.values, row.nulls);
		if (kluster_can_violate(reference, &row))
			kluster_check_reference(reference, &row);
	}
	kluster_end_reference_queries();
}

List *
kluster_orphaned_values(Oid constraint, int most)
{
	KlusterReference *reference = kluster_reference(constraint, false);
	MemoryContext caller = CurrentMemoryContext;
	SPITupleTable *found;
	List *values = NIL;

	reference->only_reads = true;
	kluster_begin_reference_queries();
	found = doubtful_values(reference);
	for (uint64 i = 0; i < found->numvals && list_length(values) < most; i++)
	{
		KlusterKeyRow row;
		MemoryContext own;

		heap_deform_tuple(found->vals[i], found->tupdesc, row.values, row.nulls);
		if (!kluster_can_violate(reference, &row) || !kluster_violates_reference(reference, &row))
			continue;
		own = MemoryContextSwitchTo(caller);
		values = lappend(values, describe(reference, &row));
		MemoryContextSwitchTo(own);
	}
	kluster_end_reference_queries();
	return values;
}
