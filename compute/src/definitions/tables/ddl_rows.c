/*
 * ddl_rows.c: checks existing rows against new constraints.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "rewrite/rewriteHandler.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "base/relation_facts.h"
#include "constraints/reference_check.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_rows.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/owner_query.h"
#include "table/shape_type.h"
#include "table/table_shape.h"
#include "table/shown/whole_oid.h"

/* Executes a query on the rows of a table, without those of tables that inherit from it. Returns the number of result rows. */
static uint64
read_rows(Oid relid, const char *select, const char *rest, Expr *filter)
{
	return kluster_read_as_owner(relid, KLUSTER_FOR_CHECK,
								 psprintf("SELECT %s FROM ONLY %s %s", select, kluster_quoted_name(relid),
										  rest),
								 filter, NULL);
}

static bool
find_row(Oid relid, KlusterQueryPurpose purpose, const char *locked, const char *rest, Expr *filter,
		 TupleTableSlot *row)
{
	KlusterTableShape *place = kluster_read_place(relid);
	volatile bool found = false;

	/* MySQL would wait for this transaction itself, so the rows are locked by the query instead. */
	if (kluster_is_shard_in_use(place))
		return !kluster_is_new_and_empty(place) &&
			   kluster_read_as_owner(relid, purpose, psprintf("%s FOR SHARE%s", locked, rest), filter, row) >
				   0;
	PG_TRY();
	{
		kluster_lock_writers_out(place);
		found = kluster_read_as_owner(relid, purpose, psprintf("%s%s", locked, rest), filter, row) > 0;
	}
	PG_FINALLY();
	{
		kluster_let_writers_in();
	}
	PG_END_TRY();
	return found;
}

bool
kluster_find_row(Oid relid, const char *locked, const char *rest, TupleTableSlot *row)
{
	return find_row(relid, KLUSTER_FOR_INDEX, locked, rest, NULL, row);
}

bool
kluster_finds_rows(Oid relid, const char *locked, const char *rest)
{
	return kluster_find_row(relid, locked, rest, NULL);
}

bool
kluster_violates(Oid relid, Expr *condition)
{
	return find_row(relid, KLUSTER_FOR_CHECK,
					psprintf("SELECT 1 FROM ONLY %s LIMIT 1", kluster_quoted_name(relid)), "",
					make_notclause(condition), NULL);
}

static List *
constraints_of(Oid relid, Oid domain, char kind, bool is_valid)
{
	Relation catalog = table_open(ConstraintRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple tuple;
	List *checks = NIL;

	ScanKeyInit(&keys[0], Anum_pg_constraint_conrelid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(relid));
	ScanKeyInit(&keys[1], Anum_pg_constraint_contypid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(domain));
	scan = systable_beginscan(catalog, ConstraintRelidTypidNameIndexId, true, NULL, 2, keys);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_constraint form = (Form_pg_constraint) GETSTRUCT(tuple);

		if (form->contype == kind && form->convalidated == is_valid)
			checks = lappend_oid(checks, form->oid);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return checks;
}

List *
kluster_valid_checks(Oid relid, Oid domain)
{
	return constraints_of(relid, domain, CONSTRAINT_CHECK, true);
}

static KlusterKnown *
known_of(Oid relid)
{
	KlusterKnown *known = palloc(sizeof(KlusterKnown));
	Relation relation = relation_open(relid, NoLock);
	TupleDesc columns = RelationGetDescr(relation);

	known->relid = relid;
	known->checks = kluster_valid_checks(relid, InvalidOid);
	known->not_valid = list_concat(constraints_of(relid, InvalidOid, CONSTRAINT_CHECK, false),
								   constraints_of(relid, InvalidOid, CONSTRAINT_FOREIGN, false));
	known->column_count = columns->natts;
	known->types = palloc(sizeof(Oid) * (columns->natts + 1));
	for (int i = 0; i < columns->natts; i++)
		known->types[i] = TupleDescAttr(columns, i)->atttypid;
	relation_close(relation, NoLock);
	return known;
}

List *
kluster_known_of_tables(const List *tables)
{
	List *known = NIL;
	const ListCell *cell;

	/* Entries of the log were checked when they were defined. */
	if (kluster_replaying())
		return NIL;
	foreach(cell, tables)
		if (kluster_is_sharded(lfirst_oid(cell)))
			known = lappend(known, known_of(lfirst_oid(cell)));
	return known;
}

List *
kluster_known_of_rows(Oid relid)
{
	return kluster_known_of_tables(find_all_inheritors(relid, NoLock, NULL));
}

Expr *
kluster_check_condition(Oid constraint)
{
	HeapTuple tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint));
	bool is_null;
	Datum expression = SysCacheGetAttr(CONSTROID, tuple, Anum_pg_constraint_conbin, &is_null);
	Expr *condition = stringToNode(TextDatumGetCString(expression));

	ReleaseSysCache(tuple);
	return condition;
}

