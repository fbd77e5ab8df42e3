/*
 * foreign_key_violation.c: converts foreign key errors of a shard to PostgreSQL's errors.
 *
 * MySQL's message is: Cannot add or update a child row: a foreign key constraint fails (`d`.`t`, CONSTRAINT
 * `n` FOREIGN KEY (`a`, `b`) REFERENCES `u` (`x`, `y`) ON DELETE CASCADE). The name in MySQL has no meaning,
 * so the foreign key is identified by the other details.
 */
#include "postgres.h"

#include "access/table.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/relcache.h"
#include "utils/rls.h"

#include "base/compat.h"
#include "remote/connection.h"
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
static KlusterForeignKey *
violated_key(Oid relid, const char *message)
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

void
kluster_raise_foreign_key_violation(Oid relid, const char *message)
{
	const KlusterForeignKey *key = violated_key(relid, message);
	Relation relation;

	if (key == NULL)
		return;
	relation = table_open(key->relid, AccessShareLock);
	ereport(ERROR, (errcode(ERRCODE_FOREIGN_KEY_VIOLATION),
					errmsg("insert or update on table \"%s\" violates foreign key constraint \"%s\"",
						   RelationGetRelationName(relation), key->name),
					errdetail("Key is not present in table \"%s\".", get_rel_name(key->referenced)),
					errtableconstraint(relation, key->name)));
}
