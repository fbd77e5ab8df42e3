/*
 * key_lock.c: the stamps of rows in the shape of a table.
 */
#include "postgres.h"

#include <limits.h>

#include "base/quote.h"
#include "index/virtual_key.h"
#include "table/keys/key_lock.h"
#include "table/keys/key_size.h"
#include "table/shape_text.h"
#include "types/stand_in.h"

#define BIRTH_BYTES 8

/*
 * MySQL manual, "InnoDB Limits": 64 indexes, 1017 columns, 65,535 bytes in a row, and 8126 of them in its page. The rest is for the
 * stamps, and for what a table has only while it is changed.
 */
#define MOST_INDEXES 61
#define MOST_COLUMNS 980
#define ROW_BYTES 62000
#define PAGE_BYTES 7800

/* A longer column can be stored outside of the page. */
#define SHORT_BYTES 255
#define LONG_BYTES_IN_PAGE 41
#define BLOB_BYTES_IN_ROW 12

typedef struct RowSize
{
	int columns;
	int in_row;
	int in_page;
} RowSize;

static void
count_column(RowSize *size, const char *type)
{
	int bytes = kluster_type_bytes(type);

	size->columns++;
	size->in_row += bytes == INT_MAX ? BLOB_BYTES_IN_ROW : bytes + 2;
	size->in_page += bytes > SHORT_BYTES ? LONG_BYTES_IN_PAGE : bytes + 1;
}

static bool
has_room_for_columns(const KlusterTableShape *shape)
{
	RowSize size = {0};
	const ListCell *cell;

	for (int i = 0; i < shape->column_count; i++)
	{
		const KlusterColumnShape *column = &shape->columns[i];

		if (pg_strcasecmp(column->name, KLUSTER_BIRTH) == 0 ||
			pg_strcasecmp(column->name, KLUSTER_ROW_VERSION) == 0)
			return false;
		count_column(&size, column->type);
		for (int part = 0; column->has_layer && part < 3; part++)
			count_column(&size, kluster_stored_type(column));
		if (column->longest > 0)
			count_column(&size, "longblob");
	}
	foreach(cell, shape->index_columns)
		count_column(&size, kluster_index_column_type(((const KlusterIndexColumn *) lfirst(cell))->kind));
	foreach(cell, kluster_virtual_keys(shape->index_columns))
		count_column(&size, "tinyint");
	return size.columns <= MOST_COLUMNS && size.in_row <= ROW_BYTES && size.in_page <= PAGE_BYTES;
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
