/** Values as PostgreSQL's text, in the order of the columns. */
export type Row = readonly (string | null)[];
/** Undefined: a large value has not changed, so the source has not sent it. */
export type PartialRow = readonly (string | null | undefined)[];

export interface Patch {
  /** Before this change. */
  readonly key: Row;
  readonly row: PartialRow;
}

export interface CountedRow {
  readonly row: Row;
  readonly count: number;
}

export const isWhole = (row: PartialRow): row is Row => !row.includes(undefined);

const escapes: Readonly<Record<string, string>> = { '\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t' };
const field = (value: string | null): string =>
  value === null ? '\\N' : value.replaceAll(/[\\\n\r\t]/g, (special) => escapes[special] ?? special);

/** The row in the text format of COPY. */
export const copyLine = (row: Row): string => `${row.map(field).join('\t')}\n`;

/** A row that stays in the table, because some of its values are known only there. */
interface PatchedRow {
  readonly firstKey: Row;
  isRemoved: boolean;
}

/**
 * What many changes do together to a table with a key. Applied in the order `removed`, `patches`, `added`, they violate no
 * unique key: at each moment the table has only rows that the source also had at one moment.
 */
export class KeyedChanges {
  /** Keys of rows that were there before the first change. */
  readonly removed: Row[] = [];
  readonly #places: readonly number[];
  readonly #added = new Map<string, Row>();
  /** By their present key. */
  readonly #patched = new Map<string, PatchedRow>();
  readonly #patches: (Patch & { readonly of: PatchedRow })[] = [];

  /** @param places those of the key's columns in a row */
  constructor(places: readonly number[]) {
    this.#places = places;
  }

  get patches(): readonly Patch[] {
    return this.#patches.filter(({ of }) => !of.isRemoved);
  }

  get added(): readonly string[] {
    return Array.from(this.#added.values(), copyLine);
  }

  insert(row: Row): void {
    this.#added.set(textOf(this.#keyOf(row)), row);
  }

  /** @param before has at least the values of the key */
  delete(before: PartialRow): void {
    const key = this.#keyOf(before);
    const text = textOf(key);
    if (this.#added.delete(text)) return;
    const patched = this.#patched.get(text);
    this.removed.push(patched?.firstKey ?? key);
    if (patched !== undefined) patched.isRemoved = true;
    this.#patched.delete(text);
  }

  update(before: PartialRow, after: PartialRow): void {
    const key = this.#keyOf(before);
    const text = textOf(key);
    const known = this.#added.get(text) ?? before;
    const row = after.map((value, place) => (value === undefined ? known[place] : value));
    if (isWhole(row)) {
      this.delete(before);
      this.insert(row);
      return;
    }
    const of = this.#patched.get(text) ?? { firstKey: key, isRemoved: false };
    this.#patched.delete(text);
    this.#patched.set(textOf(this.#keyOf(row)), of);
    this.#patches.push({ key, row, of });
  }

  #keyOf(row: PartialRow): Row {
    const key = this.#places.map((place) => row[place]);
    if (!isWhole(key)) throw new TypeError('a change lacks a value of its key');
    return key;
  }
}

/** No text of PostgreSQL contains a zero byte. */
const textOf = (key: Row): string => key.join('\0');

/** The same for a table without a key, whose changes contain the whole old row. Equal rows cannot be told apart. */
export class KeylessChanges {
  readonly #rows = new Map<string, { readonly row: Row; count: number }>();

  get removed(): readonly CountedRow[] {
    return [...this.#rows.values()]
      .filter(({ count }) => count < 0)
      .map(({ row, count }) => ({ row, count: -count }));
  }

  get added(): readonly string[] {
    return [...this.#rows]
      .filter(([, { count }]) => count > 0)
      .map(([line, { count }]) => line.repeat(count));
  }

  insert(row: Row): void {
    this.#count(row, 1);
  }

  delete(before: PartialRow): void {
    this.#count(before, -1);
  }

  update(before: PartialRow, after: PartialRow): void {
    this.#count(before, -1);
    this.#count(
      after.map((value, place) => (value === undefined ? before[place] : value)),
      1,
    );
  }

  #count(row: PartialRow, count: number): void {
    if (!isWhole(row)) throw new TypeError('a change of a table without a key lacks a value');
    const line = copyLine(row);
    const known = this.#rows.get(line);
    if (known === undefined) this.#rows.set(line, { row, count });
    else known.count += count;
  }
}
