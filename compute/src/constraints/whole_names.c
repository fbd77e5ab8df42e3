/*
 * whole_names.c: errors and row triggers name a distributed table, and not the part that has the row.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tupconvert.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_constraint.h"
#include "commands/trigger.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/caught.h"
#include "constraints/whole_names.h"
#include "table/part.h"

/* Only the first occurrence, because values of the user may follow. */
static char *
renamed(char *message, const char *former, const char *name)
{
	const char *quoted = psprintf("\"%s\"", former);
	const char *at = message == NULL ? NULL : strstr(message, quoted);

	return at == NULL ? message
					  : psprintf("%.*s\"%s\"%s", (int) (at - message), message, name, at + strlen(quoted));
}

/* The name of the table's constraint or unique index from which that of the part comes. */
static char *
inherited_name(Oid part, char *name)
{
	Oid index = get_relname_relid(name, get_rel_namespace(part));
	HeapTuple row;

	if (IndexGetRelation(index, true) == part)
		return get_rel_relispartition(index) ? get_rel_name(get_partition_parent(index, true)) : name;
	row = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(get_relation_constraint_oid(part, name, true)));
	if (row == NULL || !OidIsValid(((Form_pg_constraint) GETSTRUCT(row))->conparentid))
		return name;
	return get_constraint_name(((Form_pg_constraint) GETSTRUCT(row))->conparentid);
}

static void
rename_part(ErrorData *error)
{
	Oid part = error->table_name == NULL || error->schema_name == NULL
				   ? InvalidOid
				   : get_relname_relid(error->table_name, get_namespace_oid(error->schema_name, true));
	Oid table = kluster_table_of_part(part);

	/* A row that is outside of the bounds of a part violates no constraint of the table. */
	if (!OidIsValid(table) ||
		(error->sqlerrcode == ERRCODE_CHECK_VIOLATION && error->constraint_name == NULL))
		return;
	error->message = renamed(error->message, error->table_name, get_rel_name(table));
	error->table_name = get_rel_name(table);
	if (error->constraint_name != NULL)
	{
		char *name = inherited_name(part, error->constraint_name);

		error->message = renamed(error->message, error->constraint_name, name);
		error->constraint_name = name;
	}
}

void
kluster_raise_for_table(void)
{
	ErrorData *error;

	/* After other errors the catalogs may not be readable. The second is for a deferrable arbiter. */
	if ((ERRCODE_TO_CATEGORY(geterrcode()) != ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION &&
		 geterrcode() != ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE) ||
		!IsTransactionState())
		PG_RE_THROW();
	MemoryContextSwitchTo(CurTransactionContext);
	error = CopyErrorData();
	kluster_dismiss_error(InterruptHoldoffCount);
	rename_part(error);
	ReThrowError(error);
}

/* `map`: NULL if the table has its columns in the same places. */
static void
show_row(HeapTuple *row, TupleTableSlot **slot, TupleConversionMap *map, Relation table)
{
	if (*row == NULL)
		return;
	if (map != NULL)
	{
		*row = execute_attr_map_tuple(*row, map);
		*slot =
			ExecStoreHeapTuple(*row,
							   MakeSingleTupleTableSlot(CreateTupleDescCopy(map->outdesc), &TTSOpsHeapTuple),
							   false);
	}
	(*row)->t_tableOid = RelationGetRelid(table);
}

Datum
kluster_call_for_table(FunctionCallInfo call, Oid table)
{
	TriggerData *own = castNode(TriggerData, call->context);
	TupleDesc columns = RelationGetDescr(own->tg_relation);
	TriggerData shown = *own;
	TupleConversionMap *map;
	HeapTuple result;

	shown.tg_relation = table_open(table, AccessShareLock);
	map = convert_tuples_by_name(columns, RelationGetDescr(shown.tg_relation));
	show_row(&shown.tg_trigtuple, &shown.tg_trigslot, map, shown.tg_relation);
	show_row(&shown.tg_newtuple, &shown.tg_newslot, map, shown.tg_relation);
	if (map != NULL)
		shown.tg_updatedcols =
			execute_attr_map_cols(map->attrMap, unconstify(Bitmapset *, own->tg_updatedcols));
	call->context = (Node *) &shown;
	result = (HeapTuple) DatumGetPointer(FunctionCallInvoke(call));
	call->context = (Node *) own;
	if (map != NULL && result != NULL)
		result = result == shown.tg_trigtuple ? own->tg_trigtuple
				 : result == shown.tg_newtuple
					 ? own->tg_newtuple
					 : execute_attr_map_tuple(result, convert_tuples_by_name(map->outdesc, columns));
	table_close(shown.tg_relation, NoLock);
	return PointerGetDatum(result);
}
