import Type, { type Static } from 'typebox';

const tables = Type.Object({
  database: Type.String(),
  schema: Type.Union([Type.String(), Type.Null()]),
  table: Type.Union([Type.String(), Type.Null()]),
});

const item = Type.Object({ from: tables, to: tables });
export type RestoredItem = Static<typeof item>;

/** Items with the same time are copied from one temporary cluster. */
const moment = Type.Object({
  time: Type.String(),
  items: Type.Array(item),
  /** The mean size of its shards. Absent in jobs of earlier versions. */
  shardMb: Type.Optional(Type.Integer()),
});
export type Moment = Static<typeof moment>;

export const logicalRestorePrepared = Type.Object({
  source: Type.Integer(),
  target: Type.Integer(),
  /** Shards of the backup, in their order. */
  sourceShards: Type.Array(Type.Integer()),
  moments: Type.Array(moment),
});
export type LogicalRestorePrepared = Static<typeof logicalRestorePrepared>;

export const copiedItem = Type.Object({
  host: Type.String(),
  /** Why the table was not restored; null if it was. */
  error: Type.Union([Type.String(), Type.Null()]),
  user_values: Type.Optional(Type.Array(Type.String())),
});
