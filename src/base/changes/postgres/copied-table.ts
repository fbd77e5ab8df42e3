import type { TableShape } from '../../engines/postgres/table-shape.ts';
import type { KeyColumn } from './key-condition.ts';
import { sourceRowColumn } from '../copy-notes.ts';

/** A source table and its target table, with their current definitions. */
export interface CopiedTable {
  readonly from: TableShape;
  readonly to: TableShape;
  /** The copied columns. The target computes generated ones itself. */
  readonly columns: readonly KeyColumn[];
  /** Columns that identify a row in the target. */
  readonly key: readonly KeyColumn[];
  /** Whether the source has no primary key. */
  readonly isNumbered: boolean;
}

const numbersOfPart = 2n ** 48n;

export const numberInTarget = (part: number, row: string): string =>
  String(BigInt(part) * numbersOfPart + BigInt(row));

export function copiedTable(from: TableShape, to: TableShape): CopiedTable {
  const isNumbered = from.key.length === 0;
  const typeOf = new Map(from.columns.map(({ name, type }) => [name, type]));
  return {
    from,
    to,
    columns: to.columns.filter(({ isGenerated, name }) => !isGenerated && name !== sourceRowColumn.name),
    key: isNumbered
      ? [sourceRowColumn]
      : from.key.map((name) => ({ name, type: typeOf.get(name) ?? 'text' })),
    isNumbered,
  };
}
