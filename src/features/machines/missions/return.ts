import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { metadataClusterId } from '../../../base/core/ids.ts';
import { colonAddress, isInUse } from '../../../base/core/model.ts';
import { stalledMs } from '../../../base/core/progress.ts';
import { sleep, until } from '../../../base/core/timing.ts';
import { suspendedUntil } from '../../../control/catalog/noswitch.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import { serial, type PlanNode, type Step } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { raiseConnectionLimits } from '../../../control/missions/clusters/connection-limits.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { untilServing } from '../../../control/missions/nodes/await-replication.ts';
import { hostaddr } from '../../../control/missions/machine/parameters.ts';
import { restartRetry } from '../../../control/missions/nodes/instances.ts';
import { readShard } from '../../../control/missions/nodes/shard-now.ts';
import { restartedNodeOf } from '../../../control/missions/restarts/restart.ts';
import { catchUpMs, faultAmong, untilCaughtUp } from '../../../control/missions/restarts/storage-node.ts';
import { managersNow } from '../../../control/queries/managers-now.ts';
import { readAbsence, writeAbsence } from '../catalog/absences.ts';
import { someOf } from '../core/some-of.ts';
import {
  allOf,
  readFleet,
  requireMachine,
  serversOn,
  type Fleet,
  type FleetShard,
  type Server,
} from '../queries/fleet.ts';
import { moveStep, oneByOne, primaryMove, primaryMoves } from './primaries.ts';
import {
  admitMachine,
  controlChild,
  controlServer,
  findServer,
  goingOn,
  inLanes,
  machineServer,
  machineServerOf,
  parentStep,
  type MachineServer,
} from './steps.ts';

/** In ms; the machine may still be down, or go down only after the job has begun. */
const bootMs = 600_000;
const settleMs = 60_000;
const pollMs = 500;
const startsAtOnce = 4;

const returnPrepared = Type.Object({
  /** In the order in which they start. */
  storage: Type.Array(machineServer),
  compute: Type.Array(machineServer),
  /** All storage nodes that should work, also those that the machine starts itself. */
  replicas: Type.Array(machineServer),
  moves: Type.Array(primaryMove),
});

type Prepared = Type.Static<typeof returnPrepared>;

export const returnMachine = defineMission<Services>()({
  jobType: 'return_machine',
  aliases: [],
  touches: 'installation',
  priority: 'urgent',
  summary: 'Start the servers of a drained machine, and spread the primaries over all machines',
  paras: Type.Object({ hostaddr: hostaddr({ invalid: 70_052 }) }),
  prepared: returnPrepared,
  example: { hostaddr: '192.168.0.2' },
  doneText: 'the machine is in service',
  admit: (services, paras) => admitMachine(services, paras.hostaddr),
  prepare: (context, paras) => prepareReturn(context, paras.hostaddr),
  plan: (paras, prepared) =>
    serial('return_machine', `return ${paras.hostaddr}`, returnSteps(paras.hostaddr, prepared)),
  attachment: () => ({}),
});

async function prepareReturn({ services, signal }: Context, address: string): Promise<Prepared> {
  const { catalog, liveness } = services;
  const fleet = await readFleet(catalog, signal);
  requireMachine(fleet.machines, address);
  const { absence, suspensions } = await catalog.database.read(
    async (sql) => ({
      absence: await readAbsence(sql, address),
      suspensions: await catalog.noSwitches.list(sql, null),
    }),
    signal,
  );
  const stopped = new Set(absence?.stopped);
  const toStart = (servers: readonly Server[]): MachineServer[] =>
    servers.filter(({ instanceId }) => stopped.has(instanceId)).map((server) => machineServerOf(server));
  const { storage, comps, proxies } = serversOn(fleet, address);
  const primariesFirst = Map.groupBy(storage, ({ memberState }) => memberState);
  // The operator who has suspended failovers wants the primary to stay.
  const mayMove = ({ shard }: FleetShard): boolean =>
    shard.acknowledgements >= shard.fullsyncLevel && suspendedUntil(suspensions, shard) === null;
  const isSilent = (host: string): boolean => host !== address && liveness.isSilent(host);
  return {
    storage: toStart([...(primariesFirst.get('source') ?? []), ...(primariesFirst.get('replica') ?? [])]),
    compute: toStart([...comps, ...proxies]),
    replicas: storage
      .filter((node) => isInUse(node) || stopped.has(node.instanceId))
      .map((node) => machineServerOf(node)),
    moves: primaryMoves({ isSilent }, afterReturn(fleet, address, stopped), mayMove),
  };
}

function afterReturn(fleet: Fleet, address: string, stopped: ReadonlySet<string>): Fleet {
  return {
    ...fleet,
    machines: fleet.machines.filter((machine) => machine.hostaddr !== address),
    shards: fleet.shards.map((one) => ({
      ...one,
      nodes: one.nodes.map((node) => (stopped.has(node.instanceId) ? { ...node, status: 'active' } : node)),
    })),
  };
}

