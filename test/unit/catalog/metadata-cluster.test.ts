import { mkdir } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import { MetadataCluster, metadataPrimary } from '../../../src/control/catalog/nodes/metadata-cluster.ts';
import { storageNodeId } from '../../../src/base/core/ids.ts';
import { homeAt, type Home } from '../../../src/control/manager/home.ts';
import { storeMetadataNodes } from '../../../src/control/manager/metadata-nodes.ts';
import { outsideFile } from '../../../src/control/manager/outside-file.ts';
import { readMetadataCredentials, writeMetadataCredentials } from '../../../src/control/manager/secrets.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const { signal } = new AbortController();
const account = (user: string) => ({ user, password: `${user} password` });
const accounts = {
  management: account('management'),
  replication: account('replication'),
  monitor: account('monitor'),
};
const first = {
  machineId: 3,
  instanceId: 'metadata',
  hostaddr: '10.0.0.1',
  port: 35_003,
  agentPort: 35_002,
  memoryMb: 300,
};

async function founded(): Promise<{ readonly home: Home; readonly open: () => MetadataCluster }> {
  const home = homeAt(await scratchDirectory());
  await mkdir(home.metadataDirectory, { recursive: true });
  const open = (): MetadataCluster =>
    new MetadataCluster(outsideFile(home.metadataRecordFile), 'k'.repeat(43));
  await open().found(first, { accounts, epoch: 4 }, signal);
  return { home, open };
}

async function withReplica(cluster: MetadataCluster): Promise<void> {
  await cluster.change(({ nodes, ...record }) => {
    const replica = { ...first, id: 2, hostaddr: '10.0.0.2', instanceId: 'metadata-j7-n1' };
    const role = { memberState: 'replica', status: 'active', isAbsentHolder: false } as const;
    return { ...record, nodes: [...nodes, { ...replica, ...role }] };
  }, signal);
}

describe('the record of the metadata cluster', () => {
  it('records it as a shard that another manager can read', async () => {
    const { open } = await founded();
    await withReplica(open());
    const step = { task: '-1-1', step: 'promote', text: 'is the primary', old: first };
    await open().setPrimary(storageNodeId(2), step, signal);
    const found = await open().shardRecord(signal);
    expect(found?.shard).toMatchObject({ fullsyncLevel: 1, acknowledgements: 0 });
    expect(found?.nodes.map(({ hostaddr, memberState }) => [hostaddr, memberState])).toEqual([
      ['10.0.0.1', 'replica'],
      ['10.0.0.2', 'source'],
    ]);
    expect(found?.access.account('replication')).toEqual(accounts.replication);
    const record = await open().read(signal);
    expect(record && metadataPrimary(record).hostaddr).toBe('10.0.0.2');
    expect(record?.steps).toHaveLength(1);
  });

  it('tells its servers to the commands on a machine that knows only the first', async () => {
    const { home, open } = await founded();
    await mkdir(home.secretsDirectory);
    const { hostaddr, port } = first;
    await writeMetadataCredentials(home, { nodes: [{ hostaddr, port }], ...accounts.management });
    await withReplica(open());
    const record = await open().read(signal);
    if (record === undefined) throw new Error('it was founded');
    await storeMetadataNodes(home, open(), record);
    const nodes = [hostaddr, '10.0.0.2'].map((one) => ({ hostaddr: one, port }));
    expect(await readMetadataCredentials(home)).toEqual({ nodes, ...accounts.management });
  });

  it('loses no change if two happen at the same time', async () => {
    const cluster = (await founded()).open();
    const add = (text: string) => cluster.addStep({ task: 't', step: 'fence', text, old: first }, signal);
    await Promise.all(['a', 'b', 'c', 'd', 'e'].map(add));
    const texts = (await cluster.read(signal))?.steps.map(({ text }) => text);
    expect(texts?.toSorted()).toEqual(['a', 'b', 'c', 'd', 'e']);
  });

  it('is founded once, and a failover of it counts as one', async () => {
    const cluster = (await founded()).open();
    await withReplica(cluster);
    await cluster.found({ ...first, hostaddr: '10.0.0.9' }, { accounts, epoch: 5 }, signal);
    await cluster.setPrimary(storageNodeId(2), { task: 't', step: 'promote', text: '', old: first }, signal);
    const found = await cluster.shardRecord(signal);
    expect(found?.nodes).toHaveLength(2);
    expect(found?.recentFailovers).toBe(1);
  });
});
