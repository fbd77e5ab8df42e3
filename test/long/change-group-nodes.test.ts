import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterScope, type Credential } from '../../src/control/catalog/trust/credentials.ts';
import { clusterId } from '../../src/base/core/ids.ts';
import type { StorageNodeJson } from '../../src/base/core/api/rest-types.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { numberOf, type SqlRow } from '../../src/base/engines/sql.ts';
import { CatalogProbe } from '../support/catalog/catalog-probe.ts';
import { expectHealthy } from '../support/healthy.ts';
import { TestInstallation } from '../support/installation.ts';
import { scratchDirectory } from '../support/scratch.ts';

/** In ms; joining and leaving a group takes seconds. */
const testMs = 300_000;

let installation: TestInstallation;
let management: Credential;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network: '127.0.40', machines: 4 });
  await installation.done('create_cluster', {
    ha_mode: 'mgr',
    shards: '1',
    nodes: '3',
    comps: '1',
    dbcfg: '1',
  });
  management = await installation.account(clusterScope(clusterId(1)), 'management');
  const primary = await source();
  await rows(primary, 'CREATE DATABASE app');
  await rows(primary, 'CREATE TABLE app.t (id INT PRIMARY KEY)');
  await rows(primary, 'INSERT INTO app.t VALUES (1)');
}, testMs);
afterAll(() => installation?.close());

async function nodes(): Promise<readonly StorageNodeJson[]> {
  const [cluster] = (await installation.client.status()).clusters;
  return cluster?.shards[0]?.nodes ?? [];
}

async function source(): Promise<StorageNodeJson> {
  const found = (await nodes()).find(({ role }) => role === 'source');
  if (found === undefined) throw new Error('no primary is recorded');
  return found;
}

async function replica(): Promise<StorageNodeJson> {
  const found = (await nodes()).find(({ role }) => role === 'replica');
  if (found === undefined) throw new Error('no replica');
  return found;
}

function rows({ hostaddr, port }: StorageNodeJson, statement: string): Promise<readonly SqlRow[]> {
  return withMysql(
    { hostaddr, port, ...management, connectTimeoutMs: 15_000 },
    AbortSignal.timeout(20_000),
    (session) => session.query(statement),
  );
}

async function count(node: StorageNodeJson): Promise<number> {
  const [row] = await rows(node, 'SELECT COUNT(*) AS found FROM app.t');
  return row === undefined ? -1 : numberOf(row, 'found');
}

/** Checks that the group has this number of online members, and that a write reaches all of them. */
async function expectGroup(members: number): Promise<void> {
  const primary = await source();
  const online =
    "SELECT COUNT(*) AS found FROM performance_schema.replication_group_members WHERE MEMBER_STATE = 'ONLINE'";
  const [row] = await rows(primary, online);
  expect(row).toEqual({ found: members });
  await rows(primary, 'INSERT INTO app.t SELECT MAX(id) + 1 FROM app.t');
  const written = await count(primary);
  const all = await nodes();
  expect(all.map(({ status }) => status)).toEqual(Array.from({ length: members }, () => 'active'));
  for (const node of all) await expect.poll(() => count(node), { timeout: 30_000 }).toBe(written);
}

const given = ({ hostaddr, port }: StorageNodeJson) => ({ hostaddr, port: String(port) });

describe('a cluster of replication groups', { timeout: testMs }, () => {
  it('gets a second group as a shard, and deletes it again', async () => {
    await installation.done('add_shards', { cluster_id: '1', shards: '1', nodes: '3' });
    const [, added] = (await installation.client.cluster('1')).shards;
    if (added === undefined) throw new Error('there is no second shard');
    const primary = added.nodes.find(({ role }) => role === 'source');
    if (primary === undefined) throw new Error('the second shard has no primary');
    const members = 'SELECT MEMBER_STATE AS state FROM performance_schema.replication_group_members';
    expect(await rows(primary, members)).toEqual(Array.from({ length: 3 }, () => ({ state: 'ONLINE' })));
    await rows(primary, 'CREATE DATABASE other');
    await expectHealthy(installation.client);
    await rows(primary, 'DROP DATABASE other');
    await installation.done('delete_shard', { cluster_id: '1', shard_id: String(added.shard_id) });
    expect((await installation.client.cluster('1')).shards).toHaveLength(1);
    await expectGroup(3);
  });
});

