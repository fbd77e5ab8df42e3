import Type from 'typebox';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { instanceId, metadataClusterId } from '../../base/core/ids.ts';
import { colonAddress, type CpuLimit, type HostPort } from '../../base/core/model.ts';
import { choice, decimal, hostAddress, port } from '../../base/core/parameters/fields.ts';
import { defineMission } from '../jobs/mission.ts';
import { serial, type Step, type StepContext } from '../jobs/plan.ts';
import type { Services } from '../jobs/services.ts';
import { sameLimit, setCpuLimit } from './nodes/cpu-limit.ts';
import { restartRetry } from './nodes/instances.ts';
import { nodeAt, readNodeAt, type ClusterNode } from '../queries/node-at.ts';
import { nodesLock } from '../jobs/job-shard.ts';

const codes = { missing: 70_101, invalid: 70_102 };
const modes = ['quota', 'share'] as const;

const updateInstanceCgroupParas = Type.Object({
  ip: hostAddress({ names: 'node', description: 'Address of the instance.', codes, example: '192.168.0.2' }),
  port: port({ description: 'Port of the instance.', codes, example: '57001' }),
  type: choice(['mysql', 'pg'], {
    description: 'mysql: a storage node; pg: a compute node.',
    codes,
    example: 'mysql',
  }),
  cpu_cores: decimal({
    description: 'Number of processor cores, such as 0.5. 0 removes the limit.',
    minimum: 0,
    maximum: 1024,
    codes,
    example: '2',
  }),
  cgroup_mode: Type.Optional(
    choice(modes, {
      description:
        'quota: the node never uses more cores; share: the number is a weight while the machine is busy. Default: quota.',
      codes,
      example: 'quota',
    }),
  ),
});

type UpdateInstanceCgroupParas = Type.Static<typeof updateInstanceCgroupParas>;

const cpuLimit = Type.Union([
  Type.Object({ cores: Type.Number(), mode: Type.Union([Type.Literal('quota'), Type.Literal('share')]) }),
  Type.Null(),
]);

const prepared = Type.Object({
  instanceId: Type.String(),
  agentPort: Type.Integer(),
  /** The limit of the instance before the change. */
  before: cpuLimit,
});

type Prepared = Type.Static<typeof prepared>;

/** Limits the CPU time of one instance, now and after restarts. */
export const updateInstanceCgroup = defineMission<Services>()({
  jobType: 'update_instance_cgroup',
  aliases: [],
  touches: 'named clusters',
  summary: 'Limit the processor time of a storage node or compute node',
  paras: updateInstanceCgroupParas,
  prepared,
  example: { ip: '192.168.0.2', port: '57001', type: 'mysql', cpu_cores: '2', cgroup_mode: 'quota' },
  doneText: 'OK',
  priority: 'repair',

  async admit(services, paras) {
    const { kind, node } = await chosenNode(services, paras);
    const nodes = nodesLock(node.clusterId, kind === 'storage' ? node.shardId : 0);
    return { admitted: true, locks: [`cluster:${String(node.clusterId)}`, nodes] };
  },

  async prepare({ services, signal }, paras) {
    const { node } = await chosenNode(services, paras);
    const { cpuLimit: before } = await services.agents.of(node).instance(node.instanceId, { signal });
    return { instanceId: node.instanceId, agentPort: node.agentPort, before };
  },

  plan: (paras, target) =>
    serial('update_instance_cgroup', `limit the processor time of ${colonAddress(addressOf(paras))}`, [
      limitStep(paras, target),
    ]),

  attachment: () => ({}),
});

const addressOf = ({ ip, port: number }: UpdateInstanceCgroupParas): HostPort => ({
  hostaddr: ip,
  port: number,
});

/** @throws KlusterError instance_address_unknown, also when the node has the other engine */
async function chosenNode(services: Services, paras: UpdateInstanceCgroupParas): Promise<ClusterNode> {
  const found = await nodeAt(services, addressOf(paras));
  const type = found.kind === 'storage' ? 'mysql' : 'pg';
  if (type === paras.type) return found;
  throw new KlusterError(
    'instance_address_unknown',
    `paras.type is ${paras.type}, but ${colonAddress(found.node)} is a ${found.kind} node (${type})`,
  );
}

function limitStep(paras: UpdateInstanceCgroupParas, target: Prepared): Step<Services> {
  const { cpu_cores: cores, cgroup_mode: mode = 'quota' } = paras;
  const limit: CpuLimit | null = cores === 0 ? null : { cores, mode };
  return {
    kind: 'step',
    key: 'limit',
    title: limit === null ? 'lift the limit' : `set a ${mode} of ${String(cores)} cores`,
    deadlineMs: 30_000,
    retry: restartRetry,
    run: async (context) => {
      await applyLimit(context, { paras, target, limit });
      return null;
    },
    async undo(context) {
      const { services, signal } = context;
      const agent = services.agents.of({ hostaddr: paras.ip, agentPort: target.agentPort });
      const { cpuLimit: now } = await agent.instance(instanceId(target.instanceId), { signal });
      const change = { paras, target, limit: target.before };
      // A machine without cgroup support has not changed anything either.
      if (sameLimit(now, target.before)) await record(context, change);
      else await applyLimit(context, change);
    },
  };
}

interface Change {
  readonly paras: UpdateInstanceCgroupParas;
  readonly target: Prepared;
  readonly limit: CpuLimit | null;
}

/** Sets the limit, and records it for consoles. */
async function applyLimit(context: StepContext<Services>, change: Change): Promise<void> {
  const { paras, target, limit } = change;
  const node = {
    ...addressOf(paras),
    agentPort: target.agentPort,
    instanceId: instanceId(target.instanceId),
  };
  await setCpuLimit(context, node, limit);
  await record(context, change);
}

async function record({ services, signal }: StepContext<Services>, { paras, limit }: Change): Promise<void> {
  const { catalog } = services;
  await catalog.database.write(async (sql) => {
    const { kind, node } = await readNodeAt(services, sql, addressOf(paras));
    // The public tables of the metadata cluster have no column for it.
    if (node.clusterId === metadataClusterId) return;
    if (kind === 'storage') await catalog.storageNodes.setCpuCores(sql, node.id, limit?.cores ?? 0);
    else await catalog.computeNodes.setCpuCores(sql, node.id, limit?.cores ?? 0);
  }, signal);
}
