import Type, { type Static } from 'typebox';
import { SourceColumn } from './source-table.ts';

/** One transaction in the cluster. */
const Step = Type.Object({
  name: Type.String(),
  statements: Type.Array(Type.String()),
  /** The import goes on if the cluster refuses it. */
  isOptional: Type.Optional(Type.Boolean()),
});
export type Step = Static<typeof Step>;

/** The cluster counts the steps that are done, over all revisions. `first`: this count before the list. */
const Steps = Type.Object({ first: Type.Integer(), list: Type.Array(Step) });
export type Steps = Static<typeof Steps>;

export const endOf = ({ first, list }: Steps): number => first + list.length;

/** What leads the cluster from the former plan of an import to the present one. */
export const Revision = Type.Object({
  /** 0: that of the check, which the job creates. DDL on the source causes the others, which `import-rows` creates. */
  number: Type.Integer(),
  /** Before any further row. */
  early: Steps,
  /** When the cluster has caught up, because older rows may violate them. */
  late: Steps,
  /** The oids of the tables that the early steps drop. */
  discarded: Type.Array(Type.Integer()),
  /** Tables that keep their rows, with their new columns. */
  widened: Type.Array(Type.Object({ oid: Type.Integer(), columns: Type.Array(SourceColumn) })),
});
export type Revision = Static<typeof Revision>;
