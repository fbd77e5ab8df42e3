import type { ArchiveStates } from '../../ha/watch/archive-states.ts';
import type { WatchContext } from '../../ha/watch/watch-loop.ts';
import type { JobEngine } from '../../jobs/engine.ts';
import type { Services } from '../../jobs/services.ts';
import type { Resources } from '../../system/resources.ts';
import { ArchiveWatch } from './archive-watch.ts';
import { dueCopies } from './daily-copies.ts';
import { removeOldBackups } from './remove-old.ts';
import { Repeated } from '../../system/repeated.ts';
import { trialOf, untriedClusters } from './trials.ts';
import { BackupSchedule } from './schedule.ts';

const oldBackupsMs = 3_600_000;
const trialsMs = 900_000;
const copiesMs = 60_000;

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
  const schedule = new BackupSchedule({
    logger,
    clusters: (signal) => catalog.database.read((sql) => catalog.backups.scheduled(sql), signal),
    hasGap: (cluster) => options.archives.hasGap(cluster),
    submit: (submission) => engine.submit(submission),
  });
  const old = new Repeated({
    what: 'removing old backups',
    intervalMs: oldBackupsMs,
    logger,
    work: (signal) => removeOldBackups(services, signal),
  });
  old.start();
  resources.add('removal of old backups', () => old.stop());
  const trials = new Repeated({
    what: 'trial restores of backups',
    intervalMs: trialsMs,
    logger,
    work: async (signal) => {
      const due = await untriedClusters(services, signal);
      for (const id of due) await engine.submit(trialOf(id));
    },
  });
  trials.start();
  resources.add('trial restores of backups', () => trials.stop());
  const copies = new Repeated({
    what: 'daily copies of tables',
    intervalMs: copiesMs,
    logger,
    work: async (signal) => {
      for (const submission of await dueCopies(services, signal)) await engine.submit(submission);
    },
  });
  copies.start();
  resources.add('daily copies of tables', () => copies.stop());
  archives.start();
  schedule.start();
  resources.add('archives', () => archives.stop());
  resources.add('schedule of backups', () => schedule.stop());
  return archives;
}
