import Type from 'typebox';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { stalledMs } from '../../../base/core/progress.ts';
import { isPassingFault } from '../../../base/engines/faults.ts';
import type { Admission } from '../../../control/jobs/mission.ts';
import { parallel, serial, type PlanNode, type Step } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { endJob, runJobIfNeeded, type Child } from '../../../control/missions/child-job.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { machineLock, machinesOf } from '../../../control/missions/machine/catalog.ts';
import { controlledAt } from '../../../control/missions/control-instance/parameters.ts';
import { restartRetry } from '../../../control/missions/nodes/instances.ts';
import { requireMachine, type Server } from '../queries/fleet.ts';

/** What the jobs for a whole machine share. They hold no lock of a cluster: their children do. */

export async function admitMachine(
  services: Services,
  hostaddr: string,
  ...locks: string[]
): Promise<Admission> {
  requireMachine(await machinesOf(services, hostaddr), hostaddr);
  return { admitted: true, locks: [machineLock(hostaddr), ...locks] };
}

interface ParentStep extends Pick<Step<Services>, 'key' | 'title' | 'weight'> {
  /** The jobs that `run` may submit. The undo only ends them. */
  readonly children: (context: Context) => readonly Child[];
  readonly run: (context: Context) => Promise<unknown>;
}

export function parentStep({ children, run, ...named }: ParentStep): Step<Services> {
  return {
    kind: 'step',
    ...named,
    deadlineMs: stalledMs,
    retry: restartRetry,
    run: (context) => run(context).then(() => null),
    async undo(context) {
      for (const child of children(context)) await endJob(context, child);
    },
  };
}

/** Attempts after which a temporary fault counts as a failure. */
const attempts = 4;

/** One cluster that fails must not hold up the others. So a failure becomes a note, and a later step checks the result. */
export const goingOn = (step: Step<Services>): Step<Services> => ({
  ...step,
  async run(context) {
    try {
      return await step.run(context);
    } catch (error) {
      context.signal.throwIfAborted();
      if (!(error instanceof KlusterError) || (isPassingFault(error) && context.attempt < attempts))
        throw error;
      await context.note(`could not ${step.title}: ${errorText(error)}`);
      return null;
    }
  },
});

interface Lanes<Item> extends Pick<Step<Services>, 'key' | 'title'> {
  readonly atOnce: number;
  /** Items of one group never run at the same time. */
  readonly groupOf: (item: Item) => number | string;
  readonly stepOf: (item: Item) => PlanNode<Services>;
}

/** Runs the steps of some items at a time, about in their order. Nothing if there are none. */
export function inLanes<Item>(
  items: readonly Item[],
  { key, title, atOnce, groupOf, stepOf }: Lanes<Item>,
): readonly PlanNode<Services>[] {
  const lanes = Map.groupBy(
    [...[...Map.groupBy(items, groupOf).values()].entries()],
    ([index]) => index % atOnce,
  );
  const members = [...lanes].map(([lane, groups]) =>
    serial(
      `lane_${String(lane + 1)}`,
      `lane ${String(lane + 1)}`,
      groups.flatMap(([, group]) => group.map((item) => stepOf(item))),
    ),
  );
  return members.length === 0 ? [] : [parallel(key, title, members)];
}

/** A server as stored in the decisions of a job. */
export const machineServer = Type.Object({
  instanceId: Type.String(),
  hostaddr: Type.String(),
  port: Type.Integer(),
  /** Servers of one shard, and the compute nodes and proxies of one cluster, have the same. */
  group: Type.String(),
});

export type MachineServer = Type.Static<typeof machineServer>;

export const clusterGroup = (clusterId: number): string => `cluster ${String(clusterId)}`;

export const machineServerOf = (server: Server): MachineServer => ({
  instanceId: server.instanceId,
  hostaddr: server.hostaddr,
  port: server.port,
  group: 'shardId' in server ? `shard ${String(server.shardId)}` : clusterGroup(server.clusterId),
});

/** The present record of a server; undefined if it was deleted. */
export async function findServer(
  { services, signal }: Context,
  { instanceId, ...at }: MachineServer,
): Promise<Server | undefined> {
  try {
    const { node } = await controlledAt(services, at, signal);
    return node.instanceId === instanceId ? node : undefined;
  } catch (error) {
    if (error instanceof KlusterError && error.kind === 'instance_address_unknown') return undefined;
    throw error;
  }
}

export const controlChild = ({ jobId }: Context, server: MachineServer, control: string): Child => ({
  jobType: 'control_instance',
  key: `job${String(jobId)}:${control}:${server.instanceId}`,
});

/** Starts or stops a server, unless it is recorded as running or stopped already. */
export async function controlServer(
  context: Context,
  server: MachineServer,
  paras: JsonObject & { readonly control: 'start' | 'stop' },
): Promise<void> {
  const job = await runJobIfNeeded(context, controlChild(context, server, paras.control), async () => {
    const status = (await findServer(context, server))?.status;
    const isNeeded =
      paras.control === 'start' ? status === 'manual_stop' : status === 'active' || status === 'inactive';
    return isNeeded ? { hostaddr: server.hostaddr, port: String(server.port), ...paras } : null;
  });
  for (const note of job?.notes ?? []) await context.note(`${server.instanceId}: ${note}`);
}
