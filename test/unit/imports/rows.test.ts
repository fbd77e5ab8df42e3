import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  copyLine,
  KeyedChanges,
  KeylessChanges,
  type Row,
} from '../../../src/features/imports/core/rows/net-changes.ts';
import { referencedFirst, withReferring } from '../../../src/features/imports/core/rows/references.ts';
import { lsnText, parseLsn, Snapshot } from '../../../src/features/imports/core/rows/snapshot.ts';
import { WalAges } from '../../../src/features/imports/core/rows/wal-ages.ts';
import { pgoutputReader } from '../../../src/features/imports/engines/postgres/rows/pgoutput.ts';

describe('a snapshot of the source', () => {
  test('sees the transactions that had ended, also where their ids wrap around', () => {
    const epoch = 3 * 2 ** 32;
    const snapshot = new Snapshot(
      `${String(epoch - 5)}:${String(epoch + 6)}:${String(epoch - 5)},${String(epoch + 4)}`,
      100n,
    );
    const seen = [-6, -5, 2 ** 32 - 5, 2 ** 32 - 4, 3, 4, 5, 6, 7].filter((xid) =>
      snapshot.sees({ xid, lsn: 99n }),
    );
    expect(seen).toEqual([-6, 2 ** 32 - 4, 3, 5]);
  });

  test('sees no later commit, whatever its id is', () => {
    expect(new Snapshot('10:10:', 100n).sees({ xid: 5, lsn: 100n })).toBe(false);
  });

  test('has an LSN in the text of PostgreSQL', () => {
    expect(lsnText(parseLsn('000000A1/F0000B02'))).toBe('A1/F0000B02');
  });
});

/** Rows are a key, a unique value and a large value. */
function store(table: Map<unknown, Row>, row: Row): void {
  expect([...table.values()].filter(([key, unique]) => key === row[0] || unique === row[1])).toEqual([]);
  table.set(row[0], row);
}

describe('merged changes', () => {
  const small = fc.integer({ min: 0, max: 4 }).map(String);
  const step = fc.tuple(fc.constantFrom('insert', 'update', 'patch', 'delete'), small, small, small);

  test('of a table with a key give the same rows, and never violate a unique key', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
        const source = new Map<unknown, Row>(['0', '1', '2'].map((key) => [key, [key, key, `old ${key}`]]));
        const target = new Map(source);
        const changes = new KeyedChanges([0]);
        for (const [number, [kind, from, to, unique]] of steps.entries()) {
          const old = kind === 'insert' ? null : source.get(from);
          const isTaken = [...source.values()].some(
            (row) => row !== old && (row[0] === to || row[1] === unique),
          );
          if (old === undefined || (isTaken && kind !== 'delete')) continue;
          const row = [to, unique, kind === 'patch' ? (old?.[2] ?? null) : `new ${String(number)}`];
          if (old !== null) source.delete(from);
          if (kind !== 'delete') source.set(to, row);
          if (kind === 'insert') changes.insert(row);
          else if (kind === 'delete') changes.delete([from]);
          else changes.update([from], kind === 'patch' ? [to, unique, undefined] : row);
        }
        for (const [key] of changes.removed) expect(target.delete(key)).toBe(true);
        for (const { key, row } of changes.patches) {
          const old = target.get(key[0]) ?? [];
          expect(target.delete(key[0])).toBe(true);
          store(
            target,
            row.map((value, place) => value ?? old[place] ?? null),
          );
        }
        for (const line of changes.added) store(target, line.trimEnd().split('\t'));
        expect(target).toEqual(source);
      }),
      { numRuns: 500 },
    );
  });

  test('of a table without a key count equal rows', () => {
    const changes = new KeylessChanges();
    for (const row of [['a'], ['a'], ['b']]) changes.insert(row);
    for (const row of [['b'], [null], [null]]) changes.delete(row);
    changes.update(['c'], [undefined]);
    expect([changes.added, changes.removed]).toEqual([['a\na\n'], [{ row: [null], count: 2 }]]);
  });

  test('tell NULL from its spelling', () => {
    expect(copyLine([null, '\\N', 'a\tb\r\n'])).toBe('\\N\t\\\\N\ta\\tb\\r\\n\n');
  });
});

test('values of pgoutput keep their text', () => {
  const read = pgoutputReader();
  const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
  // A table with a column of the type double precision, and a row that begins with U+FEFF.
  read(bytes('R\0\0\0\x01s\0t\0d\0\x01\0c\0\0\0\x02\xBD\xFF\xFF\xFF\xFF'));
  expect(read(bytes('I\0\0\0\x01N\0\x01t\0\0\0\x06\xEF\xBB\xBF1.0'))).toMatchObject({
    new: { c: '\uFEFF1.0' },
  });
});

test('tables are copied behind those that they refer to, and truncated with those that refer to them', () => {
  const relation = (oid: number) => ({ oid, schema: 's', name: 't' });
  const rest = { name: 'k', columns: [], referencedColumns: [], isDeferrable: false };
  const table = (oid: number, ...referenced: readonly number[]) => ({
    oid,
    root: relation(oid),
    foreignKeys: referenced.map((other) => ({
      ...rest,
      referenced: relation(other),
      onDelete: 'a' as const,
      onUpdate: 'a' as const,
    })),
  });
  const all = [table(1, 2), table(2, 3, 2), table(3), table(4, 5), table(5, 4)];
  expect(referencedFirst(all).map(({ oid }) => oid)).toEqual([3, 2, 1, 4, 5]);
  expect(withReferring(all.slice(2, 3), all).map(({ oid }) => oid)).toEqual([3, 2, 1]);
});

test('the lag is the age of the oldest WAL that is not passed, and unknown while the source is silent', () => {
  const ages = new WalAges();
  for (const [lsn, at] of [
    [10n, 0],
    [20n, 1000],
    [20n, 2000],
    [30n, 3000],
  ] as const)
    ages.add(lsn, at);
  expect([10n, 20n, 30n].map((lsn) => ages.ageBehind(lsn, 3500))).toEqual([2500, 500, 0]);
  expect(ages.ageBehind(30n, 60_000)).toBeNull();
});
