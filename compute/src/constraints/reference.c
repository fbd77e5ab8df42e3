/*
 * reference.c: a foreign key as it is seen from a changed table, and the queries for it.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/transam.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"
#include "utils/snapmgr.h"

#include "base/relation_facts.h"
#include "constraints/deferred_key.h"
#include "constraints/reference.h"
#include "read/locking/stamps.h"
#include "read/row_digest.h"
#include "read/snapshot_rows.h"
#include "remote/transactions/commit_wait.h"
#include "remote/transactions/term.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "table/table_shape.h"
#include "types/special_value.h"

/* A session keeps so many plans. Further ones serve one statement. */
#define MOST_PLANS 1000

typedef struct KeptPlan
{
	KlusterRowDigest key; /* of its text and the types of its parameters */
	SPIPlanPtr plan;
} KeptPlan;

static bool
compares_bytes(Oid collation)
{
	return !OidIsValid(collation) || get_collation_isdeterministic(collation);
}

bool
kluster_shard_compares(Form_pg_attribute own, Form_pg_attribute referenced)
{
	KlusterType one;
	KlusterType other;

	return kluster_type_of(own->atttypid, own->atttypmod, &one) &&
		   kluster_type_of(referenced->atttypid, referenced->atttypmod, &other) && one.form == other.form &&
		   kluster_has_equality(&one) && one.form != KLUSTER_FLOAT &&
		   kluster_nan_digits(&one) == kluster_nan_digits(&other) && compares_bytes(own->attcollation) &&
		   compares_bytes(referenced->attcollation);
}

bool
kluster_is_compared_by_shard(const KlusterForeignKeyEntry *key)
{
	Relation own = table_open(key->relid, AccessShareLock);
	Relation referenced = table_open(key->referenced, AccessShareLock);
	bool is = true;

	for (int i = 0; i < key->count && is; i++)
		is = key->between[i] < FirstGenbkiObjectId &&
			 kluster_shard_compares(TupleDescAttr(RelationGetDescr(own), key->columns[i] - 1),
									TupleDescAttr(RelationGetDescr(referenced),
												  key->referenced_columns[i] - 1));
	table_close(referenced, AccessShareLock);
	table_close(own, AccessShareLock);
	return is;
}

static List *
shards_of(Oid relid)
{
	List *shards = NIL;
	ListCell *cell;

	foreach(cell, find_all_inheritors(relid, AccessShareLock, NULL))
		if (kluster_is_managed(lfirst_oid(cell)))
			shards =
				list_append_unique_oid(shards, kluster_reading_shard(kluster_table(lfirst_oid(cell))->shard));
	return shards;
}

bool
kluster_await_referencing_on(const KlusterReference *reference, uint32 shard)
{
	bool is_other = !kluster_is_sharded(reference->changed) ||
					shard != kluster_reading_shard(kluster_table(reference->changed)->shard);

	/* The search leaves no lock, so whoever stores a referencing row later must find the term. */
	if (is_other && kluster_is_sharded(reference->changed))
		(void) kluster_agree_on_term(
			list_make2_oid(shard, kluster_reading_shard(kluster_table(reference->changed)->shard)));
	if (is_other)
		kluster_await_prepared(shard);
	else
		kluster_await_recovered(shard);
	return is_other;
}

void
kluster_await_referencing(const KlusterReference *reference)
{
	ListCell *cell;

	foreach(cell, shards_of(reference->key->relid))
		(void) kluster_await_referencing_on(reference, lfirst_oid(cell));
}

void
kluster_await_referenced(const KlusterReference *reference)
{
	ListCell *cell;

	foreach(cell, shards_of(reference->key->referenced))
		kluster_await_prepared(lfirst_oid(cell));
}

bool
kluster_is_deferred_key(const KlusterForeignKeyEntry *key)
{
	return key->deferrable && kluster_is_deferred_now(key->constraint, key->deferred);
}

void
kluster_pack_key_row(StringInfo out, const KlusterReference *reference, const KlusterKeyRow *row)
{
	for (int i = 0; i < reference->key->count; i++)
	{
		/* A value can point into a temporary table that is gone at the commit. */
		Datum value = !row->nulls[i] && reference->lengths[i] == -1
						  ? PointerGetDatum(PG_DETOAST_DATUM_PACKED(row->values[i]))
						  : row->values[i];
		char *end;

		enlargeStringInfo(out, (int) datumEstimateSpace(value, row->nulls[i], reference->by_value[i],
														reference->lengths[i]));
		end = out->data + out->len;
		datumSerialize(value, row->nulls[i], reference->by_value[i], reference->lengths[i], &end);
		out->len = (int) (end - out->data);
	}
}

