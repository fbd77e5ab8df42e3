/*
 * index_choice.c: decides which index columns an index gets.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "common/hashfn.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "base/index_parts.h"
#include "base/relation_facts.h"
#include "definitions/keys/index_choice.h"
#include "definitions/keys/ddl_unique.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_store.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/tables/owner_query.h"
#include "definitions/tables/table_size.h"
#include "index/index_column.h"
#include "index/index_release.h"
#include "index/virtual_key.h"
#include "table/compute_key.h"
#include "table/keys/earlier_key.h"
#include "table/keys/key_form.h"
#include "table/keys/key_formula.h"
#include "table/layout/key_size.h"
#include "table/keys/shape_key.h"
#include "table/options.h"

#define HASH_DECISION "hash indexes"

/* Of one table. An UPDATE writes each three times into its undo record, which must fit into a page. */
#define MOST_VIRTUAL_KEYS 6

/* A longer varchar, or text in its place, changes no value. */
static Node *
without_labels(Node *node, void *context)
{
	if (node == NULL)
		return NULL;
	if (IsA(node, RelabelType))
		return without_labels((Node *) castNode(RelabelType, node)->arg, context);
	if (IsA(node, Var))
		return (Node *) makeVar(1, castNode(Var, node)->varattno, InvalidOid, -1, InvalidOid, 0);
	return expression_tree_mutator(node, without_labels, context);
}

static bool
are_alike(void *one, void *other)
{
	return equal(without_labels(one, NULL), without_labels(other, NULL));
}

static bool
have_same_entries(const KlusterIndexDefinition *one, const KlusterIndexDefinition *other)
{
	bool same = one->method == other->method && one->count == other->count &&
				one->nulls_not_distinct == other->nulls_not_distinct &&
				are_alike(one->predicate, other->predicate);

	for (int i = 0; same && i < one->count; i++)
	{
		const KlusterIndexPart *a = &one->parts[i];
		const KlusterIndexPart *b = &other->parts[i];

		same = a->class == b->class && a->collation == b->collation && a->is_descending == b->is_descending &&
			   a->has_nulls_first == b->has_nulls_first && are_alike(a->value, b->value);
	}
	return same;
}

static bool
keeps_values(Oid relid, const Bitmapset *columns)
{
	for (int column = -1; (column = bms_next_member(columns, column)) >= 0;)
	{
		const KlusterRetyping *retyping = kluster_retyping_of(relid, (AttrNumber) column);

		if (retyping != NULL && !kluster_only_relabels(retyping))
			return false;
	}
	return true;
}

/* A digest has no version of its own (index_release.c). It is as old as the other columns of its index. */
static bool
has_outdated_column(const List *columns, Oid index)
{
	const ListCell *cell;

	foreach(cell, columns)
	{
		const KlusterIndexColumn *column = lfirst(cell);

		if (column->index == index && !column->is_current)
			return true;
	}
	return false;
}

/* ALTER TABLE drops and creates an index for USING INDEX or a longer varchar. Its columns need not be filled again. */
static const KlusterIndexColumn *
abandoned_column(Relation table, const KlusterIndexColumn *wanted)
{
	const KlusterTableShape *before = kluster_shape_at_shards(RelationGetRelid(table));
	ListCell *cell;

	foreach(cell, before == NULL ? NIL : before->index_columns)
	{
		const KlusterIndexColumn *column = lfirst(cell);

		if (column->kind == wanted->kind &&
			kluster_is_current_version(column->version, wanted->definition, wanted->kind) &&
			!has_outdated_column(before->index_columns, column->index) &&
			!SearchSysCacheExists1(RELOID, ObjectIdGetDatum(column->index)) &&
			have_same_entries(column->definition, wanted->definition) &&
			keeps_values(before->relid, wanted->definition->sources) &&
			kluster_named_index_column(kluster_index_columns(table), column->name) == NULL)
			return column;
	}
	return NULL;
}

/* The shard keeps a dropped column until the commit, so each statement needs other names. Its rehearsal needs the same. */
static uint32
number_for(const char *name)
{
	return (uint32) hash_bytes_extended((const unsigned char *) name, (int) strlen(name),
										kluster_track_seed());
}

/*
 * MySQL sorts the hidden columns of multi-valued indexes by name, and copies the table for one that does not come last. So these names
 * end with "t" and a growing number, behind those of earlier versions. The time puts it behind columns that are dropped at the commit.
 */
static char *
last_terms_name(Relation table, const char *name)
{
	int stem = (int) (strrchr(name, '_') + 1 - name);
	uint64 number = (uint64) Max(GetCurrentTransactionStartTimestamp() / 1000, 0);
	ListCell *cell;

	foreach(cell, kluster_index_columns(table))
	{
		const KlusterIndexColumn *other = lfirst(cell);

		if (other->kind == KLUSTER_TERMS && other->name[stem] == 't')
			number = Max(number, strtoull(other->name + stem + 1, NULL, 16) + 1);
	}
	return psprintf("%.*st%011llx_%s", stem, name, (unsigned long long) number, name + stem);
}

