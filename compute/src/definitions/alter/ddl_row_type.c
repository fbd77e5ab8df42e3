/*
 * ddl_row_type.c: changes of composite types that sharded tables use.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "commands/tablecmds.h"
#include "nodes/nodeFuncs.h"
#include "nodes/parsenodes.h"
#include "optimizer/optimizer.h"
#include "parser/parse_type.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/typcache.h"

#include "base/assertion.h"
#include "definitions/alter/alter_order.h"
#include "definitions/alter/ddl_domain.h"
#include "definitions/alter/ddl_row_type.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/tables/ddl_value.h"
#include "table/keys/earlier_key.h"
#include "table/part.h"
#include "table/table_shape.h"
#include "types/type_map.h"

/* Is the column part of a unique key whose entries depend on the texts of complete values? */
static bool
has_text_key(const KlusterTypeUser *user)
{
	Relation relation = table_open(user->relid, AccessShareLock);
	bool found = false;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		for (int i = 0; i < index->rd_index->indnkeyatts; i++)
			found =
				found || (index->rd_index->indkey.values[i] == user->column && kluster_has_digest(index, i));
		index_close(index, AccessShareLock);
	}
	table_close(relation, AccessShareLock);
	return found;
}

static const KlusterTypeUser *
user_with_text_key(const List *users)
{
	const ListCell *cell;

	foreach(cell, users)
		if (has_text_key(lfirst(cell)))
			return lfirst(cell);
	return NULL;
}

/* The sharded and the partitioned tables OF this type. */
static List *
tables_of_type(Oid type)
{
	Relation catalog = table_open(RelationRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *tables = NIL;
	HeapTuple tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_class form = (Form_pg_class) GETSTRUCT(tuple);

		if (form->reloftype == type &&
			(kluster_is_sharded(form->oid) || form->relkind == RELKIND_PARTITIONED_TABLE))
			tables = lappend_oid(tables, form->oid);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return tables;
}

static void
refuse(Oid relid, const char *user)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					get_rel_relkind(relid) == RELKIND_COMPOSITE_TYPE
						? errmsg("cannot alter type \"%s\" because %s uses it", get_rel_name(relid), user)
						: errmsg("cannot alter table \"%s\" because %s uses its row type",
								 get_rel_name(relid), user)));
}

/* After such a command, the stored values of the row type could not be read. */
static bool
adds_unstorable_column(const List *commands)
{
	const ListCell *cell;

	foreach(cell, commands)
	{
		const AlterTableCmd *command = lfirst_node(AlterTableCmd, cell);
		Oid type = command->subtype == AT_AddColumn
					   ? LookupTypeNameOid(NULL, castNode(ColumnDef, command->def)->typeName, true)
					   : InvalidOid;
		KlusterType mapped;

		if (OidIsValid(type) && get_typtype(type) != TYPTYPE_PSEUDO && !kluster_type_of(type, -1, &mapped))
			return true;
	}
	return false;
}

/* Another number of attributes changes the hash of each value, and the rows would stay in their parts. */
static void
refuse_if_hashed(Oid relid, const KlusterTypeUser *user)
{
	Oid whole = kluster_table_of_part(user->relid);
	const char *name = get_attname(user->relid, user->column, false);
	Relation table;

	if (!OidIsValid(whole))
		return;
	table = table_open(whole, AccessShareLock);
	if (has_partition_attrs(table,
							bms_make_singleton(get_attnum(whole, name) - FirstLowInvalidHeapAttributeNumber),
							NULL))
		refuse(relid, psprintf("distribution column \"%s.%s\"", get_rel_name(whole), name));
	table_close(table, AccessShareLock);
}

void
kluster_check_row_type(Oid relid, const List *commands)
{
	Oid type = get_rel_type_id(relid);
	bool changes_type = kluster_has_command(commands, AT_AlterColumnType);
	const KlusterTypeUser *user;
	List *users;
	const ListCell *cell;

	if (!OidIsValid(type) || !(changes_type || kluster_has_command(commands, AT_AddColumn) ||
							   kluster_has_command(commands, AT_DropColumn)))
		return;
	users = kluster_users_of_type(type, true);
	if (users != NIL && !kluster_replaying() && adds_unstorable_column(commands))
		changes_type = true;
	user = changes_type && users != NIL ? linitial(users) : user_with_text_key(users);
	if (user != NULL)
		refuse(relid, psprintf(changes_type ? "column \"%s.%s\"" : "a unique key on column \"%s.%s\"",
							   get_rel_name(user->relid), get_attname(user->relid, user->column, false)));
	foreach(cell, kluster_replaying() ? NIL : users)
		refuse_if_hashed(relid, lfirst(cell));
}

void
kluster_check_added_column(Oid relid, const char *name)
{
	Relation table = table_open(relid, NoLock);
	AttrNumber number = get_attnum(relid, name);
	Node *value = kluster_column_default(table, number);
	bool is_checked = DomainHasConstraints(get_atttype(relid, number));
	bool fills =
		(value != NULL || is_checked) && (kluster_is_sharded(relid) || kluster_is_distributed(relid));
	List *users = fills ? kluster_users_of_type(table->rd_rel->reltype, true) : NIL;

	if (users != NIL)
	{
		const KlusterTypeUser *user = linitial(users);

		refuse(relid, psprintf("column \"%s.%s\"", get_rel_name(user->relid),
							   get_attname(user->relid, user->column, false)));
	}
	if (fills)
		find_composite_type_dependencies(table->rd_rel->reltype, table, NULL);
	/* With the constraints of a domain, PostgreSQL computes the value for each row. */
	if (value != NULL && !is_checked && kluster_is_sharded(relid) && !kluster_differs_by_row(table, number))
		(void) evaluate_expr(expression_planner((Expr *) value), exprType(value), exprTypmod(value),
							 exprCollation(value));
	table_close(table, NoLock);
}

static bool
cascades(const Node *statement)
{
	ListCell *cell;

	if (IsA(statement, RenameStmt))
		return ((const RenameStmt *) statement)->behavior == DROP_CASCADE;
	KLUSTER_ASSERT(IsA(statement, AlterTableStmt));
	foreach(cell, ((const AlterTableStmt *) statement)->cmds)
		if (lfirst_node(AlterTableCmd, cell)->behavior == DROP_CASCADE)
			return true;
	return false;
}

List *
kluster_track_tables_of_type(Oid relid, const Node *statement)
{
	ListCell *cell;

	if (!OidIsValid(relid) || get_rel_relkind(relid) != RELKIND_COMPOSITE_TYPE || !cascades(statement))
		return NIL;

	/* No further table can get the type after this. */
	LockRelationOid(relid, AccessExclusiveLock);
	if (get_rel_name(relid) == NULL)
		return NIL;
	foreach(cell, tables_of_type(get_rel_type_id(relid)))
		kluster_track_change_of_all(lfirst_oid(cell), AccessExclusiveLock);

	/* Some may have been dropped during the waits. */
	return tables_of_type(get_rel_type_id(relid));
}
