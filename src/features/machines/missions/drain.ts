import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { metadataShardId } from '../../../base/core/ids.ts';
import { colonAddress, shouldRun } from '../../../base/core/model.ts';
import { flag, integer } from '../../../base/core/parameters/fields.ts';
import { stalledMs } from '../../../base/core/progress.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import { serial, type PlanNode, type Step } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { catalogStep } from '../../../control/missions/catalog-step.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { hostaddr } from '../../../control/missions/machine/parameters.ts';
import { restartRetry } from '../../../control/missions/nodes/instances.ts';
import { leaveStep } from '../../../control/missions/raft/steps.ts';
import { absenceRecord, readAbsence, writeAbsence } from '../catalog/absences.ts';
import { someOf } from '../core/some-of.ts';
import { allOf, primaryOf, readFleet, requireMachine, serversOn } from '../queries/fleet.ts';
import { drainObstacles, unfinishedWork } from './drain-obstacles.ts';
import { moveStep, oneByOne, primaryMove, primaryMoves } from './primaries.ts';
import {
  admitMachine,
  controlChild,
  controlServer,
  goingOn,
  inLanes,
  machineServer,
  machineServerOf,
  parentStep,
  type MachineServer,
} from './steps.ts';

const codes = { invalid: 70_005 };
const defaultSeconds = 2 * 3600;
const storageAtOnce = 4;
/** Many, because they mostly wait for transactions. */
const computeAtOnce = 64;

const drainParas = Type.Object({
  hostaddr: hostaddr({ invalid: 70_052 }),
  duration: Type.Optional(
    integer({
      description:
        'Seconds for which the machine raises no alarms, and is not replaced. Afterwards an alarm reminds of it. Default: 7200.',
      unit: 'seconds',
      minimum: 1,
      maximum: 30 * 86_400,
      codes,
      example: '7200',
    }),
  ),
  force: Type.Optional(
    flag({
      description: '1: drain it although shards, clusters or the managers stop without it. Default: 0.',
      codes,
      example: '0',
    }),
  ),
});

const drainPrepared = Type.Object({
  former: Type.Union([absenceRecord, Type.Null()]),
  handsOver: Type.Boolean(),
  moves: Type.Array(primaryMove),
  /** In the order in which they stop: compute nodes before their proxies, and replicas before their primaries. */
  compute: Type.Array(machineServer),
  storage: Type.Array(machineServer),
});

type Paras = Type.Static<typeof drainParas>;
type Prepared = Type.Static<typeof drainPrepared>;

export const drainMachine = defineMission<Services>()({
  jobType: 'drain_machine',
  aliases: [],
  touches: 'installation',
  priority: 'urgent',
  summary: 'Move all work away from a machine and stop its servers, so that it may go down',
  paras: drainParas,
  prepared: drainPrepared,
  example: { hostaddr: '192.168.0.2' },
  doneText: 'the machine may go down',
  // Two drains at once would each count on the servers of the other machine.
  admit: (services, paras) => admitMachine(services, paras.hostaddr, 'drain'),
  preparesUnder: 'placement',
  prepare: prepareDrain,
  plan: (paras, prepared) => serial('drain_machine', `drain ${paras.hostaddr}`, drainSteps(paras, prepared)),
  attachment: () => ({}),
});

async function prepareDrain(
  context: Context,
  { hostaddr: address, force = false }: Paras,
): Promise<Prepared> {
  const { services, signal } = context;
  const { catalog } = services;
  const fleet = await readFleet(catalog, signal);
  const machine = requireMachine(fleet.machines, address);
  const { storage, comps, proxies } = serversOn(fleet, address);
  const former = await catalog.database.read((sql) => readAbsence(sql, address), signal);
  // A drained machine may be down, and get more time.
  if (former?.reason !== 'drained' && [...storage, ...comps, ...proxies].some(shouldRun))
    await services.agents.of(machine).about({ signal });
  const work = force ? [] : await unfinishedWork(context, fleet, address);
  if (work.length > 0)
    throw new KlusterError('drain_refused', `wait until this is over: ${someOf(work, '; ')}`);
  const { outages, hasOtherLeader, shards } = await drainObstacles(context, fleet, address);
  if (outages.length > 0 && !force)
    throw new KlusterError('drain_refused', `without ${address}, ${someOf(outages, '; ')}`);
  for (const outage of outages) await context.note(outage);
  // The job itself needs the metadata.
  const stopped = storage.filter(
    (node) => shouldRun(node) && !(node.shardId === metadataShardId && shards.has(metadataShardId)),
  );
  return {
    former,
    handsOver: hasOtherLeader,
    moves: primaryMoves(services.liveness, fleet, (one) => primaryOf(one)?.hostaddr === address, address),
    compute: [...comps, ...proxies].filter(shouldRun).map((server) => machineServerOf(server)),
    storage: stopped
      .toSorted((one, other) => Number(one.memberState === 'source') - Number(other.memberState === 'source'))
      .map((node) => machineServerOf(node)),
  };
}

