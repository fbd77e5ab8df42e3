import { keyText } from '../../../../base/changes/rows/changed-keys.ts';
import { bytesOfRows } from '../../../../base/changes/pipeline/batch-size.ts';
import type { ChangedKey, ChangedKeys, KeyWithOld } from '../../engines/postgres/way-back/changed-keys.ts';
import type { Part } from '../../engines/postgres/way-back/cluster-tables.ts';
import type { CurrentRow, NetChanges } from '../../engines/postgres/way-back/net-changes.ts';
import type { OldTable } from '../../engines/postgres/way-back/old-tables.ts';
import type { CurrentRows } from './current-rows.ts';

export interface Staging {
  readonly parts: readonly Part[];
  readonly keys: ChangedKeys;
  readonly rows: CurrentRows;
  readonly net: NetChanges;
}

export interface Staged {
  readonly hasCarried: boolean;
  /** The tables that may have lost rows, and whether their keys are hidden numbers. */
  readonly shrunk: ReadonlyMap<OldTable, boolean>;
}

const mostBytes = 2 * 1024 * 1024;
/** Planning takes long for many keys with several columns. */
const keysAtOnce = { single: 1000, several: 200 } as const;

/** Keys whose rows fit into memory: hidden numbers of one part, or primary keys of one table with any of its parts. */
function* piecesOf(keys: readonly ChangedKey[]): Generator<readonly [Part, readonly ChangedKey[]]> {
  for (const own of Map.groupBy(keys, ({ part }) => (part.isNumbered ? part : part.old)).values()) {
    let [start, bytes] = [0, 0];
    for (const [index, { part, bytes: size }] of own.entries()) {
      const most = part.key.length === 1 ? keysAtOnce.single : keysAtOnce.several;
      bytes += size;
      if (index + 1 < own.length && index + 1 - start < most && bytes < mostBytes) continue;
      yield [part, own.slice(start, index + 1)];
      [start, bytes] = [index + 1, 0];
    }
  }
}

/** After this round, the old database has these rows as the snapshot has them. */
function carriedOf(
  part: Part,
  late: readonly ChangedKey[],
  rows: readonly CurrentRow[],
): readonly KeyWithOld[] {
  if (!part.isNumbered) return late.map((changed) => ({ ...changed, old: changed.key }));
  const places = part.old.finders.map((column) => part.old.columns.indexOf(column));
  const byKey = new Map(rows.map(({ key, values }) => [keyText(key ?? []), values]));
  return late.map((changed) => {
    const values = byKey.get(keyText(changed.key));
    return { ...changed, old: values === undefined ? null : places.map((place) => values[place] ?? null) };
  });
}

/** Collects rows for the old database, so that the many small parts of a distributed table need few statements. */
class Outbox {
  hasCarried = false;
  readonly #staging: Staging;
  #rows: CurrentRow[] = [];
  #carried: KeyWithOld[] = [];
  #bytes = 0;

  constructor(staging: Staging) {
    this.#staging = staging;
  }

  async add(rows: readonly CurrentRow[], carried: readonly KeyWithOld[]): Promise<void> {
    this.#rows.push(...rows);
    this.#carried.push(...carried);
    this.hasCarried ||= carried.length > 0;
    this.#bytes += bytesOfRows(rows) + bytesOfRows(carried.map(({ key, old }) => ({ values: old ?? key })));
    if (this.#bytes >= mostBytes / 4) await this.flush();
  }

  async flush(): Promise<void> {
    const { net, keys } = this.#staging;
    for (const [table, rows] of Map.groupBy(this.#rows, ({ part }) => part.old)) await net.add(table, rows);
    if (this.#carried.length > 0) await keys.carry(this.#carried);
    [this.#rows, this.#carried, this.#bytes] = [[], [], 0];
  }
}

/**
 * Brings the rows of the changed keys from the snapshot to the old database, and carries the late keys over.
 * @param stale OIDs of the tables of which it brings all rows
 */
export async function stageRows(staging: Staging, stale: ReadonlySet<number>): Promise<Staged> {
  const { parts, keys, rows } = staging;
  const outbox = new Outbox(staging);
  const shrunk = new Map<OldTable, boolean>();
  for await (const portion of keys.portions())
    for (const [part, piece] of piecesOf(portion)) {
      const found = await rows.withKeys(
        part,
        piece.map(({ key }) => key),
      );
      const late = piece.filter(({ isLate }) => isLate);
      const isStale = stale.has(part.old.oid);
      await outbox.add(isStale ? [] : found, carriedOf(part, late, found));
      if (!isStale && (part.isNumbered || found.length < piece.length)) shrunk.set(part.old, part.isNumbered);
    }
  for (const part of parts.filter(({ old }) => stale.has(old.oid)))
    for await (const found of rows.all(part)) await outbox.add(found, []);
  await outbox.flush();
  return { hasCarried: outbox.hasCarried, shrunk };
}