/* No constraint may depend on a key that can be lost. The native index must have all its columns, so that none of them gets a layer. */
static bool
could_be_virtual(Relation table, Relation index, const KlusterIndexColumn *column)
{
	return column->kind == KLUSTER_SORT_KEY && *column->version == '\0' && !index->rd_index->indisunique &&
		   !index->rd_index->indisexclusion && kluster_has_index_at_shard(index) &&
		   column->definition->count <= KLUSTER_KEY_PARTS &&
		   kluster_key_formula(kluster_read_columns(table), column->definition) != NULL;
}

/* A small table gains nothing that would be worth the limits of a virtual column. */
static bool
gains_by_virtual_key(Relation table, Relation index, const KlusterTableShape *before)
{
	List *others = kluster_other_index_columns(kluster_index_columns(table), kluster_index_columns_of(index));

	return before != NULL && list_length(kluster_virtual_keys(others)) < MOST_VIRTUAL_KEYS &&
		   kluster_is_large(before) && !kluster_store_has_nodes_before(9);
}

static List *
new_columns(Relation index)
{
	Relation table = table_open(index->rd_index->indrelid, NoLock);
	const KlusterTableShape *before = kluster_shape_at_shards(RelationGetRelid(table));
	KlusterIndexDefinition *definition = kluster_index_definition(index);
	/* A conversion copies the table anyway. */
	bool is_large = index->rd_index->indisunique && before != NULL &&
					keeps_values(before->relid, definition->sources) && kluster_is_large(before);
	List *columns = NIL;
	ListCell *cell;

	foreach(cell, kluster_wanted_kinds(index, before, is_large))
	{
		KlusterIndexColumn *column = kluster_make_index_column(RelationGetRelid(index), definition,
															   (KlusterIndexKind) lfirst_int(cell),
															   number_for(RelationGetRelationName(index)));
		const KlusterIndexColumn *abandoned = abandoned_column(table, column);
		bool can_be_virtual = could_be_virtual(table, index, column);

		if (abandoned != NULL && (can_be_virtual || !kluster_is_virtual_key(abandoned)))
		{
			column->name = abandoned->name;
			if (kluster_is_virtual_key(abandoned))
				column->version = abandoned->version;
		}
		else if (column->kind == KLUSTER_TERMS)
			column->name = last_terms_name(table, column->name);
		else if (can_be_virtual && gains_by_virtual_key(table, index, before))
			column->version = KLUSTER_VIRTUAL_VERSION;
		columns = lappend(columns, column);
	}
	table_close(table, NoLock);
	return columns;
}

/* A row whose key changes can escape the filling. A unique index would not hold for it, and a partial one would not find it. */
static List *
tables_acting_on(Relation index)
{
	Oid relid = index->rd_index->indrelid;
	Bitmapset *key = index->rd_index->indisunique || kluster_index_predicate(index) != NIL
						 ? kluster_key_columns(relid)
						 : NULL;

	return kluster_acting_on(relid, bms_union(kluster_index_definition(index)->sources, key));
}

/* For their errors: nothing else computes the expressions of an index without columns for the rows that are there. */
static void
compute_expressions(Oid oid)
{
	Relation index = try_relation_open(oid, AccessShareLock);
	CaseExpr *choice = makeNode(CaseExpr);
	CaseWhen *when = makeNode(CaseWhen);
	NullTest *never = makeNode(NullTest);

	/* The statement may have dropped it again. */
	if (index == NULL)
		return;
	when->expr = make_ands_explicit(kluster_index_predicate(index));
	when->result = (Expr *) makeFuncExpr(F_NUM_NULLS, INT4OID, kluster_index_expressions(index), InvalidOid,
										 InvalidOid, COERCE_EXPLICIT_CALL);
	choice->casetype = INT4OID;
	choice->args = list_make1(when);
	choice->defresult =
		(Expr *) makeConst(INT4OID, -1, InvalidOid, sizeof(int32), Int32GetDatum(0), false, true);
	never->arg = (Expr *) choice;
	never->nulltesttype = IS_NULL;
	(void) kluster_read_as_owner(index->rd_index->indrelid, KLUSTER_FOR_INDEX,
								 psprintf("SELECT FROM ONLY %s",
										  kluster_quoted_name(index->rd_index->indrelid)),
								 (Expr *) never, NULL);
	relation_close(index, AccessShareLock);
}

