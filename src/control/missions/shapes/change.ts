import Type from 'typebox';
import { KlusterError, violationsError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, type ClusterId } from '../../../base/core/ids.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { parseParameters } from '../../../base/core/parameters/parse.ts';
import { stalledMs } from '../../../base/core/progress.ts';
import type { ImmediateJob } from '../../jobs/immediate.ts';
import type { JobView } from '../../jobs/mission.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { outputOf } from '../attachment-parts.ts';
import { childJob } from '../child-job.ts';
import { whyIrreplaceableIfAlive } from '../clusters/local-data.ts';
import type { Context } from '../clusters/orders.ts';
import { registeredCluster, stepPaths } from '../create-cluster/prepared.ts';
import { lastingShards, passingServers } from './passing-servers.ts';
import type { Scope } from './read-variables.ts';

/** A job that brings a cluster nearer to a shape. It has no ids, because earlier changes may make what they identify. */
export const Change = Type.Object({
  title: Type.String(),
  jobType: Type.String(),
  /** Without secrets. */
  paras: Type.Record(
    Type.String(),
    Type.Union([Type.String(), Type.Number(), Type.Boolean(), Type.Array(Type.String())]),
  ),
  /** The setting or variable that asks for it, such as `comps` or `storage long_query_time`. */
  subject: Type.String(),
  /** The place of its shard in the cluster, from 0. */
  shard: Type.Optional(Type.Integer()),
  /** How many shards, nodes or compute nodes there must be before it. */
  count: Type.Optional(Type.Integer()),
  removes: Type.Optional(Type.Boolean()),
});
export type Change = Type.Static<typeof Change>;

/** The parameters of a change, with the ids of what the cluster has now. */
export async function parasOf(
  scope: Scope,
  cluster: ClusterId,
  { jobType, paras, shard: place }: Change,
): Promise<JsonObject> {
  const {
    services: { catalog },
    signal,
  } = scope;
  const common = { ...paras, cluster_id: cluster };
  if (jobType === 'delete_comp') return { ...common, comp_id: await spareComp(scope, cluster) };
  if (place === undefined) return common;
  return catalog.database.read(async (sql) => {
    const shard = (await lastingShards(catalog, sql, cluster, await passingServers(sql)))[place];
    if (shard === undefined)
      throw new KlusterError('shard_not_found', `cluster ${String(cluster)} has lost a shard meanwhile`);
    if (jobType !== 'delete_node') return { ...common, shard_id: shard.id };
    const nodes = await catalog.storageNodes.list(sql, { shardId: shard.id });
    const replica = spare(nodes.filter(({ memberState }) => memberState === 'replica'));
    return { ...common, shard_id: shard.id, hostaddr: replica?.hostaddr, port: replica?.port };
  }, signal);
}

/** The node that a cluster misses least: one that does not work, or else the newest. */
const spare = <Node extends { readonly id: number; readonly status: string }>(
  nodes: readonly Node[],
): Node | undefined =>
  nodes.toSorted((a, b) => Number(a.status === 'active') - Number(b.status === 'active') || b.id - a.id)[0];

/** Nobody has named this node, so nobody has agreed to lose its data. */
async function spareComp(scope: Scope, cluster: ClusterId): Promise<number | undefined> {
  const comp = spare(await scope.services.catalog.readComputeNodes({ clusterId: cluster }, scope.signal));
  if (comp === undefined) return undefined;
  const why = await whyIrreplaceableIfAlive(scope, comp);
  if (why === null) return comp.id;
  throw new KlusterError('definitions_not_applied', `${comp.name} is not deleted, because ${why}`);
}

export interface ChangeOrder {
  readonly key: string;
  readonly title: string;
  readonly jobType: string;
  readonly paras: (context: Context) => Promise<JsonObject>;
  /** The job types without steps, which the step runs itself. */
  readonly immediateJobs: readonly ImmediateJob<Services>[];
}

/** Its undo only ends a job that is still running. For create_cluster, its output is a `registeredCluster`. */
export function changeStep({ immediateJobs, ...order }: ChangeOrder): Step<Services> {
  const { key, title, jobType, paras } = order;
  const immediate = immediateJobs.find((job) => job.jobType === jobType);
  if (immediate === undefined)
    return childJob({
      ...order,
      deadlineMs: stalledMs,
      notes: ({ notes }) => notes,
      result: (job) => createdBy(job) ?? null,
    });
  return {
    kind: 'step',
    key,
    title,
    deadlineMs: 60_000,
    async run(context) {
      const parsed = parseParameters(immediate.paras, await paras(context));
      if (!parsed.ok) throw violationsError(parsed.violations);
      await immediate.answer(context.services, parsed.value, context.signal);
      return null;
    },
  };
}

/** What a job of the type create_cluster has registered. */
export const createdBy = (job: JobView): Type.Static<typeof registeredCluster> | undefined =>
  outputOf(job, stepPaths.register, registeredCluster);

/** The cluster that the step with this path has created. */
export const createdAt = (context: Context, path: string): ClusterId =>
  clusterId(context.outputOf(path, registeredCluster).clusterId);
