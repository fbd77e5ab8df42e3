import { createHash } from 'node:crypto';
import Type, { type Static } from 'typebox';
import type { SourceColumn } from './source-table.ts';

// The plan records each definition of the cluster, because the source tells nothing of one that it no longer has.

const Texts = Type.Array(Type.String());
const NameOrNull = Type.Union([Type.String(), Type.Null()]);

export const Entry = Type.Object({
  name: Type.String(),
  /** Of all that cannot be altered in place. */
  digest: Type.String(),
  /** Names. It must be dropped before any of them. */
  needs: Texts,
  /** Null: it goes only with its `subject`. */
  drop: Type.Union([Texts, Type.Null()]),
  /** The object of which it is an aspect. */
  subject: NameOrNull,
  /** For an index or a key of a partition: that of the partitioned table. */
  partOf: NameOrNull,
  details: Type.Array(Type.Object({ name: Type.String(), digest: Type.String(), undo: Texts })),
  table: Type.Union([
    Type.Object({
      oid: Type.Integer(),
      /** relfilenode; a rewrite changes it. */
      file: Type.String(),
      /** `version`: xmin in pg_attribute. */
      columns: Type.Array(Type.Object({ digest: Type.String(), version: Type.String() })),
    }),
    Type.Null(),
  ]),
});
export type Entry = Static<typeof Entry>;

/** Something that is altered in place. Its statements can be repeated. */
export interface Detail {
  readonly name: string;
  readonly kind: 'default' | 'constraint' | 'rights' | 'comment';
  readonly statements: string[];
  readonly undo: string[];
  /** The names of other details whose `undo` removes this one too. */
  readonly lostWith?: readonly string[];
}

export interface ItemColumn {
  readonly digest: string;
  readonly version: string;
  readonly source: SourceColumn;
  /** The statements that add it with this value in all rows. Null if each row has its own value. */
  readonly add: ((fill: string | null) => readonly string[]) | null;
}

export interface ItemTable {
  readonly oid: number;
  readonly file: string;
  readonly columns: readonly ItemColumn[];
  /** Names. */
  readonly parents: readonly string[];
  readonly ancestors: readonly string[];
  readonly isPartitioned: boolean;
  readonly isDefaultPartition: boolean;
}

/** A definition as the source has it now. */
export interface Item extends Omit<Entry, 'details' | 'table'> {
  /** They create it with its details. */
  readonly statements: string[];
  readonly details: readonly Detail[];
  readonly table: ItemTable | null;
  readonly kind: 'bounds' | 'check' | 'owned by' | 'other';
  /** The table or domain of an index or a constraint. */
  readonly on: string | null;
  readonly isLate: boolean;
  readonly isOptional: boolean;
  /** Fills a materialized view. */
  readonly refresh: string | null;
}

export const digestOf = (value: unknown): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('base64').slice(0, 16);

export const entryOf = ({ name, digest, needs, drop, subject, partOf, details, table }: Item): Entry => ({
  name,
  digest,
  needs,
  drop,
  subject,
  partOf,
  details: details.map((one) => ({ name: one.name, digest: digestOf(one.statements), undo: one.undo })),
  table: table && {
    oid: table.oid,
    file: table.file,
    columns: table.columns.map((one) => ({ digest: one.digest, version: one.version })),
  },
});
