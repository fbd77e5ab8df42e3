/*
 * foreign_key_violation.c: converts foreign key errors of a shard to PostgreSQL's errors.
 *
 * MySQL's message is: Cannot add or update a child row: a foreign key constraint fails (`d`.`t`, CONSTRAINT
 * `n` FOREIGN KEY (`a`, `b`) REFERENCES `u` (`x`, `y`) ON DELETE CASCADE), or: Cannot delete or update a
 * parent row ... with the same details. The name in MySQL has no meaning, so the foreign key is identified by
 * the other details. It may belong to a table outside of the statement, if another foreign key has caused the
 * change.
 */
#include "postgres.h"

#include "access/table.h"
#include "fmgr.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/relcache.h"
#include "utils/rls.h"

#include "base/compat.h"
#include "index/index_column.h"
#include "remote/connection.h"
#include "remote/connections/failure.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "constraints/foreign_key_violation.h"
#include "table/options.h"
#include "base/quote.h"
#include "table/shape_text.h"
#include "table/table_shape.h"

static void
append_columns(StringInfo out, Oid relid, const AttrNumber *columns, int count)
{
	for (int i = 0; i < count; i++)
	{
		appendStringInfoString(out, i == 0 ? " (" : ", ");
		kluster_append_identifier(out, kluster_column_name(relid, columns[i]));
	}
	appendStringInfoChar(out, ')');
}

/* When a foreign key is added, MySQL copies the table, and the message names the copy. */
#define COPY_OF_TABLE ".`#sql"

/* Details of this length may be cut off: MySQL allows 191 bytes, and ends before a character that does not fit. */
#define DETAIL_BYTES 188

static bool
may_be_cut(const char *message)
{
	const char *details = strstr(message, "(`");

	return details != NULL && strlen(details) >= DETAIL_BYTES;
}

/* Does the message have `text` where `start` stands? What was cut off counts as equal. */
static bool
has_part(const char *message, const char *start, const char *text)
{
	const char *found = strstr(message, start);
	bool is_cut = may_be_cut(message);

	if (found == NULL)
		return is_cut;
	return strncmp(found, text, is_cut ? Min(strlen(text), strlen(found) - 1) : strlen(text)) == 0;
}

/*
 * Does the message mean this foreign key? MySQL omits the database of the referenced table if both are in the
 * same one.
 */
static bool
is_meant(const KlusterForeignKey *key, Oid relid, const char *message)
{
	KlusterTable *table = kluster_table(key->relid);
	KlusterTable *referenced = kluster_table(key->referenced);
	char *from = psprintf("(%s, CONSTRAINT ", kluster_table_text(table->database, table->table));
	StringInfoData to;

	initStringInfo(&to);
	appendStringInfoString(&to, " FOREIGN KEY");
	append_columns(&to, key->relid, key->columns, key->count);
	appendStringInfoString(&to, " REFERENCES ");
	if (strcmp(table->database, referenced->database) == 0)
		kluster_append_identifier(&to, referenced->table);
	else
		appendStringInfoString(&to, kluster_table_text(referenced->database, referenced->table));
	append_columns(&to, key->referenced, key->referenced_columns, key->count);
	return has_part(message, " FOREIGN KEY (", to.data) &&
		   (strstr(message, from) != NULL || (key->relid == relid && strstr(message, COPY_OF_TABLE) != NULL));
}

static void
append_text(StringInfo sql, const char *before, const char *text)
{
	appendStringInfoString(sql, before);
	kluster_append_literal(sql, text, strlen(text));
}

/* Asks the shard whether the name in the message is that of this key. */
static bool
is_named(const KlusterForeignKey *key, const char *message)
{
	KlusterTable *table = kluster_table(key->relid);
	StringInfoData sql;

	initStringInfo(&sql);
	append_text(&sql,
				"SELECT 1 FROM information_schema.KEY_COLUMN_USAGE WHERE TABLE_SCHEMA = ", table->database);
	append_text(&sql, " AND TABLE_NAME = ", table->table);
	append_text(&sql, " AND REFERENCED_TABLE_NAME = ", kluster_table(key->referenced)->table);
	append_text(&sql, " AND LOCATE(CAST(CONCAT(' CONSTRAINT `', CONSTRAINT_NAME, '`') AS BINARY), ", message);
	appendStringInfo(&sql, ") GROUP BY CONSTRAINT_NAME HAVING COUNT(*) = %d AND MIN(COLUMN_NAME IN ",
					 key->count);
	for (int i = 0; i < key->count; i++)
		append_text(&sql, i == 0 ? "(" : ", ", kluster_column_name(key->relid, key->columns[i]));
	appendStringInfoString(&sql, "))");
	return kluster_has_row(kluster_ddl_connection(table->shard), sql.data);
}

