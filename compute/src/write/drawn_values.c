/*
 * drawn_values.c: currval() for rows that were read ahead.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "read/expressions/function_search.h"
#include "read/expressions/named_objects.h"
#include "read/joins/effects.h"
#include "read/read_ahead.h"
#include "write/drawn_values.h"

typedef struct Draw
{
	uint64 row;
	Oid sequence;
	int64 value;
} Draw;

typedef struct Record
{
	dlist_node link;
	PlanState *node;
	ExecProcNodeMtd next_row; /* the node's own function */
	ExecProcNodeMtd next_kept_row;
	uint64 read; /* rows */
	uint64 returned;
	Draw *draws;
	Size room;
	Size count;
	Size noted;
	void (*note)(Oid sequence, int64 value);
	MemoryContextCallback forget;
} Record;

/* Of all running statements. */
static dlist_head records = DLIST_STATIC_INIT(records);

/* Its rows are being read; NULL: none. */
static Record *recording = NULL;

void
kluster_record_draw(Oid sequence, int64 value, void (*note)(Oid sequence, int64 value))
{
	if (recording == NULL)
		return;
	if (recording->count == recording->room)
	{
		recording->draws = repalloc_huge(recording->draws, sizeof(Draw) * 2 * recording->room);
		recording->room *= 2;
	}
	recording->draws[recording->count++] = (Draw){recording->read, sequence, value};
	recording->note = note;
}

static Record *
record_of(const PlanState *node)
{
	Record *record = NULL;
	dlist_iter at;

	dlist_foreach(at, &records)
	{
		if (dlist_container(Record, link, at.cur)->node == node)
			record = dlist_container(Record, link, at.cur);
	}
	KLUSTER_ASSERT(record != NULL);
	return record;
}

static TupleTableSlot *
read_row(PlanState *node)
{
	Record *outer = recording;
	TupleTableSlot *volatile row = NULL;

	recording = record_of(node);
	PG_TRY();
	{
		row = recording->next_row(node);
		recording->read++;
	}
	PG_FINALLY();
	{
		recording = outer;
	}
	PG_END_TRY();
	return row;
}

static TupleTableSlot *
return_row(PlanState *node)
{
	Record *record = record_of(node);
	TupleTableSlot *row = record->next_kept_row(node);

	for (; record->noted < record->count && record->draws[record->noted].row == record->returned;
		 record->noted++)
		record->note(record->draws[record->noted].sequence, record->draws[record->noted].value);
	record->returned++;
	return row;
}

static void
forget(void *argument)
{
	dlist_delete(&((Record *) argument)->link);
}

void
kluster_read_ahead_with_draws(PlanState *node)
{
	MemoryContext context = node->state->es_query_cxt;
	Record *record = MemoryContextAlloc(context, sizeof(Record));

	*record = (Record){.node = node,
					   .next_row = node->ExecProcNodeReal,
					   .draws = MemoryContextAlloc(context, sizeof(Draw)),
					   .room = 1,
					   .forget = {forget, record}};
	dlist_push_tail(&records, &record->link);
	MemoryContextRegisterResetCallback(context, &record->forget);
	ExecSetExecProcNode(node, read_row);
	kluster_read_ahead_at_start(node);
	record->next_kept_row = node->ExecProcNodeReal;
	ExecSetExecProcNode(node, return_row);
}

typedef struct Triggers
{
	List *words;
	bool hides_sequence;
	List *filled; /* other tables, into which they may insert */
} Triggers;

static bool
says(const Triggers *triggers, char *word)
{
	return list_member(triggers->words, makeString(word));
}

