/*
 * partition_group.c: which partitions belong together (see partition_group.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/nbtree.h"
#include "access/reloptions.h"
#include "access/table.h"
#include "access/transam.h"
#include "catalog/pg_amproc.h"
#include "catalog/pg_class.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_partitioned_table.h"
#include "catalog/pg_proc.h"
#include "commands/defrem.h"
#include "common/hashfn.h"
#include "foreign/foreign.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "definitions/placement/partition_group.h"
#include "table/table_shape.h"

#define ORDER(one, other) ((one) < (other) ? -1 : (one) > (other) ? 1 : 0)

/* A column or an expression by which a table is partitioned. */
typedef struct Key
{
	Oid family;
	Oid collation;
	Oid type; /* of the operator class */
	Oid kind; /* the same for types whose values can be compared; InvalidOid: each type is its own kind */
} Key;

typedef struct Scheme
{
	char strategy;
	int count;
	Key keys[FLEXIBLE_ARRAY_MEMBER];
} Scheme;

/* A value in a bound. */
typedef struct BoundValue
{
	const Key *key;
	PartitionRangeDatumKind kind;
	const Const *value; /* NULL: MINVALUE or MAXVALUE */
} BoundValue;

typedef struct Level
{
	const Scheme *scheme;
	const PartitionBoundSpec *bound;
	List *limits; /* those of a list are sorted */
} Level;

/* The lowest type of the family that can be compared with this one. A date and a timestamptz cannot: it depends on the session. */
static Oid
kind_of(Oid family, Oid type)
{
	CatCList *functions;
	Oid kind = type;

	if (IsPolymorphicType(type) || type == RECORDOID)
		return InvalidOid;
	functions = SearchSysCacheList2(AMPROCNUM, ObjectIdGetDatum(family), ObjectIdGetDatum(type));
	for (int i = 0; i < functions->n_members; i++)
	{
		Form_pg_amproc function = (Form_pg_amproc) GETSTRUCT(&functions->members[i]->tuple);

		if (function->amprocnum == BTORDER_PROC && func_volatile(function->amproc) == PROVOLATILE_IMMUTABLE)
			kind = Min(kind, function->amprocrighttype);
	}
	ReleaseSysCacheList(functions);
	return kind;
}

static const oidvector *
oids_in(HeapTuple row, AttrNumber column)
{
	bool is_null;

	return (const oidvector *) DatumGetPointer(SysCacheGetAttr(PARTRELID, row, column, &is_null));
}

/* NULL if the table is not partitioned. */
static const Scheme *
scheme_of(Oid relid)
{
	HeapTuple row = SearchSysCacheCopy1(PARTRELID, ObjectIdGetDatum(relid));
	Form_pg_partitioned_table form;
	Scheme *scheme;

	if (!HeapTupleIsValid(row))
		return NULL;
	form = (Form_pg_partitioned_table) GETSTRUCT(row);
	scheme = palloc(offsetof(Scheme, keys) + sizeof(Key) * form->partnatts);
	scheme->strategy = form->partstrat;
	scheme->count = form->partnatts;
	for (int i = 0; i < scheme->count; i++)
	{
		Key *key = &scheme->keys[i];

		if (!get_opclass_opfamily_and_input_type(oids_in(row, Anum_pg_partitioned_table_partclass)->values[i],
												 &key->family, &key->type))
			return NULL;
		key->collation = oids_in(row, Anum_pg_partitioned_table_partcollation)->values[i];
		key->kind =
			scheme->strategy == PARTITION_STRATEGY_HASH ? InvalidOid : kind_of(key->family, key->type);
	}
	return scheme;
}

static int
compare_schemes(const Scheme *one, const Scheme *other)
{
	int order = ORDER(one->strategy, other->strategy);

	if (order == 0)
		order = ORDER(one->count, other->count);
	for (int i = 0; order == 0 && i < one->count; i++)
	{
		order = ORDER(one->keys[i].family, other->keys[i].family);
		if (order == 0)
			order = ORDER(one->keys[i].collation, other->keys[i].collation);
	}
	return order;
}

static Oid
kind_of_limit(const BoundValue *limit)
{
	return OidIsValid(limit->key->kind) ? limit->key->kind : getBaseType(limit->value->consttype);
}

static int
compare_limits(const ListCell *first, const ListCell *second)
{
	const BoundValue *one = lfirst(first);
	const BoundValue *other = lfirst(second);
	Oid function;

	if (one->value == NULL || other->value == NULL)
		return ORDER(one->kind, other->kind);
	if (one->value->constisnull || other->value->constisnull)
		return ORDER(one->value->constisnull, other->value->constisnull);
	if (kind_of_limit(one) != kind_of_limit(other))
		return ORDER(kind_of_limit(one), kind_of_limit(other));
	function = get_opfamily_proc(one->key->family, one->key->type, other->key->type, BTORDER_PROC);
	if (!OidIsValid(function))
		return ORDER(one->key->type, other->key->type);
	return DatumGetInt32(OidFunctionCall2Coll(function, one->key->collation, one->value->constvalue,
											  other->value->constvalue));
}