/* `first` fits the message. If its end is missing, other keys of that table may fit too. */
static KlusterForeignKey *
among_similar(KlusterForeignKey *first, const char *message)
{
	ListCell *cell;

	foreach(cell, may_be_cut(message) ? kluster_own_foreign_keys(first->relid) : NIL)
	{
		KlusterForeignKey *key = lfirst(cell);

		if (key->constraint != first->constraint && !kluster_is_compute_key(key->constraint) &&
			is_meant(key, InvalidOid, message) && is_named(key, message))
			return key;
	}
	return first;
}

/* Searches the foreign keys of the table first, because it is nearly always one of these few. */
KlusterForeignKey *
kluster_violated_key(Oid relid, const char *message)
{
	List *candidates = OidIsValid(relid) ? kluster_foreign_keys_of(relid, 0) : NIL;
	ListCell *cell;

	foreach(cell, list_concat(candidates, kluster_all_foreign_keys()))
	{
		KlusterForeignKey *key = kluster_foreign_key(lfirst_oid(cell));

		/* Temporary tables have PostgreSQL's own foreign keys, and partitioned ones none on a shard. */
		if (kluster_is_sharded(key->relid) && !kluster_is_compute_key(key->constraint) &&
			is_meant(key, relid, message))
			return among_similar(key, pstrdup(message));
	}
	return NULL;
}

bool
kluster_may_show_columns(Oid relid, const AttrNumber *columns, int count)
{
	if (check_enable_rls(relid, InvalidOid, true) == RLS_ENABLED)
		return false;
	if (pg_class_aclcheck(relid, GetUserId(), ACL_SELECT) == ACLCHECK_OK)
		return true;
	for (int i = 0; i < count; i++)
		if (pg_attribute_aclcheck(relid, columns[i], GetUserId(), ACL_SELECT) != ACLCHECK_OK)
			return false;
	return true;
}

/* The key of the row as "(a, b)=(1, x)". */
static char *
key_of_row(const KlusterForeignKey *key, TupleTableSlot *row)
{
	StringInfoData names;
	StringInfoData values;

	initStringInfo(&names);
	initStringInfo(&values);
	for (int i = 0; i < key->count; i++)
	{
		bool is_null;
		Datum value = slot_getattr(row, key->written[i], &is_null);
		Oid output;
		bool is_variable;

		getTypeOutputInfo(TupleDescAttr(row->tts_tupleDescriptor, key->written[i] - 1)->atttypid, &output,
						  &is_variable);
		appendStringInfo(&names, "%s%s", i == 0 ? "" : ", ", get_attname(key->relid, key->written[i], false));
		appendStringInfo(&values, "%s%s", i == 0 ? "" : ", ",
						 is_null ? "null" : OidOutputFunctionCall(output, value));
	}
	return psprintf("(%s)=(%s)", names.data, values.data);
}

static void
raise_missing(const KlusterForeignKey *key, TupleTableSlot *row)
{
	Relation relation = table_open(key->relid, AccessShareLock);

	ereport(ERROR, (errcode(ERRCODE_FOREIGN_KEY_VIOLATION),
					errmsg("insert or update on table \"%s\" violates foreign key constraint \"%s\"",
						   RelationGetRelationName(relation), key->name),
					row == NULL || !kluster_may_show_columns(key->relid, key->written, key->count)
						? errdetail("Key is not present in table \"%s\".", get_rel_name(key->referenced))
						: errdetail("Key %s is not present in table \"%s\".", key_of_row(key, row),
									get_rel_name(key->referenced)),
					errtableconstraint(relation, key->name)));
}

static bool
refuses(char action)
{
	return action == FKCONSTR_ACTION_NOACTION || action == FKCONSTR_ACTION_RESTRICT;
}

