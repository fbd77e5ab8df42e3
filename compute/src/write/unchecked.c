/*
 * unchecked.c: repeats a statement that a shard has refused because of a foreign key.
 */
#include "postgres.h"

#include "access/table.h"
#include "nodes/parsenodes.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "remote/remote.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/options.h"
#include "table/table_shape.h"
#include "types/value.h"
#include "write/deferred_key.h"
#include "write/foreign_key_violation.h"
#include "write/unchecked.h"

#define DELETE_FROM "DELETE FROM "

static char *
without_checks(const char *sql)
{
	int verb = (int) strcspn(sql, " ");

	return psprintf("%.*s" KLUSTER_WITHOUT_CHECKS "%s", verb, sql, sql + verb);
}

/* The foreign keys that refer to the table; NIL if there are none, or if one of them changes rows. */
static List *
plain_references(Oid relid)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
	{
		KlusterForeignKey *key = kluster_foreign_key(lfirst_oid(cell));

		/* That of a partitioned table has no rows of its own. */
		if (key->referenced != relid || !kluster_is_sharded(key->relid) ||
			kluster_is_compute_key(key->constraint))
			continue;
		if (key->on_delete != FKCONSTR_ACTION_NOACTION)
			return NIL;
		keys = lappend(keys, key);
	}
	return keys;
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

/* Locks the rows that a DELETE will delete, and reads the values to which a foreign key refers. */
static uint64
read_deleted(KlusterConnection *connection, const char *statement, KlusterKeyValues *values)
{
	const KlusterForeignKey *key = values->key;
	Relation relation = table_open(key->referenced, AccessShareLock);
	KlusterCodec **codecs = palloc(sizeof(KlusterCodec *) * key->count);
	StringInfoData sql;
	KlusterResult *result;
	char **row;
	unsigned long *lengths;
	uint64 rows = 0;

	initStringInfo(&sql);
	for (int i = 0; i < key->count; i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), key->referenced_columns[i] - 1);

		codecs[i] = kluster_codec(column->atttypid, column->atttypmod);
		appendStringInfoString(&sql, i == 0 ? "SELECT " : ",");
		kluster_append_identifier(&sql, kluster_column_name(key->referenced, key->referenced_columns[i]));
	}
	table_close(relation, NoLock);
	appendStringInfo(&sql, " FROM %s FOR UPDATE", statement + strlen(DELETE_FROM));
	result = kluster_query(connection, sql.data);
	for (; kluster_fetch(result, &row, &lengths); rows++)
		add_row(values, codecs, row, lengths);
	kluster_close(result);
	return rows;
}

static KlusterKeyValues *
deleted_values(KlusterForeignKey *key)
{
	KlusterKeyValues *values = palloc0(sizeof(KlusterKeyValues));

	values->key = key;
	values->deleted = true;
	initStringInfo(&values->text);
	return values;
}

KlusterUnchecked *
kluster_insert_without_checks(const KlusterChange *change)
{
	KlusterUnchecked *unchecked = palloc0(sizeof(KlusterUnchecked));

	unchecked->sql = without_checks(change->sql);
	unchecked->values = change->key_values;
	return unchecked;
}

KlusterUnchecked *
kluster_without_checks(const KlusterChange *change, KlusterConnection *connection)
{
	const char *message = pstrdup(mysql_error(kluster_mysql(connection)));
	KlusterForeignKey *violated = kluster_violated_key(change->relation, message);
	bool deletes = strncmp(change->sql, DELETE_FROM, strlen(DELETE_FROM)) == 0;
	List *references = deletes ? plain_references(change->relation) : NIL;
	KlusterUnchecked *unchecked;
	ListCell *cell;

	if (violated == NULL || !kluster_can_hold_later(violated) ||
		(change->key_values == NIL && references == NIL))
		kluster_fail(connection, change->sql);
	unchecked = kluster_insert_without_checks(change);
	unchecked->deletes = deletes;
	foreach(cell, references)
	{
		KlusterKeyValues *values = deleted_values(lfirst(cell));

		unchecked->rows = read_deleted(connection, change->sql, values);
		unchecked->values = lappend(unchecked->values, values);
	}
	return unchecked;
}

void
kluster_check_unchecked(const KlusterUnchecked *unchecked, uint64 affected)
{
	ListCell *cell;

	/* In READ COMMITTED, another session can add a row between the two statements. */
	if (unchecked->deletes && unchecked->rows != affected)
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("other sessions have added rows while the statement deleted some"),
						errhint("Run the transaction again.")));
	foreach(cell, unchecked->values)
		kluster_check_values(lfirst(cell));
}
