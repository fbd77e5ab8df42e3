/*
 * unchecked.c: repeats a statement that a shard has refused because of a foreign key.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/pg_type.h"
#include "nodes/parsenodes.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "remote/connections/failure.h"
#include "remote/statements/metadata.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/options.h"
#include "table/table_shape.h"
#include "types/value.h"
#include "write/change_text.h"
#include "constraints/deferred_key.h"
#include "constraints/foreign_key_violation.h"
#include "write/unchecked.h"

char *
kluster_unchecked_text(const char *sql)
{
	int verb = (int) strcspn(sql, " ");

	return psprintf("%.*s" KLUSTER_WITHOUT_CHECKS "%s", verb, sql, sql + verb);
}

const char *
kluster_checked_text(const char *sql)
{
	int verb = (int) strcspn(sql, " ");

	if (strncmp(sql + verb, KLUSTER_WITHOUT_CHECKS, strlen(KLUSTER_WITHOUT_CHECKS)) != 0)
		return sql;
	return psprintf("%.*s%s", verb, sql, sql + verb + strlen(KLUSTER_WITHOUT_CHECKS));
}

char *
kluster_hinted_text(const char *sql, const char *hint)
{
	const char *opening = " /*+";
	int verb = (int) strcspn(sql, " ");

	if (strncmp(sql + verb, opening, strlen(opening)) == 0)
		return psprintf("%.*s%s %s%s", verb, sql, opening, hint, sql + verb + strlen(opening));
	return psprintf("%.*s%s %s */%s", verb, sql, opening, hint, sql + verb);
}

static bool
changes_columns(const KlusterChangeText *change, Oid relid, const AttrNumber *columns, int count)
{
	for (int i = 0; i < count; i++)
		if (kluster_assigned_value(change, kluster_column_name(relid, columns[i])) != NULL)
			return true;
	return false;
}

static KlusterKeyValues *
no_values(KlusterForeignKey *key, bool deleted)
{
	KlusterKeyValues *values = palloc0(sizeof(KlusterKeyValues));

	values->key = key;
	values->deleted = deleted;
	initStringInfo(&values->text);
	return values;
}

static void
append_field(StringInfo out, KlusterCodec *codec, char *text, unsigned long length)
{
	kluster_append_value(out, codec, kluster_read_value(codec, text, length));
}

/* Adds the values of a row; none if one of them is NULL, because nothing refers to it. */
static void
add_row(KlusterKeyValues *values, KlusterCodec **codecs, char **row, unsigned long *lengths)
{
	for (int i = 0; i < values->key->count; i++)
		if (row[i] == NULL)
			return;
	for (int i = 0; i < values->key->count; i++)
	{
		appendStringInfoChar(&values->text, i == 0 ? '(' : ',');
		append_field(&values->text, codecs[i], row[i], lengths[i]);
	}
	appendStringInfoChar(&values->text, ')');
	appendStringInfoChar(&values->text, '\0');
	values->count++;
}

/* The value that the column has now, or the one that it will have after `change`. */
static void
append_column(StringInfo sql, Oid relid, Form_pg_attribute column, const KlusterChangeText *change)
{
	char *name = kluster_column_name(relid, column->attnum);
	const char *value = change == NULL ? NULL : kluster_assigned_value(change, name);
	int32 modifier = column->atttypmod;

	if (value == NULL)
		kluster_append_identifier(sql, name);
	/* A sum is rounded when it is stored. */
	else if (getBaseTypeAndTypmod(column->atttypid, &modifier) == NUMERICOID)
		appendStringInfo(sql, "ROUND(%s, %d)", value, (modifier - VARHDRSZ) & 0xffff);
	else
		appendStringInfoString(sql, value);
}

/*
 * Locks the rows that the statement will change, and reads the values of a foreign key: the former ones of a referenced
 * table, the new ones of a referencing table. Returns the number of rows.
 */
static uint64
read_values(KlusterConnection *connection, const KlusterChangeText *change, KlusterKeyValues *values)
{
	const KlusterForeignKey *key = values->key;
	Relation relation = table_open(values->deleted ? key->referenced : key->relid, AccessShareLock);
	const AttrNumber *columns = values->deleted ? key->referenced_columns : key->columns;
	KlusterCodec **codecs = palloc(sizeof(KlusterCodec *) * key->count);
	StringInfoData sql;
	KlusterResult *result;
	char **row;
	unsigned long *lengths;
	uint64 rows = 0;

	initStringInfo(&sql);
	for (int i = 0; i < key->count; i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), columns[i] - 1);

		codecs[i] = kluster_codec(column->atttypid, column->atttypmod);
		appendStringInfoString(&sql, i == 0 ? "SELECT " : ",");
		append_column(&sql, RelationGetRelid(relation), column, values->deleted ? NULL : change);
	}
	table_close(relation, NoLock);
	appendStringInfo(&sql, " FROM %s FOR UPDATE", change->rows);
	result = kluster_query(connection, sql.data);
	for (; kluster_fetch(result, &row, &lengths); rows++)
		add_row(values, codecs, row, lengths);
	kluster_close(result);
	return rows;
}

