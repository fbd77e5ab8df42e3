import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { groupBy } from '../../../base/core/group-by.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { stalledMs } from '../../../base/core/progress.ts';
import { until } from '../../../base/core/timing.ts';
import { suspendedUntil } from '../../../control/catalog/noswitch.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import { serial, type PlanNode, type Step } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { untilServing } from '../../../control/missions/nodes/await-replication.ts';
import { hostaddr } from '../../../control/missions/machine/parameters.ts';
import { restartRetry } from '../../../control/missions/nodes/instances.ts';
import { restartedNodeOf } from '../../../control/missions/restarts/restart.ts';
import { catchUpMs, untilCaughtUp } from '../../../control/missions/restarts/storage-node.ts';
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
import { moveStep, primaryMove, primaryMoves } from './primaries.ts';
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

/** In ms; the command may follow the reboot at once. */
const bootMs = 600_000;
const startsAtOnce = 4;

const returnPrepared = Type.Object({
  /** In the order in which they start. */
  storage: Type.Array(machineServer),
  compute: Type.Array(machineServer),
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
  const primariesFirst = groupBy(storage, ({ memberState }) => memberState);
  // The operator who has suspended failovers wants the primary to stay.
  const mayMove = ({ shard }: FleetShard): boolean =>
    shard.acknowledgements >= shard.fullsyncLevel && suspendedUntil(suspensions, shard) === null;
  const isSilent = (host: string): boolean => host !== address && liveness.isSilent(host);
  return {
    storage: toStart([...(primariesFirst.get('source') ?? []), ...(primariesFirst.get('replica') ?? [])]),
    compute: toStart([...comps, ...proxies]),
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
function returnSteps(address: string, { storage, compute, moves }: Prepared): readonly PlanNode<Services>[] {
  const byGroup = { atOnce: startsAtOnce, groupOf: ({ group }: MachineServer) => group };
  return [
    bootStep(address),
    ...inLanes(storage, { key: 'storage', title: 'start the storage nodes', ...byGroup, stepOf: startStep }),
    ...inLanes(compute, { key: 'compute', title: 'start the compute nodes', ...byGroup, stepOf: startStep }),
    ...inLanes(storage, {
      key: 'catch_up',
      title: 'let the replicas catch up',
      ...byGroup,
      stepOf: catchUpStep,
    }),
    serveStep(address, [...storage, ...compute]),
    ...inLanes(moves, {
      key: 'primaries',
      title: 'spread the primaries',
      atOnce: 1,
      groupOf: ({ shardId }) => shardId,
      stepOf: (move) => goingOn(moveStep(move, 'only there')),
    }),
  ];
}

function bootStep(address: string): Step<Services> {
  return {
    kind: 'step',
    key: 'boot',
    title: `wait until ${address} answers`,
    deadlineMs: 2 * bootMs,
    retry: { attempts: 1, firstDelayMs: 0, maximumDelayMs: 0 },
    async run({ services, signal }) {
      const { liveness } = services;
      await until(signal, bootMs, `${address} to answer`, async () => {
        if (!liveness.isOnline(address) || liveness.isSilent(address)) return 'its agent does not answer';
        const managers = await managersNow(services);
        const isMissing = managers.some((one) => one.hostaddr === address && one.status === 'offline');
        return isMissing ? 'its manager does not answer' : true;
      });
      return null;
    },
  };
}

const startStep = (server: MachineServer): Step<Services> =>
  goingOn(
    parentStep({
      key: `start_${String(server.port)}`,
      title: `start ${server.instanceId}`,
      children: (context) => [controlChild(context, server, 'start')],
      run: (context) => controlServer(context, server, { control: 'start' }),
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
