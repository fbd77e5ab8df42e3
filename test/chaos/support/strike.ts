import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import { answered } from './answered.ts';
import type { Faults, ProcessInstallation } from '../../support/installation-process.ts';

/** Kills a process other than the manager. The title of the current step is undefined between steps. */
export type Strike = (title: string | undefined) => Promise<void>;

const pollMs = 10;
/** In ms; a job reaches its last fault point a moment after its end. */
const lastPointMs = 300;
/** In ms; long, because agents restart an engine with growing delays while it is killed repeatedly. */
const jobMs = 900_000;

/**
 * Runs a job under a manager that suspends itself at its fault points (`stop-…`). Kills a process there, then
 * resumes the manager. Returns the ended job and the number of kills.
 * @throws Error when the job does not end
 */
export async function struck(
  installation: ProcessInstallation,
  job: { readonly jobType: string; readonly paras: JsonObject },
  { faults, strike }: { readonly faults: Faults; readonly strike: Strike },
): Promise<{ readonly job: JobJson; readonly kills: number }> {
  await installation.killManager();
  await installation.startManager(faults);
  const pid = installation.managerPid;
  if (pid === undefined) throw new Error('the manager has ended');
  let known: JobJson | undefined;
  const ended = new AbortController();
  const follow = async (): Promise<JobJson> => {
    try {
      const key = randomUUID();
      const { jobType, paras } = job;
      const id = await answered(jobMs, () => installation.submit(jobType, paras, key));
      const remember = (view: JobJson): boolean => {
        known = view;
        return view.phase === 'ended';
      };
      return await answered(jobMs, () => installation.when(id, 'ended', remember, jobMs));
    } finally {
      await sleep(lastPointMs);
      ended.abort();
    }
  };
  const titleAt = (point: string): string | undefined =>
    known?.steps.find(({ path }) => point.startsWith(`${job.jobType}:${path}:`))?.title;
  const strikes = async (): Promise<number> => {
    let kills = 0;
    while (!ended.signal.aborted) {
      if (await isStopped(pid)) {
        await strike(titleAt(await lastLine(faults.file)));
        kills += 1;
        process.kill(pid, 'SIGCONT');
      }
      await sleep(pollMs);
    }
    return kills;
  };
  // Waits for both, so that nothing is killed after this function has returned.
  const [end, kills] = await Promise.allSettled([follow(), strikes()]);
  if (end.status === 'rejected') throw end.reason;
  if (kills.status === 'rejected') throw kills.reason;
  await installation.killManager();
  await installation.startManager();
  return { job: end.value, kills: kills.value };
}

async function lastLine(file: string): Promise<string> {
  return (await readFile(file, 'utf8')).trim().split('\n').at(-1) ?? '';
}

/** Field 3 of /proc/<pid>/stat is T for a suspended process. */
async function isStopped(pid: number): Promise<boolean> {
  const stat = await readFile(`/proc/${String(pid)}/stat`, 'utf8').catch(() => '');
  return stat.slice(stat.lastIndexOf(')') + 2).startsWith('T');
}
