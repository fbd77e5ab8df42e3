import { Check } from 'typebox/value';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { parasViolation } from '../../../../base/core/parameters/violation.ts';
import type { Catalog } from '../../../../control/catalog/catalog.ts';
import type { Sql } from '../../../../control/catalog/database/sql.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { serial, type PlanNode, type Step } from '../../../../control/jobs/plan.ts';
import { isAway, type Services } from '../../../../control/jobs/services.ts';
import { catalogStep } from '../../../../control/missions/catalog-step.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { readAbsence, writeAbsence } from '../../catalog/absences.ts';
import { someOf } from '../../core/some-of.ts';
import { allOf, readFleet, requireMachine, serversOn } from '../../queries/fleet.ts';
import { isDead } from '../../queries/signs-of-life.ts';
import { admitMachine, inLanes } from '../steps.ts';
import {
  defaultAtOnce,
  replaceParas,
  replacePrepared,
  type ReplaceParas,
  type ReplacePrepared,
} from './parameters.ts';
import { isCalledOff, managerStep, rebuildStep } from './rebuild.ts';
import { surveyReplacement } from './survey.ts';

export const replaceMachine = defineMission<Services>()({
  jobType: 'replace_machine',
  aliases: [],
  touches: 'installation',
  priority: 'urgent',
  summary: 'Rebuild all servers of a living or dead machine on other machines, and remove it',
  paras: replaceParas,
  prepared: replacePrepared,
  example: { hostaddr: '192.168.0.2' },
  doneText: 'OK',
  async admit(services, { hostaddr, to = [], while_dead: isHealing }) {
    const { database, machines } = services.catalog;
    const known = await database.read((sql) => machines.list(sql));
    const [first, ...rest] = to.flatMap((address, index) =>
      address !== hostaddr && known.some((machine) => machine.hostaddr === address)
        ? []
        : [parasViolation(`to[${String(index)}]`, address, 'must be another registered machine', 70_005)],
    );
    if (first !== undefined) return { admitted: false, violations: [first, ...rest] };
    // One at a time: two would choose the same room, and might choose each other. But healing waits for no planned work.
    return admitMachine(services, hostaddr, isHealing === true ? 'heal' : 'replace');
  },
  prepare: prepareReplacement,
  plan: (paras, prepared) =>
    serial('replace_machine', `replace ${paras.hostaddr}`, replaceSteps(paras, prepared)),
  attachment: ({ prepared }) =>
    Check(replacePrepared, prepared)
      ? {
          servers: prepared.servers.map((server) => ({
            name: server.name,
            from: colonAddress(server),
            to: server.target,
          })),
          missing: prepared.missing,
        }
      : null,
});

async function prepareReplacement(context: Context, paras: ReplaceParas): Promise<ReplacePrepared> {
  const { services, signal } = context;
  const { hostaddr } = paras;
  const fleet = await readFleet(services.catalog, signal);
  requireMachine(fleet.machines, hostaddr);
  // Nobody could stop its deleted servers, and applications would go on reading old rows from them.
  const servers = { hostaddr, ...serversOn(fleet, hostaddr) };
  if (isAway(services.liveness, servers) && !(await isDead(services, servers, signal)))
    throw new KlusterError(
      'replacement_refused',
      `the servers of ${hostaddr} work, but its agent does not answer: start the agent, or switch the machine off`,
    );
  const survey = await surveyReplacement(context, fleet, paras);
  const isPartial = paras.partial === true || paras.while_dead === true;
  const isIdle = survey.servers.length === 0 && survey.manager === null;
  if (survey.missing.length > 0 && (!isPartial || isIdle))
    throw new KlusterError(
      'replacement_refused',
      `${hostaddr} cannot be replaced. ${someOf(survey.missing, '; ')}`,
    );
  if (survey.missing.length > 0) await context.note(`not replaced: ${someOf(survey.missing, '; ')}`);
  return {
    ...survey,
    former: await services.catalog.database.read((sql) => readAbsence(sql, hostaddr), signal),
  };
}

/** A failure or a cancel keeps the servers that are rebuilt already. */
function replaceSteps(paras: ReplaceParas, prepared: ReplacePrepared): readonly PlanNode<Services>[] {
  const { hostaddr, at_once: atOnce = defaultAtOnce } = paras;
  const { former, manager, servers, missing } = prepared;
  const restore = async ({ instances }: Catalog, sql: Sql): Promise<void> => {
    // A drain ends with the last server that it has stopped.
    const stopped = new Set(former?.stopped);
    const isOver =
      stopped.size > 0 && !(await instances.list(sql)).some(({ instanceId }) => stopped.has(instanceId));
    await writeAbsence(sql, hostaddr, isOver ? null : former);
  };
  const last =
    missing.length > 0 || paras.while_dead === true
      ? { key: 'keep', title: `keep ${hostaddr} registered`, write: restore }
      : {
          key: 'remove',
          title: `remove ${hostaddr} from the catalog`,
          write: (catalog: Catalog, sql: Sql) => unregister(catalog, sql, hostaddr),
        };
  return [
    catalogStep({
      key: 'mark',
      title: `keep new nodes away from ${hostaddr}`,
      deadlineMs: 20_000,
      write: (_, sql) =>
        writeAbsence(sql, hostaddr, { quietUntil: 0, stopped: [], ...former, reason: 'replacing' }),
      undo: restore,
    }),
    ...(manager === null ? [] : [managerStep(manager, paras)]),
    ...inLanes(servers, {
      key: 'servers',
      title: 'rebuild the servers',
      atOnce,
      groupOf: ({ group }) => group,
      stepOf: (server) => rebuildStep(server, paras),
    }),
    checkStep(paras, prepared),
    // The record of a deleted metadata server leaves the public tables a moment later.
    { ...catalogStep({ ...last, deadlineMs: 20_000 }), retry: { ...restartRetry, isPassing: () => true } },
  ];
}

function checkStep(paras: ReplaceParas, { servers, manager, missing }: ReplacePrepared): Step<Services> {
  const { hostaddr } = paras;
  return {
    kind: 'step',
    key: 'check',
    title: `check what is left on ${hostaddr}`,
    deadlineMs: 120_000,
    async run(context) {
      const { catalog, managers } = context.services;
      const all = allOf(serversOn(await readFleet(catalog, context.signal), hostaddr));
      const left = [
        ...all.filter(
          (one) => missing.length === 0 || servers.some(({ instanceId }) => instanceId === one.instanceId),
        ),
        ...(await managers.members()).filter((member) => colonAddress(member) === manager?.peer),
      ].map(colonAddress);
      if (left.length === 0) return null;
      if (!(await isCalledOff(context, paras)))
        throw new KlusterError('machine_not_replaced', `${hostaddr} still has ${someOf(left)}`);
      await context.note(`${hostaddr} is back, and keeps ${someOf(left)}`);
      return null;
    },
  };
}

/** The instances that a dead machine still has are not forgotten, so that they are removed if it comes back. */
async function unregister(
  { machines, pendingRemovals, ports }: Catalog,
  sql: Sql,
  hostaddr: string,
): Promise<void> {
  for (const { instanceId } of await pendingRemovals.list(sql, hostaddr))
    await ports.release(sql, instanceId);
  for (const machine of await machines.list(sql, { hostaddr })) await machines.remove(sql, machine);
}
