/*
 * changed_tables.c: the tables whose rows a branch may have changed.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "definitions/atomic/changed_tables.h"

KlusterChangedTable *
kluster_changed_table(const KlusterBranchChanges *changes, const char *text)
{
	ListCell *cell;

	foreach(cell, changes->tables)
		if (strcmp(((KlusterChangedTable *) lfirst(cell))->text, text) == 0)
			return lfirst(cell);
	return NULL;
}

static KlusterChangedTable *
add_table(KlusterBranchChanges *changes, const char *text)
{
	KlusterChangedTable *table = kluster_changed_table(changes, text);

	if (table != NULL)
		return table;
	table = palloc0(sizeof(KlusterChangedTable));
	table->text = pstrdup(text);
	changes->tables = lappend(changes->tables, table);
	return table;
}

KlusterChangeText *
kluster_parts_of(const KlusterSentChange *change)
{
	bool deletes = change->operation == CMD_DELETE;
	const char *at = change->rest;

	if (at == NULL || strstr(at, "`.`") != NULL)
		return NULL;
	if (strncmp(at, " AS r", 5) == 0)
		at += 5 + strspn(at + 5, "0123456789");
	if (deletes ? *at != '\0' && strncmp(at, " WHERE ", 7) != 0 : strncmp(at, " SET ", 5) != 0)
		return NULL;
	return kluster_read_change(
		psprintf("%s %s%s", deletes ? "DELETE FROM" : "UPDATE", change->table->text, change->rest));
}

char *
kluster_target_column(char *target)
{
	char *column = strchr(target, '`');

	return column != NULL ? column : target;
}

static void
add_assignments(KlusterChangedTable *table, const KlusterSentChange *change, MemoryContext scratch)
{
	MemoryContext caller = MemoryContextSwitchTo(scratch);
	const KlusterChangeText *parts = kluster_parts_of(change);
	ListCell *cell;

	MemoryContextSwitchTo(caller);
	table->assigns_any = table->assigns_any || parts == NULL;
	foreach(cell, parts == NULL ? NIL : parts->targets)
		if (!kluster_has_name(table->assigned, kluster_target_column(lfirst(cell))))
			table->assigned = lappend(table->assigned, pstrdup(kluster_target_column(lfirst(cell))));
	MemoryContextReset(scratch);
}

bool
kluster_assigns(const KlusterChangedTable *table, const List *columns)
{
	const ListCell *cell;

	foreach(cell, columns)
		if (table->assigns_any || kluster_has_name(table->assigned, lfirst(cell)))
			return true;
	return false;
}

const char *
kluster_cause_of_actions(const KlusterBranchChanges *changes)
{
	ListCell *cell;

	foreach(cell, changes->links)
	{
		KlusterLink *link = lfirst(cell);
		const KlusterChangedTable *parent = kluster_changed_table(changes, link->parent);

		if (parent == NULL || !((KlusterSentChange *) linitial(parent->changes))->table->has_shard_keys)
			continue;
		kluster_read_link_columns(changes->shard, link);
		if ((parent->deletes && (link->deletes || link->sets_on_delete)) ||
			(link->sets_on_update && kluster_assigns(parent, link->referenced)))
			return parent->text;
	}
	return NULL;
}

KlusterBranchChanges *
kluster_branch_changes(KlusterConnection *branch)
{
	KlusterBranchChanges *changes = palloc0(sizeof(KlusterBranchChanges));
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster change", ALLOCSET_DEFAULT_SIZES);
	ListCell *cell;

	changes->branch = branch;
	changes->shard = branch->key.shard;
	foreach(cell, kluster_footprint(branch)->changes)
	{
		KlusterSentChange *change = lfirst(cell);
		KlusterChangedTable *table = add_table(changes, change->table->text);

		CHECK_FOR_INTERRUPTS();
		changes->levels = bms_add_member(changes->levels, change->level);
		table->levels = bms_add_member(table->levels, change->level);
		table->changes = lappend(table->changes, change);
		table->inserts = table->inserts || change->operation == CMD_INSERT;
		table->deletes = table->deletes || change->operation == CMD_DELETE;
		if (change->operation == CMD_UPDATE)
			add_assignments(table, change, scratch);
	}
	MemoryContextDelete(scratch);
	if (changes->tables != NIL)
		changes->links = kluster_shard_links(changes->shard);
	return changes;
}