/* Mappers assign all columns of a row, also those that keep their values. Locks the rows. */
static bool
keeps_values(KlusterConnection *connection, const KlusterChangeText *change, const KlusterForeignKey *key,
			 bool at_referenced)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT COALESCE(MIN(TRUE");
	for (int i = 0; i < key->count; i++)
	{
		char *name = at_referenced ? kluster_column_name(key->referenced, key->referenced_columns[i])
								   : kluster_column_name(key->relid, key->columns[i]);
		const char *value = kluster_assigned_value(change, name);

		if (value != NULL)
			appendStringInfo(&sql, " AND %s <=> (%s)", kluster_identifier(name), value);
	}
	appendStringInfo(&sql, "), 1) FROM %s FOR UPDATE", change->rows);
	return strcmp(kluster_value(connection, sql.data), "1") == 0;
}

/*
 * An empty KlusterKeyValues for each foreign key that MySQL would check for an UPDATE or DELETE of the table. NIL if there
 * is none, or if one of them has an action, which MySQL would skip as well.
 */
static List *
concerned_keys(KlusterConnection *connection, Oid relid, const KlusterChangeText *change)
{
	List *concerned = NIL;
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
	{
		KlusterForeignKey *key = kluster_foreign_key(lfirst_oid(cell));

		/* That of a partitioned table has no rows of its own. */
		if (!kluster_is_sharded(key->relid) || kluster_is_compute_key(key->constraint))
			continue;
		if (key->relid == relid && changes_columns(change, relid, key->columns, key->count))
			concerned = lappend(concerned, no_values(key, false));
		if (key->referenced != relid ||
			!(change->deletes || changes_columns(change, relid, key->referenced_columns, key->count)))
			continue;
		if ((change->deletes ? key->on_delete : key->on_update) == FKCONSTR_ACTION_NOACTION)
			concerned = lappend(concerned, no_values(key, true));
		else if (change->deletes || !keeps_values(connection, change, key, true))
			return NIL;
	}
	return concerned;
}

KlusterUnchecked *
kluster_insert_without_checks(const KlusterChange *change)
{
	KlusterUnchecked *unchecked = palloc0(sizeof(KlusterUnchecked));

	unchecked->sql = kluster_unchecked_text(change->sql);
	unchecked->values = change->key_values;
	return unchecked;
}

KlusterUnchecked *
kluster_without_checks(const KlusterChange *change, KlusterConnection *connection)
{
	char *message =
		kluster_violates_foreign_key(connection) ? pstrdup(mysql_error(kluster_mysql(connection))) : NULL;
	bool is_unnamed = message != NULL && kluster_misreported_index(message) != NULL;
	KlusterForeignKey *violated =
		message == NULL || is_unnamed ? NULL : kluster_violated_key(change->relation, message);
	KlusterChangeText *text = kluster_read_change(change->sql);
	List *values;
	KlusterUnchecked *unchecked;
	ListCell *cell;

	/* If the shard has not named the key, the checks of this node find it. */
	if (!(is_unnamed ? text != NULL : violated != NULL && kluster_can_hold_later(violated, change->estate)))
		return NULL;
	values = text == NULL ? change->key_values : concerned_keys(connection, change->relation, text);
	/* The connection may have forgotten the error. */
	if (values == NIL && text != NULL && !text->deletes && change->singles == NIL)
		kluster_raise_foreign_key_violation(change->relation, change->row, message, false);
	if (values == NIL)
		return NULL;
	unchecked = kluster_insert_without_checks(change);
	unchecked->values = values;
	unchecked->has_locked = text != NULL;
	foreach(cell, text == NULL ? NIL : values)
		unchecked->rows = read_values(connection, text, lfirst(cell));
	/* PostgreSQL defers no check for a key that keeps its values, and a pending one would refuse DDL. */
	foreach(cell, text == NULL || text->deletes || list_length(values) == 1 ? NIL : values)
	{
		KlusterKeyValues *read = lfirst(cell);

		if (read->count > 0 && read->key->deferrable &&
			keeps_values(connection, text, read->key, read->deleted))
			read->count = 0;
	}
	return unchecked;
}

void
kluster_check_unchecked(const KlusterUnchecked *unchecked, uint64 affected, EState *estate)
{
	ListCell *cell;

	/* In READ COMMITTED, another session can add a row between the two statements. */
	if (unchecked->has_locked && unchecked->rows != affected)
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("other sessions have added rows while the statement changed some"),
						errhint("Run the transaction again.")));
	foreach(cell, affected == 0 ? NIL : unchecked->values)
		kluster_check_values(lfirst(cell), estate);
}
