import Type, { type Static } from 'typebox';
import { quotedName } from '../../../base/core/parameters/sql-name.ts';
import { Entry } from './inventory.ts';
import { Revision } from './revision.ts';

// What the check has found out about the source. It is stored with the import, and has no secrets. Names are not quoted.

const Names = Type.Array(Type.String());
const NamesOrNull = Type.Union([Names, Type.Null()]);

/** `oid` is the one on the source. Schema and name are the same in the cluster. */
const Relation = Type.Object({ oid: Type.Integer(), schema: Type.String(), name: Type.String() });
export type Relation = Static<typeof Relation>;

const PlannedColumn = Type.Object({
  name: Type.String(),
  /** For casts: quoted, and with its schema unless this is pg_catalog. */
  type: Type.String(),
  /** The name in pg_type of the type below all domains, such as `int4` or `_text`. With its schema unless this is pg_catalog. */
  baseType: Type.String(),
  /** The modifier of the base type; -1: none. */
  typmod: Type.Integer(),
  isNullable: Type.Boolean(),
  /** Its order depends on a collation. */
  isCollatable: Type.Boolean(),
  /** No statement can write a generated column. */
  isGenerated: Type.Boolean(),
  identity: Type.Enum(['no', 'always', 'default']),
});
export type PlannedColumn = Static<typeof PlannedColumn>;

/** A primary key, a unique constraint or index, or an exclusion constraint. */
const UniqueKey = Type.Object({
  name: Type.String(),
  /** Without expressions. */
  columns: Names,
  /** It has only columns, no condition, and is no exclusion constraint. */
  isPlain: Type.Boolean(),
  isDeferrable: Type.Boolean(),
});

const ForeignKey = Type.Object({
  name: Type.String(),
  columns: Names,
  /** It can be a partitioned table. */
  referenced: Relation,
  referencedColumns: Names,
  isDeferrable: Type.Boolean(),
  /** As in pg_constraint: no action, restrict, cascade, set null, set default. */
  onDelete: Type.Enum(['a', 'r', 'c', 'n', 'd']),
  onUpdate: Type.Enum(['a', 'r', 'c', 'n', 'd']),
});

const Placement = Type.Union([
  Type.Object({ kind: Type.Literal('shard'), shard: Type.Integer() }),
  /** The cluster chooses, as it does for partitions. */
  Type.Object({ kind: Type.Literal('automatic') }),
  Type.Object({ kind: Type.Literal('mirrored') }),
  /** In the cluster the table is partitioned, so `ONLY` finds no rows there. */
  Type.Object({ kind: Type.Literal('distributed'), by: Names }),
]);
export type Placement = Static<typeof Placement>;

/** A table that holds rows: an ordinary one, or a partition without partitions. */
export const PlannedTable = Type.Object({
  ...Relation.properties,
  /** The top of its tree of partitions; the table itself if it is no partition. */
  root: Relation,
  owner: Type.String(),
  /** In the order of the source. Dropped ones are left out. */
  columns: Type.Array(PlannedColumn),
  primaryKey: NamesOrNull,
  /** The columns of the replica identity's index, or else of a primary key that is not deferrable. */
  rowKey: NamesOrNull,
  /** As the check has found it, before the import changed anything. */
  replicaIdentity: Type.Enum(['default', 'nothing', 'full', 'index']),
  replicaIndex: Type.Union([Type.String(), Type.Null()]),
  /** With the primary key. */
  uniqueKeys: Type.Array(UniqueKey),
  /** With those that a partition has from its table. */
  foreignKeys: Type.Array(ForeignKey),
  /** The tables from which it inherits, unless it is a partition. */
  inherits: Type.Array(Type.Integer()),
  /** Other tables inherit from it, so statements need `ONLY`. */
  hasChildren: Type.Boolean(),
  isUnlogged: Type.Boolean(),
  /** On the source, without indexes. */
  bytes: Type.Number(),
  indexBytes: Type.Number(),
  /** An estimate. */
  rows: Type.Number(),
  placement: Placement,
});
export type PlannedTable = Static<typeof PlannedTable>;

/** Its numbers are texts, because they can exceed 2^53. */
export const PlannedSequence = Type.Object({
  ...Relation.properties,
  owner: Type.String(),
  increment: Type.String(),
  minimum: Type.String(),
  maximum: Type.String(),
  cycles: Type.Boolean(),
});
export type PlannedSequence = Static<typeof PlannedSequence>;

export const PartitionedTable = Type.Object({ ...Relation.properties, owner: Type.String() });

export const Digests = Type.Object({
  /** Of all `objects`. */
  digest: Type.String(),
  /** A digest for the name of each object. */
  objects: Type.Record(Type.String(), Type.String()),
});

/** What the definitions of the source were when the plan was made. */
const Fingerprint = Type.Object({
  /** Earlier builds write and read only these digests, which miss some DDL. */
  ...Digests.properties,
  complete: Type.Optional(Digests),
  /** Columns whose row in pg_attribute VACUUM FULL would change, and whose default shows a new type instead; as `oid.number`. */
  lazyColumns: Names,
  /** The names of objects that may change. */
  ignored: Type.Optional(Names),
});

/** Why objects are left out. Each revision finds out again what else must stay behind with them. */
const Omissions = Type.Object({
  /** What the user has named, or the cluster has refused. */
  names: Names,
  /** The ids of these objects, with their partitions and children. They outlast a new name and DETACH PARTITION. */
  objects: Names,
  /** The same for tables of which only the rows are left out. */
  emptied: Names,
});
export type Omissions = Static<typeof Omissions>;

export const ImportPlan = Type.Object({
  /** server_version_num of the source. */
  sourceVersion: Type.Integer(),
  /** The one of the source's applications. Functions in checks, indexes and generated columns may rely on it. */
  searchPath: Type.String(),
  /** Those whose rows are copied. */
  tables: Type.Array(PlannedTable),
  /** On all levels. They hold no rows. */
  partitionedTables: Type.Array(PartitionedTable),
  sequences: Type.Array(PlannedSequence),
  /** Objects that are not created in the cluster, with the names that findings have for them. */
  leftOut: Names,
  /** Roles that the import creates. */
  newRoles: Names,
  /** Whether the import creates the database of the cluster. */
  isNewDatabase: Type.Boolean(),
  /** The options of CREATE DATABASE for its locale. The plans of earlier versions have none. */
  localeOptions: Type.Optional(Type.String()),
  /** Statements for the cluster that must wait until no more changes of the source arrive. */
  lastStatements: Names,
  /** Statements that come after these, and may fail. */
  validations: Type.Optional(Names),
  /** The materialized views that have rows, quoted, in the order in which they can be filled. */
  filledViews: Type.Optional(Names),
  fingerprint: Fingerprint,
  /** The plans of earlier versions lack these three, until the manager has added them. */
  omissions: Type.Optional(Omissions),
  revision: Type.Optional(Revision),
  inventory: Type.Optional(Type.Array(Entry)),
});
export type ImportPlan = Static<typeof ImportPlan>;

/** For messages, and as users write it. */
export const shownName = ({ schema, name }: Pick<Relation, 'schema' | 'name'>): string =>
  quotedName([schema, name]);
