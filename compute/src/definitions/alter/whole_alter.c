/*
 * whole_alter.c: the commands of ALTER TABLE that PostgreSQL refuses for a partitioned table, for a distributed one.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_index.h"
#include "tcop/tcopprot.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/catalog_row.h"
#include "definitions/alter/whole_alter.h"
#include "definitions/distribution/conversion.h"
#include "definitions/distribution/partitions.h"
#include "table/foreign_key.h"
#include "table/foreign_key_entry.h"

void
kluster_let_parts_inherit(Oid relid, Constraint *constraint)
{
	if (!constraint->is_no_inherit || !kluster_acts_as_ordinary(relid))
		return;
	constraint->is_no_inherit = false;
	kluster_report_inherited_constraint(get_rel_name(relid));
}

/* From the parser, because it has other members in some versions of PostgreSQL. */
static Constraint *
not_null(void)
{
	RawStmt *example = linitial_node(RawStmt, pg_parse_query("CREATE TABLE t (c int NOT NULL)"));
	Constraint *constraint =
		linitial(linitial_node(ColumnDef, castNode(CreateStmt, example->stmt)->tableElts)->constraints);

	constraint->location = -1;
	return constraint;
}

AlterTableCmd *
kluster_take_identity(Oid relid, ColumnDef *column)
{
	Constraint *identity = NULL;

	AlterTableCmd *command = makeNode(AlterTableCmd);
	int values = 0;
	ListCell *cell;

	foreach(cell, column->constraints)
	{
		ConstrType kind = lfirst_node(Constraint, cell)->contype;

		values += kind == CONSTR_IDENTITY || kind == CONSTR_DEFAULT || kind == CONSTR_GENERATED;
		identity = kind == CONSTR_IDENTITY ? lfirst(cell) : identity;
	}
	/* PostgreSQL has the error for a column with two sources of values. */
	if (identity == NULL || values > 1 || !kluster_acts_as_ordinary(relid))
		return NULL;
	column->constraints = lappend(list_delete_ptr(column->constraints, identity), not_null());
	command->subtype = AT_AddIdentity;
	command->name = column->colname;
	command->def = (Node *) identity;
	return command;
}

static void
validate_below(Oid constraint)
{
	ListCell *cell;

	foreach(cell, kluster_entries_below(constraint))
	{
		HeapTuple row = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(lfirst_oid(cell)));
		Form_pg_constraint form = (Form_pg_constraint) GETSTRUCT(row);

		if (!form->convalidated &&
			kluster_acts_as_ordinary(kluster_read_foreign_key_entry(constraint)->relid))
		{
			form->convalidated = true;
			kluster_update_catalog_row(ConstraintRelationId, row, form->conrelid);
		}
		validate_below(form->oid);
	}
}

void
kluster_validate_in_parts(Oid relid, const List *commands)
{
	const ListCell *cell;

	foreach(cell, commands)
	{
		const AlterTableCmd *command = lfirst_node(AlterTableCmd, cell);
		Oid constraint = command->subtype == AT_ValidateConstraint
							 ? get_relation_constraint_oid(relid, command->name, true)
							 : InvalidOid;

		if (OidIsValid(constraint) && kluster_is_foreign_key(constraint))
			validate_below(constraint);
	}
}

void
kluster_mark_clustered(Relation table, Oid chosen)
{
	ListCell *cell;

	foreach(cell, RelationGetIndexList(table))
	{
		HeapTuple row = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(lfirst_oid(cell)));
		Form_pg_index form = (Form_pg_index) GETSTRUCT(row);

		if (form->indisclustered == (form->indexrelid == chosen))
			continue;
		form->indisclustered = !form->indisclustered;
		kluster_update_catalog_row(IndexRelationId, row, form->indrelid);
	}
}
