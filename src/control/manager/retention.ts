import { errorText } from '../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../base/core/ids.ts';
import { eachAtOnce } from '../../base/core/worker-pool.ts';
import type { PeriodicWork } from '../../base/system/periodic.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { forgetCommitMarks } from '../catalog/database/commit-marks.ts';
import type { Sql } from '../catalog/database/sql.ts';
import { forgetTraces } from '../catalog/history/old-rows.ts';
import { forgetEndedJobs } from '../catalog/jobs.ts';
import { OldDecisions } from '../ha/watch/forget-decisions.ts';
import { isStaleEpoch } from '../jobs/environment.ts';
import type { TermContext } from './feature.ts';
import { repeatInTerm } from './repeat-in-term.ts';

const defaultDays = { jobDays: 90, decisionDays: 1 / 24, eventDays: 30, alarmDays: 90, auditDays: 0 };
type Days = typeof defaultDays;

const daySeconds = 86_400;
const historyMs = 3_600_000;
const decisionsMs = 300_000;
/** In ms; the first round waits until the work of the start is done. */
const firstRoundMs = 60_000;
/** Per transaction. */
const jobsAtOnce = 100;
const rowsAtOnce = 2000;
const clustersAtOnce = 2;

/** Short retentions need frequent rounds. */
function pace(longestMs: number, days: readonly number[]): Pick<PeriodicWork, 'intervalMs' | 'firstMs'> {
  const halves = days.filter((one) => one > 0).map((one) => (one * daySeconds * 1000) / 2);
  const intervalMs = Math.max(1000, Math.min(longestMs, ...halves));
  return { intervalMs, firstMs: Math.min(firstRoundMs, intervalMs) };
}

/** Deletes old records from the catalog: see `retention` in `config.json`. Each round goes on until none are left. */
export function startRetention(term: TermContext): void {
  const { services, config, resources } = term;
  const { decisionDays, ...days } = { ...defaultDays, ...config.retention };
  const work = (signal: AbortSignal): Promise<void> => forgetHistory(services.catalog, days, signal);
  repeatInTerm(
    services,
    { name: 'deletion of old records', work, ...pace(historyMs, Object.values(days)) },
    resources,
  );
  if (decisionDays === 0) return;
  repeatInTerm(
    services,
    {
      name: 'deletion of old decisions',
      work: decisionRounds(term, decisionDays * daySeconds),
      ...pace(decisionsMs, [decisionDays]),
    },
    resources,
  );
}

export async function forgetHistory(
  { database, alarms, audit, events, topologySnapshots }: Catalog,
  { jobDays, eventDays, alarmDays, auditDays }: Omit<Days, 'decisionDays'>,
  signal: AbortSignal,
): Promise<void> {
  const inPages = async (
    limit: number,
    forget: (sql: Sql, limit: number) => Promise<number>,
  ): Promise<void> => {
    for (let found = limit; found >= limit;)
      found = await database.write((sql) => forget(sql, limit), signal);
  };
  await inPages(rowsAtOnce, forgetCommitMarks);
  if (eventDays > 0) {
    await database.write((sql) => topologySnapshots.forget(sql, eventDays), signal);
    await inPages(rowsAtOnce, (sql, limit) => events.forget(sql, { days: eventDays, limit }));
  }
  if (alarmDays > 0) await database.write((sql) => alarms.forget(sql, alarmDays), signal);
  if (auditDays > 0) await inPages(rowsAtOnce, (sql, limit) => audit.forget(sql, { days: auditDays, limit }));
  if (jobDays === 0) return;
  await inPages(jobsAtOnce, (sql, limit) => forgetEndedJobs(sql, { days: jobDays, limit }));
  await inPages(rowsAtOnce, (sql, limit) => forgetTraces(sql, { days: jobDays, limit }));
}

function decisionRounds(
  { services: { catalog, logger }, archives }: TermContext,
  keptSeconds: number,
): PeriodicWork['work'] {
  let known = new Map<ClusterId, OldDecisions>();
  return async (signal) => {
    const clusters = await catalog.database.peek((sql) => catalog.clusters.list(sql), signal);
    known = new Map(clusters.map((one) => [one.id, known.get(one.id) ?? new OldDecisions(catalog, one)]));
    await eachAtOnce(known, clustersAtOnce, async ([cluster, decisions]) => {
      const storedAt = archives.storedUntil((archive) => archive.cluster === cluster);
      const unarchivedSeconds = storedAt === null ? null : (Date.now() - storedAt) / 1000;
      await decisions.round({ keptSeconds, unarchivedSeconds }, signal).catch((error: unknown) => {
        if (signal.aborted || isStaleEpoch(error)) throw error;
        // The cluster may be being created or deleted, or a shard may be down.
        logger.info(
          { cluster, reason: errorText(error) },
          'old decisions about transactions could not be deleted yet',
        );
      });
    });
  };
}