function drainSteps(paras: Paras, prepared: Prepared): readonly PlanNode<Services>[] {
  const { hostaddr: address, force = false } = paras;
  const stop = (server: MachineServer): Step<Services> =>
    parentStep({
      key: `stop_${String(server.port)}`,
      title: `stop ${server.instanceId}`,
      children: (context) => [controlChild(context, server, 'stop')],
      run: (context) => controlServer(context, server, { control: 'stop', keep_quorum: force ? '0' : '1' }),
    });
  // With `force`, what cannot be moved or stopped goes down with the machine.
  const tried = (step: Step<Services>): Step<Services> => (force ? goingOn(step) : step);
  const byGroup = {
    groupOf: ({ group }: MachineServer) => group,
    stepOf: (server: MachineServer) => tried(stop(server)),
  };
  return [
    markStep(paras, prepared),
    ...(prepared.handsOver
      ? [leaveStep(address, (manager) => manager.hostaddr === address), goingOn(relieveStep(address))]
      : []),
    ...oneByOne('hand over the primaries', prepared.moves, (move) => tried(moveStep(move, 'anywhere'))),
    ...inLanes(prepared.compute, {
      key: 'compute',
      title: 'let the compute nodes finish their transactions',
      atOnce: computeAtOnce,
      ...byGroup,
    }),
    ...inLanes(prepared.storage, {
      key: 'storage',
      title: 'stop the storage nodes',
      atOnce: storageAtOnce,
      ...byGroup,
    }),
    ...(force ? [] : [checkStep(address)]),
    catalogStep({
      key: 'drained',
      title: `record that ${address} may go down`,
      deadlineMs: 20_000,
      write: (_, sql) => writeAbsence(sql, address, absenceOf(paras, prepared, 'drained')),
    }),
  ];
}

function absenceOf({ duration = defaultSeconds }: Paras, prepared: Prepared, reason: 'draining' | 'drained') {
  const own = [...prepared.compute, ...prepared.storage].map(({ instanceId }) => instanceId);
  const stopped = [...new Set([...(prepared.former?.stopped ?? []), ...own])];
  return { reason, quietUntil: Date.now() + duration * 1000, stopped };
}

/** Its undo comes last, when the jobs of all other steps have ended. If it fails, the record lets `return_machine` finish it. */
function markStep(paras: Paras, prepared: Prepared): Step<Services> {
  const { hostaddr: address } = paras;
  return {
    kind: 'step',
    key: 'mark',
    title: `keep new nodes and alarms away from ${address}`,
    deadlineMs: stalledMs,
    async run({ services: { catalog }, signal }) {
      await catalog.database.write(
        (sql) => writeAbsence(sql, address, absenceOf(paras, prepared, 'draining')),
        signal,
      );
      return null;
    },
    async undo(context) {
      const { services, signal } = context;
      const start = (server: MachineServer): Promise<void> =>
        controlServer(context, server, { control: 'start' });
      const outcomes = [
        ...(await Promise.allSettled(prepared.storage.map(start))),
        ...(await Promise.allSettled(prepared.compute.map(start))),
      ];
      const failed = outcomes.find((outcome) => outcome.status === 'rejected');
      const left =
        failed === undefined ? prepared.former : { ...absenceOf(paras, prepared, 'drained'), quietUntil: 0 };
      await services.catalog.database.write((sql) => writeAbsence(sql, address, left), signal);
      if (failed !== undefined) throw failed.reason;
    },
  };
}

function relieveStep(address: string): Step<Services> {
  return {
    kind: 'step',
    key: 'consensus',
    title: `move the leader of etcd away from ${address}`,
    deadlineMs: 60_000,
    async run({ services: { managers } }) {
      for (const member of await managers.members())
        if (member.hostaddr === address && (await managers.isReady(member))) await managers.relieve(member);
      return null;
    },
  };
}

/** Other jobs and faults may have changed the machine, or the others, since the job began. */
function checkStep(address: string): Step<Services> {
  return {
    kind: 'step',
    key: 'check',
    title: `check that nothing needs ${address}`,
    deadlineMs: 120_000,
    retry: { ...restartRetry, isPassing: () => true },
    async run(context) {
      const fleet = await readFleet(context.services.catalog, context.signal);
      const running = allOf(serversOn(fleet, address)).filter(shouldRun);
      const reasons = [
        ...running.map((server) => `${colonAddress(server)} was started meanwhile`),
        ...(await unfinishedWork(context, fleet, address)),
        ...(await drainObstacles(context, fleet, address)).outages,
      ];
      if (reasons.length > 0) throw new KlusterError('drain_refused', someOf(reasons, '; '));
      return null;
    },
  };
}