describe('nodes of a replication group', { timeout: testMs }, () => {
  it('one is added', async () => {
    await installation.done('add_nodes', { cluster_id: '1', shard_id: '1', nodes: '1' });
    await expectGroup(4);
  });

  it('one is rebuilt', async () => {
    const node = await replica();
    await installation.done('rebuild_node', { cluster_id: '1', shard_id: '1', rb_nodes: [given(node)] });
    await expectGroup(4);
  });

  it('one is deleted', async () => {
    const node = await replica();
    await installation.done('delete_node', { cluster_id: '1', shard_id: '1', ...given(node) });
    await expectGroup(3);
  });

  it('no more than a group can have are added', async () => {
    const request = { cluster_id: '1', shard_id: '1', nodes: '7' };
    await expect(installation.submit('add_nodes', request)).rejects.toThrow(/70156.*at most 9/s);
  });
});

/**
 * Inserts numbers through a compute node until `going.on` is false. During a failover some of them are refused.
 * @returns the acknowledged numbers
 */
async function insertNumbers(probe: CatalogProbe, going: { on: boolean }): Promise<readonly number[]> {
  const [comp] = (await probe.cluster(1)).comps;
  if (comp === undefined) throw new Error('the cluster has no compute node');
  const acknowledged: number[] = [];
  for (let n = 1; going.on; n += 1) {
    const insert = probe.onCompute(comp, (own) => own.query(`INSERT INTO numbers VALUES (${String(n)})`));
    await insert.then(
      () => acknowledged.push(n),
      () => undefined,
    );
  }
  return acknowledged;
}

async function killPrimary(): Promise<void> {
  const { pid, node_id: id } = await source();
  if (pid === null) throw new Error('the primary does not run');
  process.kill(pid, 'SIGKILL');
  await expect.poll(async () => (await source()).node_id, { timeout: 60_000 }).not.toBe(id);
}

describe('a replication group that is split', { timeout: 2 * testMs }, () => {
  it('loses no row when its primary dies meanwhile, and gets its tables back', async () => {
    const probe = await CatalogProbe.open(installation.home);
    const [comp] = (await probe.cluster(1)).comps;
    if (comp === undefined) throw new Error('the cluster has no compute node');
    const ask = (text: string) => probe.onCompute(comp, (own) => own.query(text));
    const place = async () =>
      (await ask("SELECT relshardid FROM kluster.pg_class WHERE relname = 'numbers'"))[0];
    await ask('CREATE TABLE numbers (n int PRIMARY KEY)');
    const before = await place();
    const going = { on: true };
    const writing = insertNumbers(probe, going);
    try {
      const split = await installation.submit('split_shard', {
        cluster_id: '1',
        shard_id: '1',
        table_list: 'postgres.public.numbers',
        cutover: 'manual',
      });
      const isCloned = async () => {
        const { steps } = await installation.client.job(split);
        return steps.some(({ path, state }) => path.endsWith('/clone') && state === 'done');
      };
      await expect.poll(isCloned, { timeout: testMs }).toBe(true);
      await killPrimary();
      const notes = async () => (await installation.client.job(split)).notes.join();
      await expect.poll(notes, { timeout: testMs }).toContain('when set_cutover says so');
      await expectGroup(3);
      await killPrimary();
      const now = { cluster_id: '1', move_id: String(split), cutover: 'automatic' };
      const reply = await installation.emit({ version: '1.0', job_type: 'set_cutover', paras: now });
      expect(reply).toMatchObject({ status: 'done' });
      expect(await installation.ended(split)).toMatchObject({ status: 'done', error: null });
      expect(await place()).not.toEqual(before);
      await installation.done('move_back', {
        cluster_id: '1',
        move_id: String(split),
        reverse_window: '0',
      });
      expect(await place()).toEqual(before);
    } finally {
      going.on = false;
      await writing;
    }
    const stored = new Set((await ask('SELECT n FROM numbers')).map((row) => numberOf(row, 'n')));
    const acknowledged = await writing;
    expect(acknowledged.filter((n) => !stored.has(n))).toEqual([]);
    expect(acknowledged.length).toBeGreaterThan(20);
    await probe.close();
  });
});
