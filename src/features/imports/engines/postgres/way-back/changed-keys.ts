import { createHash } from 'node:crypto';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { numberOf, textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { keyText, type RowKey } from '../../../../../base/changes/rows/changed-keys.ts';
import type { Part } from './cluster-tables.ts';
import { keys } from './row-sql.ts';
import { schemaOf } from './state-tables.ts';

export type Cells = readonly (string | null)[];

/** A row that has changed in the cluster. */
export interface ChangedKey {
  readonly part: Part;
  readonly key: RowKey;
  /** Its size, as far as it is known. */
  readonly bytes: number;
  /** Whether it may have changed after the snapshot of this round. */
  readonly isLate: boolean;
}

/** With the cells by which it is found in the old database; null if it is not there. */
export type KeyWithOld = ChangedKey & { readonly old: Cells | null };
export type LoggedKey = KeyWithOld & { readonly shard: number };

const keysAtOnce = 2000;
/** An entry of an index has a limit. */
const longestId = 200;

export function idOf(key: RowKey): string {
  const text = keyText(key);
  return text.length <= longestId ? text : createHash('sha256').update(text).digest('base64');
}

const arrays = '$1::oid[], $2::integer[], $3::text[], $4::text[], $5::text[], $6::bigint[]';
const values = 'tab, part, id, key::text[], old::text[], bytes';

const columnsOf = (rows: readonly KeyWithOld[]): readonly string[] => [
  textArray(rows.map(({ part }) => String(part.old.oid))),
  textArray(rows.map(({ part }) => String(part.number))),
  textArray(rows.map(({ key }) => idOf(key))),
  textArray(rows.map(({ key }) => textArray(key))),
  textArray(rows.map(({ old }) => (old === null ? null : textArray(old)))),
  textArray(rows.map(({ bytes }) => String(bytes))),
];

/** The keys of one round. They are in the old database, in the transaction of the round. */
export class ChangedKeys {
  readonly #source: SqlSession;
  readonly #carried: string;
  readonly #parts: ReadonlyMap<number, readonly Part[]>;
  /** An array with the OIDs of the tables that have hidden numbers. */
  readonly #numbered: string;

  constructor(source: SqlSession, name: string, parts: readonly Part[]) {
    this.#source = source;
    this.#carried = `${schemaOf(name)}.carried`;
    this.#parts = Map.groupBy(parts, ({ old }) => old.oid);
    const numbered = new Set(parts.filter(({ isNumbered }) => isNumbered).map(({ old }) => old.oid));
    this.#numbered = `ARRAY[${[...numbered].join(', ')}]::oid[]`;
  }

  /** Begins with the keys that the last round has left. */
  async takeCarried(): Promise<void> {
    await this.#source.query(
      `WITH taken AS (DELETE FROM ${this.#carried} RETURNING *) INSERT INTO ${keys} SELECT * FROM taken`,
    );
  }

  /** Leaves keys to the next round. */
  async carry(rows: readonly KeyWithOld[]): Promise<void> {
    await this.#source.execute(
      `INSERT INTO ${this.#carried} SELECT ${values} FROM unnest(${arrays}) AS given (tab, part, id, key, old, bytes)`,
      columnsOf(rows),
    );
  }

  /**
   * A key that is there already keeps its `old`.
   * @param rows each key once
   * @returns the parts with keys that another shard has logged too
   */
  async add(rows: readonly LoggedKey[]): Promise<readonly Part[]> {
    const found = await this.#source.rows(
      `WITH added AS (
         INSERT INTO ${keys} AS known SELECT ${values}, shard, is_late
           FROM unnest(${arrays}, $7::integer[], $8::boolean[]) AS given (tab, part, id, key, old, bytes, shard, is_late)
         ON CONFLICT (tab, part, id) DO UPDATE
           SET bytes = greatest(known.bytes, excluded.bytes), is_late = known.is_late OR excluded.is_late,
               shard = CASE WHEN known.shard <> excluded.shard THEN -1 ELSE known.shard END
         RETURNING tab, part, shard)
       SELECT DISTINCT tab, part FROM added WHERE shard = -1`,
      [
        ...columnsOf(rows),
        textArray(rows.map(({ shard }) => String(shard))),
        textArray(rows.map(({ isLate }) => String(isLate))),
      ],
    );
    return found.flatMap((row) => this.#parts.get(numberOf(row, 'tab'))?.[numberOf(row, 'part')] ?? []);
  }

  /** @param keepsLate whether the keys stay that the next round needs */
  async forget(table: number, keepsLate: boolean): Promise<void> {
    await this.#source.execute(`DELETE FROM ${keys} WHERE tab = $1 AND NOT (is_late AND $2)`, [
      table,
      keepsLate,
    ]);
  }

  /**
   * A primary key names one row of its table, so it comes once, even if several parts have logged it. The order of the parts
   * lets a query for many keys skip partitions.
   */
  async *portions(): AsyncGenerator<readonly ChangedKey[]> {
    await this.#source.query(
      `DECLARE changed NO SCROLL CURSOR FOR
         SELECT tab, min(part) AS part, to_json(key) AS key, max(bytes) AS bytes, bool_or(is_late) AS is_late FROM ${keys} AS known
          GROUP BY tab, CASE WHEN tab = ANY (${this.#numbered}) THEN known.part END, id, known.key ORDER BY tab, min(part), id`,
    );
    for (let count = keysAtOnce; count === keysAtOnce;) {
      const rows = await this.#source.query(`FETCH ${String(keysAtOnce)} FROM changed`);
      count = rows.length;
      yield rows.flatMap((row) => {
        // A table that both sides have dropped has none.
        const part = this.#parts.get(numberOf(row, 'tab'))?.[numberOf(row, 'part')];
        const key = JSON.parse(textOf(row, 'key')) as RowKey;
        return part === undefined
          ? []
          : { part, key, bytes: numberOf(row, 'bytes'), isLate: row['is_late'] === true };
      });
    }
    await this.#source.query('CLOSE changed');
  }
}
