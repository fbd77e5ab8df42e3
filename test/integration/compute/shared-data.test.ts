import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { restoreObjects } from '../../../src/features/backups/agent/table-rows/large-objects.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { eventually } from '../../support/agent-fixture.ts';
import { valueOf } from '../../support/clusters/cluster-messages.ts';
import { postgresWithExtension } from '../../support/compute-engines.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/** What PostgreSQL keeps in one server: large objects, the tables of extensions, and exported snapshots. */

let node: ComputeNode;
let other: SecondComputeNode;

beforeAll(async () => {
  node = await startComputeNode(15_671, ['autovacuum=off'], { hasLogs: true });
  other = await startSecondComputeNode(node, 2, 15_672, ['autovacuum=off']);
});

async function run(
  { hostaddr, port, user, password }: SqlAddress,
  program: 'psql' | 'pg_dump' | 'pg_restore',
  ...options: readonly string[]
): Promise<void> {
  const { file, args } = (await postgresWithExtension()).command(program, options);
  await promisify(execFile)(file, [...args], {
    env: { PGHOST: hostaddr, PGPORT: String(port), PGUSER: user, PGPASSWORD: password },
  });
}

const objects = `SELECT string_agg(concat_ws(' ', oid, lomowner::regrole, lomacl, obj_description(oid, 'pg_largeobject'), md5(lo_get(oid))), ',' ORDER BY oid)
  FROM pg_largeobject_metadata`;

test('large objects pass through libpq, pg_dump --jobs, pg_restore and a logical restore', async () => {
  const directory = await scratchDirectory();
  const [given, got, dump] = [join(directory, 'given'), join(directory, 'got'), join(directory, 'dump')];
  const bytes = randomBytes(100_000);
  const [here, there] = [await node.session(), await other.session()];
  await writeFile(given, bytes);
  await run(node.address, 'psql', '-c', `\\lo_import ${given} contract`);
  const id = String(await valueOf(here, 'SELECT oid FROM pg_largeobject_metadata'));
  await here.query(`CREATE ROLE clerk; ALTER LARGE OBJECT ${id} OWNER TO clerk; GRANT SELECT ON LARGE OBJECT ${id} TO PUBLIC;
    CREATE DOMAIN blob AS oid; CREATE DOMAIN scan AS blob; CREATE TYPE page AS (n int, image scan);
    CREATE TABLE file AS SELECT ARRAY[(1, ${id})::page, NULL] AS body, NULL::oid AS cover`);
  await eventually(
    'the other node has the table',
    async () => (await valueOf(there, "SELECT to_regclass('file')")) ?? undefined,
  );
  await run(other.address, 'psql', '-c', `\\lo_export ${id} ${got}`);
  expect(bytes.equals(await readFile(got))).toBe(true);

  await run(other.address, 'pg_dump', '--jobs=2', '--format=directory', `--file=${dump}`);
  await here.query('CREATE DATABASE restored');
  await run(node.address, 'pg_restore', '--exit-on-error', '--jobs=2', '--dbname=restored', dump);
  const restored = await other.session({ database: 'restored' });
  const expected = await valueOf(here, objects);
  expect(expected).toContain('clerk} contract');
  expect(await valueOf(restored, objects)).toBe(expected);

  await restored.query(`SELECT lo_unlink(lo_create(0)), lo_unlink(${id})`);
  await here.query('SELECT lo_create(0)');
  const signal = AbortSignal.timeout(60_000);
  const selected = { schema: 'public', tables: [{ schema: 'public', table: 'file', hasRows: true }] };
  const restore = () =>
    withPostgres(node.address, signal, (from) =>
      withPostgres({ ...node.address, database: 'restored' }, signal, (to) =>
        restoreObjects(from, to, selected),
      ),
    );
  await restore();
  expect(await valueOf(restored, objects)).toBe(expected);
  await restored.query(`SELECT lo_put(${id}, 0, 'another')`);
  await expect(restore()).rejects.toThrow('with other contents');

  await here.query('DROP OWNED BY clerk');
  expect(await valueOf(here, 'SELECT count(*) FROM pg_largeobject')).toBe('0');
  await expect(here.query('DROP ROLE clerk')).rejects.toMatchObject({ code: '2BP01' });
});

test.each(['REPEATABLE READ', 'READ COMMITTED'])(
  'a snapshot from %s can be imported until a shard changes',
  async (level) => {
    const [exporter, importer, writer] = [await node.session(), await node.session(), await other.session()];
    await writer.query('CREATE TABLE IF NOT EXISTS counted (n int); DELETE FROM counted');
    await exporter.query(`BEGIN ISOLATION LEVEL ${level}; TABLE counted`);
    const begin = async (name: unknown): Promise<unknown> => {
      await importer.query('ROLLBACK');
      return importer.query(
        `BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '${String(name)}'`,
      );
    };
    const name = await valueOf(exporter, 'SELECT pg_export_snapshot()');
    await begin(name);
    await writer.query('INSERT INTO counted VALUES (1)');
    expect(await valueOf(importer, 'SELECT count(*) FROM counted')).toBe('0');
    await expect(begin(name)).rejects.toMatchObject({ code: '40001' });
    const again = begin(await valueOf(exporter, 'SELECT pg_export_snapshot()'));
    expect(await again.then(Boolean, () => false)).toBe(level === 'READ COMMITTED');
  },
);

test('the tables of an extension refuse rows', async () => {
  const here = await node.session();
  await here.query(`SET kluster.local_ddl = on; CREATE TABLE rules (n int); ALTER EXTENSION plpgsql ADD TABLE rules;
    INSERT INTO rules VALUES (1); RESET kluster.local_ddl; COPY rules FROM '/dev/null'`);
  for (const change of [
    'WITH gone AS (DELETE FROM rules) SELECT',
    "COPY rules FROM PROGRAM 'echo 2'",
    'TRUNCATE rules',
    'DELETE FROM pg_largeobject',
  ])
    await expect(here.query(change)).rejects.toMatchObject({ code: '0A000' });
});

test('the large objects of each node are taken over, also with the same OID', async () => {
  await (await node.session()).query('CREATE DATABASE earlier');
  const sessions = async () =>
    [await node.session('earlier'), await other.session({ database: 'earlier' })] as const;
  for (const [index, session] of (await sessions()).entries()) {
    const n = String(index);
    await session.query(`SET kluster.local_ddl = on; SELECT lo_from_bytea(1, 'same'), lo_from_bytea(2, 'rival ${n}'), lo_from_bytea(1${n}, 'own ${n}');
      RESET kluster.local_ddl`);
    expect(await valueOf(session, "SELECT encode(lo_get(2), 'escape')")).toBe(`rival ${n}`);
  }
  await Promise.all([node.postgres.crash(), other.postgres.crash()]);
  const [here, there] = await sessions();
  for (const session of [here, there])
    await eventually(
      'the node has no objects',
      async () =>
        (await valueOf(session, 'SELECT count(*) FROM ONLY pg_largeobject_metadata')) === '0' || undefined,
    );
  expect(
    await valueOf(
      there,
      "SELECT string_agg(text, ',' ORDER BY text) FROM pg_largeobject_metadata, encode(lo_get(oid), 'escape') AS text",
    ),
  ).toBe('own 0,own 1,rival 0,rival 1,same');
  await expect(here.query('SELECT lo_get(2)')).rejects.toMatchObject({
    code: '42704',
    detail: expect.stringMatching(/is 1\d{9} now.* is 1\d{9}\./),
  });
});
