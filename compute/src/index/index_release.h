/*
 * index_release.h: index columns whose contents depend on the major version of PostgreSQL.
 *
 * A function is IMMUTABLE only within one major version: the English stem of "added" is "ad" in 17, and "add" in 18. So the version of
 * such a column (index_column.h) ends with a word like "postgres-18".
 */
#ifndef KLUSTER_INDEX_RELEASE_H
#define KLUSTER_INDEX_RELEASE_H

#include "postgres.h"

#include "index/index_codec.h"

/* The version of a column that this server fills: kluster_codec_version(), and this word if it is needed. */
extern char *kluster_column_version(const KlusterIndexDefinition *definition, KlusterIndexKind kind);

/* Does this server compute the contents of a column with the version `stored`? */
extern bool kluster_is_current_version(const char *stored, const KlusterIndexDefinition *definition,
									   KlusterIndexKind kind);

#endif