/* `is_enforced`: all compute nodes check new rows already, so writers can go on. */
static void
check_constraint(Oid relid, Oid constraint, bool is_enforced)
{
	Relation relation;
	const char *name = get_constraint_name(constraint);
	Expr *condition = kluster_with_whole_oid(kluster_check_condition(constraint), relid);

	if (is_enforced ? read_rows(relid, "1", "LIMIT 1", make_notclause(condition)) == 0
					: !kluster_violates(relid, condition))
		return;
	relation = relation_open(relid, NoLock);
	ereport(ERROR, (errcode(ERRCODE_CHECK_VIOLATION),
					errmsg("check constraint \"%s\" of relation \"%s\" is violated by some row", name,
						   RelationGetRelationName(relation)),
					errtableconstraint(relation, name)));
}

/*
 * Converts each value of the column to the domain, so that PostgreSQL raises its own error for an invalid
 * one.
 */
static void
check_domain(Oid relid, Form_pg_attribute column)
{
	int32 modifier = column->atttypmod;
	Oid base = getBaseTypeAndTypmod(column->atttypid, &modifier);

	(void) read_rows(relid,
					 psprintf("count(%s::%s::%s)", quote_identifier(NameStr(column->attname)),
							  format_type_extended(base, modifier,
												   FORMAT_TYPE_TYPEMOD_GIVEN | FORMAT_TYPE_FORCE_QUALIFY),
							  format_type_be_qualified(column->atttypid)),
					 "", NULL);
}

/*
 * Reads each value of a column with a new type whose stored text was not changed. An invalid value raises an
 * error.
 */
static void
check_readable(Oid relid, Form_pg_attribute column)
{
	const char *name = quote_identifier(NameStr(column->attname));

	(void) read_rows(relid, "1", psprintf("WHERE %s IS NOT NULL AND %s::text IS NULL", name, name), NULL);
}

static void
check_column(const KlusterKnown *known, Form_pg_attribute column)
{
	Oid before = column->attnum <= known->column_count ? known->types[column->attnum - 1] : InvalidOid;

	if (column->attisdropped || before == column->atttypid)
		return;
	if (OidIsValid(before) && kluster_needs_reading(before, column->atttypid))
		check_readable(known->relid, column);
	if (DomainHasConstraints(column->atttypid))
		check_domain(known->relid, column);
}

static void
check_table(const KlusterKnown *known)
{
	Relation relation = relation_open(known->relid, NoLock);
	TupleDesc columns = CreateTupleDescCopy(RelationGetDescr(relation));
	ListCell *cell;

	relation_close(relation, NoLock);
	for (int i = 0; i < columns->natts; i++)
		check_column(known, TupleDescAttr(columns, i));
	foreach(cell, kluster_valid_checks(known->relid, InvalidOid))
		if (!list_member_oid(known->checks, lfirst_oid(cell)))
			check_constraint(known->relid, lfirst_oid(cell),
							 list_member_oid(known->not_valid, lfirst_oid(cell)));
	foreach(cell, constraints_of(known->relid, InvalidOid, CONSTRAINT_FOREIGN, true))
		if (list_member_oid(known->not_valid, lfirst_oid(cell)) &&
			!kluster_is_for_referenced_partition(kluster_read_foreign_key_entry(lfirst_oid(cell))))
			kluster_check_all_references(lfirst_oid(cell));
}

