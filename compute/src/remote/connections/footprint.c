/*
 * footprint.c: the tables that a branch has used, and the changes that it has sent.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "base/quote.h"
#include "remote/connections/footprint.h"
#include "remote/connections/level.h"

/* Maximum size of the texts that one branch keeps. */
#define MOST_BYTES (4 * 1024 * 1024)

uint64 kluster_branch_epoch = 0;

KlusterFootprint *
kluster_footprint(KlusterConnection *connection)
{
	if (connection->footprint == NULL)
	{
		MemoryContext context =
			AllocSetContextCreate(TopMemoryContext, "kluster footprint", ALLOCSET_DEFAULT_SIZES);

		connection->footprint = MemoryContextAllocZero(TopMemoryContext, sizeof(KlusterFootprint));
		connection->footprint->context = context;
	}
	return connection->footprint;
}

static bool
begins_with(const char *text, const char *word)
{
	return strncmp(text, word, strlen(word)) == 0;
}

/* The end of "`database`.`table`" at `at`; NULL if something else is there. */
static const char *
end_of_table(const char *at)
{
	if (at == NULL || *at != '`')
		return NULL;
	at = kluster_skip_quoted(at);
	return begins_with(at, ".`") ? kluster_skip_quoted(at + 1) : NULL;
}

static KlusterUsedTable *
use_table(KlusterFootprint *footprint, const char *start, const char *end)
{
	Size length = end - start;
	KlusterUsedTable *table;

	for (int i = list_length(footprint->tables) - 1; i >= 0; i--)
	{
		table = list_nth(footprint->tables, i);
		if (strncmp(table->text, start, length) == 0 && table->text[length] == '\0')
			return table;
	}
	table = palloc0(sizeof(KlusterUsedTable));
	table->text = pnstrdup(start, length);
	footprint->tables = lappend(footprint->tables, table);
	return table;
}

static void
lower_level(int *outermost, int level)
{
	if (*outermost == 0 || level < *outermost)
		*outermost = level;
}

/* A literal with the words of a locking clause only makes DDL lock more than it needs. */
static void
note_query(KlusterFootprint *footprint, const char *sql, int level)
{
	bool locks = strstr(sql, " FOR UPDATE") != NULL || strstr(sql, " FOR SHARE") != NULL;
	bool checks_keys = locks && *kluster_find_outside(sql, KLUSTER_KEY_CHECK_ALIAS) != '\0';

	for (const char *at = strpbrk(sql, "`'"); at != NULL; at = strpbrk(at, "`'"))
	{
		const char *end = end_of_table(at);
		KlusterUsedTable *table = end == NULL ? NULL : use_table(footprint, at, end);

		if (table != NULL && locks && level != 0)
			lower_level(checks_keys ? &table->key_level : &table->lock_level, level);
		at = end != NULL ? end : kluster_skip_quoted(at);
	}
}

/* Does one of the first `count` changes stand for this one too? */
static bool
is_covered(const List *changes, int count, const KlusterSentChange *change)
{
	for (int i = count - 1; i >= 0 && change->rest == NULL; i--)
	{
		const KlusterSentChange *other = list_nth(changes, i);

		if (other->rest != NULL || other->level < change->level)
			break;
		if (other->table == change->table && other->operation == change->operation)
			return true;
	}
	return false;
}

static void
note_change(KlusterConnection *connection, const char *sql, CmdType operation)
{
	KlusterFootprint *footprint = connection->footprint;
	int level = connection->depth;
	bool has_hint = begins_with(strchr(sql, ' '), " /*+");
	const char *start = strchr(has_hint ? kluster_find_outside(sql, "*/") : sql, '`');
	const char *end = end_of_table(start);
	KlusterSentChange change = {.operation = operation, .level = level};
	KlusterUsedTable *table;

	if (end == NULL)
	{
		footprint->has_any_table = true;
		lower_level(&footprint->unknown_level, level);
		return;
	}
	table = use_table(footprint, start, end);
	table->is_target = true;
	table->has_shard_keys |= connection->has_shard_keys;
	change.table = table;
	if (footprint->bytes <= MOST_BYTES)
		footprint->bytes += sizeof(change) + strlen(end);
	if (footprint->bytes <= MOST_BYTES)
		change.rest = pstrdup(end);
	if (is_covered(footprint->changes, list_length(footprint->changes), &change))
		return;
	footprint->unanswered = memcpy(palloc(sizeof(change)), &change, sizeof(change));
	footprint->changes = lappend(footprint->changes, footprint->unanswered);
}