static int
compare_levels(const Level *one, const Level *other)
{
	int order = compare_schemes(one->scheme, other->scheme);

	if (order == 0)
		order = ORDER(one->bound->is_default, other->bound->is_default);
	if (order == 0)
		order = ORDER(one->bound->modulus, other->bound->modulus);
	if (order == 0)
		order = ORDER(one->bound->remainder, other->bound->remainder);
	if (order == 0)
		order = ORDER(list_length(one->limits), list_length(other->limits));
	for (int i = 0; order == 0 && i < list_length(one->limits); i++)
		order = compare_limits(list_nth_cell(one->limits, i), list_nth_cell(other->limits, i));
	return order;
}

int
kluster_compare_partitions(const KlusterPartition *one, const KlusterPartition *other)
{
	int order = ORDER(list_length(one->levels), list_length(other->levels));

	for (int i = 0; order == 0 && i < list_length(one->levels); i++)
		order = compare_levels(list_nth(one->levels, i), list_nth(other->levels, i));
	return order;
}

static List *
add_limit(List *limits, const Key *key, PartitionRangeDatumKind kind, const Node *value)
{
	BoundValue *limit = palloc(sizeof(BoundValue));

	*limit = (BoundValue){key, kind, (const Const *) value};
	return lappend(limits, limit);
}

static Level *
level_of(const Scheme *scheme, const PartitionBoundSpec *bound)
{
	Level *level = palloc(sizeof(Level));
	ListCell *cell;

	*level = (Level){scheme, bound, NIL};
	foreach(cell, bound->listdatums)
		level->limits = add_limit(level->limits, scheme->keys, PARTITION_RANGE_DATUM_VALUE, lfirst(cell));
	list_sort(level->limits, compare_limits);
	foreach(cell, list_concat_copy(bound->lowerdatums, bound->upperdatums))
	{
		const PartitionRangeDatum *datum = lfirst_node(PartitionRangeDatum, cell);

		level->limits = add_limit(level->limits, &scheme->keys[foreach_current_index(cell) % scheme->count],
								  datum->kind, datum->value);
	}
	return level;
}

/* A copy of a column of the table's row in a catalog; 0 if it is NULL, or the table is gone. */
static Datum
catalog_value(int cache, Oid relid, AttrNumber column)
{
	HeapTuple row = SearchSysCache1(cache, ObjectIdGetDatum(relid));
	bool is_null;
	Datum value;

	if (!HeapTupleIsValid(row))
		return (Datum) 0;
	value = SysCacheGetAttr(cache, row, column, &is_null);
	value = is_null ? (Datum) 0 : PointerGetDatum(PG_DETOAST_DATUM_COPY(value));
	ReleaseSysCache(row);
	return value;
}

/* "" if there is none. */
static const char *
option_in(List *options, const char *name)
{
	ListCell *cell;

	foreach(cell, options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, name) == 0)
			return defGetString(lfirst(cell));
	return "";
}

/* 0 unless it is a managed table on one shard. */
static uint32
only_shard_of(Oid relid, Oid server)
{
	Oid own = GetSysCacheOid1(FOREIGNTABLEREL, Anum_pg_foreign_table_ftserver, ObjectIdGetDatum(relid));
	List *options =
		untransformRelOptions(catalog_value(FOREIGNTABLEREL, relid, Anum_pg_foreign_table_ftoptions));

	if (own != server || strcmp(option_in(options, "managed"), "true") != 0)
		return 0;
	return (uint32) strtoul(option_in(options, "shard"), NULL, 10);
}

/* `above`: a partitioned table, with the levels that lead to it. */
static List *
add_partitions(List *found, const KlusterPartition *above, const Scheme *scheme, Oid server)
{
	ListCell *cell;

	check_stack_depth();
	foreach(cell, find_inheritance_children(above->relid, NoLock))
	{
		Oid relid = lfirst_oid(cell);
		Datum bound = catalog_value(RELOID, relid, Anum_pg_class_relpartbound);
		const Scheme *below = scheme_of(relid);
		KlusterPartition *partition = palloc(sizeof(KlusterPartition));

		CHECK_FOR_INTERRUPTS();
		if (bound == (Datum) 0)
			continue;
		*partition = (KlusterPartition){.relid = relid, .parent = above->relid, .root = above->root};
		partition->bound = castNode(PartitionBoundSpec, stringToNode(TextDatumGetCString(bound)));
		/* It was detached meanwhile, and attached to another table. */
		if (partition->bound->strategy != scheme->strategy)
			continue;
		partition->levels = lappend(list_copy(above->levels), level_of(scheme, partition->bound));
		if (below != NULL)
			found = add_partitions(found, partition, below, server);
		else if ((partition->shard = only_shard_of(relid, server)) != 0)
			found = lappend(found, partition);
	}
	return found;
}

static bool
has_groups(Oid relid)
{
	List *parameters = untransformRelOptions(catalog_value(RELOID, relid, Anum_pg_class_reloptions));

	return !get_rel_relispartition(relid) && option_in(parameters, "shard")[0] == '\0';
}

