import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { AgentClient } from '../../../src/base/client/agent.ts';
import { hasCode } from '../../../src/base/core/errors/has-code.ts';
import { dataBytes } from '../../../src/base/engines/mysql/copies/data-copies.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { numberOf } from '../../../src/base/engines/sql.ts';
import { machineSecret } from '../../../src/control/manager/secrets.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';
import { loginAt, one, sqlAt, Tour } from '../../support/tours/tour.ts';

/** Other tests have the small servers of `dbcfg`, and plenty of room. */
vi.setConfig({ testTimeout: 900_000, hookTimeout: 300_000 });

const network = '127.0.169';
const [roomy, narrow] = [`${network}.11`, `${network}.12`];
let tour: Tour;
let time = '';

const dataOf = (hostaddr: string) => join(tour.installation.home.dataDirectory, hostaddr);
const rows = "SELECT count(*)::int AS n FROM t WHERE body LIKE 'b%'";

function leaveFree(megabytes: number): void {
  const { blocks, bfree, bsize } = statfsSync(dataOf(narrow));
  const size = (blocks - bfree) * bsize + megabytes * 2 ** 20;
  execFileSync('mount', ['-o', `remount,size=${size}`, dataOf(narrow)]);
}

/** Looks into the directory `name` of each node until the test ends. */
function watchCopies(name: string) {
  const seen = { sizes: new Set<string>(), firstLog: 0 };
  const timer = setInterval(() => {
    for (const node of readdirSync(dataOf(roomy))) {
      try {
        const options = readFileSync(join(dataOf(roomy), node, name, 'private.cnf'), 'utf8');
        const value = (option: string) => new RegExp(`^${option} *= *"?([^"\n]*)`, 'm').exec(options)?.[1];
        seen.sizes.add(`${value('innodb_buffer_pool_size')} ${value('innodb_redo_log_capacity')}`);
        const index = readFileSync(`${value('log_bin')}.index`, 'utf8');
        seen.firstLog = Math.max(seen.firstLog, Number(/\d+$/m.exec(index)?.[0] ?? 0));
      } catch (error) {
        if (!hasCode(error, 'ENOENT')) throw error;
      }
    }
  }, 100);
  onTestFinished(() => clearInterval(timer));
  return seen;
}

beforeAll(async () => {
  tour = await Tour.start({ network, machines: 2 });
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1300m,mode=755', 'tmpfs', dataOf(narrow)]);
  const { cluster_id: id, comps } = await tour.createCluster({
    ha_mode: 'rbr',
    shards: '1',
    nodes: '3',
    dbcfg: '0',
    innodb_size: '2048',
    storage_iplists: roomy,
    computer_iplists: roomy,
  });
  [tour.id, tour.writable] = [String(id), comps.map((comp) => loginAt(comp))];
  await tour.done('create_backup_storage', {
    name: 'nas',
    stype: 'LOCAL',
    path: join(tour.directory, 'nas'),
  });
  await tour.sql(
    'CREATE TABLE t (id int PRIMARY KEY, body text)',
    "INSERT INTO t SELECT id, repeat('a', 100000) FROM generate_series(1, 1000) id",
  );
});
afterAll(async () => {
  try {
    await tour.end();
  } finally {
    execFileSync('umount', ['--lazy', dataOf(narrow)]);
  }
});

test('the agent finds the size in the files that the server tells', async () => {
  const { home } = tour.installation;
  const probe = await CatalogProbe.open(home);
  onTestFinished(() => probe.close());
  const { hostaddr, port, agentPort, instanceId } = one(
    (await probe.cluster(Number(tour.id))).shards[0],
  ).primary;
  const epoch = numberOf(one((await probe.rows('SELECT epoch FROM kluster_leadership'))[0]), 'epoch');
  const secret = await machineSecret(home);
  const agent = new AgentClient({ hostaddr, port: agentPort, secret, epoch: () => epoch });
  const login = { hostaddr, port, ...(await probe.account(Number(tour.id), 'management')) };
  const told = await withMysql(login, AbortSignal.timeout(60_000), dataBytes);
  expect(told).toBeGreaterThan(100_000_000);
  expect((await agent.diskUse(instanceId)).dataBytes / told).toBeCloseTo(1, 1);
});

test('the servers of a backup and of its test are small, and drop their binary logs', async () => {
  const [copy, trial] = [watchCopies('copy'), watchCopies('trial')];
  await tour.change('manual_backup_cluster');
  for (const letter of 'hgfedcb') await tour.sql(`UPDATE t SET body = repeat('${letter}', 100000)`);
  time = await timeAfterCommits();
  await tour.change('verify_backup');
  expect([...copy.sizes, ...trial.sizes]).toEqual(['512M 128M', '512M 128M']);
  expect(trial.firstLog).toBeGreaterThan(1);
});

test('add_nodes refuses a machine that has room only for an empty node', async () => {
  await expect(tour.change('add_nodes', { nodes: '1', storage_iplists: narrow })).rejects.toThrow(
    '1300 MiB disk available, a node needs',
  );
  expect((await tour.shard()).nodes).toHaveLength(3);
});

test('a restore is refused until the disk has room for the images of all nodes', async () => {
  const target = await tour.createCluster({
    ha_mode: 'rbr',
    shards: '1',
    nodes: '3',
    storage_iplists: narrow,
    computer_iplists: roomy,
  });
  const paras = { src_cluster_id: tour.id, dst_cluster_id: String(target.cluster_id), restore_time: time };
  leaveFree(300);
  await expect(tour.done('cluster_restore', paras)).rejects.toThrow(
    `must have room for the data: ${dataOf(narrow)} on ${narrow}`,
  );
  leaveFree(5000);
  await tour.done('cluster_restore', paras);
  expect(await sqlAt(loginAt(one(target.comps[0])), rows)).toEqual([{ n: 1000 }]);
});

test('a backup beside large transactions restores all rows', async () => {
  // No letter comes twice, so the rows of any earlier moment differ from the last ones.
  const update = (letter: string) => `UPDATE t SET body = repeat('${letter}', 100000)`;
  await tour.sql(...['s', 't', 'u', 'v'].map(update));
  await Promise.all([tour.sql(...['w', 'x', 'y', 'z'].map(update)), tour.change('manual_backup_cluster')]);
  await tour.change('verify_backup');
  await tour.done('logical_restore', {
    src_cluster_id: tour.id,
    dst_cluster_id: tour.id,
    db_table: 'postgres_$$_public.t',
    new_db_table: 'postgres_$$_public.again',
    restore_time: await timeAfterCommits(),
  });
  const restored = "SELECT count(*)::int AS n FROM again WHERE body = repeat('z', 100000)";
  expect(await tour.sql(restored)).toEqual([{ n: 1000 }]);
});
