import type { TermContext } from '../../../control/manager/feature.ts';
import { repeatInTerm } from '../../../control/manager/repeat-in-term.ts';
import type { PeriodicWork } from '../../../base/system/periodic.ts';
import { ArchiveWatch } from './archive-watch.ts';
import { dueCopies } from './daily-copies.ts';
import { removeOldBackups } from './remove-old.ts';
import { trialOf, untriedClusters } from './trials.ts';
import { submitDueBackups, type ScheduleOptions } from './schedule.ts';
import { readBackupLoad } from './backup-load.ts';

const oldBackupsMs = 3_600_000;
const trialsMs = 900_000;
const scheduleMs = 60_000;

/** Starts the regular work for backups: schedule, archives of logs, test restores and deletion. */
export function startBackups(options: TermContext): void {
  const { services, resources } = options;
  const { catalog, logger } = services;
  const archives = new ArchiveWatch({ ...options, logger });
  const schedule: ScheduleOptions = {
    logger,
    clusters: (signal) => catalog.database.read((sql) => catalog.backups.scheduled(sql), signal),
    hasGap: (cluster) => options.archives.hasGap(cluster),
    load: (signal) => readBackupLoad(services, signal),
    submit: (submission) => services.jobs.submit(submission),
  };
  const every = (intervalMs: number, name: string, work: PeriodicWork['work']): void => {
    repeatInTerm(services, { name, intervalMs, work }, resources);
  };
  // A term may be shorter than its interval.
  const removal = { name: 'removal of old backups', intervalMs: oldBackupsMs, firstMs: scheduleMs };
  repeatInTerm(services, { ...removal, work: (signal) => removeOldBackups(services, signal) }, resources);
  every(trialsMs, 'trial restores of backups', async (signal) => {
    for (const id of await untriedClusters(services, signal)) await services.jobs.submit(trialOf(id));
  });
  every(scheduleMs, 'daily copies of tables', async (signal) => {
    for (const submission of await dueCopies(services, signal)) await services.jobs.submit(submission);
  });
  archives.start();
  resources.add('archives', () => archives.stop());
  every(scheduleMs, 'daily backups', (signal) => submitDueBackups(schedule, signal));
  options.onJobChange((change) => archives.noteJob(change));
}
