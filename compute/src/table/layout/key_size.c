/*
 * key_size.c: what fits into an index of MySQL.
 *
 * The sizes are those of the MySQL manual, "Data Type Storage Requirements".
 */
#include "postgres.h"

#include <limits.h>

#include "table/layout/key_size.h"
#include "table/shape_text.h"

/* The longest prefix. */
#define PREFIX_BYTES 764

static int
digit_bytes(int digits)
{
	return digits / 9 * 4 + (digits % 9 + 1) / 2;
}

int
kluster_type_bytes(const char *type)
{
	static const struct
	{
		const char *type;
		int bytes;
	} fixed[] = {{"tinyint(1)", 1},		 {"smallint", 2}, {"int", 4},  {"int unsigned", 4}, {"bigint", 8},
				 {"bigint unsigned", 8}, {"double", 8},	  {"date", 3}, {"binary(16)", 16}};
	int length;
	int scale;

	for (size_t i = 0; i < lengthof(fixed); i++)
		if (strcmp(type, fixed[i].type) == 0)
			return fixed[i].bytes;
	if (sscanf(type, "varchar(%d)", &length) == 1)
		return length * KLUSTER_CHARACTER_BYTES;
	if (sscanf(type, "varbinary(%d)", &length) == 1)
		return length;
	if (sscanf(type, "decimal(%d,%d)", &length, &scale) == 2)
		return digit_bytes(length - scale) + digit_bytes(scale);
	if (sscanf(type, "datetime(%d)", &scale) == 1)
		return 5 + (scale + 1) / 2;
	if (sscanf(type, "time(%d)", &scale) == 1)
		return 3 + (scale + 1) / 2;
	return INT_MAX;
}

/* `most`: of each column. */
static int64
bytes_of(const KlusterTableShape *shape, const AttrNumber *columns, int count, int most)
{
	int64 sum = 0;

	for (int i = 0; i < count; i++)
	{
		int bytes = kluster_type_bytes(kluster_stored_type(kluster_shape_column(shape, columns[i])));

		sum += Min(bytes, most);
	}
	return sum;
}

bool
kluster_columns_fit(const KlusterTableShape *shape, const AttrNumber *columns, int count)
{
	return count <= KLUSTER_KEY_PARTS && bytes_of(shape, columns, count, INT_MAX) <= KLUSTER_INDEX_BYTES;
}

static bool
fits_without_layers(const KlusterTableShape *shape, const AttrNumber *columns, int count)
{
	int64 sum = 0;

	for (int i = 0; i < count; i++)
		sum += kluster_type_bytes(kluster_shape_column(shape, columns[i])->type);
	return count <= KLUSTER_KEY_PARTS && sum <= KLUSTER_INDEX_BYTES;
}

bool
kluster_keys_fit(const KlusterTableShape *shape)
{
	for (int i = 0; i < shape->key_count; i++)
	{
		const KlusterKeyShape *key = &shape->keys[i];

		if (key->unique && !kluster_is_computed_key(key) &&
			!fits_without_layers(shape, key->columns, key->column_count))
			return false;
	}
	for (int i = 0; i < shape->foreign_key_count; i++)
		if (!fits_without_layers(shape, shape->foreign_keys[i].columns, shape->foreign_keys[i].column_count))
			return false;
	return true;
}

void
kluster_fit_key(const KlusterTableShape *shape, KlusterKeyShape *key, bool wants_all)
{
	key->column_count = Min(key->column_count, KLUSTER_KEY_PARTS);
	key->part_bytes = wants_all && kluster_columns_fit(shape, key->columns, key->column_count)
						  ? KLUSTER_INDEX_BYTES
						  : PREFIX_BYTES;
	while (bytes_of(shape, key->columns, key->column_count, key->part_bytes) > KLUSTER_INDEX_BYTES)
		key->part_bytes -= KLUSTER_CHARACTER_BYTES;
}

int
kluster_key_prefix(const KlusterKeyShape *key, const char *type)
{
	int most = key->part_bytes == 0 ? PREFIX_BYTES : key->part_bytes;
	bool is_bounded_binary = strncmp(type, "varbinary", strlen("varbinary")) == 0;

	/* Earlier indexes have all of a varbinary. */
	if (key->unique || kluster_type_bytes(type) <= most || (key->part_bytes == 0 && is_bounded_binary))
		return 0;
	return is_bounded_binary || strcmp(type, "longblob") == 0 ? most : most / KLUSTER_CHARACTER_BYTES;
}
