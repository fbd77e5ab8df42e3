import type { InstanceView } from '../../../base/core/agent-protocol.ts';
import { metadataClusterId } from '../../../base/core/ids.ts';
import { installedVersions } from '../../../base/core/versions/installed-versions.ts';
import { installCommand, isSameSeries, versionToRun } from '../../../base/core/versions/mysql-versions.ts';
import { runsReplacedBuild } from '../../../base/core/versions/replaced-build.ts';
import { compareVersions, matchesVersion, newestOf } from '../../../base/core/versions/version-order.ts';
import type { AgentFacts, Facts } from './facts.ts';
import { finding, type Finding } from './findings.ts';
import type { UnderWay } from './under-way.ts';

interface VersionComparison {
  readonly findings: readonly Finding[];
  readonly notices: readonly Finding[];
}

/** A database server, with what its machine has. */
interface Server {
  readonly instanceId: string;
  readonly hostaddr: string;
  readonly version: string;
  /** Undefined if this is unknown. */
  readonly installed: readonly string[] | undefined;
}

interface StorageServer extends Server {
  readonly clusterId: number;
  readonly shard: string;
}

type Agents = ReadonlyMap<string, AgentFacts['answer']>;

/** Which versions run together, and which are installed. Clusters that a job changes are left out. Pure. */
export function compareEngineVersions(facts: Facts, underWay: UnderWay): VersionComparison {
  const agents: Agents = new Map(facts.agents.map(({ hostaddr, answer }) => [hostaddr, answer]));
  const storage = storageServers(facts, agents).filter(({ clusterId }) => !underWay.cluster(clusterId));
  const findings = storage.flatMap(missingMysql);
  const notices = [...storage.flatMap(replacedMysql), ...oldLibraries(facts, underWay)];
  for (const [id, servers] of Map.groupBy(storage, ({ clusterId }) => clusterId)) {
    const where = `cluster ${String(id)}`;
    const mixed = [...Map.groupBy(servers, ({ shard }) => shard)].filter(([, nodes]) =>
      hasSeveralSeries(nodes),
    );
    findings.push(
      ...mixed.map(([name, nodes]) => finding('series_mixed', `${where} ${name}`, mix('MySQL', nodes))),
    );
    if (mixed.length === 0) notices.push(...mixedVersions(where, 'MySQL', servers));
    notices.push(...unusedVersion(where, 'MySQL', servers));
  }
  for (const { cluster, comps } of facts.catalog.clusters) {
    if (underWay.cluster(cluster.id)) continue;
    const servers = comps.flatMap((comp) => serverOf(comp, 'postgres', agents));
    const where = `cluster ${String(cluster.id)}`;
    notices.push(
      ...servers.flatMap(replacedPostgres),
      ...mixedVersions(where, 'PostgreSQL', servers),
      ...unusedVersion(where, 'PostgreSQL', servers),
    );
  }
  return { findings, notices };
}

function oldLibraries({ agents, singleMetadata }: Facts, underWay: UnderWay): readonly Finding[] {
  const servers: readonly Pick<Server, 'instanceId' | 'hostaddr'>[] = [
    ...(singleMetadata?.hasOldLibraries === true ? [{ ...singleMetadata, instanceId: 'metadata' }] : []),
    ...agents.flatMap(
      ({ answer }) => answer?.instances.filter((view) => runsReplacedBuild(view, answer.engines ?? {})) ?? [],
    ),
  ];
  return servers
    .filter(({ instanceId }) => !underWay.instance(instanceId))
    .map((server) =>
      finding(
        'libraries_replaced',
        placeOf(server),
        'it runs libraries that setup has replaced since its start',
      ),
    );
}

function installedOn(agents: Agents, hostaddr: string, engine: string): readonly string[] | undefined {
  const engines = agents.get(hostaddr)?.engines;
  return engines === undefined ? undefined : installedVersions(engines, engine);
}

