import { Catalog } from '../catalog/catalog.ts';
import { clusterScope } from '../catalog/trust/credentials.ts';
import { MetadataDatabase } from '../catalog/database/database.ts';
import { isTemporaryCluster } from '../../base/core/backups/temporary-cluster.ts';
import { hasCode } from '../../base/core/errors/has-code.ts';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import {
  colonAddress,
  type Cluster,
  type ComputeNode,
  type HostPort,
  type ProxyNode,
} from '../../base/core/model.ts';
import { parseHostPort } from '../../base/core/parameters/address.ts';
import { called, type Named } from '../../base/core/parameters/names.ts';
import { isSuperReadOnly } from '../../base/engines/mysql/replication/read-only.ts';
import { withMysql } from '../../base/engines/mysql/session/connection.ts';
import type { ProxyKind } from '../../base/engines/proxy-kind.ts';
import type { TlsOf } from '../../base/engines/sql.ts';
import type { Home } from '../manager/home.ts';
import { catalogKey, readMetadataCredentials, type MetadataCredentials } from '../manager/secrets.ts';
import { knownTls } from '../manager/server-authority.ts';
import type { ServerAccess } from './connection-url.ts';
import { usageError } from './exit.ts';

/** Options that select a database server. */
export interface ServerChoice {
  readonly metadata?: boolean;
  readonly cluster?: string;
  readonly comp?: string;
  /** `true`: the first one. */
  readonly shard?: string | true;
  readonly node?: string;
  /** For compute nodes: the account for applications instead of the administrator. */
  readonly application?: boolean;
  /** The server of this kind beside a compute node, with the account of applications. */
  readonly beside?: ProxyKind;
  /** All compute nodes of the cluster, or the servers beside them. */
  readonly all?: boolean;
  /** If no compute node is named, the client also gets the other ones, because the first may drain. */
  readonly withFallback?: boolean;
}

/**
 * Address and administrator account of a server, from the files of the home and the metadata database. The
 * manager is not used, because its API never returns these passwords.
 */
export async function serverAccess(
  home: Home,
  choice: ServerChoice,
  signal: AbortSignal,
): Promise<ServerAccess> {
  const wanted = wantedServer(choice);
  if (wanted.kind === 'metadata') {
    const tlsOf = await knownTls(home);
    const access = await metadataServer(await metadataCredentials(home), { purpose: 'write', tlsOf }, signal);
    return tlsOf(access.hostaddr) === undefined ? access : { ...access, authority: home.serverAuthorityFile };
  }
  return withCatalog(home, signal, async (catalog) => {
    const isAny = choice.withFallback === true && wanted.kind === 'compute' && wanted.comp === null;
    const access = await clusterServer(catalog, isAny ? { ...wanted, all: 'active first' } : wanted, signal);
    const certified = await catalog.database.read((sql) => catalog.certificates.list(sql), signal);
    const servers = [access, ...(access.others ?? [])];
    const until = Math.min(...servers.map(({ hostaddr }) => certified.get(hostaddr)?.getTime() ?? 0));
    // Proxies have certificates of their own.
    if ((wanted.kind === 'beside' && access.engine === 'mysql') || until < Date.now()) return access;
    return { ...access, authority: home.serverAuthorityFile };
  });
}

/** Opens the catalog for reading, without a manager, from the files of the home. */
export async function withCatalog<T>(
  home: Home,
  signal: AbortSignal,
  work: (catalog: Catalog) => Promise<T>,
): Promise<T> {
  const tlsOf = await knownTls(home);
  const server = await metadataServer(await metadataCredentials(home), { purpose: 'read', tlsOf }, signal);
  const database = MetadataDatabase.open({ ...server, tlsOf });
  try {
    return await work(new Catalog(database, await catalogKey(home)));
  } finally {
    await database.close();
  }
}

/** Id (unique in the installation) or name; null: the first one of the cluster. */
type Chosen = string | null;

type WantedInCluster = {
  /** Null: the only one. */
  readonly cluster: string | null;
  /** Those of all compute nodes, instead of one. */
  readonly all?: true | 'active first';
} & (
  | { readonly kind: 'compute'; readonly comp: Chosen; readonly application: boolean }
  /** Beside this compute node. */
  | { readonly kind: 'beside'; readonly proxy: ProxyKind; readonly comp: Chosen }
  /** The primary, or a node with this id or address. */
  | { readonly kind: 'storage'; readonly shard: Chosen; readonly node: Chosen }
);

type WantedServer = { readonly kind: 'metadata' } | WantedInCluster;

/** @throws KlusterError usage */
function nodeOf(text: string): string {
  if (/^[1-9][0-9]{0,14}$/.test(text) || parseHostPort(text) !== undefined) return text;
  throw usageError(
    `--node must be a positive whole number or an address such as 10.0.0.1:57001, got ${text}`,
  );
}