List *
kluster_grouped_partitions(Oid like)
{
	const Scheme *wanted = OidIsValid(like) ? scheme_of(like) : NULL;
	Oid server = get_foreign_server_oid(KLUSTER_SERVER, false);
	Relation catalog = table_open(PartitionedRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *found = NIL;
	HeapTuple row;

	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Oid relid = ((Form_pg_partitioned_table) GETSTRUCT(row))->partrelid;
		KlusterPartition root = {.relid = relid, .root = relid};
		const Scheme *scheme = has_groups(relid) ? scheme_of(relid) : NULL;

		if (scheme != NULL && (wanted == NULL || compare_schemes(scheme, wanted) == 0))
			found = add_partitions(found, &root, scheme, server);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

void
kluster_warn_if_apart(Oid relid)
{
	List *moved = find_all_inheritors(relid, NoLock, NULL);
	List *partitions = kluster_grouped_partitions(InvalidOid);
	ListCell *cell;

	foreach(cell, partitions)
	{
		const KlusterPartition *own = lfirst(cell);
		ListCell *inner;

		foreach(inner, list_member_oid(moved, own->relid) ? partitions : NIL)
		{
			const KlusterPartition *other = lfirst(inner);
			const char *name = other->shard == own->shard ? NULL : get_rel_name(other->relid);

			if (name == NULL || kluster_compare_partitions(own, other) != 0)
				continue;
			ereport(
				WARNING,
				(errmsg("partition \"%s\" has the same bounds as a moved one, but is on shard %u", name,
						other->shard),
				 errdetail("Their joins and transactions need several shards."),
				 errhint(
					 "Move it too. The view kluster.partition_groups shows which partitions belong together.")));
			return;
		}
	}
}

static uint32
hash_of_limit(const BoundValue *limit)
{
	const Const *value = limit->value;
	Oid output;
	bool is_varlena;
	const char *text;

	if (value == NULL || value->constisnull)
		return (uint32) limit->kind;
	if (getBaseType(value->consttype) < FirstNormalObjectId)
		return datum_image_hash(value->constvalue, value->constbyval, value->constlen);
	/* Such values can contain OIDs, which differ between compute nodes. */
	getTypeOutputInfo(value->consttype, &output, &is_varlena);
	text = OidOutputFunctionCall(output, value->constvalue);
	return hash_bytes((const unsigned char *) text, (int) strlen(text));
}

uint64
kluster_hash_of_bounds(const KlusterPartition *partition, uint64 seed)
{
	uint64 hash = seed;
	ListCell *cell;

	foreach(cell, partition->levels)
	{
		const Level *level = lfirst(cell);
		ListCell *limit;

		hash = hash_bytes_uint32_extended((uint32) level->scheme->strategy, hash);
		hash = hash_bytes_uint32_extended((uint32) level->bound->modulus, hash);
		hash = hash_bytes_uint32_extended((uint32) level->bound->remainder, hash);
		foreach(limit, level->limits)
			hash = hash_bytes_uint32_extended(hash_of_limit(lfirst(limit)), hash);
	}
	return hash;
}

static int
compare_for_view(const ListCell *first, const ListCell *second)
{
	const KlusterPartition *one = lfirst(first);
	const KlusterPartition *other = lfirst(second);
	int order = kluster_compare_partitions(one, other);

	return order != 0 ? order : ORDER(one->relid, other->relid);
}

static Datum
bounds_text(const KlusterPartition *partition)
{
	StringInfoData text;
	ListCell *cell;

	initStringInfo(&text);
	foreach(cell, partition->levels)
		appendStringInfo(&text, "%s%s", text.len == 0 ? "" : " / ",
						 deparse_expression((Node *) ((const Level *) lfirst(cell))->bound, NIL, false,
											false));
	return CStringGetTextDatum(text.data);
}

PG_FUNCTION_INFO_V1(kluster_partition_group_rows);

Datum
kluster_partition_group_rows(PG_FUNCTION_ARGS)
{
	ReturnSetInfo *result = (ReturnSetInfo *) fcinfo->resultinfo;
	List *partitions = kluster_grouped_partitions(InvalidOid);
	const KlusterPartition *previous = NULL;
	int group = 0;
	ListCell *cell;

	InitMaterializedSRF(fcinfo, 0);
	list_sort(partitions, compare_for_view);
	foreach(cell, partitions)
	{
		const KlusterPartition *partition = lfirst(cell);
		bool is_next = previous == NULL || kluster_compare_partitions(previous, partition) != 0;
		Datum values[] = {Int32GetDatum(is_next ? ++group : group), ObjectIdGetDatum(partition->root),
						  ObjectIdGetDatum(partition->relid), Int64GetDatum(partition->shard),
						  bounds_text(partition)};
		bool nulls[lengthof(values)] = {0};

		tuplestore_putvalues(result->setResult, result->setDesc, values, nulls);
		previous = partition;
	}
	return (Datum) 0;
}
