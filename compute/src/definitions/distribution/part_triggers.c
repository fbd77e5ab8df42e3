/*
 * part_triggers.c: constraint triggers, and row triggers with transition tables, on a distributed table.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/objectaddress.h"
#include "catalog/partition.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_trigger.h"
#include "commands/trigger.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/fmgrprotos.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/catalog_row.h"
#include "base/elevation.h"
#include "definitions/distribution/part_triggers.h"
#include "table/part.h"

bool
kluster_needs_own_copies(const CreateTrigStmt *statement)
{
	return statement->isconstraint || (statement->row && statement->transitionRels != NIL);
}

static HeapTuple
row_of(Oid trigger)
{
	Relation catalog = table_open(TriggerRelationId, AccessShareLock);
	HeapTuple row = get_catalog_object_by_oid(catalog, Anum_pg_trigger_oid, trigger);

	KLUSTER_ASSERT(row != NULL);
	table_close(catalog, AccessShareLock);
	return row;
}

/* PostgreSQL copies no internal triggers. */
static void
set_hidden(const List *triggers, bool is_hidden)
{
	const ListCell *cell;

	foreach(cell, triggers)
	{
		HeapTuple row = row_of(lfirst_oid(cell));
		Form_pg_trigger form = (Form_pg_trigger) GETSTRUCT(row);

		form->tgisinternal = is_hidden;
		kluster_update_catalog_row(TriggerRelationId, row, form->tgrelid);
	}
}

List *
kluster_hide_triggers(Oid parent, bool all)
{
	Relation table = table_open(parent, NoLock);
	List *hidden = NIL;

	for (int i = 0; table->trigdesc != NULL && i < table->trigdesc->numtriggers; i++)
	{
		const Trigger *trigger = &table->trigdesc->triggers[i];

		if (kluster_has_hash_key(parent) && TRIGGER_FOR_ROW(trigger->tgtype) && !trigger->tgisinternal &&
			(all || OidIsValid(trigger->tgconstraint) || trigger->tgoldtable != NULL ||
			 trigger->tgnewtable != NULL))
			hidden = lappend_oid(hidden, trigger->tgoid);
	}
	table_close(table, NoLock);
	set_hidden(hidden, true);
	return hidden;
}

/* With these names, the executor hands the transition tables of the statement to the copy. */
static void
name_transition_tables(Oid copy, HeapTuple original)
{
	Relation catalog = table_open(TriggerRelationId, AccessShareLock);
	int columns[] = {Anum_pg_trigger_tgoldtable, Anum_pg_trigger_tgnewtable};
	Datum names[lengthof(columns)];
	bool nulls[lengthof(columns)];
	HeapTuple row;

	for (size_t i = 0; i < lengthof(columns); i++)
		names[i] = heap_getattr(original, columns[i], RelationGetDescr(catalog), &nulls[i]);
	row = heap_modify_tuple_by_cols(row_of(copy), RelationGetDescr(catalog), lengthof(columns), columns,
									names, nulls);
	table_close(catalog, AccessShareLock);
	kluster_update_catalog_row(TriggerRelationId, row, ((Form_pg_trigger) GETSTRUCT(row))->tgrelid);
}

/*
 * Lists and dumps then leave it out, like the other constraints that a part has from its table. SET CONSTRAINTS finds it through its
 * parent, which can have another name.
 */
static void
mark_as_inherited(Oid constraint, Oid parent)
{
	HeapTuple row = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(constraint));
	Form_pg_constraint form = (Form_pg_constraint) GETSTRUCT(row);

	form->conislocal = false;
	form->conparentid = parent;
	kluster_update_catalog_row(ConstraintRelationId, row, form->conrelid);
}

/* As it is stored. Its text would be analysed again, which can call functions of users. */
static Node *
condition_for(Relation partition, HeapTuple original)
{
	Relation catalog = table_open(TriggerRelationId, AccessShareLock);
	Relation parent = table_open(((Form_pg_trigger) GETSTRUCT(original))->tgrelid, NoLock);
	bool is_null;
	Datum stored = heap_getattr(original, Anum_pg_trigger_tgqual, RelationGetDescr(catalog), &is_null);
	List *condition = is_null ? NIL : list_make1(stringToNode(TextDatumGetCString(stored)));

	for (int row = PRS2_OLD_VARNO; row <= PRS2_NEW_VARNO; row++)
		condition = map_partition_varattnos(condition, row, partition, parent);
	table_close(parent, NoLock);
	table_close(catalog, AccessShareLock);
	return is_null ? NULL : linitial(condition);
}

static void
copy_to(Oid partition, Oid trigger)
{
	HeapTuple original = row_of(trigger);
	Form_pg_trigger form = (Form_pg_trigger) GETSTRUCT(original);
	char *source = TextDatumGetCString(DirectFunctionCall1(pg_get_triggerdef, ObjectIdGetDatum(trigger)));
	CreateTrigStmt *statement =
		castNode(CreateTrigStmt, linitial_node(RawStmt, pg_parse_query(source))->stmt);
	Relation table = table_open(partition, ShareRowExclusiveLock);
	char kind = table->rd_rel->relkind;
	Node *condition = condition_for(table, original);
	/* The privileges were checked for the role that has created the trigger. */
	KlusterElevation elevation = kluster_elevate();
	Oid copy;

	statement->transitionRels = NIL;
	table->rd_rel->relkind = RELKIND_RELATION;
	PG_TRY();
	{
		(void) CreateTriggerFiringOn(statement, source, partition, form->tgconstrrelid, InvalidOid,
									 InvalidOid, form->tgfoid, trigger, condition, false, true,
									 form->tgenabled);
	}
	PG_FINALLY();
	{
		table->rd_rel->relkind = kind;
	}
	PG_END_TRY();
	kluster_end_elevation(&elevation);
	table_close(table, NoLock);
	CommandCounterIncrement();
	copy = get_trigger_oid(partition, statement->trigname, false);
	if (statement->isconstraint)
		mark_as_inherited(((Form_pg_trigger) GETSTRUCT(row_of(copy)))->tgconstraint, form->tgconstraint);
	else
		name_transition_tables(copy, original);
	kluster_copy_trigger(partition, copy);
}

void
kluster_inherit_triggers(const List *hidden, Oid partition)
{
	const ListCell *cell;

	set_hidden(hidden, false);
	foreach(cell, hidden)
		copy_to(partition, lfirst_oid(cell));
}

void
kluster_copy_trigger(Oid relid, Oid trigger)
{
	ListCell *cell;

	foreach(cell, find_inheritance_children(relid, ShareRowExclusiveLock))
		copy_to(lfirst_oid(cell), trigger);
}
