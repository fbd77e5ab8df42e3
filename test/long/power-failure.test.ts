import { readdir, stat, truncate } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterScope } from '../../src/control/catalog/trust/credentials.ts';
import { clusterId } from '../../src/base/core/ids.ts';
import type { StorageNodeJson } from '../../src/base/core/api/rest-types.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { readRelayLoss } from '../../src/base/engines/mysql/replication/relay-loss.ts';
import { textOf } from '../../src/base/engines/sql.ts';
import { TestInstallation } from '../support/installation.ts';
import { scratchDirectory } from '../support/scratch.ts';
import { underscored, WrittenCluster } from '../support/clusters/written-cluster.ts';

const patient = { timeout: 120_000, interval: 200 };

let installation: TestInstallation;
let cluster: WrittenCluster;
let management: { readonly user: string; readonly password: string };

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.243',
    machines: 3,
  });
  cluster = await WrittenCluster.create(installation, { ha_mode: 'rbr', conf_degrade_state: 'OFF' });
  management = await installation.account(clusterScope(clusterId(1)), 'management');
});
afterAll(async () => {
  await cluster?.close();
  await installation?.close();
});

const shardText = async (): Promise<string> => JSON.stringify(await cluster.shard());

async function accept(): Promise<Record<string, unknown>> {
  const paras = {
    cluster_id: String((await cluster.json()).cluster_id),
    shard_id: String((await cluster.shard()).shard_id),
  };
  return installation.emit({
    version: '1.0',
    timestamp: '1',
    user_name: 'test',
    job_type: 'accept_lost_writes',
    paras,
  });
}

async function expectWhole(): Promise<void> {
  await expect.poll(() => cluster.expectWhole().then(() => true, String), patient).toBe(true);
  for (const node of (await cluster.shard()).nodes)
    await expect.poll(() => cluster.onNode(node, readRelayLoss), patient).toBeNull();
}

function kill({ pid }: StorageNodeJson): void {
  if (pid === null) throw new Error('the node has no process');
  process.kill(pid, 'SIGKILL');
}

/** Stops the applier, and returns what makes the relay log lose all that arrives from now on. */
async function unsyncedFromNow(replica: StorageNodeJson): Promise<() => Promise<void>> {
  const address = { hostaddr: replica.hostaddr, port: replica.port, ...management };
  const [row] = await withMysql(address, AbortSignal.timeout(30_000), async (mysql) => {
    await mysql.query('STOP REPLICA SQL_THREAD');
    return mysql.query('SELECT @@relay_log_basename AS base');
  });
  const directory = dirname(textOf(row ?? {}, 'base'));
  const names = (await readdir(directory)).filter((name) => /^relay-kunlun_repl\.\d+$/u.test(name));
  const newest = join(directory, names.toSorted().at(-1) ?? '');
  const { size } = await stat(newest);
  // Some bytes of the next event have reached the disk.
  return () => truncate(newest, size + 30);
}

/** All three machines fail, and the replicas return without the last write. The manager is a new one too. */
async function losePower(): Promise<{ readonly primary: StorageNodeJson; readonly written: number }> {
  const primary = await cluster.source();
  const replicas = await cluster.replicas();
  // It would start the appliers again.
  await installation.stopManager();
  const losses = await Promise.all(replicas.map(unsyncedFromNow));
  const written = await cluster.write();
  if (written === null) throw new Error('the write was not acknowledged');
  for (const node of [primary, ...replicas]) await installation.stopAgent(node.hostaddr);
  for (const node of [primary, ...replicas]) kill(node);
  for (const lose of losses) await lose();
  for (const { hostaddr } of replicas) await installation.startAgent(hostaddr);
  await installation.startManager();
  await expect.poll(shardText, patient).toContain('may have lost acknowledged transactions');
  expect(underscored(await cluster.source())).toBe(underscored(primary));
  return { primary, written };
}

describe('an rbr shard whose machines lose power', { timeout: 400_000 }, () => {
  it('waits for the primary, which has the only copy of acknowledged writes', async () => {
    expect(await accept()).toMatchObject({ error_info: expect.stringContaining('answers') as unknown });
    const { primary, written } = await losePower();
    await installation.startAgent(primary.hostaddr);
    await expectWhole();
    await cluster.expectAllThere([written]);
    expect(underscored(await cluster.source())).toBe(underscored(primary));
  });

  it('fails over without these writes when the operator accepts this', async () => {
    const { primary } = await losePower();
    expect(await accept()).toMatchObject({ error_code: '0' });
    await expect
      .poll(async () => underscored(await cluster.source()), patient)
      .not.toBe(underscored(primary));
    await expect.poll(() => cluster.write(), patient).not.toBeNull();
    await installation.startAgent(primary.hostaddr);
    await expectWhole();
  });
});

describe('a replica whose process was killed', { timeout: 400_000 }, () => {
  it('counts in a failover at once', async () => {
    const primary = await cluster.source();
    const replicas = await cluster.replicas();
    const written = [await cluster.write()].flatMap((number) => number ?? []);
    expect(written).toHaveLength(1);
    await installation.stopAgent(primary.hostaddr);
    for (const node of [...replicas, primary]) kill(node);
    await expect
      .poll(async () => underscored(await cluster.source()), patient)
      .not.toBe(underscored(primary));
    await installation.startAgent(primary.hostaddr);
    await expectWhole();
    await cluster.expectAllThere(written);
  });
});

describe('a replica whose last relay log MySQL deletes at its start', { timeout: 400_000 }, () => {
  it('does not count in a failover', async () => {
    const [primary, replicas] = [await cluster.source(), await cluster.replicas()];
    const run = (node: StorageNodeJson, ...statements: readonly string[]): Promise<void> =>
      withMysql({ ...node, ...management }, AbortSignal.timeout(30_000), async (mysql) => {
        for (const statement of statements) await mysql.query(statement);
      });
    await installation.stopManager();
    for (const node of replicas) await run(node, 'STOP REPLICA SQL_THREAD', 'FLUSH LOCAL RELAY LOGS');
    const written = await cluster.write();
    if (written === null) throw new Error('the write was not acknowledged');
    await installation.stopAgent(primary.hostaddr);
    for (const node of [primary, ...replicas]) kill(node);
    await installation.startManager();
    await expect.poll(shardText, patient).toContain('may have lost acknowledged transactions');
    await installation.startAgent(primary.hostaddr);
    await expectWhole();
    await cluster.expectAllThere([written]);
  });
});
