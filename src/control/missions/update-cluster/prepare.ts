import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { metadataClusterId, metadataShardId, type ClusterId, type ShardId } from '../../../base/core/ids.ts';
import { colonAddress, type HostPort, type ProxyNode } from '../../../base/core/model.ts';
import { installCommand, isSameSeries, seriesOf } from '../../../base/core/versions/mysql-versions.ts';
import { isAtLeast } from '../../../base/core/versions/version-order.ts';
import { requireWholeCluster, type ShapeRules } from '../clusters/admit-change.ts';
import type { Context } from '../clusters/orders.ts';
import { instancePlaceOf } from '../nodes/removal.ts';
import { refuseIfAny } from './checks.ts';
import { chooseMysql, unusedVersion, type VersionedServer } from './choose-versions.ts';
import { surveyMetadataServer, metadataServerObstacles } from './metadata-server.ts';
import { storageRestartsOf } from './old-libraries.ts';
import { newest, unknownCluster, type UpdateClusterParas } from './parameters.ts';
import { computeObstacles, computeUpdates, localDataObstacles } from './prepare-compute.ts';
import { pauseOf, shardObstacles, shardUpdateOf } from './prepare-storage.ts';
import type { UpdateClusterPrepared } from './prepared.ts';
import { survey, surveyShard, type SurveyedShard } from './survey.ts';

export const updateClusterRules = ({ cluster_id: id }: UpdateClusterParas): ShapeRules => ({
  clusterId: id,
  codes: { unknown: unknownCluster, withoutMemo: unknownCluster },
  check: () => [],
});

/** What a part of the cluster needs. */
interface Findings {
  readonly changes: Partial<UpdateClusterPrepared>;
  readonly obstacles: readonly string[];
  /** What applications would notice besides switchovers. */
  readonly pauses: readonly string[];
}

const nothing: Findings = { changes: {}, obstacles: [], pauses: [] };

/** Chooses the versions, and checks everything that can be known before the first restart. */
export async function prepareUpdateCluster(
  context: Context,
  paras: UpdateClusterParas,
): Promise<UpdateClusterPrepared> {
  const { named, parts } =
    paras.cluster_id === metadataClusterId
      ? await ofMetadata(context, paras)
      : await ofCluster(context, paras);
  const pauses = parts.flatMap((part) => part.pauses);
  const unasked = paras.allow_pause === true || pauses.length === 0 ? [] : [needsConsent(pauses)];
  refuseIfAny([...parts.flatMap(({ obstacles }) => obstacles), ...unasked]);
  const prepared = parts.reduce<UpdateClusterPrepared>((all, { changes }) => ({ ...all, ...changes }), {
    ...named,
    shards: [],
    proxies: [],
    comps: [],
  });
  for (const text of [...summaryOf(prepared), ...pauses]) await context.note(text);
  return prepared;
}

const needsConsent = (pauses: readonly string[]): string =>
  `${pauses.join('; ')}. To accept this, give allow_pause 1 (--allow-pause)`;

interface Examined {
  readonly named: Pick<UpdateClusterPrepared, 'clusterId' | 'clusterName' | 'settings'>;
  readonly parts: readonly Findings[];
}

