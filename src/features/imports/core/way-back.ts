import Type, { type Static } from 'typebox';

/** What the operation `import-way-back` reports. */
export const WayBackFacts = Type.Object({
  /** The old database has all changes that are older. Null until it was reached. */
  lagMs: Type.Union([Type.Number(), Type.Null()]),
  /** Why the operation waits. */
  error: Type.Union([Type.String(), Type.Null()]),
});
export type WayBackFacts = Static<typeof WayBackFacts>;

/** What the plan of the import says about the old database. Tables that both sides get later are followed too. */
export const WayBackScope = Type.Object({
  /** OIDs of the tables whose rows were copied. */
  copied: Type.Array(Type.Integer()),
  /** OIDs of the others. Their rows stay as they are, even if the cluster has the table. */
  leftOut: Type.Array(Type.Integer()),
  sequences: Type.Array(Type.Object({ schema: Type.String(), name: Type.String() })),
});
export type WayBackScope = Static<typeof WayBackScope>;

/** How far the way back has come. It is committed together with the rows. */
export const WayBackPosition = Type.Object({
  /** GTID sets by shard: the transactions that were read. */
  read: Type.Record(Type.String(), Type.String()),
  /** OIDs of tables in the old database whose rows must all be read again. */
  stale: Type.Array(Type.Integer()),
  /** In ms since 1970: all earlier commits are in the old database. */
  currentAt: Type.Number(),
});
export type WayBackPosition = Static<typeof WayBackPosition>;

/** Where the rows of each table were stored, by its OID in the old database. */
export const Layouts = Type.Record(
  Type.String(),
  Type.Object({
    /** Of the names and columns in MySQL. A move does not change it. */
    digest: Type.String(),
    shards: Type.Array(Type.Integer()),
  }),
);
export type Layouts = Static<typeof Layouts>;
