/*
 * key_lock.c: the stamps of rows in the shape of a table.
 */
#include "postgres.h"

#include "base/quote.h"
#include "table/keys/key_lock.h"
#include "table/layout/key_size.h"
#include "table/layout/row_size.h"
#include "types/stand_in.h"

#define BIRTH_BYTES 8

/* MySQL has 64. The rest is for the stamps, and for what a table has only while it is changed. */
#define MOST_INDEXES 61

static bool
has_room_for_columns(const KlusterTableShape *shape)
{
	KlusterRowSize size = kluster_row_size(shape);

	for (int i = 0; i < shape->column_count; i++)
		if (pg_strcasecmp(shape->columns[i].name, KLUSTER_BIRTH) == 0 ||
			pg_strcasecmp(shape->columns[i].name, KLUSTER_ROW_VERSION) == 0)
			return false;
	return size.columns <= KLUSTER_ROW_COLUMNS && size.in_row <= KLUSTER_ROW_BYTES &&
		   size.in_page <= KLUSTER_PAGE_BYTES;
}

/* REINDEX has each index column twice until it commits, and a copy has each deferrable key twice. */
static bool
has_room_for_index(const KlusterTableShape *shape)
{
	int count = shape->foreign_key_count + 2 * list_length(shape->index_columns);

	for (int i = 0; i < shape->key_count; i++)
	{
		if (pg_strcasecmp(shape->keys[i].name, KLUSTER_KEY_LOCK) == 0)
			return false;
		count += shape->keys[i].deferrable ? 2 : 1;
	}
	return count <= MOST_INDEXES;
}

/* How the index contains the primary key. */
typedef struct Parts
{
	bool fit;
	int count; /* 0 for the hidden key */
	const AttrNumber *columns;
	AttrNumber cut; /* the column with a prefix; 0: none */
	int prefix;
} Parts;

/* A column with a length of its own gets no prefix, because its values may well differ only at the end. */
static Parts
parts_of(const KlusterTableShape *shape)
{
	const KlusterKeyShape *primary = kluster_shape_primary(shape);
	Parts parts = {.fit = true};
	int64 excess = BIRTH_BYTES - KLUSTER_INDEX_BYTES;

	if (primary == NULL)
		return parts;
	parts.count = primary->column_count;
	parts.columns = primary->columns;
	if (kluster_is_computed_key(primary) || parts.count >= KLUSTER_KEY_PARTS)
		return (Parts){.fit = false};
	for (int i = 0; i < parts.count; i++)
		excess += kluster_type_bytes(kluster_shape_column(shape, parts.columns[i])->type);
	for (int i = parts.count - 1; i >= 0 && excess > 0 && excess <= BIRTH_BYTES; i--)
	{
		const KlusterColumnShape *column = kluster_shape_column(shape, parts.columns[i]);
		int unit = column->form == KLUSTER_BYTES ? 1 : KLUSTER_CHARACTER_BYTES;
		int bytes = kluster_type_bytes(column->type);
		int prefix = (bytes - (int) excess) / unit;

		if (!kluster_is_string(column->form) || prefix < KLUSTER_STAND_IN_END ||
			column->modifier - VARHDRSZ == bytes / unit)
			continue;
		parts.cut = column->number;
		parts.prefix = prefix;
		excess = 0;
	}
	parts.fit = excess <= 0;
	return parts;
}

KlusterStamps
kluster_fitting_stamps(const KlusterTableShape *shape)
{
	if (!has_room_for_columns(shape))
		return KLUSTER_NO_STAMPS;
	return has_room_for_index(shape) && parts_of(shape).fit ? KLUSTER_INDEXED_STAMPS : KLUSTER_PLAIN_STAMPS;
}

int
kluster_key_lock_prefix(const KlusterTableShape *shape, AttrNumber number)
{
	Parts parts = parts_of(shape);

	return shape->stamps == KLUSTER_INDEXED_STAMPS && parts.cut == number ? parts.prefix : 0;
}

char *
kluster_key_lock_text(const KlusterTableShape *shape)
{
	Parts parts = parts_of(shape);
	StringInfoData out;

	initStringInfo(&out);
	appendStringInfoString(&out, "UNIQUE KEY `" KLUSTER_KEY_LOCK "` (`" KLUSTER_BIRTH "`");
	if (!shape->has_primary)
		appendStringInfoString(&out, ", `" KLUSTER_ROW_ID "`");
	for (int i = 0; i < parts.count; i++)
	{
		const KlusterColumnShape *column = kluster_shape_column(shape, parts.columns[i]);

		appendStringInfo(&out, ", %s", kluster_identifier(column->name));
		if (parts.columns[i] == parts.cut)
			appendStringInfo(&out, "(%d)", parts.prefix);
		/* A rollback can leave the column longer on the shard. Otherwise MySQL ignores this length. */
		else if (strncmp(column->type, "varchar", strlen("varchar")) == 0)
			appendStringInfo(&out, "(%d)", kluster_type_bytes(column->type) / KLUSTER_CHARACTER_BYTES);
	}
	appendStringInfoString(&out, ") INVISIBLE");
	return out.data;
}

bool
kluster_keeps_key_lock(const KlusterTableShape *before, const KlusterTableShape *after)
{
	Parts old = parts_of(before);
	Parts new = parts_of(after);

	return before->stamps == KLUSTER_INDEXED_STAMPS && after->stamps == KLUSTER_INDEXED_STAMPS &&
		   old.count == new.count &&old.cut == new.cut &&old.prefix == new.prefix &&
		   (old.count == 0 || memcmp(old.columns, new.columns, sizeof(AttrNumber) * old.count) == 0);
}
