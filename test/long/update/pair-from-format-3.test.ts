import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { installMs } from '../../support/clone.ts';
import {
  bankTables,
  expectTransfers,
  Transfers,
  type Acknowledged,
} from '../../support/standby/transfers.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';
import { sqlAt } from '../../support/tours/tour.ts';
import { earlierBuild } from '../../support/update/earlier-build.ts';
import { EarlierSite, patiently } from '../../support/update/earlier-site.ts';

/** Two sites with extension 1.8 are updated as the manual says, while money moves between two shards. */

vi.setConfig({ testTimeout: 900_000 });

const size = ['--ha-mode', 'no_rep', '--shards', '2', '--nodes', '1', '--dbcfg', '1', '--watch'];

/** Each transfer also writes to two distributed tables, with foreign keys and index columns. */
const receipts = [
  `CREATE TABLE customer (id int PRIMARY KEY, email text NOT NULL) WITH (shard = 1)`,
  `CREATE UNIQUE INDEX ON customer (lower(email))`,
  `INSERT INTO customer SELECT n, 'User' || n FROM generate_series(0, 99) n`,
  `CREATE TABLE receipt (id bigint PRIMARY KEY, customer int REFERENCES customer, title text, body jsonb)
     WITH (distribute_by = id, partitions = 2)`,
  `CREATE INDEX ON receipt (lower(title))`,
  `CREATE INDEX ON receipt USING gin (body)`,
  `CREATE TABLE line (receipt bigint PRIMARY KEY REFERENCES receipt ON DELETE CASCADE)
     WITH (distribute_by = receipt, partitions = 2)`,
  `CREATE FUNCTION give_receipt() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
     INSERT INTO receipt VALUES (NEW.id, NEW.id % 100, 'Title' || NEW.id, jsonb_build_object('n', NEW.id));
     INSERT INTO line VALUES (NEW.id);
     RETURN NULL;
   END $$`,
  `CREATE TRIGGER give_receipt AFTER INSERT ON transfers FOR EACH ROW EXECUTE FUNCTION give_receipt()`,
];

interface Moment {
  readonly acknowledged: readonly Acknowledged[];
  readonly time: string;
}

let east: EarlierSite;
let west: EarlierSite;
let first: SqlAddress;
let second: SqlAddress;
let standby: SqlAddress;
let writers: Transfers;
let beforeUpdate: Moment;
let afterUpdate: Moment;

async function addressOf(site: EarlierSite, ...which: readonly string[]): Promise<SqlAddress> {
  const { hostname, port, username, password } = new URL(await site.run('url', '--application', ...which));
  return {
    hostaddr: hostname,
    port: Number(port),
    user: username,
    password: decodeURIComponent(password),
    database: 'postgres',
  };
}

const sql = (address: SqlAddress, ...statements: readonly string[]) =>
  sqlAt(address, "SET application_name = 'psql'; SET search_path = public", ...statements);

async function moment(): Promise<Moment> {
  for (const node of [0, 1]) await writers.flowAt(node);
  return { acknowledged: [...writers.acknowledged], time: await timeAfterCommits() };
}

async function expectData(address: SqlAddress, acknowledged: readonly Acknowledged[]): Promise<void> {
  await expectTransfers(address, acknowledged);
  const incomplete = `SELECT id FROM transfers FULL JOIN receipt USING (id) FULL JOIN line ON line.receipt = id
    WHERE (transfers.id, line.receipt, title) IS DISTINCT FROM (id, id, 'Title' || id)`;
  expect(await sql(address, 'BEGIN ISOLATION LEVEL REPEATABLE READ', incomplete)).toEqual([]);
  for (const { id } of [...acknowledged.slice(0, 1), ...acknowledged.slice(-1)])
    for (const lookup of [`lower(title) = 'title${id}'`, `body @> '{"n": ${id}}'`])
      expect(await sql(address, `SELECT id::int FROM receipt WHERE ${lookup}`)).toEqual([{ id }]);
}

async function expectFollowing(): Promise<void> {
  const { acknowledged } = await moment();
  await vi.waitFor(() => expectData(standby, acknowledged), patiently);
}

async function expectConstraints(address: SqlAddress): Promise<void> {
  for (const [statement, sqlState] of [
    ["INSERT INTO customer VALUES (100, 'USER7')", '23505'],
    ['INSERT INTO receipt VALUES (-1, 100)', '23503'],
    ['INSERT INTO line VALUES (-1)', '23503'],
  ] as const)
    await expect(sql(address, statement)).rejects.toMatchObject({ sqlState });
  for (const table of ['customer', 'receipt'])
    expect(
      await sql(
        address,
        `SELECT * FROM kluster.check_indexes('${table}') WHERE missing + wrong + duplicates > 0`,
      ),
    ).toEqual([]);
}

