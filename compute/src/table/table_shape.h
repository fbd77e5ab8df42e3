/*
 * table_shape.h: the definition of a sharded table in MySQL, called its shape.
 *
 * A shape is read from PostgreSQL's catalogs. A schema change is first executed in the catalogs. The
 * statement for the shard then follows from the difference between the shapes before and after
 * (shape_text.h). So it does not matter which PostgreSQL statement caused the change.
 */
#ifndef KLUSTER_TABLE_SHAPE_H
#define KLUSTER_TABLE_SHAPE_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/pg_list.h"
#include "nodes/primnodes.h"
#include "utils/relcache.h"

#include "index/index_column.h"
#include "table/layout/column_layout.h"
#include "table/row_stamps.h"
#include "types/type_map.h"

/* The foreign server of all sharded tables. */
#define KLUSTER_SERVER "kluster"

/* The hidden key of a table without primary key. */
#define KLUSTER_ROW_ID "kluster_row_id"

/* The column of a table without columns, because MySQL requires one that is not hidden. */
#define KLUSTER_NO_COLUMN "kluster_no_column"

typedef struct KlusterColumnShape
{
	AttrNumber number;
	char *name;
	char *type; /* of MySQL */
	Oid pg_type;
	Oid base_type;	/* of a domain; otherwise the same */
	int32 modifier; /* of that type, such as a length; -1: none */
	KlusterForm form;
	bool not_null;
	bool has_layer; /* then `type` and `not_null` are only what it would have without one (layer.h) */
	int longest;	/* the length of its stand-ins, if it has an overflow (keys/overflow.h); otherwise 0 */
	int layout;		/* layout/column_layout.h */
	char *initial;	/* MySQL literal for the rows that are there already; NULL: none */
} KlusterColumnShape;

typedef struct KlusterKeyShape
{
	Oid index; /* or the foreign key for which it exists */
	char *name;
	bool primary; /* in MySQL */
	bool unique;
	bool deferrable; /* then it is an ordinary index in MySQL (deferrable_key.h) */
	int column_count;
	AttrNumber *columns; /* 0 for an expression */
	char **expressions;	 /* MySQL text; NULL for a column */
	bool *descending;
	int part_bytes;	  /* longer columns have a prefix (key_size.h); 0 for a unique key or an earlier index */
	char *condition;  /* of a partial unique index, in MySQL; otherwise NULL */
	int source_count; /* columns that are in the key or in its expressions */
	AttrNumber *sources;
} KlusterKeyShape;

/* A foreign key; both tables are on the same shard. */
typedef struct KlusterForeignKeyShape
{
	Oid constraint;
	char *label; /* the name in PostgreSQL */
	char *name;	 /* in MySQL; NULL: not asked for, or not there */
	int column_count;
	AttrNumber *columns; /* in the order of the key that they refer to */
	Oid refers_to;
	char *database; /* of that table */
	char *table;
	char **referenced; /* its columns */
	const char *on_delete;
	const char *on_update;
	bool not_valid; /* existing rows may violate it */
} KlusterForeignKeyShape;

typedef struct KlusterTableShape
{
	Oid relid;
	char *label;   /* the name in PostgreSQL, for messages */
	bool mirrored; /* on every shard */
	uint32 shard;  /* 0 when mirrored */
	char *database;
	char *table;
	int column_count;
	KlusterColumnShape *columns;
	int key_count;
	KlusterKeyShape *keys;
	bool has_primary;
	KlusterStamps stamps;
	List *index_columns; /* of KlusterIndexColumn */
	int foreign_key_count;
	KlusterForeignKeyShape *foreign_keys;
	CommandId command; /* at which it was read; makes the names of retired columns unique */
	bool is_large;	   /* too large to be copied while writers wait; set only for the shape after a change */
} KlusterTableShape;

/* Is it a foreign table of the server KLUSTER_SERVER? */
extern bool kluster_is_sharded(Oid relid);

/* Is it a sharded table whose MySQL table is created, changed and dropped together with it? */
extern bool kluster_is_managed(Oid relid);

/* Do the table's options name its MySQL table? */
extern bool kluster_names_its_place(Oid relid);

/* OIDs of all foreign tables of the database. */
extern List *kluster_foreign_tables(void);

/* OIDs of the managed sharded tables in a schema. */
extern List *kluster_sharded_tables_of(Oid namespace);

/* Does the shard have this index on columns of the table, with its name? */
extern bool kluster_has_index_at_shard(Relation index);

/* Can the shard compare the columns of the index? */
extern bool kluster_has_comparable_columns(Relation index);

/* The index that is the primary key in MySQL; InvalidOid if the table has a hidden key there. */
extern Oid kluster_remote_primary_key(Relation relation);

/* The key by which MySQL enforces a unique index. */
extern char *kluster_remote_key_name(Relation index);

/* Can a constraint use this unique index? It must be for all rows and only on columns. */
extern bool kluster_is_plain_index(Relation index);

/* The table of an index. */
extern Oid kluster_table_of_index(Oid index);

/* Reads the shape in the current memory context. Raises an error for features that MySQL does not support. */
extern KlusterTableShape *kluster_read_shape(Oid relid);

/* Reads only the place of the table, without columns, so unsupported columns cause no error. */
extern KlusterTableShape *kluster_read_place(Oid relid);

/* Raises an error for names that MySQL does not allow. */
extern void kluster_check_names(const KlusterTableShape *shape);

/* The MySQL database of a schema of the current database. */
extern char *kluster_remote_database(const char *schema);

/* Is the key an index on expressions in MySQL? A partial unique index is one, too. */
extern bool kluster_is_computed_key(const KlusterKeyShape *key);

/* The ids of the shards with the table. */
extern List *kluster_shards_of(const KlusterTableShape *shape);

extern const KlusterColumnShape *kluster_shape_column(const KlusterTableShape *shape, AttrNumber number);

/* The numbers of the columns in the indexes of MySQL; or only in its unique and foreign keys. */
extern Bitmapset *kluster_indexed_columns(const KlusterTableShape *shape, bool only_constraints);

/* The primary key in MySQL; NULL if that is the hidden key. */
extern const KlusterKeyShape *kluster_shape_primary(const KlusterTableShape *shape);

#endif
