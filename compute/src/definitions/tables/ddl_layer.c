/*
 * ddl_layer.c: decides which columns get a layer, and which must lose theirs.
 */
#include "postgres.h"

#include "storage/lmgr.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/ddl_settings.h"
#include "base/quote.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_layout.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/tables/table_size.h"
#include "definitions/tables/ddl_layer.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/layout/row_size.h"
#include "table/shape_change.h"

/* In characters or bytes. */
static int
length_of(const char *type)
{
	int length;

	return sscanf(type, "varchar(%d)", &length) == 1 || sscanf(type, "varbinary(%d)", &length) == 1 ? length
																									: INT_MAX;
}

/* Is every value of the former type one of the new type? */
static bool
is_as_wide(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	int digits[2];
	int scales[2];

	if (from->form != to->form)
		return false;
	if (to->form == KLUSTER_TEXT || to->form == KLUSTER_BYTES)
		return length_of(to->type) >= length_of(from->type);
	if (sscanf(from->type, "decimal(%d,%d)", &digits[0], &scales[0]) == 2 &&
		sscanf(to->type, "decimal(%d,%d)", &digits[1], &scales[1]) == 2)
		return digits[1] >= digits[0] && scales[1] == scales[0];
	return strcmp(from->type, to->type) == 0;
}

static bool
is_in_key(const KlusterKeyShape *key, const KlusterColumnShape *column)
{
	StringInfoData name;

	initStringInfo(&name);
	kluster_append_identifier(&name, column->name);
	for (int i = 0; i < key->column_count; i++)
		if (key->columns[i] == column->number ||
			(key->expressions[i] != NULL && strstr(key->expressions[i], name.data) != NULL))
			return true;
	return key->condition != NULL && strstr(key->condition, name.data) != NULL;
}

/* Shapes may lack their new foreign keys, so these come from the catalogs. */
static bool
is_indexed(const KlusterTableShape *shape, const KlusterColumnShape *column, bool only_by_constraints)
{
	ListCell *cell;

	for (int i = 0; i < shape->key_count; i++)
		if ((shape->keys[i].unique || !only_by_constraints) && is_in_key(&shape->keys[i], column))
			return true;
	foreach(cell, kluster_foreign_keys_of(shape->relid, column->number))
		if (!kluster_is_compute_key(lfirst_oid(cell)))
			return true;
	return false;
}

/* For all layers that the statement could add. */
static bool
has_room_for_layers(const KlusterTableShape *after)
{
	const KlusterTableShape *before = kluster_shape_at_shards(after->relid);
	KlusterTableShape layered = *after;
	KlusterRowSize size;

	layered.columns = palloc(sizeof(KlusterColumnShape) * after->column_count);
	for (int i = 0; i < after->column_count; i++)
	{
		const KlusterColumnShape *to = &after->columns[i];
		const KlusterColumnShape *from = before == NULL ? NULL : kluster_shape_column(before, to->number);

		layered.columns[i] = *to;
		layered.columns[i].has_layer |=
			from != NULL ? kluster_rewrites_column(from, to) : kluster_rewrites_for_column(to);
	}
	size = kluster_size_until_commit(before, &layered);
	pfree(layered.columns);
	return size.columns <= KLUSTER_ROW_COLUMNS && size.in_row <= KLUSTER_ROW_BYTES &&
		   size.in_page + size.at_worst <= KLUSTER_PAGE_BYTES;
}

/* An index would have to be built again for a new layer. MySQL can maintain an ordinary one for a layer that exists. */
bool
kluster_fits_layer(const KlusterTableShape *after, const KlusterColumnShape *from,
				   const KlusterColumnShape *to)
{
	if (!is_as_wide(from, to) || from->longest > 0 || to->longest > 0)
		return false;
	if (from->has_layer)
		return !is_indexed(after, to, true);
	/* A rollback would lose the values of rows that were committed for good (ddl_autocommit.h). */
	return !kluster_autocommit_before_ddl && (from->not_null || !to->not_null) &&
		   !is_indexed(after, to, false) && has_room_for_layers(after) && kluster_may_decide();
}

bool
kluster_outgrows_layers(const KlusterTableShape *before, const KlusterTableShape *after)
{
	for (int i = 0; i < before->column_count; i++)
	{
		const KlusterColumnShape *from = &before->columns[i];
		const KlusterColumnShape *to = from->has_layer ? kluster_shape_column(after, from->number) : NULL;

		if (to != NULL && !kluster_fits_layer(after, from, to))
			return true;
	}
	return false;
}

static bool
gains_by_layer(const KlusterTableShape *before, const KlusterTableShape *after, const KlusterColumnShape *to)
{
	const KlusterColumnShape *from = kluster_shape_column(before, to->number);

	if (from != NULL)
		return kluster_rewrites_column(from, to) && kluster_fits_layer(after, from, to);
	/* MySQL would have no visible column between two steps. */
	return before->column_count > 0 && kluster_rewrites_for_column(to) && !is_indexed(after, to, false) &&
		   has_room_for_layers(after) && kluster_may_decide();
}

void
kluster_add_layers(const KlusterTableShape *before, KlusterTableShape *after)
{
	KLUSTER_ASSERT(!kluster_outgrows_layers(before, after) || before->columns == after->columns);
	for (int i = 0; i < after->column_count; i++)
	{
		KlusterColumnShape *column = &after->columns[i];

		if (column->has_layer || !gains_by_layer(before, after, column))
			continue;
		after->is_large = after->is_large || kluster_is_large(before);
		if (!after->is_large)
			return;
		/* Nobody may write with the former names. */
		LockRelationOid(after->relid, AccessExclusiveLock);
		column->has_layer = true;
		kluster_decide_layer(after->relid, column->number, true);
	}
}

void
kluster_remove_layers(const KlusterTableShape *before)
{
	for (int i = 0; i < before->column_count; i++)
	{
		const KlusterColumnShape *column = &before->columns[i];
		HeapTuple kept = column->has_layer ? SearchSysCacheAttNum(before->relid, column->number) : NULL;

		if (kept == NULL)
			continue;
		ReleaseSysCache(kept);
		kluster_decide_layer(before->relid, column->number, false);
	}
}