void
kluster_check_rows(const List *known)
{
	ListCell *cell;

	foreach(cell, known)
		check_table(lfirst(cell));
}

static Expr *
as_record(Node *value)
{
	RowExpr *row = makeNode(RowExpr);

	row->args = list_make1(value);
	row->colnames = list_make1(makeString("value"));
	row->row_typeid = RECORDOID;
	row->location = -1;
	return (Expr *) row;
}

/* Compares bytes, because a type need not have an equality. */
static Expr *
has_generated_value(Oid relid, const char *name)
{
	Relation table = relation_open(relid, NoLock);
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(table), get_attnum(relid, name) - 1);
	Var *stored = makeVar(1, column->attnum, column->atttypid, column->atttypmod, column->attcollation, 0);
	List *both =
		list_make2(as_record((Node *) stored), as_record(build_column_default(table, column->attnum)));

	relation_close(table, NoLock);
	return (Expr *) makeFuncExpr(F_RECORD_IMAGE_EQ, BOOLOID, both, InvalidOid, InvalidOid,
								 COERCE_EXPLICIT_CALL);
}

void
kluster_check_generated_values(const List *known, const char *column)
{
	const ListCell *cell;

	foreach(cell, known)
	{
		Oid relid = ((const KlusterKnown *) lfirst(cell))->relid;

		if (kluster_violates(relid, kluster_with_whole_oid(has_generated_value(relid, column), relid)))
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("SET EXPRESSION cannot change the stored values of column \"%s\" of table \"%s\"",
							column, get_rel_name(relid)),
					 errhint("Drop the column, and add it with the new expression.")));
	}
}

/* Do all rows of this partition, at any depth, belong there? */
static bool
belongs(Oid partition)
{
	Expr *condition = get_partition_qual_relid(partition);

	/* If the default partition is the only one, it accepts everything. */
	return condition == NULL || !kluster_violates(partition, condition);
}

/*
 * Checks `top`, whose partition bounds have changed, and the tables below it. Returns the first table with a
 * row that does not belong there; InvalidOid if there is none.
 */
static Oid
find_misplaced(Oid top)
{
	List *tables = OidIsValid(top) ? find_all_inheritors(top, AccessExclusiveLock, NULL) : NIL;
	ListCell *cell;

	/*
	 * PostgreSQL caches the partition constraint of each table and would not update it below a default
	 * partition.
	 */
	foreach(cell, tables)
		CacheInvalidateRelcacheByRelid(lfirst_oid(cell));
	CommandCounterIncrement();
	foreach(cell, tables)
		if (!kluster_replaying() && kluster_is_sharded(lfirst_oid(cell)) && !belongs(lfirst_oid(cell)))
			return lfirst_oid(cell);
	return InvalidOid;
}

/* `words`: message with a placeholder for the table's name. */
static void
refuse_rows(Oid relid, const char *words)
{
	Relation relation = relation_open(relid, NoLock);

	ereport(ERROR, (errcode(ERRCODE_CHECK_VIOLATION),
					errmsg_internal(words, RelationGetRelationName(relation)), errtable(relation)));
}

static const char *const misplaced_in_default =
	"updated partition constraint for default partition \"%s\" would be violated by some row";

/* The default partition, unless it is the new partition itself. */
static Oid
other_default(Oid parent, Oid partition)
{
	Oid found = get_default_partition_oid(parent);

	return found == partition ? InvalidOid : found;
}

void
kluster_check_default_partition(Oid parent, Oid created)
{
	Oid partition = other_default(parent, created);

	if (OidIsValid(find_misplaced(partition)))
		refuse_rows(partition, misplaced_in_default);
}

void
kluster_check_attached_partition(Oid parent, Oid attached)
{
	Oid misplaced = find_misplaced(attached);

	if (OidIsValid(misplaced))
		refuse_rows(misplaced, "partition constraint of relation \"%s\" is violated by some row");
	misplaced = find_misplaced(other_default(parent, attached));
	if (OidIsValid(misplaced))
		refuse_rows(misplaced, misplaced_in_default);
}
