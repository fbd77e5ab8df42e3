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

export const SnapshotTrial = Type.Object({
  parts: DefinitionSnapshot.properties.parts,
  postgresMajor: Type.Integer(),
  /** JSON, without the metadata server. The shards have the rows of materialized views. */
  topology: Type.String(),
});
export type SnapshotTrial = Static<typeof SnapshotTrial>;

/** Notes of the item that compares a database with its source. The second tells that the source was changed by hand. */
export const proofNotes = { plain: 'proof:1;', byHand: 'proof:2;' } as const;

export const hasNote = ({ source }: SnapshotItem, note: string): boolean =>
  source.slice(0, source.indexOf('*/')).includes(note);
