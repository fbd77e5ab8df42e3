import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { homeAt } from '../../src/control/manager/home.ts';
import { CatalogProbe } from '../support/catalog/catalog-probe.ts';
import { recordedMonitor, seenByMonitor } from '../support/catalog/monitor-view.ts';
import { makeFirstInstallation } from '../support/first-installation.ts';
import { scratchDirectory } from '../support/scratch.ts';

const hostaddr = '127.0.6.31';
const run = promisify(execFile);
const home = join(await scratchDirectory(), 'home');

async function kluster(...words: readonly string[]): Promise<string> {
  const program = join(packageRoot(), 'bin', 'kluster');
  const { stdout } = await run(process.execPath, [program, '--home', home, ...words]);
  return stdout;
}

const comp = ['connect', '--cluster', 'kept', '--comp', '1', '--', '-At', '-v', 'ON_ERROR_STOP=1'];

/** Runs queries through the compute node as an administrator. */
const query = (database: string, ...statements: readonly string[]): Promise<string> =>
  kluster(...comp, '-d', database, ...statements.flatMap((statement) => ['-c', statement]));

afterAll(() => kluster('down', '--purge'));

test('an installation of the first version still works: rows, sequences and DDL, old and new', async () => {
  await makeFirstInstallation({ home, hostaddr });
  await kluster('up', '--no-cluster');
  expect(await kluster('doctor')).toContain('No differences');
  // The manager renews the text key of `countries` and adds stamps, and the doctor finds no difference meanwhile.
  const earlierIndexes = `SELECT index_name FROM kluster.index_states WHERE state <> 'ready'
    UNION SELECT ftrelid FROM pg_foreign_table WHERE ftoptions::text !~ 'stamps'`;
  await vi.waitUntil(
    async () => {
      expect(await kluster('doctor')).toContain('No differences');
      return (await query('postgres', earlierIndexes)) === '';
    },
    { timeout: 120_000, interval: 200 },
  );
  // All its servers have got certificates, and its machine can get new secrets after a theft.
  await expect
    .poll(
      () =>
        kluster(
          'connect',
          '--metadata',
          '--',
          '-N',
          '-e',
          `SELECT hostaddr FROM kunlun_metadata_db.kluster_certificates
             JOIN kunlun_metadata_db.kluster_known_keys ON owner = hostaddr`,
        ),
      { timeout: 60_000 },
    )
    .toContain(hostaddr);
  expect(await query('postgres', 'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()')).toBe('t\n');
  expect(await kluster('certificate')).toContain('BEGIN CERTIFICATE');
  expect(
    await query(
      'postgres',
      'SELECT * FROM accounts ORDER BY id',
      'SELECT * FROM notes ORDER BY account',
      'SELECT * FROM countries ORDER BY code',
    ),
  ).toBe('1|ann|10.50\n2|bob|20.00\n3|cy|0.01\n1|first\n2|\nde|Germany\nnl|Netherlands\n');
  expect(await query('shop', 'SELECT * FROM items')).toBe('00000000-0000-0000-0000-000000000001|{"a": 1}\n');
  expect(
    await query(
      'postgres',
      "INSERT INTO accounts (owner) VALUES ('dee') RETURNING id > 3",
      "INSERT INTO countries VALUES ('be', 'Belgium'), (repeat('x', 1000), 'Long')",
      'CREATE TABLE later (id int PRIMARY KEY REFERENCES accounts)',
      'INSERT INTO later VALUES (1)',
      "SELECT extversion <> '1.0' FROM pg_extension WHERE extname = 'kluster'",
    ),
  ).toBe('t\nINSERT 0 1\nINSERT 0 2\nCREATE TABLE\nINSERT 0 1\nt\n');
  const weights = 'SELECT n.ro_weight, r.ro_weight FROM pg_shard_node n, kluster.replicas r';
  const adopted = 'UPDATE pg_shard_node SET ro_weight = ro_weight';
  expect(await query('postgres', weights, adopted, weights)).toBe('3|0\nUPDATE 1\n3|3\n');
  // Stored words depend on the configuration, so only new databases search in English.
  await query('postgres', 'CREATE DATABASE recent');
  const words = ['postgres', 'shop', 'recent'].map((name) => query(name, "SELECT to_tsvector('cats')"));
  expect(await Promise.all(words)).toEqual(["'cats':1\n", "'cats':1\n", "'cat':1\n"]);
  // Compute nodes need this to find deadlocks over several shards.
  await expect
    .poll(
      () =>
        query(
          'postgres',
          "SELECT * FROM kluster.query_on_shard(1, 'SELECT COUNT(*) FROM performance_schema.data_lock_waits')",
        ),
      { timeout: 60_000 },
    )
    .toContain('0');
  // The same repair lets them read sizes.
  await expect
    .poll(() =>
      query('postgres', 'SELECT min(table_bytes) > 0 AND max(index_bytes) > 0 FROM kluster.table_sizes'),
    )
    .toBe('t\n');
  // The account of consoles could read the statements of applications.
  const probe = await CatalogProbe.open(homeAt(home));
  onTestFinished(() => probe.close());
  for (const table of ['meta_db_nodes', 'shard_nodes'] as const)
    expect(await seenByMonitor(await recordedMonitor(probe, table))).toEqual([]);
  await kluster('set-poolers', '--cluster-id', '1', '--install-pooler', 'on', '--watch');
  expect(await kluster('connect', '--cluster', 'kept', '--pooler', '--', '-Atc', 'SELECT current_user')).toBe(
    'abc\n',
  );
  await kluster('rotate-secrets', '--watch');
  expect(await query('postgres', 'DROP TABLE later')).toBe('DROP TABLE\n');
  expect(await kluster('doctor')).toContain('No differences');
});
