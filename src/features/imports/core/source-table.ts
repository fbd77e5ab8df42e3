import Type, { type Static } from 'typebox';

export interface TableName {
  readonly schema: string;
  readonly name: string;
}

export const SourceColumn = Type.Object({
  name: Type.String(),
  typeOid: Type.Integer(),
  typeModifier: Type.Integer(),
  isGenerated: Type.Boolean(),
  /** Of a column that was added after the copy: the value that older rows have got. Older changes lack the column. */
  fill: Type.Optional(Type.Union([Type.String(), Type.Null()])),
});
export type SourceColumn = Static<typeof SourceColumn>;

/** A table of the source that has rows, as it was when they were copied. */
export const SourceTable = Type.Object({
  oid: Type.Integer(),
  schema: Type.String(),
  name: Type.String(),
  columns: Type.Array(SourceColumn),
  /** The columns that identify a changed row. Null: all of them, and several rows may be equal. */
  key: Type.Union([Type.Array(Type.String()), Type.Null()]),
});
export type SourceTable = Static<typeof SourceTable>;

/** The columns that are copied. The cluster computes the others. */
export const copiedColumns = ({ columns }: SourceTable): SourceTable['columns'] =>
  columns.filter(({ isGenerated }) => !isGenerated);