/* The writers of tables whose foreign keys change this one must learn of the columns too. */
static void
take_option(Oid index, const char *option, const List *acting)
{
	const ListCell *cell;

	kluster_set_index_option(index, option);
	kluster_note_unique_index(index);
	kluster_track_acting(acting);
	foreach(cell, acting)
		CacheInvalidateRelcacheByRelid(lfirst_oid(cell));
}

/* The index of a partitioned table has no columns, but its option says by which rules it takes those of partitions (ddl_index.c). */
void
kluster_choose_index_columns(Oid index_oid)
{
	Relation index = index_open(index_oid, AccessShareLock);
	Oid relid = index->rd_index->indrelid;
	char *decision = psprintf("index %s has ", kluster_quoted_name(index_oid));
	const char *option = NULL;
	List *acting;

	if (kluster_replaying())
		option = kluster_decision_after(decision);
	else if (!kluster_may_add_columns())
		kluster_check_earlier_index(index_oid);
	else if (kluster_is_managed(relid) || get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE)
	{
		option = kluster_index_option(new_columns(index));
		kluster_decide(psprintf("%s%s", decision, option));
	}
	if (option != NULL && *option == '\0' && kluster_shape_at_shards(relid) != NULL &&
		(kluster_index_expressions(index) != NIL || kluster_index_predicate(index) != NIL) &&
		kluster_is_unusable(index))
		kluster_check_when_settled(compute_expressions, index_oid);
	acting = option == NULL || *option == '\0' ? NIL : tables_acting_on(index);
	index_close(index, NoLock);
	if (option != NULL)
		take_option(index_oid, option, acting);
}

void
kluster_note_renamed_column(Oid relid, const char *name)
{
	bool is_lost = false;
	ListCell *cell;

	CommandCounterIncrement();
	foreach(cell, find_all_inheritors(relid, NoLock, NULL))
		if (kluster_is_managed(lfirst_oid(cell)))
			is_lost |= kluster_lose_virtual_keys(lfirst_oid(cell), get_attnum(lfirst_oid(cell), name));
	if (is_lost && !kluster_replaying())
		ereport(
			NOTICE,
			(errmsg("an index on column \"%s\" does not serve ORDER BY until it is rebuilt", name),
			 errdetail("MySQL cannot rename a column from which it computes a sort key."),
			 errhint(
				 "The manager rebuilds it in the background, with a copy of the table. REINDEX TABLE CONCURRENTLY %s does it now.",
				 kluster_quoted_name(relid))));
}

bool
kluster_keeps_hash_method(void)
{
	if (!kluster_is_decided(HASH_DECISION) && kluster_may_add_columns())
		kluster_decide(HASH_DECISION);
	return kluster_is_decided(HASH_DECISION) || kluster_loads_snapshot();
}

bool
kluster_gains_by_renewal(Relation index)
{
	return kluster_is_earlier_index(RelationGetRelid(index)) &&
		   kluster_wanted_kinds(index, kluster_read_shape(index->rd_index->indrelid), true) != NIL;
}

const KlusterIndexColumn *
kluster_outdated_column(Relation index)
{
	ListCell *cell;

	foreach(cell, kluster_index_columns_of(index))
		if (!((const KlusterIndexColumn *) lfirst(cell))->is_current)
			return lfirst(cell);
	return NULL;
}

bool
kluster_is_unusable(Relation index)
{
	KlusterIndexDefinition *definition;

	/* These are constraints, which hold in any case. */
	if (index->rd_index->indisunique || index->rd_index->indisexclusion || kluster_has_index_at_shard(index))
		return false;
	definition = kluster_index_definition(index);
	return !kluster_can_encode(definition, KLUSTER_SORT_KEY) &&
		   !kluster_can_encode(definition, KLUSTER_SPAN) && !kluster_can_encode(definition, KLUSTER_TERMS);
}

void
kluster_warn_about_index(Oid index_oid)
{
	Relation index = index_open(index_oid, AccessShareLock);
	const char *name = RelationGetRelationName(index);

	if (kluster_is_unusable(index))
		ereport(WARNING,
				(errcode(ERRCODE_WARNING), errmsg("index \"%s\" makes no query faster", name),
				 errdetail("Shards cannot search by these operator classes of the method %s.",
						   get_am_name(index->rd_rel->relam)),
				 errhint(
					 "Queries give the right rows, but read the whole table. The index can be dropped.")));
	else if (kluster_is_managed(index->rd_index->indrelid) && kluster_is_earlier_index(index_oid) &&
			 !kluster_has_index_at_shard(index))
		ereport(WARNING, (errcode(ERRCODE_WARNING), errmsg("index \"%s\" makes no query faster yet", name),
						  errdetail("A compute node of the cluster has an earlier version."),
						  errhint("The index is built in the background when all of them are updated.")));
	index_close(index, AccessShareLock);
}
