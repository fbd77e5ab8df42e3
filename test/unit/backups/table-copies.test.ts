import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { TableBackup } from '../../../src/control/catalog/backups/table-backups.ts';
import { copyLine } from '../../../src/features/backups/core/copy-text.ts';
import { ordinaryTables } from '../../../src/features/backups/core/ordinary-tables.ts';
import { clusterId, jobId } from '../../../src/base/core/ids.ts';
import { isCopyDue } from '../../../src/features/backups/manager/daily-copies.ts';
import { backupEntries } from '../../../src/features/backups/missions/logical/backup-parameters.ts';

/** As COPY reads it back: PostgreSQL's manual, "Text Format". */
function parsed(line: string): readonly (string | null)[] {
  const named: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };
  const cells = line.slice(0, -1).split('\t');
  return cells.map((cell) =>
    cell === '\\N' ? null : cell.replace(/\\(.)/gsu, (_, escaped: string) => named[escaped] ?? escaped),
  );
}

test('a row is one line, from which COPY reads the same values', async () => {
  const text = fc.string({ unit: fc.constantFrom('\\', 'N', '.', '\n', '\r', '\t', '\v', 'n', "'", 'ü') });
  const row = fc.array(fc.option(text), { minLength: 1 });
  await fc.assert(
    fc.property(row, (cells) => {
      const line = copyLine(cells);
      expect(line.match(/[\n\r]/g)).toEqual(['\n']);
      expect(line).not.toBe('\\.\n');
      expect(parsed(line)).toEqual(cells);
    }),
  );
  expect(copyLine([true, false, -0, 1.5e300])).toBe('t\tf\t-0\t1.5e+300\n');
});

test('definitions of tables on shards become those of ordinary tables', () => {
  const dumped = `CREATE FOREIGN TABLE public."a b" (
    id integer NOT NULL,
    note text DEFAULT 'on
SERVER kluster
OPTIONS ('::text
)
SERVER kluster
OPTIONS (
    managed 'true',
    shard '2'
);
ALTER FOREIGN TABLE ONLY public."a b" ALTER COLUMN id SET DEFAULT nextval('public.s'::regclass);
COMMENT ON FOREIGN TABLE public."a b" IS 'CREATE FOREIGN TABLE';
CREATE FOREIGN TABLE public.heir (
)
INHERITS (public."a b")
SERVER kluster
OPTIONS (
    managed 'true',
    shard '1'
);
CREATE TABLE public.parts (
)
PARTITION BY LIST (id)
WITH (shard='2');
`;
  expect(ordinaryTables(dumped)).toBe(`CREATE TABLE public."a b" (
    id integer NOT NULL,
    note text DEFAULT 'on
SERVER kluster
OPTIONS ('::text
);
ALTER TABLE ONLY public."a b" ALTER COLUMN id SET DEFAULT nextval('public.s'::regclass);
COMMENT ON TABLE public."a b" IS 'CREATE FOREIGN TABLE';
CREATE TABLE public.heir (
)
INHERITS (public."a b");
CREATE TABLE public.parts (
)
PARTITION BY LIST (id);
`);
});

test('a daily copy is made once per window, and an hour after a failure', () => {
  const copy: TableBackup = {
    clusterId: clusterId(1),
    tables: 'postgres_$$_public.t1',
    scope: 'table',
    window: '01:00:00-02:00:00',
    job: jobId(1),
    state: 'done',
    host: '',
    storage: 'backups',
    isEncrypted: false,
  };
  const isDue = (attemptedAt: string | null, now: string, state: TableBackup['state'] = 'done'): boolean =>
    isCopyDue(
      { ...copy, state, attemptedAt: attemptedAt === null ? null : new Date(attemptedAt) },
      new Date(now),
    );
  expect(isDue('2026-12-22T12:00:00Z', '2026-12-23T00:59:59Z')).toBe(false);
  expect(isDue('2026-12-22T12:00:00Z', '2026-12-23T01:00:00Z')).toBe(true);
  expect(isDue('2026-12-23T01:00:01Z', '2026-12-23T01:30:00Z')).toBe(false);
  // The manager did not run during the window.
  expect(isDue('2026-12-22T01:00:01Z', '2026-12-23T09:00:00Z')).toBe(true);
  expect(isDue('2026-12-23T01:00:01Z', '2026-12-23T01:30:00Z', 'failed')).toBe(false);
  expect(isDue('2026-12-23T01:00:01Z', '2026-12-23T02:00:01Z', 'failed')).toBe(true);
  expect(isDue(null, '2026-12-23T02:00:00Z')).toBe(true);
});

test('a request for copies reports all its errors together', () => {
  const cluster = { cluster_id: 1 };
  expect(backupEntries({ ...cluster, db_table: 'app_$$_s.t', backup_time: '01:00:00-02:00:00' })).toEqual([
    { tables: 'app_$$_s.t', scope: 'table', window: '01:00:00-02:00:00' },
  ]);
  const backup = [{ db_table: 'app' }, { db_table: 'app_$$_s.t', backup_time: '01:00-02:00' }];
  expect(() => backupEntries({ ...cluster, backup })).toThrow(
    /backup\[0\]\.db_table.*must name a table.*backup\[1\]\.backup_time.*must be a window/s,
  );
  expect(() =>
    backupEntries({ ...cluster, backup: [{ db_table: 'a_$$_b.c' }, { db_table: 'a_$$_b.c' }] }),
  ).toThrow(/backup\[1\]\.db_table.*twice/s);
  expect(() => backupEntries(cluster)).toThrow(/backup.*required/s);
});
