/*
 * shape_text.h: MySQL statements that create a table, and their parts.
 */
#ifndef KLUSTER_SHAPE_TEXT_H
#define KLUSTER_SHAPE_TEXT_H

#include "postgres.h"

#include "table/table_shape.h"

/* "`database`.`table`" */
extern char *kluster_table_text(const char *database, const char *table);

/* CREATE DATABASE IF NOT EXISTS with the settings for sharded tables. */
extern char *kluster_create_database_text(const char *database);

/* CREATE TABLE with the comment `mark`, which identifies its creator. */
extern char *kluster_create_table_text(const KlusterTableShape *shape, const char *mark);

/* The parts of a definition. */
#define KLUSTER_ROW_ID_TEXT \
	"`" KLUSTER_ROW_ID "` BIGINT UNSIGNED NOT NULL AUTO_INCREMENT INVISIBLE PRIMARY KEY"
#define KLUSTER_NO_COLUMN_TEXT "`" KLUSTER_NO_COLUMN "` TINYINT NULL"
#define KLUSTER_BIRTH_TEXT "`" KLUSTER_BIRTH "` " KLUSTER_BIRTH_TYPE
#define KLUSTER_ROW_VERSION_TEXT "`" KLUSTER_ROW_VERSION "` " KLUSTER_ROW_VERSION_TYPE

extern void kluster_append_column_definition(StringInfo out, const KlusterColumnShape *column, bool not_null);
extern void
kluster_append_key_definition(StringInfo out, const KlusterTableShape *shape, const KlusterKeyShape *key);
extern void
kluster_append_foreign_key(StringInfo out, const KlusterTableShape *shape, const KlusterForeignKeyShape *key);

/* The invisible column of an overflow (keys/overflow.h). */
extern char *kluster_overflow_definition(const KlusterColumnShape *column);

/* The type that the column has on the shard. */
extern const char *kluster_stored_type(const KlusterColumnShape *column);

/*
 * The columns of a layer (layer.h), each after `beginning`. `old`: the expression for old rows; NULL if there is a column for them.
 * `is_set`: do the rows that exist count as written?
 */
extern void kluster_append_layer(StringInfo out, const char *beginning, const KlusterColumnShape *column,
								 const char *old, bool is_set);

/* The separate index of a foreign key (kluster_needs_index()). */
extern void
kluster_append_own_index(StringInfo out, const KlusterTableShape *shape, const KlusterForeignKeyShape *key);

/* The definition of an index column, and that of its index. */
extern void kluster_append_index_column(StringInfo out, const KlusterIndexColumn *column);
extern void kluster_append_index_column_key(StringInfo out, const KlusterIndexColumn *column);

#endif
