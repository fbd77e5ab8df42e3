import type { RowKey } from '../rows/changed-keys.ts';
import { quoteIdentifier } from '../../engines/postgres/quote.ts';
import { textArray } from '../../engines/postgres/text-array.ts';

export interface KeyColumn {
  readonly name: string;
  /** Type name in PostgreSQL. */
  readonly type: string;
  /** For a domain the type on which it is built. PostgreSQL has no operators for domains of enumerations. */
  readonly comparedAs?: string | null;
}

/** A part of a statement with the values of its parameters, from $1 on. */
export interface Condition {
  readonly text: string;
  readonly parameters: readonly string[];
}

const valueOf = ({ name, comparedAs = null }: KeyColumn): string =>
  `entry.${quoteIdentifier(name)}${comparedAs === null ? '' : `::${comparedAs}`}`;

const comparison = (column: KeyColumn, operator: string, parameter: number): string =>
  `${valueOf(column)} ${operator} $${String(parameter)}::${column.comparedAs ?? column.type}`;

/**
 * A condition for a list of keys, in a form that compute nodes can send to the shards: value lists, and
 * alternatives of comparisons with one column each.
 */
export function hasOneOf(columns: readonly KeyColumn[], keys: readonly RowKey[]): Condition {
  const [only, ...others] = columns;
  if (only !== undefined && others.length === 0) {
    const values = keys.map(([value = '']) => value);
    const text = `${valueOf(only)} = ANY ($1::${only.comparedAs ?? only.type}[])`;
    return { text, parameters: [textArray(values)] };
  }
  const alternatives = keys.map((_, index) => {
    const first = index * columns.length + 1;
    return `(${columns.map((column, place) => comparison(column, '=', first + place)).join(' AND ')})`;
  });
  return { text: `(${alternatives.join(' OR ')})`, parameters: keys.flat() };
}

/** A condition for rows after a key, in the order of the key's columns. */
export function isBehind(columns: readonly KeyColumn[], key: RowKey): Condition {
  const alternatives = columns.map((column, place) => {
    const same = columns.slice(0, place).map((one, index) => comparison(one, '=', index + 1));
    return `(${[...same, comparison(column, '>', place + 1)].join(' AND ')})`;
  });
  return { text: `(${alternatives.join(' OR ')})`, parameters: key };
}

export const keyOrder = (columns: readonly KeyColumn[]): string =>
  columns.map(({ name }) => `entry.${quoteIdentifier(name)}`).join(', ');