/** The server selected by the options. Invalid options are reported before any connection is opened. */
export function wantedServer(choice: ServerChoice): WantedServer {
  const { metadata, cluster = null, comp, shard, node, application = false, beside } = choice;
  if (choice.all === true) refuseSingleServer(choice);
  if (metadata === true) {
    if (cluster !== null || comp !== undefined || shard !== undefined || node !== undefined) {
      throw usageError('--metadata cannot be combined with --cluster, --comp, --shard or --node');
    }
    refuseComputeOptions(choice, '--metadata');
    return { kind: 'metadata' };
  }
  if (comp !== undefined && shard !== undefined) throw usageError('--comp and --shard cannot be combined');
  if (shard === undefined) {
    if (node !== undefined) throw usageError('--node needs --shard');
    const place = { cluster, comp: comp ?? null, ...(choice.all === true && { all: choice.all }) };
    return beside === undefined
      ? { kind: 'compute', ...place, application }
      : { kind: 'beside', proxy: beside, ...place };
  }
  refuseComputeOptions(choice, '--shard');
  return {
    kind: 'storage',
    cluster,
    shard: shard === true ? null : shard,
    node: node === undefined ? null : nodeOf(node),
  };
}

function refuseSingleServer(choice: ServerChoice): void {
  const single = (['metadata', 'comp', 'shard', 'node'] as const).find((name) => choice[name] !== undefined);
  if (single !== undefined)
    throw usageError(`--all names all compute nodes, so it cannot be combined with --${single}`);
  if (choice.beside?.protocol === 'mysql')
    throw usageError(
      `--all cannot be combined with --${choice.beside.name}: a URL of MySQL names one server`,
    );
}

function refuseComputeOptions({ application, beside }: ServerChoice, chosen: string): void {
  const option = application === true ? 'application' : beside?.name;
  if (option !== undefined) throw usageError(`--${option} needs a compute node, not ${chosen}`);
}

async function metadataCredentials(home: Home): Promise<MetadataCredentials> {
  let credentials: MetadataCredentials | undefined;
  try {
    credentials = await readMetadataCredentials(home);
  } catch (error) {
    if (!hasCode(error, 'EACCES')) throw error;
    throw new KlusterError('unauthorized', `only the owner of ${home.directory} may read its credentials`);
  }
  if (credentials !== undefined) return credentials;
  throw new KlusterError(
    'configuration',
    `there is no installation in ${home.directory}. Run this command as the owner of an installation, or name its directory with --home`,
  );
}

/**
 * The primary of the metadata cluster. For reading, a replica is enough while there is no primary, such as during
 * a failover.
 */
async function metadataServer(
  credentials: MetadataCredentials,
  { purpose, tlsOf }: { readonly purpose: 'read' | 'write'; readonly tlsOf: TlsOf },
  signal: AbortSignal,
): Promise<ServerAccess> {
  const { nodes, user, password } = credentials;
  const access = (node: HostPort): ServerAccess => ({
    engine: 'mysql',
    hostaddr: node.hostaddr,
    port: node.port,
    user,
    password,
  });
  const [only, ...others] = nodes;
  if (only !== undefined && others.length === 0) return access(only);
  const problems: string[] = [];
  let replica: ServerAccess | undefined;
  for (const node of nodes) {
    try {
      if (!(await withMysql({ ...access(node), tlsOf }, signal, isSuperReadOnly))) return access(node);
      problems.push(`${colonAddress(node)} is a replica`);
      replica ??= access(node);
    } catch (error) {
      signal.throwIfAborted();
      problems.push(errorText(error));
    }
  }
  if (purpose === 'read' && replica !== undefined) return replica;
  throw new KlusterError('metadata', `no metadata server accepts writes: ${problems.join('; ')}`);
}

async function clusterServer(
  catalog: Catalog,
  wanted: WantedInCluster,
  signal: AbortSignal,
): Promise<ServerAccess> {
  const cluster =
    wanted.cluster === null
      ? await catalog.database.read(async (sql) => onlyCluster(await catalog.clusters.list(sql)), signal)
      : await findCluster(catalog, wanted.cluster, signal);
  const accounts = await catalog.credentials.read(clusterScope(cluster.id), signal);
  const purpose = purposeOf(wanted);
  const account = accounts.get(purpose);
  if (account === undefined) {
    throw new KlusterError('metadata', `the catalog has no ${purpose} account of cluster ${cluster.name}`);
  }
  const { hostaddr, port } = await addressOf(catalog, cluster, { wanted, signal });
  if (wanted.all !== undefined) {
    const [first = { hostaddr, port }, ...others] = await allAddresses(catalog, cluster, { wanted, signal });
    return { engine: 'postgres', ...first, others, ...account, database: 'postgres' };
  }
  const protocol = wanted.kind === 'beside' ? wanted.proxy.protocol : null;
  return wanted.kind === 'compute' || protocol === 'postgres'
    ? { engine: 'postgres', hostaddr, port, ...account, database: 'postgres' }
    : { engine: 'mysql', hostaddr, port, ...account };
}

/** The purpose under which the catalog stores the account. */
function purposeOf(wanted: WantedInCluster): string {
  if (wanted.kind === 'storage') return 'management';
  if (wanted.kind === 'compute' && !wanted.application) return 'compute_superuser';
  return 'application';
}

