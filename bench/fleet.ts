import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { BenchCluster } from './failover/bench-cluster.ts';
import { coresOf, type Crowd, gather, inCrowd, outage, removeGroups } from './fleet/crowded-failover.ts';
import { computeConnections, percentOfCore, statementsPerSecond } from './fleet/metadata-load.ts';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { createPlainCluster, withSessions } from './support/clusters.ts';
import { BenchInstallation } from './support/installation.ts';
import { median } from './support/statistics.ts';
import { report, type Figures, type Targets } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** What real clusters cost the manager and the metadata server, and whether they delay the failover of another one. */

const computer = '127.0.24.151';
const ofVictim = [computer, '127.0.24.152', '127.0.24.153'];
const ofOthers = ['127.0.24.154', '127.0.24.155'];
const addresses = { manager: '127.0.24.150', machines: [...ofVictim, ...ofOthers] };
const layout = { comps: '2', dbcfg: '1', storage_iplists: ofOthers, computer_iplists: ofOthers };
const usual = { clusters: 10, sessions: 200, flooders: 20, seconds: 30, rounds: 5 };
const quick = { clusters: 2, sessions: 10, flooders: 4, seconds: 3, rounds: 1 };

type Size = typeof usual;

const titles = {
  node: 'metadata statements a second: each idle compute node',
  manager: 'metadata statements a second: the manager with one idle cluster',
  connections: 'metadata connections with idle sessions that have committed on two shards',
  cpu: 'all clusters idle: manager and metadata server, % of a core',
  failover: 'failover beside backups and a flood ÷ alone',
};

const targets: Targets = {
  [titles.node]: { atMost: 5 },
  [titles.manager]: { atMost: 10 },
  [titles.connections]: { atMost: 20 },
  [titles.cpu]: { atMost: 15 },
  [titles.failover]: { atMost: 2 },
};

export function benchFleet(options: BenchOptions): Promise<Result> {
  const size = options.quick ? quick : { ...usual, rounds: options.rounds ?? usual.rounds };
  return withWorkspace(
    addresses.machines,
    async (directory) => {
      const installation = await BenchInstallation.start(directory, {
        ...addresses,
        failover: { fastPerHour: 1_000_000 },
      });
      const agents = (await installation.processes()).slice(-ofOthers.length);
      gather('servers', agents);
      const first = await createPlainCluster(installation, {
        ...layout,
        shards: '2',
        max_connections: '200',
      });
      const ofOne = await oneCluster(installation, first, size);
      const clusters = [first];
      while (clusters.length < size.clusters)
        clusters.push(await createPlainCluster(installation, { ...layout, shards: '1' }));
      // Until the manager has made its first checks of the new clusters.
      await sleep(2 * size.seconds * 1000);
      const idle = {
        [titles.cpu]: await percentOfCore(installation, size.seconds),
        'all clusters idle: metadata statements a second of the manager': (
          await statementsPerSecond(installation, size.seconds)
        ).others,
      };
      console.error({ ...ofOne, ...idle });
      const victim = await BenchCluster.create(installation, {
        haMode: 'rbr',
        storage: ofVictim,
        computer,
      });
      const figures = {
        ...ofOne,
        ...idle,
        ...(await failovers(
          installation,
          victim,
          { first, clusters, agents, vault: join(directory, 'vault') },
          size,
        )),
      };
      const lost = await victim.lostSince();
      report('fleet', figures, targets);
      return {
        table: [
          ['what', 'measured'],
          ...Object.entries(figures).map(([title, value]) => [title, shown(value)]),
        ],
        method:
          `${String(size.clusters)} clusters with two compute nodes each, ${String(size.sessions)} idle sessions, windows of ${String(size.seconds)} s. ` +
          `Failovers of a further cluster: median of ${roundsOf(size.rounds)}. Meanwhile the others back up on ${String(coresOf.backups)} cores, ` +
          `and ${String(size.flooders)} sessions of one take advisory locks on ${String(coresOf.flood)} cores. ` +
          `Their servers and agents share ${String(coresOf.servers)} cores. The metadata server and its copies have no limit.`,
        faults: lost === 0 ? [] : [`${String(lost)} acknowledged rows are lost`],
      };
    },
    removeGroups,
  );
}

async function oneCluster(installation: BenchInstallation, cluster: string, size: Size): Promise<Figures> {
  await sleep((size.seconds * 1000) / 2);
  const { compute, others } = await statementsPerSecond(installation, size.seconds);
  const { shards, comps } = await installation.client.cluster(cluster);
  const connections = await withSessions(
    installation,
    { cluster, count: size.sessions },
    async (sessions) => {
      for (const [index, { shard_id: shard }] of shards.entries())
        await sessions[0]?.query(
          `CREATE TABLE part_${String(index)} (id serial PRIMARY KEY) WITH (shard = ${String(shard)})`,
        );
      for (const session of sessions)
        await session.query('INSERT INTO part_0 DEFAULT VALUES; INSERT INTO part_1 DEFAULT VALUES');
      await sleep(3000);
      return computeConnections(installation);
    },
  );
  return {
    [titles.node]: compute / comps.length,
    [titles.manager]: others,
    [titles.connections]: connections,
  };
}

async function failovers(
  installation: BenchInstallation,
  victim: BenchCluster,
  {
    first,
    vault,
    ...others
  }: Pick<Crowd, 'clusters' | 'agents'> & { readonly first: string; readonly vault: string },
  size: Size,
): Promise<Figures> {
  const outages: number[] = [];
  const medianOutage = async (): Promise<number> => {
    for (let round = 0; round < size.rounds; round += 1) {
      await victim.untilWhole();
      outages.push(await outage(victim, outages.length));
      console.error(`failover ${String(outages.length)}: ${shown(outages.at(-1))} ms without writes`);
    }
    return median(outages.slice(-size.rounds));
  };
  // Before there is a storage, so that no scheduled backup runs.
  const alone = await medianOutage();
  await installation.run('create_backup_storage', { name: 'bench', stype: 'LOCAL', path: vault });
  const { value, floodPerSecond } = await withSessions(
    installation,
    { cluster: first, count: size.flooders },
    (flooders) => inCrowd({ installation, ...others, flooders }, medianOutage),
  );
  return {
    'failover alone, ms without writes': alone,
    [titles.failover]: value / alone,
    'the flood: metadata transactions a second': floodPerSecond,
  };
}
