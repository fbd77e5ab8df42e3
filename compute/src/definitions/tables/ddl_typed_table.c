/*
 * ddl_typed_table.c: ALTER TABLE ... OF and NOT OF.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "commands/tablecmds.h"
#include "parser/parse_type.h"
#include "utils/rel.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/tables/ddl_typed_table.h"

/* The next column that exists, from `*at` on; NULL after the last one. */
static Form_pg_attribute
next_column(TupleDesc columns, int *at)
{
	while (*at < columns->natts)
	{
		Form_pg_attribute column = TupleDescAttr(columns, (*at)++);

		if (!column->attisdropped)
			return column;
	}
	return NULL;
}

static void
refuse(const char *table, const Form_pg_attribute column, const char *reason)
{
	ereport(ERROR, (errcode(ERRCODE_DATATYPE_MISMATCH),
					errmsg("table \"%s\" does not have the columns of the type", table),
					errdetail("Column \"%s\" %s.", NameStr(column->attname), reason)));
}

/* The columns must be the same, in the same order. */
static void
check_columns(Relation relation, Oid type)
{
	const char *table = RelationGetRelationName(relation);
	TupleDesc wanted = lookup_rowtype_tupdesc_copy(type, -1);
	int own_at = 0;
	int wanted_at = 0;

	for (;;)
	{
		Form_pg_attribute own = next_column(RelationGetDescr(relation), &own_at);
		Form_pg_attribute other = next_column(wanted, &wanted_at);

		if (own == NULL && other == NULL)
			return;
		if (own == NULL)
			refuse(table, other, "is missing");
		if (other == NULL || strcmp(NameStr(own->attname), NameStr(other->attname)) != 0)
			refuse(table, own, "is not there in the type");
		if (own->atttypid != other->atttypid || own->atttypmod != other->atttypmod ||
			own->attcollation != other->attcollation)
			refuse(table, own, "has another type");
	}
}

static Oid
find_type(Relation relation, const TypeName *name)
{
	Type found = typenameType(NULL, name, NULL);
	Oid type = typeTypeId(found);

	check_of_type(found);
	ReleaseSysCache(found);
	if (!kluster_replaying())
		kluster_require_usage_of_types((Node *) makeNullConst(type, -1, InvalidOid),
									   RelationGetRelid(relation));
	if (has_superclass(RelationGetRelid(relation)))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE), errmsg("typed tables cannot inherit")));
	check_columns(relation, type);
	return type;
}

static void
store(Oid relid, Oid former, Oid type)
{
	Relation catalog = table_open(RelationRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid));
	ObjectAddress table;
	ObjectAddress new_type;

	((Form_pg_class) GETSTRUCT(tuple))->reloftype = type;
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	heap_freetuple(tuple);
	table_close(catalog, RowExclusiveLock);
	if (OidIsValid(former))
		(void) deleteDependencyRecordsForSpecific(RelationRelationId, relid, DEPENDENCY_NORMAL,
												  TypeRelationId, former);
	if (!OidIsValid(type))
		return;
	ObjectAddressSet(table, RelationRelationId, relid);
	ObjectAddressSet(new_type, TypeRelationId, type);
	recordDependencyOn(&table, &new_type, DEPENDENCY_NORMAL);
}

void
kluster_set_type_of_table(Relation relation, const TypeName *type)
{
	Oid former = relation->rd_rel->reloftype;

	if (type == NULL && !OidIsValid(former))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("\"%s\" is not a typed table", RelationGetRelationName(relation))));
	store(RelationGetRelid(relation), former, type == NULL ? InvalidOid : find_type(relation, type));
}
