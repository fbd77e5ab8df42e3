import Type, { type Static } from 'typebox';

/** Statements that a compute node applies in one transaction, like an entry of the DDL log. */
export const SnapshotItem = Type.Object({
  /** Empty: the server's first superuser. */
  role: Type.String(),
  /** Of the table that it creates. */
  shard: Type.Integer(),
  source: Type.String(),
});
export type SnapshotItem = Static<typeof SnapshotItem>;

/** Gives an empty compute node the definitions of another one (docs/internals/definitions.md). */
export const DefinitionSnapshot = Type.Object({
  postgresMajor: Type.Integer(),
  extensionMinor: Type.Integer(),
  /** In the order in which they are applied. */
  parts: Type.Array(Type.Object({ database: Type.String(), items: Type.Array(SnapshotItem) })),
});
export type DefinitionSnapshot = Static<typeof DefinitionSnapshot>;

/** In ms. */
export const snapshotDeadlineMs = 600_000;