async function ofCluster(context: Context, paras: UpdateClusterParas): Promise<Examined> {
  const { services, signal } = context;
  const { cluster, settings, shards, comps } = await requireWholeCluster(
    services,
    updateClusterRules(paras),
    signal,
  );
  const { database, proxies: records } = services.catalog;
  const proxies = await database.read((sql) => records.list(sql, cluster.id), signal);
  const both = paras.mysql_version === undefined && paras.postgres_version === undefined ? newest : undefined;
  const { mysql_version: mysql = both, postgres_version: postgres = both } = paras;
  let compute = nothing;
  if (postgres !== undefined) {
    const surveyed = { comps: await survey(context, comps), proxies };
    const updates = await computeUpdates(context, surveyed, postgres);
    const alone =
      comps.length === 1 ? ['the cluster has one compute node, and cannot be used while it restarts'] : [];
    if (updates.length > 0) {
      const faults = computeObstacles(surveyed);
      // A node that is down cannot be asked.
      const obstacles = faults.length > 0 ? faults : await localDataObstacles(context, cluster.id, updates);
      compute = { changes: { comps: updates }, obstacles, pauses: alone };
    }
  }
  // A new compute node gets a new proxy.
  const replaced = new Set(compute.changes.comps?.flatMap((comp) => (comp.successor ? [comp.nodeId] : [])));
  const routers = proxies.filter(({ protocol, compId }) => protocol === 'mysql' && !replaced.has(compId));
  const order = { cluster: cluster.id, shards: shards.map(({ id }) => id), routers };
  const storage = mysql === undefined ? nothing : await ofMysql(context, order, mysql);
  const updated = new Set(storage.changes.proxies?.map(({ instanceId }) => instanceId));
  const kept = proxies.filter(
    ({ protocol, compId, instanceId }) =>
      (protocol === 'mysql' ? mysql : postgres) !== undefined &&
      !replaced.has(compId) &&
      !updated.has(instanceId),
  );
  const proxyRestarts = (await survey(context, kept)).flatMap(({ node, hasOldLibraries }) =>
    hasOldLibraries ? [instancePlaceOf(node)] : [],
  );
  const isOnlyProxy = comps.length === 1 && updated.size + proxyRestarts.length > 0;
  const proxy = { ...nothing, pauses: ['the cluster has one proxy, which cannot be used while it restarts'] };
  return {
    named: { clusterId: cluster.id, clusterName: cluster.name, settings },
    parts: [storage, { ...(isOnlyProxy ? proxy : nothing), changes: { proxyRestarts } }, compute],
  };
}

async function ofMetadata(context: Context, paras: UpdateClusterParas): Promise<Examined> {
  const { mysql_version: wanted = newest } = paras;
  const named = { clusterId: metadataClusterId, clusterName: 'the metadata cluster' };
  if ((await context.services.catalog.shardRecords.find(metadataShardId, context.signal)) !== undefined) {
    const order = { cluster: metadataClusterId, shards: [metadataShardId], routers: [] };
    return { named, parts: [await ofMysql(context, order, wanted)] };
  }
  const server = await surveyMetadataServer(context);
  const change = { from: server.version, to: await mysqlFor(context, [server], wanted) };
  if (change.from === change.to && !server.hasOldLibraries) return { named, parts: [] };
  const findings = {
    changes: { metadataServer: change, ...(await backupAfter(context, metadataClusterId, [change])) },
    obstacles: await metadataServerObstacles(context, server.view, change),
    pauses: [
      'there is one metadata server: while it restarts, jobs, failovers, DDL and commits over several shards wait or fail in all clusters (add_nodes avoids this)',
    ],
  };
  return { named, parts: [findings] };
}

async function mysqlFor(
  context: Context,
  servers: readonly VersionedServer[],
  wanted: string,
): Promise<string> {
  const chosen = chooseMysql(servers, wanted);
  const unused = wanted === newest ? unusedVersion(servers, chosen) : null;
  if (unused !== null) await context.note(`MySQL ${unused}`);
  return chosen;
}

interface MysqlServers {
  readonly cluster: ClusterId;
  readonly shards: readonly ShardId[];
  readonly routers: readonly ProxyNode[];
}

