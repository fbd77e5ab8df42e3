import { afterAll, beforeAll, expect, it } from 'vitest';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { readStatementWork } from '../../../src/base/engines/mysql/session/statement-work.ts';
import { numberOf, type SqlSession } from '../../../src/base/engines/sql.ts';
import { TableComparison } from '../../../src/features/moves/engines/mysql/table-comparison.ts';
import { startMetadataServer, type MetadataServer } from '../../support/metadata-server.ts';

let server: MetadataServer;
const rows = 40;

beforeAll(async () => {
  server = await startMetadataServer();
  await withSession((session) => session.query('CREATE DATABASE d'));
});
afterAll(() => server?.stop());

function withSession<T>(work: (session: SqlSession) => Promise<T>): Promise<T> {
  const { database: _, ...address } = server.options('mysql');
  return withMysql(address, AbortSignal.timeout(60_000), work);
}

async function fill(session: SqlSession, type: string, value: string, key: string): Promise<void> {
  for (const table of ['d.origin', 'd.copy']) {
    await session.query(`DROP TABLE IF EXISTS ${table}`);
    await session.query(`CREATE TABLE ${table} (k ${type}, i int, v int, PRIMARY KEY (${key}))`);
    await session.query(
      `INSERT INTO ${table} WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${String(rows)}) SELECT ${value}, i, 0 FROM n`,
    );
    await session.query(`ANALYZE TABLE ${table}`);
  }
}

/** @returns whether it has come to an end, in several ranges */
async function compare(session: SqlSession): Promise<boolean> {
  const copy = { database: 'd', table: 'copy' };
  const comparison = new TableComparison(
    [{ database: 'd', table: 'origin', copy, bytes: 1e9, text: 't' }],
    4000,
  );
  while (!comparison.isDone && comparison.ranges <= rows)
    await comparison.compareNext({ old: session, fresh: session });
  return comparison.isDone && comparison.ranges > 2;
}

it.each([
  ['bigint unsigned', '18446744073709551000 + i', 'k'],
  ['decimal(40,20)', '1 + i * 0.00000000000000000001', 'k'],
  ['float', '(i % 2) + 0.1', 'k, i'],
  ['bit(64)', '18446744073709551000 + i', 'k'],
  ['bit(16)', 'i * 300', 'k'],
  ["enum('z','a','m')", '1 + i % 3', 'k, i'],
  ['varbinary(8)', 'UNHEX(HEX(200 + i))', 'k'],
  ['varchar(8) CHARACTER SET latin1', "CONCAT(IF(i % 2, 'é', 'Z'), i)", 'k DESC'],
  ['datetime(6)', "'2020-01-01' + INTERVAL i MICROSECOND", 'k'],
  ['time(6)', 'SEC_TO_TIME((i - 20) * 40000.000001)', 'k'],
])('a comparison by a key of %s ends, and finds differences', (type, value, key) =>
  withSession(async (session) => {
    await fill(session, type, value, key);
    expect(await compare(session)).toBe(true);
    for (const changed of [1, 10, 11, 27, rows]) {
      await session.execute('UPDATE d.copy SET v = (i = ?)', [changed]);
      await expect(compare(session)).rejects.toMatchObject({ kind: 'moved_rows_differ' });
    }
  }),
);

it('a statement shows no work while it waits for the lock of a row', () =>
  withSession((holder) =>
    withSession(async (waiter) => {
      await fill(holder, 'int', 'i', 'k');
      const [row = {}] = await waiter.query('SELECT CONNECTION_ID() AS id');
      await holder.query('BEGIN');
      await holder.query('UPDATE d.origin SET v = 1');
      const waiting = Promise.allSettled([waiter.query('UPDATE d.origin SET v = 2')]);
      const waits = () => holder.query("SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'");
      await expect.poll(waits, { timeout: 5000 }).toMatchObject([{ Value: '1' }]);
      const work = await readStatementWork(holder, numberOf(row, 'id'));
      await holder.query('ROLLBACK');
      await waiting;
      expect(work).toBeNull();
    }),
  ));