/** Nothing is undone: after a failure or a cancel, what runs goes on running. */
function returnSteps(
  address: string,
  { storage, compute, replicas, moves }: Prepared,
): readonly PlanNode<Services>[] {
  const byGroup = { atOnce: startsAtOnce, groupOf: ({ group }: MachineServer) => group };
  return [
    bootStep(address),
    ...inLanes(storage, { key: 'storage', title: 'start the storage nodes', ...byGroup, stepOf: startStep }),
    ...inLanes(compute, { key: 'compute', title: 'start the compute nodes', ...byGroup, stepOf: startStep }),
    ...inLanes(replicas, {
      key: 'catch_up',
      title: 'let the replicas catch up',
      ...byGroup,
      stepOf: catchUpStep,
    }),
    goingOn(limitsStep(address)),
    serveStep(address, [...storage, ...compute]),
    ...oneByOne('spread the primaries', moves, (move) => goingOn(moveStep(move, 'only there'))),
    checkStep(address),
  ];
}

function bootStep(address: string): Step<Services> {
  return {
    kind: 'step',
    key: 'boot',
    title: `wait until ${address} answers`,
    deadlineMs: 2 * bootMs,
    retry: { attempts: 1, firstDelayMs: 0, maximumDelayMs: 0 },
    run: (context) => untilOnline(context, address).then(() => null),
  };
}

const untilOnline = ({ services: { liveness }, signal }: Context, address: string): Promise<void> =>
  until(signal, bootMs, `${address} to answer`, () =>
    Promise.resolve(
      (liveness.isOnline(address) && !liveness.isSilent(address)) || 'its agent does not answer',
    ),
  );

const startStep = (server: MachineServer): Step<Services> =>
  goingOn(
    parentStep({
      key: `start_${String(server.port)}`,
      title: `start ${server.instanceId}`,
      children: (context) => [controlChild(context, server, 'start')],
      async run(context) {
        await untilOnline(context, server.hostaddr);
        await controlServer(context, server, { control: 'start' });
      },
    }),
  );

const catchUpStep = (server: MachineServer): Step<Services> =>
  goingOn({
    kind: 'step',
    key: `node_${String(server.port)}`,
    title: `let ${server.instanceId} catch up`,
    deadlineMs: stalledMs,
    retry: restartRetry,
    async run(context) {
      const node = await findServer(context, server);
      if (node === undefined || !('shardId' in node) || node.status === 'manual_stop') return null;
      await untilServing(context, node, catchUpMs);
      await untilCaughtUp(context, node.shardId, restartedNodeOf(node));
      return null;
    },
  });

/** Compute nodes that were added meanwhile could not raise the limits of stopped servers. */
function limitsStep(address: string): Step<Services> {
  return {
    kind: 'step',
    key: 'limits',
    title: `update the limits for connections on ${address}`,
    deadlineMs: stalledMs,
    async run(context) {
      const fleet = await readFleet(context.services.catalog, context.signal);
      const own = new Set(serversOn(fleet, address).storage.map(({ clusterId }) => clusterId));
      // Any cluster raises the limit of the metadata servers for all.
      for (const [index, { cluster }] of fleet.trees.entries())
        if (own.has(cluster.id) || (index === 0 && own.has(metadataClusterId)))
          await raiseConnectionLimits(context, cluster.id, false);
      return null;
    },
  };
}

function serveStep(address: string, servers: readonly MachineServer[]): Step<Services> {
  return {
    kind: 'step',
    key: 'serve',
    title: `record that ${address} is in service`,
    deadlineMs: 60_000,
    async run({ services: { catalog }, signal }) {
      const now = allOf(serversOn(await readFleet(catalog, signal), address));
      const left = now.filter(
        ({ instanceId, status }) =>
          status === 'manual_stop' && servers.some((one) => one.instanceId === instanceId),
      );
      if (left.length > 0)
        throw new KlusterError('machine_not_returned', `${someOf(left.map(colonAddress))} did not start`);
      await catalog.database.write((sql) => writeAbsence(sql, address, null), signal);
      return null;
    },
  };
}

/** The next machine may be drained only if this one works. */
function checkStep(address: string): Step<Services> {
  const faultsOf = async ({ services, signal }: Context): Promise<readonly string[]> => {
    const { storage, comps } = serversOn(await readFleet(services.catalog, signal), address);
    const faults: string[] = [];
    for (const node of storage.filter(isInUse)) {
      const fault = await faultAmong(await readShard(services, node.shardId, signal), [node], signal);
      if (fault !== null) faults.push(fault);
    }
    const managers = await managersNow(services);
    return [
      ...faults,
      ...comps
        .filter(({ status }) => status === 'inactive')
        .map((comp) => `${colonAddress(comp)} is inactive`),
      ...managers
        .filter((one) => one.hostaddr === address && one.status === 'offline')
        .map((one) => `the manager ${colonAddress(one)} does not answer`),
    ];
  };
  return {
    kind: 'step',
    key: 'check',
    title: `check that everything on ${address} works`,
    deadlineMs: 10 * settleMs,
    async run(context) {
      const deadline = performance.now() + settleMs;
      for (let faults = await faultsOf(context); faults.length > 0; faults = await faultsOf(context)) {
        if (performance.now() > deadline)
          throw new KlusterError('machine_not_returned', someOf(faults, '; '));
        await sleep(pollMs, context.signal);
      }
      return null;
    },
  };
}