static Oid
collation_of(Oid relid, AttrNumber column)
{
	Oid type;
	int32 modifier;
	Oid collation;

	get_atttypetypmodcoll(relid, column, &type, &modifier, &collation);
	return collation;
}

void
kluster_append_key_collation(StringInfo out, const KlusterForeignKeyEntry *key, int position,
							 bool between_columns)
{
	Oid own = collation_of(key->relid, key->columns[position]);
	Oid referenced = collation_of(key->referenced, key->referenced_columns[position]);

	if (OidIsValid(own) && OidIsValid(referenced) && own != referenced &&
		(between_columns || !compares_bytes(referenced)))
		appendStringInfo(out, " COLLATE %s",
						 compares_bytes(referenced) ? "pg_catalog.\"C\""
													: generate_collation_name(referenced));
}

KlusterReference *
kluster_reference(Oid constraint, bool at_referenced)
{
	KlusterReference *reference = palloc0(sizeof(KlusterReference));
	const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(constraint);

	reference->at_referenced = at_referenced;
	reference->changed = at_referenced ? key->referenced : key->relid;
	reference->array_at = -1;
	reference->constraint = constraint;
	reference->name = key->name;
	for (int i = 0; i < 2 * key->count; i++)
		reference->types[i] = get_atttype(reference->changed, (at_referenced ? key->referenced_columns
																			 : key->columns)[i % key->count]);
	for (int i = 0; i < key->count; i++)
		get_typlenbyval(reference->types[i], &reference->lengths[i], &reference->by_value[i]);
	if (!at_referenced)
		reference->types[key->count] = XIDOID;
	while (kluster_is_for_referenced_partition(key))
		key = kluster_read_foreign_key_entry(key->parent);
	reference->key = key;
	return reference;
}

void
kluster_begin_reference_queries(void)
{
	/* There is none during a commit. */
	PushActiveSnapshot(GetTransactionSnapshot());
	SPI_connect();
}

void
kluster_end_reference_queries(void)
{
	SPI_finish();
	PopActiveSnapshot();
}

void
kluster_forget_reference_plans(KlusterReference *reference)
{
	memset(reference->texts, 0, sizeof(reference->texts));
	memset(reference->plans, 0, sizeof(reference->plans));
}

char *
kluster_reference_table(Oid relid)
{
	return psprintf("%s%s", get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE ? "" : "ONLY ",
					kluster_quoted_name(relid));
}

void
kluster_append_referencing(StringInfo out, const KlusterReference *reference, const bool *nulls)
{
	const KlusterForeignKeyEntry *key = reference->key;

	for (int i = 0; i < key->count; i++)
	{
		const char *column = quote_identifier(get_attname(key->relid, key->columns[i], false));

		appendStringInfoString(out, i == 0 ? " WHERE " : " AND ");
		if (nulls != NULL && nulls[i])
		{
			appendStringInfo(out, "%s IS NULL", column);
			continue;
		}
		if (i == reference->array_at)
		{
			appendStringInfo(out, "%s OPERATOR(pg_catalog.=) ANY ($%d)", column, i + 1);
			continue;
		}
		generate_operator_clause(out, psprintf("$%d", i + 1), reference->types[i],
								 reference->at_referenced ? key->between[i] : key->among_own[i], column,
								 get_atttype(key->relid, key->columns[i]));
		kluster_append_key_collation(out, key, i, false);
	}
}

void
kluster_append_referenced(StringInfo out, const KlusterReference *reference)
{
	const KlusterForeignKeyEntry *key = reference->key;

	for (int i = 0; i < key->count; i++)
	{
		AttrNumber column = key->referenced_columns[i];

		appendStringInfoString(out, i == 0 ? " WHERE " : " AND ");
		generate_operator_clause(out, quote_identifier(get_attname(key->referenced, column, false)),
								 get_atttype(key->referenced, column),
								 reference->at_referenced ? key->among_referenced[i] : key->between[i],
								 psprintf("$%d", i + 1), reference->types[i]);
	}
}