static bool
is_default_in(Oid sequence, const List *tables)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;
	Oid owner;
	int32 column;
	bool found =
		sequenceIsOwned(sequence, DEPENDENCY_INTERNAL, &owner, &column) && list_member_oid(tables, owner);

	ScanKeyInit(&keys[0], Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_refobjid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(sequence));
	scan = systable_beginscan(catalog, DependReferenceIndexId, true, NULL, lengthof(keys), keys);
	while (!found && HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Form_pg_depend user = (Form_pg_depend) GETSTRUCT(row);

		found = user->classid == AttrDefaultRelationId &&
				list_member_oid(tables, GetAttrDefaultColumnAddress(user->objid).objectId);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

/* Triggers that only read the current value get it from the record, unless PostgreSQL keeps it. */
static bool
is_shared(const Triggers *triggers, Oid sequence)
{
	if (get_rel_relkind(sequence) != RELKIND_SEQUENCE)
		return false;
	if (get_rel_persistence(sequence) == RELPERSISTENCE_TEMP &&
		(says(triggers, "currval") || says(triggers, "lastval")))
		return true;
	return triggers->hides_sequence ||
		   ((says(triggers, "nextval") || says(triggers, "setval")) &&
			says(triggers, get_rel_name(sequence))) ||
		   (triggers->filled != NIL && is_default_in(sequence, triggers->filled));
}

/* For a sequence that is not known before the statement runs. */
static bool
may_be_shared(const Triggers *triggers)
{
	return triggers->hides_sequence || says(triggers, "nextval") || says(triggers, "setval") ||
		   triggers->filled != NIL ||
		   ((says(triggers, "currval") || says(triggers, "lastval")) &&
			OidIsValid(LookupNamespaceNoError("pg_temp")));
}

/* By their names, because the extension replaces the functions. */
static bool
uses_unknown_sequence(const FuncExpr *call)
{
	const char *name = get_func_name(call->funcid);

	if (call->args == NIL)
		return strcmp(name, "lastval") == 0;
	return !IsA(linitial(call->args), Const) &&
		   (strcmp(name, "nextval") == 0 || strcmp(name, "currval") == 0);
}

static bool
uses_shared(Node *node, void *argument)
{
	const Triggers *triggers = argument;

	if (node == NULL)
		return false;
	if (IsA(node, NextValueExpr))
		return is_shared(triggers, castNode(NextValueExpr, node)->seqid);
	if (IsA(node, Const) && (exprType(node) == REGCLASSOID || exprType(node) == OIDOID))
		return is_shared(triggers, DatumGetObjectId(castNode(Const, node)->constvalue));
	if (IsA(node, FuncExpr) && uses_unknown_sequence(castNode(FuncExpr, node)))
		return may_be_shared(triggers);
	return expression_tree_walker(node, uses_shared, argument);
}

bool
kluster_shares_sequence_with_triggers(ModifyTableState *node)
{
	const TriggerDesc *all = node->resultRelInfo->ri_TrigDesc;
	Triggers triggers = {NIL};
	List *calls = NIL;
	KlusterReliance reliance;

	for (int i = 0; all != NULL && i < all->numtriggers; i++)
		if (TRIGGER_FOR_ROW(all->triggers[i].tgtype) && !TRIGGER_FOR_AFTER(all->triggers[i].tgtype))
			calls = lappend(calls, makeFuncExpr(all->triggers[i].tgfoid, TRIGGEROID, NIL, InvalidOid,
												InvalidOid, COERCE_EXPLICIT_CALL));
	/* A single row has no other to overtake. */
	if (calls == NIL ||
		(IsA(outerPlanState(node), ResultState) && outerPlanState(outerPlanState(node)) == NULL) ||
		!kluster_node_effects(outerPlanState(node)).is_volatile)
		return false;
	reliance = kluster_search_functions(calls);
	triggers.words = reliance.words;
	triggers.hides_sequence = reliance.hides_sequence;
	if (says(&triggers, "insert"))
		triggers.filled = list_difference_oid(
			kluster_named_objects(triggers.words).tables,
			find_all_inheritors(RelationGetRelid(node->rootResultRelInfo->ri_RelationDesc), NoLock, NULL));
	return uses_shared((Node *) kluster_coming_expressions(outerPlanState(node), false), &triggers);
}