/** Empty if its agent has not reported it. */
function serverOf(
  { instanceId, hostaddr }: Pick<InstanceView, 'instanceId' | 'hostaddr'>,
  engine: string,
  agents: Agents,
): readonly Server[] {
  const view = agents.get(hostaddr)?.instances.find((one) => one.instanceId === instanceId);
  if (view === undefined || !/^\d/.test(view.engineVersion)) return [];
  return [
    { instanceId, hostaddr, version: view.engineVersion, installed: installedOn(agents, hostaddr, engine) },
  ];
}

function storageServers({ shards, singleMetadata }: Facts, agents: Agents): readonly StorageServer[] {
  const nodes = shards.flatMap(({ cluster, shard, nodes: seen }) =>
    seen
      .flatMap(({ node }) => serverOf(node, 'mysql', agents))
      .map((server) => ({ ...server, clusterId: cluster.id, shard: shard.name })),
  );
  if (singleMetadata === undefined) return nodes;
  const installed = installedOn(agents, singleMetadata.hostaddr, 'mysql');
  const metadata = { instanceId: 'metadata', clusterId: metadataClusterId, shard: 'metadata', installed };
  return [{ ...singleMetadata, ...metadata }, ...nodes];
}

const placeOf = ({ instanceId, hostaddr }: Pick<Server, 'instanceId' | 'hostaddr'>): string =>
  `${instanceId} on ${hostaddr}`;

const hasSeveralSeries = (servers: readonly Server[]): boolean =>
  servers.some(({ version }) => !isSameSeries(version, servers[0]?.version ?? version));

/** Such as `MySQL 8.4.2 on a, b; 9.7.4 on c`. */
function mix(title: string, servers: readonly Server[]): string {
  const sorted = servers.toSorted((a, b) => compareVersions(a.version, b.version));
  const parts = [...Map.groupBy(sorted, ({ version }) => version)].map(
    ([version, some]) => `${version} on ${some.map(({ instanceId }) => instanceId).join(', ')}`,
  );
  return `${title} ${parts.join('; ')}`;
}

function mixedVersions(where: string, title: string, servers: readonly Server[]): readonly Finding[] {
  const isMixed = new Set(servers.map(({ version }) => version)).size > 1;
  return isMixed ? [finding('versions_mixed', where, mix(title, servers))] : [];
}

function unusedVersion(where: string, title: string, servers: readonly Server[]): readonly Finding[] {
  const newest = newestOf(servers.flatMap(({ installed = [] }) => installed));
  const used = newestOf(servers.map(({ version }) => version));
  if (newest === undefined || used === undefined || compareVersions(newest, used) <= 0) return [];
  const lacking = new Set(
    servers.filter(({ installed }) => installed?.includes(newest) === false).map(({ hostaddr }) => hostaddr),
  );
  const except = lacking.size === 0 ? '' : `, except on ${[...lacking].join(', ')}`;
  return [finding('version_unused', where, `it runs ${title} ${used}, and ${newest} is installed${except}`)];
}

function missingMysql(server: Server): readonly Finding[] {
  const { version, installed } = server;
  if (installed === undefined || versionToRun(version, installed) !== undefined) return [];
  const why = `its data need MySQL ${version}, which is not installed any more: run \`${installCommand(version)}\` there`;
  return [finding('version_missing', placeOf(server), why)];
}

function replaced(server: Server, title: string, next: string | undefined): readonly Finding[] {
  if (next === undefined || next === server.version) return [];
  const why = `it was started with ${title} ${server.version}, which ${next} has replaced on the machine`;
  return [finding('version_replaced', placeOf(server), why)];
}

const replacedMysql = (server: Server): readonly Finding[] =>
  replaced(server, 'MySQL', versionToRun(server.version, server.installed ?? []));

function replacedPostgres(server: Server): readonly Finding[] {
  const major = String(Number.parseInt(server.version, 10));
  const next = server.installed?.find((version) => matchesVersion(version, major));
  return replaced(server, 'PostgreSQL', next);
}