static SPIPlanPtr
plan_for(KlusterReference *reference, const char *text)
{
	static HTAB *plans = NULL;
	HASHCTL control = {.keysize = sizeof(KlusterRowDigest), .entrysize = sizeof(KeptPlan)};
	KlusterRowDigest key = kluster_row_digest(text, (int) strlen(text));
	const KeptPlan *kept;
	SPIPlanPtr plan;

	key.low ^= kluster_row_digest((const char *) reference->types, sizeof(reference->types)).low;
	if (plans == NULL)
		plans = hash_create("kluster plans of foreign keys", 64, &control, HASH_ELEM | HASH_BLOBS);
	kept = hash_search(plans, &key, HASH_FIND, NULL);
	if (kept != NULL)
		return kept->plan;
	plan = SPI_prepare(text, 2 * reference->key->count, reference->types);
	if (plan != NULL && hash_get_num_entries(plans) < MOST_PLANS && SPI_keepplan(plan) == 0)
		((KeptPlan *) hash_search(plans, &key, HASH_ENTER, NULL))->plan = plan;
	return plan;
}

static int
expected_outcome(const KlusterReference *reference, KlusterReferenceQuery query)
{
	if (query == KLUSTER_ON_DELETE && reference->key->on_delete == FKCONSTR_ACTION_CASCADE)
		return SPI_OK_DELETE;
	return query == KLUSTER_ON_DELETE || query == KLUSTER_ON_UPDATE ? SPI_OK_UPDATE : SPI_OK_SELECT;
}

/*
 * AFTER triggers are left to the causing statement, as in PostgreSQL: here they would run as the owner, with the search_path of
 * the user. Raises an error if a rule has replaced the statement, because the key would be violated without notice.
 */
static bool
execute(KlusterReference *reference, KlusterReferenceQuery query, Datum *values, const char *nulls)
{
	const char *text = reference->texts[query];
	int expected = expected_outcome(reference, query);

	if (reference->plans[query] == NULL)
		reference->plans[query] = plan_for(reference, text);
	if (reference->plans[query] == NULL ||
		SPI_execute_snapshot(reference->plans[query], values, nulls, InvalidSnapshot, InvalidSnapshot, false,
							 false, query == KLUSTER_FIND_REFERENCING ? 1 : 0) != expected)
		ereport(ERROR,
				(errcode(ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION),
				 errmsg("the statement for foreign key \"%s\" has an unexpected result", reference->name),
				 errhint("A rule of table \"%s\" has probably replaced it.",
						 get_rel_name(reference->key->relid))));
	if (query != KLUSTER_ALL_REFERENCING)
		SPI_freetuptable(SPI_tuptable);
	return SPI_processed > 0;
}

/* A referencing row counts even if it is newer than the snapshot of the transaction. */
static bool
execute_on_newest_rows(KlusterReference *reference, KlusterReferenceQuery query, Datum *values,
					   const char *nulls)
{
	const KlusterNewestQuery newest = {reference->texts[query], kluster_newest_queries};
	volatile bool found = false;

	kluster_newest_queries = &newest;
	PG_TRY();
	{
		found = execute(reference, query, values, nulls);
	}
	PG_FINALLY();
	{
		kluster_newest_queries = newest.outer;
	}
	PG_END_TRY();
	return found;
}

bool
kluster_run_reference_query(KlusterReference *reference, KlusterReferenceQuery query,
							const KlusterKeyChange *change)
{
	const KlusterForeignKeyEntry *key = reference->key;
	Datum values[2 * INDEX_MAX_KEYS];
	char nulls[2 * INDEX_MAX_KEYS];
	Oid user;
	int context;
	bool found;

	for (int i = 0; i < key->count; i++)
	{
		values[i] = change->key.values[i];
		nulls[i] = change->key.nulls[i] ? 'n' : ' ';
		values[key->count + i] = change->replacement.values[i];
		nulls[key->count + i] = query != KLUSTER_ON_UPDATE || change->replacement.nulls[i] ? 'n' : ' ';
	}
	if (query == KLUSTER_FIND_WRITTEN)
	{
		values[key->count] = TransactionIdGetDatum(kluster_own_version());
		nulls[key->count] = ' ';
	}
	/* After an error the rollback restores the user. */
	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(kluster_owner_of(query == KLUSTER_FIND_REFERENCED ? key->referenced : key->relid),
						   context | SECURITY_LOCAL_USERID_CHANGE | SECURITY_NOFORCE_RLS);
	found = query == KLUSTER_FIND_REFERENCED || query == KLUSTER_ALL_REFERENCING
				? execute(reference, query, values, nulls)
				: execute_on_newest_rows(reference, query, values, nulls);
	SetUserIdAndSecContext(user, context);
	return found;
}
