import { textOf, textOrNull, type SqlRow } from './sql.ts';

/** Typed values of columns. Each function throws a TypeError if the column has another type. */

/** A TIMESTAMP from a session with time zone UTC. */
export function dateOf(row: SqlRow, column: string): Date {
  const date = new Date(`${textOf(row, column).replace(' ', 'T')}Z`);
  if (Number.isNaN(date.getTime()))
    throw new TypeError(`column ${column} is not a date: ${textOf(row, column)}`);
  return date;
}

/** An ENUM, or a text column with a fixed set of values. */
export function oneOf<Value extends string>(row: SqlRow, column: string, values: readonly Value[]): Value {
  const text = textOf(row, column);
  const value = values.find((candidate) => candidate === text);
  if (value === undefined) throw new TypeError(`column ${column} is none of ${values.join(', ')}: ${text}`);
  return value;
}

/** Parses the public notation of lists: `a,b,c`. NULL and empty text give an empty list. */
export function listOf(row: SqlRow, column: string): readonly string[] {
  return (textOrNull(row, column) ?? '').split(',').filter((item) => item !== '');
}

/** A list of numbers as JSON. */
export function numbersOrNull(row: SqlRow, column: string): readonly number[] | null {
  const text = textOrNull(row, column);
  if (text === null) return null;
  const value: unknown = JSON.parse(text);
  if (!Array.isArray(value)) throw new TypeError(`column ${column} holds no JSON array`);
  return value.map(Number);
}
