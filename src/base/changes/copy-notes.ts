import Type, { type Static } from 'typebox';

const Gtids = Type.Record(Type.String(), Type.String());

/** State of a copy, with which it continues after a restart or a lost connection. */
export const CopyNotes = Type.Object({
  /** GTID sets by shard: transactions that were visible before the first row was read. */
  begun: Gtids,
  /** GTID sets by shard: changes that are in the target. */
  applied: Gtids,
  /** Columns and keys of the tables, to detect changes. */
  definitions: Type.String(),
  /** In the order of their numbers. */
  parts: Type.Array(
    Type.Object({
      /** `database.table` in MySQL. */
      name: Type.String(),
      /** The last copied key; null: nothing copied yet; `all`: complete. */
      copied: Type.Union([Type.Array(Type.String()), Type.Null(), Type.Literal('all')]),
    }),
  ),
  rows: Type.Integer(),
});
export type CopyNotes = Static<typeof CopyNotes>;

/**
 * An additional column of the target that identifies the source row, if the source has no primary key. Each
 * partition has its own range of numbers, so that one column is enough for all.
 */
export const sourceRowColumn = { name: 'kluster_source_row', type: 'bigint' } as const;
