import { isExcused } from '../../../base/core/model.ts';
import { Remembered } from '../../../control/catalog/database/changes.ts';
import { unfinishedRequests } from '../../../control/catalog/jobs.ts';
import { ownUser } from '../../../control/jobs/directory.ts';
import type { JobView } from '../../../control/jobs/mission.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { TermContext } from '../../../control/manager/feature.ts';
import { repeatInTerm } from '../../../control/manager/repeat-in-term.ts';
import { readHealing, type Healing } from '../catalog/healing.ts';
import { DeadMachines } from '../core/dead-machines.ts';
import { replaceMachine } from '../missions/replace/mission.ts';
import { surveyReplacement } from '../missions/replace/survey.ts';
import { allOf, readFleet, serversOn, type Fleet } from '../queries/fleet.ts';
import { isDead } from '../queries/signs-of-life.ts';

const intervalMs = 2000;

/** Replaces machines that have been dead for the time of the setting. A new leader counts this time anew. */
export function startHealing({ services, resources }: TermContext): void {
  const { catalog, liveness } = services;
  const { database } = catalog;
  const settings = new Remembered(database.changes, (_: null, signal) =>
    database.peek(async (sql) => {
      const healing = await readHealing(sql);
      return { healing, machines: healing === undefined ? [] : await catalog.machines.list(sql) };
    }, signal),
  );
  const fleets = new Remembered(database.changes, (_: null, signal) => readFleet(catalog, signal));
  const dead = new DeadMachines();

  const work = async (signal: AbortSignal): Promise<void> => {
    const { healing, machines } = await settings.get(null, signal);
    const hosts = [...new Set(machines.filter((one) => !isExcused(one)).map(({ hostaddr }) => hostaddr))];
    const silent = hosts.filter((hostaddr) => liveness.isSilent(hostaddr));
    const fleet = silent.length === 0 ? undefined : await fleets.get(null, signal);
    const managers = silent.length === 0 ? [] : await services.managers.members();
    const missed = silent.filter(
      (one) =>
        managers.some(({ hostaddr }) => hostaddr === one) ||
        (fleet !== undefined && allOf(serversOn(fleet, one)).length > 0),
    );
    dead.see(missed, hosts.length - silent.length + missed.length, performance.now());
    if (healing === undefined || fleet === undefined) return;
    const hostaddr = dead.next(healing.afterSeconds * 1000, performance.now());
    if (hostaddr === undefined) return;
    const jobs = await database.peek((sql) => unfinishedRequests(sql, replaceMachine.jobType), signal);
    if (jobs.some(({ paras }) => paras['hostaddr'] === hostaddr || Boolean(paras['while_dead']))) return;
    if (!(await isDead(services, { hostaddr, ...serversOn(fleet, hostaddr) }, signal))) {
      dead.lives(hostaddr);
      return;
    }
    let job: JobView | null = null;
    try {
      job = await heal(services, { hostaddr, fleet, healing }, signal);
    } finally {
      dead.tried(hostaddr, performance.now(), job?.status === 'failed');
    }
  };
  repeatInTerm(services, { name: 'healing', intervalMs, work }, resources);
}

interface Patient {
  readonly hostaddr: string;
  readonly fleet: Fleet;
  readonly healing: Healing;
}

/** Returns when the job has ended. Without room there is no job, so that its failures do not pile up as alarms. */
async function heal(
  services: Services,
  { hostaddr, fleet, healing }: Patient,
  signal: AbortSignal,
): Promise<JobView | null> {
  // The job surveys again, and keeps its notes.
  const note = (): Promise<void> => Promise.resolve();
  const { servers, manager, missing } = await surveyReplacement({ services, signal, note }, fleet, {
    hostaddr,
    while_dead: true,
  });
  if (servers.length === 0 && manager === null) {
    services.logger.warn({ machine: hostaddr, missing }, 'nothing of a dead machine can be replaced');
    return null;
  }
  const { jobType } = replaceMachine;
  const paras = {
    hostaddr,
    while_dead: '1',
    at_once: String(healing.atOnce),
    pv_limit: String(healing.limitMbPerSecond),
  };
  const request = { job_type: jobType, user_name: ownUser, paras };
  return services.jobs.waitFor(
    await services.jobs.submit({ jobType, paras, request, userName: ownUser }),
    signal,
  );
}