/* A DELETE in `changed` can also update rows of another table, by SET NULL. */
static bool
may_lose_rows(Oid relid, Oid changed)
{
	ListCell *cell;

	foreach(cell, kluster_own_foreign_keys(relid))
		if (((const KlusterForeignKey *) lfirst(cell))->on_delete == FKCONSTR_ACTION_CASCADE)
			return true;
	return relid == changed || !OidIsValid(changed);
}

/* MySQL does not say whether the row was updated or deleted. If the key refuses both, the statement tells. */
static bool
is_restricted(const KlusterForeignKey *key, bool deletes)
{
	bool is_deleted = refuses(key->on_delete) && (deletes || !refuses(key->on_update));

	return (is_deleted ? key->on_delete : key->on_update) == FKCONSTR_ACTION_RESTRICT;
}

static void
raise_referenced(const KlusterForeignKey *violated, Oid changed, bool deletes)
{
	const KlusterForeignKey *key = kluster_defined_foreign_key(violated);
	Relation relation = table_open(key->relid, AccessShareLock);
	bool restricted =
		KLUSTER_NAMES_RESTRICT && is_restricted(key, deletes && may_lose_rows(violated->referenced, changed));

	ereport(
		ERROR,
		(errcode(restricted ? ERRCODE_RESTRICT_VIOLATION : ERRCODE_FOREIGN_KEY_VIOLATION),
		 errmsg("update or delete on table \"%s\" violates %sforeign key constraint \"%s\" on table \"%s\"",
				get_rel_name(key->referenced), restricted ? "RESTRICT setting of " : "", key->name,
				RelationGetRelationName(relation)),
		 errdetail("Key is still referenced from table \"%s\".", RelationGetRelationName(relation)),
		 errtableconstraint(relation, key->name)));
}

/* Those of the foreign keys with which a row of the table with this index can keep another one from changing. */
static List *
refusing_keys(const List *constraints, const char *index)
{
	List *keys = NIL;
	const ListCell *cell;

	foreach(cell, constraints)
	{
		KlusterForeignKey *key = kluster_foreign_key(lfirst_oid(cell));
		Relation relation;

		if (!kluster_is_sharded(key->relid) || kluster_is_compute_key(key->constraint) ||
			!(refuses(key->on_delete) || refuses(key->on_update)))
			continue;
		relation = table_open(key->relid, AccessShareLock);
		if (kluster_named_index_column(kluster_index_columns(relation), index) != NULL)
			keys = lappend(keys, key);
		table_close(relation, AccessShareLock);
	}
	return keys;
}

/* The message names only an index of the referencing table. If several of its keys are possible, the error names none. */
static void
raise_misreported(Oid relid, const char *index, bool deletes)
{
	List *keys = OidIsValid(relid) ? refusing_keys(kluster_foreign_keys_of(relid, 0), index) : NIL;
	List *direct = NIL;
	List *defined = NIL;
	ListCell *cell;

	foreach(cell, keys)
		if (((KlusterForeignKey *) lfirst(cell))->referenced == relid)
			direct = lappend(direct, lfirst(cell));
	keys = direct != NIL ? direct : refusing_keys(kluster_all_foreign_keys(), index);
	foreach(cell, keys)
		defined = list_append_unique_oid(defined, kluster_defined_foreign_key(lfirst(cell))->constraint);
	if (list_length(defined) == 1)
		raise_referenced(linitial(keys), relid, deletes);
	ereport(ERROR,
			(errcode(ERRCODE_FOREIGN_KEY_VIOLATION),
			 errmsg("update or delete violates a foreign key constraint"),
			 keys == NIL ? 0
						 : errdetail("Key is still referenced from table \"%s\".",
									 get_rel_name(kluster_defined_foreign_key(linitial(keys))->relid))));
}

void
kluster_raise_foreign_key_violation(Oid relid, TupleTableSlot *row, const char *message, bool deletes)
{
	char *index = kluster_misreported_index(message);
	KlusterForeignKey *key;

	if (index != NULL)
		raise_misreported(relid, index, deletes);
	key = kluster_violated_key(relid, message);
	if (key == NULL)
		return;
	if (strstr(message, "Cannot delete or update a parent row") != NULL)
		raise_referenced(key, relid, deletes);
	raise_missing(key, relid == key->relid ? row : NULL);
}
