import { pino } from 'pino';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Catalog } from '../../src/control/catalog/catalog.ts';
import { MetadataDatabase } from '../../src/control/catalog/database/database.ts';
import { InstallationAuthority } from '../../src/control/catalog/trust/installation-authority.ts';
import { KnownServers } from '../../src/control/catalog/trust/known-servers.ts';
import { nothingOutside } from '../../src/control/catalog/nodes/metadata-cluster.ts';
import { NodeAccess } from '../../src/control/catalog/node-access.ts';
import type { OpenShardKind } from '../../src/control/catalog/shard-kinds/sources.ts';
import { AgentClients } from '../../src/base/client/agent-clients.ts';
import { instanceId, machineId, storageNodeId } from '../../src/base/core/ids.ts';
import type { StorageNode } from '../../src/base/core/model.ts';
import { WatchMetrics } from '../../src/control/ha/watch/watch-metrics.ts';
import { makeWatches } from '../../src/control/manager/watches.ts';
import { startAgent } from '../../src/main/agent.ts';
import { accountFor, agentOptions, mysqlSpec, testClient, testSecret } from '../support/agent-fixture.ts';
import { ids, keep, ownRole, primaryOf, steps } from '../support/fakes/memory-shards.ts';
import { scratchDirectory } from '../support/scratch.ts';

// A new kind of shard only needs its file and a line in the registry.
vi.mock('../../src/control/catalog/shard-kinds/registry.ts', async (original) => {
  const { memoryShards } = await import('../support/fakes/memory-shards.ts');
  const { shardKinds } = await original<{ shardKinds: readonly OpenShardKind[] }>();
  return { shardKinds: [...shardKinds, memoryShards] };
});

const hostaddr = '127.0.2.72';
const firstPort = 22_720;
const patient = { timeout: 30_000, interval: 100 };
const { signal } = new AbortController();

const account = (purpose: 'management' | 'replication') => [purpose, accountFor(purpose)] as const;
const access = new NodeAccess(new Map([account('management'), account('replication')]));

/** A manager's health checks, without a metadata server. */
async function startChecks(): Promise<void> {
  const nowhere = { hostaddr, port: 1, user: 'nobody', password: '', database: 'none' };
  const database = MetadataDatabase.open(nowhere);
  const noStore = async (): Promise<void> => {};
  const outside = nothingOutside;
  const authority = await InstallationAuthority.open({
    secret: testSecret,
    catalogKey: testSecret,
    outside,
    known: undefined,
    store: noStore,
  });
  const { shardWatch, agentWatch } = makeWatches({
    catalog: new Catalog(database, testSecret),
    agents: new AgentClients({ secret: testSecret, epoch: () => 1 }),
    logger: pino({ level: 'silent' }),
    metrics: new WatchMetrics(),
    loadLimit: { share: () => 1 },
    failover: undefined,
    lostMachine: undefined,
    authority,
    known: new KnownServers({ authority, until: new Map(), store: noStore }),
    metadataAccount: nowhere,
    submit: () => Promise.reject(new Error('no job is needed')),
    onLostLeadership: () => {},
    onDiagnosis: () => {},
    onReport: () => {},
  });
  onTestFinished(async () => {
    await Promise.all([shardWatch.stop(), agentWatch.stop()]);
    await database.close();
  });
  agentWatch.start();
  shardWatch.start();
}

test('another kind of shard is set up and fails over like the others, with its own ledger', async () => {
  const directory = await scratchDirectory();
  const agent = await startAgent(await agentOptions(directory, { hostaddr, port: 0 }));
  onTestFinished(() => agent.close());
  const client = testClient(agent.address);
  const nodes = [1, 2, 3].map((number): StorageNode => ({
    id: storageNodeId(number),
    ...ids,
    machineId: machineId(1),
    instanceId: instanceId(`other-${String(number)}`),
    hostaddr,
    port: firstPort + 10 * number,
    agentPort: agent.address.port,
    memberState: number === 1 ? 'source' : 'replica',
    status: 'active',
    isAbsentHolder: false,
  }));
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => client.remove(node.instanceId)));
  });
  await Promise.all(
    nodes.map(({ instanceId: id, port }) =>
      client.create(id, mysqlSpec({ hostaddr, port, directory }, { labels: { role: ownRole } })),
    ),
  );
  const name = 'other';
  keep({
    shard: {
      id: ids.shardId,
      clusterId: ids.clusterId,
      name,
      fullsyncLevel: 1,
      acknowledgements: 1,
      degrade: { enabled: false, afterSeconds: 5 },
    },
    cluster: { id: ids.clusterId, name, nickName: name, haMode: 'rbr', whenCreated: new Date(0) },
    nodes,
    comps: [],
    access,
    recentFailovers: 0,
    noSwitchUntil: null,
  });
  await startChecks();

  const onPrimary = async (statement: string): Promise<unknown> => {
    const primary = primaryOf();
    if (primary === undefined) return 'no primary';
    return access.mysql(primary, signal, (session) => session.query(statement)).catch(String);
  };
  await expect.poll(() => onPrimary('CREATE DATABASE IF NOT EXISTS shop'), patient).toEqual([]);
  await onPrimary('CREATE TABLE shop.orders (id int PRIMARY KEY)');
  await onPrimary('INSERT INTO shop.orders VALUES (7)');

  const [first] = nodes;
  if (first !== undefined) await client.stop(first.instanceId, 'immediate');
  await expect.poll(() => primaryOf()?.id, patient).not.toBe(first?.id);
  await expect.poll(() => onPrimary('DELETE FROM shop.orders WHERE id = 8'), patient).toEqual([]);
  expect(await onPrimary('SELECT id FROM shop.orders')).toEqual([{ id: 7 }]);
  expect(steps).toContain('promote');
});