const expectObjects = (address: SqlAddress): Promise<void> =>
  expect
    .poll(() => sql(address, "SELECT encode(lo_get(7001) || lo_get(7002), 'escape') AS text"), patiently)
    .toEqual([{ text: 'firstsecond' }]);

const expectHealthy = (site: EarlierSite): Promise<void> =>
  vi.waitFor(
    async () => {
      const report = await site.run('doctor').catch((error: unknown) => JSON.stringify(error));
      expect(report).toContain('No differences');
      expect(report).not.toMatch(/index_earlier|rebuild_indexes/);
    },
    { ...patiently, interval: 5000 },
  );

beforeAll(async () => {
  const build = await earlierBuild('0e83d450');
  [east, west] = [await EarlierSite.install(build), await EarlierSite.install(build)];
  for (const [site, hostaddr, comps] of [
    [east, '127.0.6.153', '2'],
    [west, '127.0.6.154', '1'],
  ] as const) {
    await site.run('up', '--hostaddr', hostaddr, '--no-cluster');
    await site.run('create-cluster', ...size, '--comps', comps);
  }
  [first, second] = [await addressOf(east, '--comp', '1'), await addressOf(east, '--comp', '2')];
}, 2 * installMs);
afterAll(async () => {
  await writers?.stop();
  for (const site of [west, east]) await site?.run('down', '--purge');
});

test('the earlier version stores tables, large objects and a backup, and has a standby', async () => {
  await sql(first, ...bankTables([1, 2]), ...receipts, "SELECT lo_from_bytea(7001, 'first')");
  await sql(second, "SELECT lo_from_bytea(7002, 'second')");
  const invitation = join(west.directory, 'invitation');
  await writeFile(invitation, await east.run('standby', 'invite', '--cluster', '1'), { mode: 0o600 });
  await west.run('standby', 'create', '--cluster', '1', '--invitation-file', invitation);
  standby = await addressOf(west);
  writers = new Transfers([first, second, standby], 300, true);
  const storage = ['--name', 'local', '--stype', 'LOCAL', '--path', join(east.directory, 'backups')];
  await east.run('create-backup-storage', ...storage, '--watch');
  await east.run('manual-backup-cluster', '--cluster-id', '1', '--urgent', '--watch');
  beforeUpdate = await moment();
  await expectFollowing();
});

test('the updated standby follows the earlier primary', async () => {
  await west.update();
  await expectFollowing();
  await west.restartNode(1);
  await expectFollowing();
});

test('the primary is updated, and the standby gets its large objects and renewed indexes', async () => {
  await east.update();
  for (const comp of [1, 2]) {
    await east.restartNode(comp);
    await expectFollowing();
  }
  for (const site of [east, west]) await expectHealthy(site);
  for (const address of [first, second, standby]) await expectObjects(address);
  afterUpdate = await moment();
  await expectData(second, afterUpdate.acknowledged);
  await expectConstraints(second);
  expect(afterUpdate.acknowledged.filter(({ cluster }) => cluster === 2)).toEqual([]);
});

test('the sites switch without a loss', async () => {
  await west.run('standby', 'switch', '--cluster', '1', '--timeout', '60s');
  await writers.flowAt(2);
  await writers.stop();
  await expectData(standby, writers.acknowledged);
  await expectConstraints(standby);
  await vi.waitFor(() => expectData(first, writers.acknowledged), patiently);
});

test('the earlier backup restores the times before and after the update', async () => {
  await writers.stop();
  for (const [id, { time, acknowledged }] of [
    ['2', beforeUpdate],
    ['3', afterUpdate],
  ] as const) {
    await east.run('create-cluster', ...size, '--comps', '1');
    await east.run(
      'cluster-restore',
      '--src-cluster-id',
      '1',
      '--dst-cluster-id',
      id,
      '--restore-time',
      time,
      '--watch',
    );
    const restored = await addressOf(east, '--cluster', id);
    await expectData(restored, acknowledged);
    await expectHealthy(east);
    await expectConstraints(restored);
    // Extension 1.8 kept them on its compute node, and so out of backups.
    if (time === afterUpdate.time) await expectObjects(restored);
  }
});
