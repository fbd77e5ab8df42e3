import type { ArchiveStates } from '../ha/watch/archive-states.ts';
import type { WatchContext } from '../../ha/watch/watch-loop.ts';
import type { JobEngine } from '../../jobs/engine.ts';
import type { Services } from '../../jobs/services.ts';
import { repeatInTerm } from '../../manager/repeat-in-term.ts';
import type { PeriodicWork } from '../../system/periodic.ts';
import type { Resources } from '../../system/resources.ts';
import { ArchiveWatch } from './archive-watch.ts';
import { dueCopies } from './daily-copies.ts';
import { removeOldBackups } from './remove-old.ts';
import { trialOf, untriedClusters } from './trials.ts';
import { submitDueBackups, type ScheduleOptions } from './schedule.ts';

const oldBackupsMs = 3_600_000;
const trialsMs = 900_000;
const scheduleMs = 60_000;

export interface BackupsOptions extends Omit<WatchContext, 'logger'> {
  readonly services: Services;
  readonly engine: JobEngine<Services>;
  readonly archives: ArchiveStates;
}

/** Starts the regular work for backups: schedule, archives of logs, test restores and deletion. */
export function startBackups(options: BackupsOptions, resources: Resources): Pick<ArchiveWatch, 'noteJob'> {
  const { services, engine } = options;
  const { catalog, logger } = services;
  const archives = new ArchiveWatch({ ...options, logger });
  const schedule: ScheduleOptions = {
    logger,
    clusters: (signal) => catalog.database.read((sql) => catalog.backups.scheduled(sql), signal),
    hasGap: (cluster) => options.archives.hasGap(cluster),
    submit: (submission) => engine.submit(submission),
  };
  const every = (intervalMs: number, name: string, work: PeriodicWork['work']): void => {
    repeatInTerm(services, { name, intervalMs, work }, resources);
  };
  every(oldBackupsMs, 'removal of old backups', (signal) => removeOldBackups(services, signal));
  every(trialsMs, 'trial restores of backups', async (signal) => {
    for (const id of await untriedClusters(services, signal)) await engine.submit(trialOf(id));
  });
  every(scheduleMs, 'daily copies of tables', async (signal) => {
    for (const submission of await dueCopies(services, signal)) await engine.submit(submission);
  });
  archives.start();
  resources.add('archives', () => archives.stop());
  every(scheduleMs, 'daily backups', (signal) => submitDueBackups(schedule, signal));
  return archives;
}