/** Stopped ones too, because applications keep their URL. */
async function allAddresses(
  { database, computeNodes, proxies }: Catalog,
  { id: clusterId }: Cluster,
  { wanted, signal }: { readonly wanted: WantedInCluster; readonly signal: AbortSignal },
): Promise<readonly HostPort[]> {
  const servers = await database.read<readonly (ComputeNode | ProxyNode)[]>(
    async (sql) =>
      wanted.kind === 'beside'
        ? (await proxies.list(sql, clusterId)).filter(({ kind }) => kind === wanted.proxy.name)
        : computeNodes.list(sql, { clusterId }),
    signal,
  );
  const isLate = ({ status }: ComputeNode | ProxyNode): number =>
    Number(wanted.all === 'active first' && status !== 'active');
  return servers
    .filter(({ status }) => status !== 'creating' && status !== 'deleted')
    .toSorted((one, other) => isLate(one) - isLate(other))
    .map(({ hostaddr, port }) => ({ hostaddr, port }));
}

async function addressOf(
  catalog: Catalog,
  { id: clusterId, nickName }: Cluster,
  { wanted, signal }: { readonly wanted: WantedInCluster; readonly signal: AbortSignal },
): Promise<HostPort> {
  const of = `cluster ${wanted.cluster ?? nickName}`;
  return catalog.database.read(async (sql) => {
    if (wanted.kind === 'compute') {
      const comps = (await catalog.computeNodes.list(sql, { clusterId })).map((comp) => ({
        ...comp,
        at: comp,
      }));
      const serving = comps.filter(({ status }) => status === 'active');
      return chosen(
        { what: 'compute node', of },
        wanted.comp,
        wanted.comp === null && serving.length > 0 ? serving : comps,
      );
    }
    if (wanted.kind === 'beside') {
      const proxies = await catalog.proxies.list(sql, clusterId);
      const named = proxies
        .filter(({ kind }) => kind === wanted.proxy.name)
        .map((proxy) => ({ ...proxy, id: proxy.compId, name: proxy.compName, at: proxy }));
      const serving = named.filter(({ status }) => status === 'active');
      return chosen(
        { what: wanted.proxy.name, of },
        wanted.comp,
        wanted.comp === null && serving.length > 0 ? serving : named,
      );
    }
    const shards = await catalog.shards.list(sql, clusterId);
    const shard = chosen({ what: 'shard', of }, wanted.shard, shards);
    const nodes = await catalog.storageNodes.list(sql, { shardId: shard.id });
    const named = nodes.map((one) => ({ ...one, name: colonAddress(one), at: one }));
    const [node] =
      wanted.node === null
        ? nodes.filter(({ memberState }) => memberState === 'source')
        : called(named, wanted.node);
    if (node !== undefined) return node;
    throw new KlusterError(
      'instance_address_unknown',
      wanted.node === null
        ? `${shard.name} of ${of} has no primary; name a node with --node`
        : `${shard.name} of ${of} has no storage node ${wanted.node}; its nodes are ${nodes.map(({ id }) => String(id)).join(', ')}`,
    );
  }, signal);
}

/**
 * The item with this id or name, or the first one.
 * @throws KlusterError with a list of the existing items
 */
export function chosen<T extends Named>(
  { what, of }: { readonly what: string; readonly of: string },
  wanted: Chosen,
  all: readonly T[],
): T {
  const inOrder = all.toSorted((one, other) => one.id - other.id);
  const [found] = wanted === null ? inOrder : called(inOrder, wanted);
  if (found !== undefined) return found;
  const existing = inOrder.map(({ id, name }) => `${name} (id ${String(id)})`).join(', ');
  throw new KlusterError(
    'instance_address_unknown',
    `${of} has no ${what}${wanted === null ? '' : ` ${wanted}`}${existing === '' ? '' : `; it has ${existing}`}`,
  );
}

/**
 * The cluster that is meant if none is named. Temporary ones do not count.
 * @throws KlusterError if there is another number of clusters than one
 */
export function onlyCluster(all: readonly Cluster[]): Cluster {
  const clusters = all.filter(({ nickName }) => !isTemporaryCluster(nickName));
  const [cluster, ...others] = clusters;
  if (cluster === undefined) throw new KlusterError('cluster_not_found', 'there is no cluster yet');
  if (others.length === 0) return cluster;
  const names = clusters.map(({ id, nickName }) => `${nickName} (id ${String(id)})`).join(', ');
  throw usageError(`choose one of the clusters with --cluster: ${names}`);
}

/** Finds a cluster by id, name, or unique nick name. */
export async function findCluster(catalog: Catalog, idOrName: string, signal: AbortSignal): Promise<Cluster> {
  return catalog.database.read(async (sql) => {
    const [cluster, ...others] = called(await catalog.clusters.list(sql), idOrName);
    if (cluster === undefined) throw new KlusterError('cluster_not_found', `there is no cluster ${idOrName}`);
    if (others.length > 0) {
      const ids = [cluster, ...others].map(({ id }) => String(id)).join(', ');
      throw usageError(`several clusters have the nick name ${idOrName}; use an id: ${ids}`);
    }
    return cluster;
  }, signal);
}
