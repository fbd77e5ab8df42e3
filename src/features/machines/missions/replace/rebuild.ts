import { computeNodeId, metadataShardId } from '../../../../base/core/ids.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { until } from '../../../../base/core/timing.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { isAway, type Services } from '../../../../control/jobs/services.ts';
import { runJobIfNeeded, type Child } from '../../../../control/missions/child-job.ts';
import { whyIrreplaceableIfAlive } from '../../../../control/missions/clusters/local-data.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { JsonObject } from '../../../../base/core/json.ts';
import { requireComputeNode } from '../../../../control/missions/clusters/remake-compute-node.ts';
import { successorKey } from '../../catalog/successors.ts';
import { readFleet, serversOn } from '../../queries/fleet.ts';
import { isDead } from '../../queries/signs-of-life.ts';
import { movePrimary, switchChildren } from '../primaries.ts';
import { findServer, goingOn, parentStep } from '../steps.ts';
import { handOverReads, handOverVariables } from './hand-over.ts';
import type { ReplacedManager, ReplacedServer, ReplaceParas } from './parameters.ts';
import { surveyReplacement } from './survey.ts';

const knownMs = 30_000;

type Request = readonly [jobType: string, paras: JsonObject];

/** The job that makes the successor, and those that remove the server afterwards. */
function requestsFor(
  server: ReplacedServer,
  { pv_limit: limit = 0 }: ReplaceParas,
): readonly [Request, ...Request[]] {
  const cluster = { cluster_id: String(server.clusterId) };
  const shard = { ...cluster, shard_id: String(server.id) };
  const target = [server.target];
  switch (server.kind) {
    case 'storage':
      return [
        ['add_nodes', { ...shard, nodes: '1', storage_iplists: target, pv_limit: String(limit) }],
        ['delete_node', { ...shard, hostaddr: server.hostaddr, port: String(server.port) }],
      ];
    case 'shard':
      return [
        ['add_shards', { ...cluster, shards: '1', nodes: '1', storage_iplists: target }],
        ['rebalance', { ...cluster, empty_shard_id: String(server.id), reverse_window: '0' }],
        ['delete_shard', { ...shard, drop_old_tables: '1' }],
      ];
    case 'compute':
      return [
        ['add_comps', { ...cluster, comps: '1', computer_iplists: target }],
        ['delete_comp', { ...cluster, comp_id: String(server.id) }],
      ];
  }
}

/** Whether the job should begin nothing more, because the machine has come back. */
export async function isCalledOff({ services, signal }: Context, paras: ReplaceParas): Promise<boolean> {
  const { hostaddr } = paras;
  if (paras.while_dead !== true) return false;
  // A new leader knows only after a moment that an agent is silent.
  const { liveness } = services;
  await until(signal, knownMs, `news of ${hostaddr}`, () =>
    Promise.resolve(liveness.isOnline(hostaddr) || liveness.isSilent(hostaddr) || 'there are none'),
  );
  const servers = serversOn(await readFleet(services.catalog, signal), hostaddr);
  return !(await isDead(services, { hostaddr, ...servers }, signal));
}

/** Hours may have passed since the plan. If its machine is no longer fit, the server gets another one. */
async function stillPlaced(
  context: Context,
  server: ReplacedServer,
  paras: ReplaceParas,
): Promise<ReplacedServer> {
  const { catalog, liveness } = context.services;
  const fleet = await readFleet(catalog, context.signal);
  const there = fleet.machines.filter(({ hostaddr }) => hostaddr === server.target);
  const isTaken =
    server.kind === 'storage' &&
    serversOn(fleet, server.target).storage.some(({ shardId }) => shardId === server.id);
  const isFit = there.length > 0 && there.every((one) => one.absence === undefined && !isAway(liveness, one));
  if (isFit && !isTaken && context.attempt === 1) return server;
  const { servers, missing } = await surveyReplacement(context, fleet, paras);
  const anew = servers.find(({ instanceId }) => instanceId === server.instanceId);
  if (anew === undefined)
    throw new KlusterError(
      'replacement_refused',
      missing.find((why) => why.startsWith(server.name)) ?? 'it has no room',
    );
  if (anew.target !== server.target) await context.note(`${server.name} goes to ${anew.target} instead`);
  return anew;
}

/** Rows may have arrived since the survey. */
async function requireNoLocalData(context: Context, server: ReplacedServer): Promise<void> {
  const why = await whyIrreplaceableIfAlive(
    context,
    await requireComputeNode(context, computeNodeId(server.id)),
  );
  if (why !== null) throw new KlusterError('replacement_refused', why);
}

/** The server is deleted only after its successor works. */
export function rebuildStep(server: ReplacedServer, paras: ReplaceParas): Step<Services> {
  const [[addType], ...removals] = requestsFor(server, paras);
  const addChild = ({ jobId }: Context): Child => ({
    jobType: addType,
    key: successorKey(server.instanceId, jobId),
  });
  const move = { shardId: server.id, from: server.hostaddr, to: server.target };
  return goingOn(
    parentStep({
      key: `server_${String(server.port)}`,
      title: `rebuild ${colonAddress(server)}, ${server.name}, on ${server.target}`,
      weight: server.kind === 'compute' ? 2 : 5,
      children: (context) => [
        addChild(context),
        ...(server.kind === 'storage' ? switchChildren(context, move) : []),
        ...removals.map(([jobType]) => ({ jobType })),
      ],
      async run(context) {
        const exists = async (): Promise<boolean> => (await findServer(context, server)) !== undefined;
        if (!server.hasSuccessor) {
          const added = await runJobIfNeeded(context, addChild(context), async () =>
            (await exists()) && !(await isCalledOff(context, paras))
              ? requestsFor(await stillPlaced(context, server, paras), paras)[0][1]
              : null,
          );
          if (added === null) return;
          for (const note of added.notes) await context.note(`${server.name}: ${note}`);
        }
        context.faultPoint('successor');
        if (server.kind === 'storage') {
          if (server.id !== metadataShardId) await handOverReads(context, server);
          await movePrimary(context, move, 'anywhere');
        }
        for (const [jobType, removal] of removals)
          await runJobIfNeeded(context, { jobType }, async () => {
            if (!(await exists())) return null;
            if (jobType === 'rebalance') await handOverVariables(context, server);
            if (jobType === 'delete_comp') await requireNoLocalData(context, server);
            return removal;
          });
        if (server.kind === 'compute')
          await context.note(
            `${server.name} has a successor: give its address to applications and load balancers (kluster url --all)`,
          );
      },
    }),
  );
}

/** It comes first: a dead manager of four makes the next failure an outage, until it is removed. */
export function managerStep({ peer, successor }: ReplacedManager, paras: ReplaceParas): Step<Services> {
  const tasks = [
    ...(successor === null ? [] : [['add_peer', successor] as const]),
    ['remove_peer', peer] as const,
  ];
  const childOf = ({ jobId }: Context, task: string): Child => ({
    jobType: 'raft_mission',
    key: `job${String(jobId)}:${task}`,
  });
  return goingOn(
    parentStep({
      key: 'manager',
      title:
        successor === null ? `remove the manager ${peer}` : `replace the manager ${peer} by ${successor}`,
      children: (context) => tasks.map(([task]) => childOf(context, task)),
      async run(context) {
        for (const [task, address] of tasks)
          await runJobIfNeeded(context, childOf(context, task), async () =>
            (await isCalledOff(context, paras)) ? null : { task_type: task, peer: address },
          );
      },
    }),
  );
}
