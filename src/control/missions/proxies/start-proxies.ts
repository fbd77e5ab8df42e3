import type { Sql } from '../../catalog/database/sql.ts';
import type { Account, InstanceSpec } from '../../../base/core/agent-protocol.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import {
  computeNodeId,
  instanceId,
  machineId,
  type ClusterId,
  type InstanceId,
  type ShardId,
} from '../../../base/core/ids.ts';
import { colonAddress, type HostPort } from '../../../base/core/model.ts';
import { until } from '../../../base/core/timing.ts';
import { withPostgres } from '../../../base/engines/postgres/connection.ts';
import { definePoolerRole } from '../../../base/engines/postgres/pooler-role.ts';
import { readPostgresSizes } from '../../../base/engines/postgres/sizes.ts';
import type { ServedComputeNode } from '../../../base/engines/proxy-kind.ts';
import type { KnownProxyKind } from '../../../base/engines/proxy-kinds.ts';
import { serveProxies } from '../../ha/act/serve-proxies.ts';
import { parallel, serial, type Group, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { ComputeOrder, Context } from '../clusters/orders.ts';
import { wantedProxies } from '../clusters/proxy-settings.ts';
import { removeInstance, restartRetry, startInstance } from '../nodes/instances.ts';
import { sealedAccounts } from '../nodes/node-specs.ts';
import { startedInstance } from '../placing/places.ts';
import type { Credential } from '../../catalog/trust/credentials.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';

/** A proxy belongs to a compute node, and its instance has the name of this node. */
export const proxyOf = ({ name }: Pick<KnownProxyKind, 'name'>, comp: string): InstanceId =>
  instanceId(`${comp}-${name}`);

const stepKey = ({ name }: KnownProxyKind, { index }: ComputeOrder): string => `${name}_${String(index)}`;

/** Key of the group of steps that starts all of one kind. */
const groupKey = ({ name }: KnownProxyKind): string =>
  // Jobs of earlier versions have this key.
  name === 'proxy' ? 'proxies' : name;

/** Starts a proxy of each kind that the settings ask for beside each of these compute nodes. */
export const startProxies = (settings: object, orders: readonly ComputeOrder[]): readonly Group<Services>[] =>
  wantedProxies(settings).map((kind) =>
    serial(groupKey(kind), `install ${kind.title} beside the compute nodes`, [
      ...(kind.protocol === 'mysql' ? [prepareShard(orders)] : []),
      parallel(
        'start',
        `start ${kind.title}`,
        orders.map((order) => startProxy(kind, order)),
      ),
    ]),
  );

interface Described {
  readonly accounts: readonly Account[];
  readonly spec: (common: Omit<InstanceSpec, 'engine'>) => InstanceSpec;
}

/** What an agent must be told to make a proxy of this kind. */
async function describe(context: Context, order: ComputeOrder, kind: KnownProxyKind): Promise<Described> {
  if (kind.protocol === 'mysql') {
    const { members, accounts } = await servedShard(context, order);
    return { accounts, spec: (common) => kind.spec(common, members) };
  }
  const comp = await servedComputeNode(context, order);
  return { accounts: [], spec: (common) => kind.spec(common, comp) };
}

function startProxy(kind: KnownProxyKind, order: ComputeOrder): Step<Services> {
  const { hostaddr, agentPort, datadir } = order.place;
  return {
    kind: 'step',
    key: stepKey(kind, order),
    title: `start a ${kind.name} on ${hostaddr}`,
    deadlineMs: 120_000,
    retry: restartRetry,
    async run(context) {
      const { services, signal } = context;
      const id = proxyOf(kind, order.instanceOf(order.clusterOf(context)));
      const { accounts, spec } = await describe(context, order, kind);
      const common = {
        hostaddr,
        datadir,
        labels: { cluster: order.clusterName, role: kind.name },
        sealedAccounts: sealedAccounts(services, { hostaddr }, accounts),
      };
      const { port } = await startInstance(
        services,
        {
          instanceId: id,
          hostaddr,
          agentPort,
          machineType: 'computer',
          spec: (free) => spec({ ...common, port: free }),
        },
        signal,
      );
      if (kind.protocol === 'postgres') await tryAsApplication(context, order, { hostaddr, port });
      return { instanceId: id, port };
    },
    async undo(context) {
      const id = proxyOf(kind, order.instanceOf(order.clusterOf(context)));
      const reason = `job ${String(context.jobId)} was undone`;
      await removeInstance(context.services, { instanceId: id, hostaddr, agentPort, reason }, context.signal);
    },
  };
}

interface StartedProxies {
  readonly settings: object;
  /** Path of the group that `startProxies` is in. */
  readonly parent: string;
  readonly orders: readonly ComputeOrder[];
  /** Ids of the compute nodes, in the same order. */
  readonly comps: readonly number[];
  readonly application: Credential;
}

/** Adds the started proxies to the catalog. Can be repeated. */
export async function recordProxies(
  context: Context,
  sql: Sql,
  { settings, parent, orders, comps, application }: StartedProxies,
): Promise<void> {
  const { ports, proxies } = context.services.catalog;
  for (const kind of wantedProxies(settings)) {
    for (const [index, order] of orders.entries()) {
      const clusterId = order.clusterOf(context);
      const path = `${parent}/${groupKey(kind)}/start/${stepKey(kind, order)}`;
      const { port } = context.outputOf(path, startedInstance);
      const id = proxyOf(kind, order.instanceOf(clusterId));
      const comp = comps[index];
      if (comp === undefined) throw new RangeError(`the compute node of ${id} is not in the catalog`);
      await ports.markUsed(sql, id);
      await proxies.insert(sql, {
        kind: kind.name,
        protocol: kind.protocol,
        clusterId,
        compId: computeNodeId(comp),
        machineId: machineId(order.place.machineId),
        instanceId: id,
        hostaddr: order.place.hostaddr,
        port,
        application,
      });
    }
  }
}

/** The compute node of the order, which must be in the catalog already. It gets the role that proxies use. */
async function servedComputeNode(context: Context, order: ComputeOrder): Promise<ServedComputeNode> {
  const { services, signal } = context;
  const cluster = order.clusterOf(context);
  const instanceId = order.instanceOf(cluster);
  const { database, computeNodes } = services.catalog;
  const comp = await database.read((sql) => computeNodes.findByInstance(sql, instanceId), signal);
  if (comp === undefined)
    throw new KlusterError('metadata', `compute node ${instanceId} is not in the catalog`);
  const access = await services.catalog.nodeAccess(cluster, signal);
  await access.postgres(comp, signal, definePoolerRole);
  // set_variable may have given this node a limit of its own.
  const { values } = await access.postgres(comp, signal, readPostgresSizes);
  return { instanceId, port: comp.port, maxConnections: values.get('max_connections') ?? 0 };
}

/** The class of SQLSTATEs for a refused login. */
const invalidAuthorization = '28';

/** Throws if applications cannot use the started proxy. */
async function tryAsApplication(context: Context, order: ComputeOrder, at: HostPort): Promise<void> {
  const { services, signal } = context;
  const access = await services.catalog.nodeAccess(order.clusterOf(context), signal);
  const logIn = (port: number): Promise<unknown> =>
    withPostgres({ ...at, port, ...access.account('application') }, signal, (session) =>
      session.query('SELECT 1'),
    );
  try {
    await logIn(at.port);
  } catch (error) {
    // The catalog has only the first password of the application. A pooler does not say why it refuses a login.
    const isOutdated = await logIn((await servedComputeNode(context, order)).port).then(
      () => false,
      (direct: unknown) =>
        direct instanceof EngineSqlError && direct.sqlState?.startsWith(invalidAuthorization) === true,
    );
    if (!isOutdated) throw error;
    await context.note(
      `no login to the pooler ${colonAddress(at)} was tried, because the application's role has another password now`,
    );
  }
}

const writableWaitMs = 60_000;

/** A shard must know its proxies before they start. */
function prepareShard([order]: readonly ComputeOrder[]): Step<Services> {
  return {
    kind: 'step',
    key: 'shard',
    title: 'prepare the shard for proxies',
    deadlineMs: 120_000,
    retry: restartRetry,
    async run(context) {
      if (order === undefined) return null;
      const { services, signal } = context;
      const shard = await onlyShard(services, order.clusterOf(context), signal);
      await until(signal, writableWaitMs, 'the primary to accept writes', async () => {
        const record = await services.catalog.shardRecords.get(shard, signal);
        return (
          (await serveProxies(record, signal)) || `${record.shard.name} has no primary that accepts writes`
        );
      });
      return null;
    },
  };
}

/** The servers of the shard, and the account with which proxies read their roles. */
async function servedShard(
  context: Context,
  order: ComputeOrder,
): Promise<{ readonly members: readonly HostPort[]; readonly accounts: readonly Account[] }> {
  const { services, signal } = context;
  const shard = await onlyShard(services, order.clusterOf(context), signal);
  const { nodes, access } = await services.catalog.shardRecords.get(shard, signal);
  return { members: nodes, accounts: [{ purpose: 'proxy', ...access.account('proxy') }] };
}

async function onlyShard({ catalog }: Services, cluster: ClusterId, signal: AbortSignal): Promise<ShardId> {
  const [shard] = await catalog.database.read((sql) => catalog.shards.list(sql, cluster), signal);
  if (shard === undefined) throw new RangeError(`cluster ${String(cluster)} has no shard`);
  return shard.id;
}
