import Type, { type Static } from 'typebox';

export const MovingTable = Type.Object({
  /** In PostgreSQL. */
  homeDatabase: Type.String(),
  schema: Type.String(),
  name: Type.String(),
  /** In MySQL. */
  database: Type.String(),
  table: Type.String(),
  bytes: Type.Integer(),
  /** As the server estimates them. Absent in jobs of earlier versions. */
  rows: Type.Optional(Type.Integer()),
});
export type MovingTable = Static<typeof MovingTable>;

/** For tables of the same cluster. */
export const isSameTable = (one: MovingTable, other: MovingTable): boolean =>
  one.homeDatabase === other.homeDatabase && one.database === other.database && one.table === other.table;

/** The view `kluster_all_moving_tables` reads `clusterId` and `tables` of unfinished jobs (migration 0027). */
export const expandPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  source: Type.Integer(),
  target: Type.Integer(),
  tables: Type.Array(MovingTable, { minItems: 1 }),
  /** How the tables are copied, with the reason. Absent in jobs of earlier versions, which copy files. */
  way: Type.Optional(
    Type.Object({
      kind: Type.Union([Type.Literal('physical'), Type.Literal('logical')]),
      reason: Type.String(),
    }),
  ),
  dropOld: Type.Boolean(),
  /** In seconds; how long the move can be reversed. */
  reverseSeconds: Type.Integer(),
  /** When applications may be switched. Absent in jobs of earlier versions. */
  cutover: Type.Optional(Type.String()),
  /** The job whose move is reversed; null for a normal move. */
  backOf: Type.Union([Type.Integer(), Type.Null()]),
  /**
   * The position table of the reversed move, on the shard that the tables leave now. Changes with this table came from the
   * other shard. Absent in normal moves, and in jobs of earlier versions.
   */
  copiedBy: Type.Optional(Type.Object({ database: Type.String(), table: Type.String() })),
  /** Speed limit; null: none. */
  bytesPerSecond: Type.Union([Type.Integer(), Type.Null()]),
  /** Backup storage for the new shard; null if the cluster has no backup. */
  backup: Type.Union([
    Type.Object({
      storage: Type.String(),
      shardName: Type.String(),
      series: Type.Optional(Type.String()),
      isEncrypted: Type.Optional(Type.Boolean()),
    }),
    Type.Null(),
  ]),
  /** Identifies the entry of the move in the definitions log. */
  token: Type.String(),
});

export type ExpandPrepared = Static<typeof expandPrepared>;

/** The names of all tables that a move adds to its shards begin with this. */
export const movePrefix = (job: number): string => `m${String(job)}_`;

/** The table that stores how far a move, or its way back, has copied changes. */
export const positionTable = (job: number, way: '' | 'back_'): string => `${movePrefix(job)}${way}position`;

/** A move of tables, or a split, that had not ended at the restored time. */
export const PastMove = Type.Object({
  job: Type.Integer(),
  prepared: expandPrepared,
  /** Whether applications used the new shard already. */
  isFinal: Type.Boolean(),
});
export type PastMove = Static<typeof PastMove>;
