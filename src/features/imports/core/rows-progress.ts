import Type, { type Static } from 'typebox';

/** What the request of the operation `import-rows` has beside the `ImportRequest` and the plan. */
export const RowsOptions = Type.Object({
  /** Limit for the copy; null: none. */
  bytesPerSecond: Type.Union([Type.Integer({ minimum: 1 }), Type.Null()]),
  /**
   * 0: no comparison. Otherwise its number: all rows are compared once while the changes are followed. An operation with the
   * same number continues this comparison, and one with a higher number begins a new one.
   */
  comparison: Type.Integer({ minimum: 0 }),
});

const Comparison = Type.Object({
  /** These tables were equal. */
  tables: Type.Integer(),
  rows: Type.Integer(),
  isDone: Type.Boolean(),
});
export type Comparison = Static<typeof Comparison>;

/** The `facts` in the progress of `import-rows`. Its `done` is the size of the copied rows as text, its `total` is 0. */
export const RowsFacts = Type.Object({
  stage: Type.Enum(['preparing', 'copying', 'following']),
  /** Tables with rows: a partitioned table counts by its partitions. */
  tables: Type.Integer(),
  copiedTables: Type.Integer(),
  /** Copied rows, without later changes. */
  rows: Type.Integer(),
  /** Age of the oldest change that is not applied yet. Null while no changes can arrive. */
  lagMs: Type.Union([Type.Integer(), Type.Null()]),
  /** Those that this operation has applied. */
  transactions: Type.Integer(),
  /** Null until the requested comparison has begun. */
  comparison: Type.Union([Comparison, Type.Null()]),
  /**
   * `applying`: it creates, copies or compares what the revision of its plan has changed. `outdated`: the source has had
   * further DDL, and no work is lost if it gets a new plan now. Agents of earlier versions do not tell it.
   */
  definitions: Type.Optional(Type.Enum(['applying', 'current', 'outdated'])),
  /** Why the operation waits. */
  error: Type.Union([Type.String(), Type.Null()]),
});
export type RowsFacts = Static<typeof RowsFacts>;