async function ofMysql(context: Context, servers: MysqlServers, wanted: string): Promise<Findings> {
  const surveyed = await Promise.all(servers.shards.map((id) => surveyShard(context, id)));
  const nodes = await survey(
    context,
    surveyed.flatMap(({ now }) => now.nodes),
  );
  if (nodes.length === 0) throw new KlusterError('update_refused', 'the cluster has no storage node');
  const to = await mysqlFor(context, nodes, wanted);
  const outdated = surveyed.filter((shard) => shardUpdateOf(shard, to) !== null);
  const restartsOf = (shard: SurveyedShard) => storageRestartsOf(shard, nodes, to);
  const changed = surveyed.filter((shard) => outdated.includes(shard) || restartsOf(shard).length > 0);
  // A node that an earlier update has left down stops this one too.
  const checked = changed.length > 0 ? surveyed : [];
  const routers = (await survey(context, servers.routers)).filter(({ version }) => !isAtLeast(version, to));
  const lacking = routers.filter(({ installed }) => !installed.includes(to));
  const changes = nodes.map(({ version }) => ({ from: version, to }));
  return {
    changes: {
      shards: outdated.flatMap((shard) => shardUpdateOf(shard, to) ?? []),
      storageRestarts: surveyed.flatMap(restartsOf),
      proxies: routers
        .filter((router) => !lacking.includes(router))
        .map(({ node, version }) => ({ ...instancePlaceOf(node), from: version, to })),
      ...(await backupAfter(context, servers.cluster, changes)),
    },
    obstacles: [
      ...(await Promise.all(checked.map((shard) => shardObstacles(context, shard, to)))).flat(),
      // A proxy serves all servers that are not newer than itself.
      ...lacking
        .filter(({ version }) => !isAtLeast(version, seriesOf(to)))
        .map(
          ({ hostaddr }) =>
            `MySQL Router ${to} is not installed on ${hostaddr}: run \`${installCommand(to)}\` there`,
        ),
    ],
    pauses: changed.flatMap((shard) => pauseOf(shard, to) ?? []),
  };
}

/**
 * Images of the old series still restore. But each such restore would upgrade the data, and the series after the next one
 * could not open them.
 */
async function backupAfter(
  { services, signal }: Context,
  cluster: ClusterId,
  changes: readonly { readonly from: string; readonly to: string }[],
): Promise<Pick<UpdateClusterPrepared, 'backupStorage'>> {
  if (changes.every(({ from, to }) => isSameSeries(from, to))) return {};
  const { database, backups, clusters } = services.catalog;
  const storage = await database.read(async (sql) => {
    const owners = cluster === metadataClusterId ? (await clusters.list(sql)).map(({ id }) => id) : [cluster];
    for (const owner of owners) {
      const [last] = await backups.list(sql, owner);
      if (last !== undefined) return last.storage;
    }
    return undefined;
  }, signal);
  return storage === undefined ? {} : { backupStorage: storage };
}

/** For the preview. */
function summaryOf(prepared: UpdateClusterPrepared): readonly string[] {
  const { shards, metadataServer, proxies, comps, storageRestarts = [], proxyRestarts = [] } = prepared;
  const nodes = shards.flatMap(({ replicas, primary }) =>
    primary === null ? replicas : [...replicas, primary],
  );
  const replaced = comps.filter(({ successor }) => successor !== null);
  const restarted = comps.filter(({ successor }) => successor === null);
  const lines = [
    changeOf('MySQL', metadataServer === undefined ? nodes : [metadataServer], ''),
    restartOf(storageRestarts, ''),
    restartOf(proxyRestarts, '. Their clients must connect again'),
    changeOf('MySQL Router', proxies, '. Clients of each proxy must connect again'),
    changeOf(
      'PostgreSQL',
      restarted,
      '. Clients of poolers wait during each restart; other clients must connect again',
    ),
    changeOf(
      'PostgreSQL',
      replaced,
      '. New compute nodes take over the addresses and settings, and have new ids. Their clients must connect again',
    ),
  ].flat();
  return lines.length > 0 ? lines : ['nothing to do: all nodes have these versions already'];
}

const restartOf = (servers: readonly HostPort[], effect: string): readonly string[] =>
  servers.length === 0
    ? []
    : [`these servers restart to get new libraries: ${servers.map(colonAddress).join(', ')}${effect}`];

function changeOf(
  engine: string,
  changes: readonly { readonly from: string; readonly to: string }[],
  effect: string,
): readonly string[] {
  if (changes.length === 0) return [];
  const all = (side: 'from' | 'to'): string => [...new Set(changes.map((change) => change[side]))].join(', ');
  const installed = engine === 'PostgreSQL' ? 'extension and libraries' : 'libraries';
  const what =
    all('from') === all('to')
      ? `${all('to')} gets the installed ${installed}`
      : `${all('from')} → ${all('to')}`;
  return [
    `${engine} ${what} on ${String(changes.length)} ${changes.length === 1 ? 'node' : 'nodes'}${effect}`,
  ];
}