void
kluster_note_statement(KlusterConnection *connection, const char *sql)
{
	KlusterFootprint *footprint;
	MemoryContext caller;

	kluster_branch_epoch += connection->has_shard_keys;
	if (!connection->begun)
		return;
	footprint = kluster_footprint(connection);
	footprint->unanswered = NULL;
	footprint->is_written |= connection->written;
	caller = MemoryContextSwitchTo(footprint->context);
	if (begins_with(sql, "INSERT "))
		note_change(connection, sql, CMD_INSERT);
	else if (begins_with(sql, "UPDATE "))
		note_change(connection, sql, CMD_UPDATE);
	else if (begins_with(sql, "DELETE "))
		note_change(connection, sql, CMD_DELETE);
	else
		note_query(footprint, sql, connection->depth);
	MemoryContextSwitchTo(caller);
}

void
kluster_note_used_tables(KlusterConnection *connection, const char *sql)
{
	KlusterFootprint *footprint = kluster_footprint(connection);
	MemoryContext caller = MemoryContextSwitchTo(footprint->context);

	note_query(footprint, sql, connection->depth);
	MemoryContextSwitchTo(caller);
}

void
kluster_note_stored_rows(KlusterConnection *connection)
{
	lower_level(&kluster_footprint(connection)->stored_level, connection->depth);
}

void
kluster_note_answer(KlusterConnection *connection)
{
	KlusterFootprint *footprint = connection->footprint;
	uint64 id;

	if (footprint == NULL || footprint->unanswered == NULL)
		return;
	id = connection->insert_id;
	footprint->unanswered->first_id = id == 0 ? PG_UINT64_MAX : id;
	footprint->unanswered = NULL;
}

void
kluster_note_user_text(KlusterConnection *connection, bool may_change)
{
	connection->wants_shard_keys = connection->key.purpose == KLUSTER_DATA;
	if (!connection->active)
		return;
	kluster_footprint(connection)->has_any_table = true;
	if (may_change)
		lower_level(&kluster_footprint(connection)->unknown_level, kluster_writing_level());
}

bool
kluster_has_work_below(KlusterConnection *connection, int level)
{
	const KlusterFootprint *footprint = kluster_footprint(connection);
	ListCell *cell;

	foreach(cell, footprint->tables)
	{
		const KlusterUsedTable *table = lfirst(cell);

		if ((table->lock_level != 0 && table->lock_level < level) ||
			(table->key_level != 0 && table->key_level < level))
			return true;
	}
	return (footprint->unknown_level != 0 && footprint->unknown_level < level) ||
		   (footprint->changes != NIL && ((KlusterSentChange *) linitial(footprint->changes))->level < level);
}

static void
end_level(int *outermost, int level, bool is_commit)
{
	if (*outermost >= level)
		*outermost = is_commit ? level - 1 : 0;
}

void
kluster_end_footprint_level(KlusterConnection *connection, int level, bool is_commit)
{
	KlusterFootprint *footprint = connection->footprint;
	ListCell *cell;
	int count;

	if (footprint == NULL)
		return;
	kluster_branch_epoch += !is_commit;
	end_level(&footprint->stored_level, level, is_commit);
	end_level(&footprint->unknown_level, level, is_commit);
	foreach(cell, footprint->tables)
	{
		end_level(&((KlusterUsedTable *) lfirst(cell))->lock_level, level, is_commit);
		end_level(&((KlusterUsedTable *) lfirst(cell))->key_level, level, is_commit);
	}
	count = list_length(footprint->changes);
	while (count > 0 && ((KlusterSentChange *) list_nth(footprint->changes, count - 1))->level >= level)
		count--;
	for_each_from(cell, footprint->changes, count)
	{
		KlusterSentChange *change = lfirst(cell);

		change->level = level - 1;
		if (is_commit && !is_covered(footprint->changes, count, change))
		{
			lfirst(list_nth_cell(footprint->changes, count++)) = change;
			continue;
		}
		if (footprint->unanswered == change)
			footprint->unanswered = NULL;
		pfree(change);
	}
	footprint->changes = list_truncate(footprint->changes, count);
}

void
kluster_forget_footprint(KlusterConnection *connection)
{
	KlusterFootprint *footprint = connection->footprint;

	if (footprint == NULL)
		return;
	kluster_branch_epoch += footprint->is_written;
	MemoryContextReset(footprint->context);
	*footprint = (KlusterFootprint){.context = footprint->context};
}
