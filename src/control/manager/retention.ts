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
import { LogCompaction } from './compact-log.ts';
import type { TermContext } from './feature.ts';
import { repeatInTerm } from './repeat-in-term.ts';
import { DroppedSequences } from '../ha/watch/forget-sequences.ts';
import type { Cluster } from '../../base/core/model.ts';

const defaultDays = { jobDays: 90, decisionDays: 1 / 24, eventDays: 30, alarmDays: 90, auditDays: 0 };
type Days = typeof defaultDays;

const defaultDefinitionDays = 90;
/** How long the manager looks out for a machine that was replaced while it was dead. */
const removedMachineDays = 90;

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
function pace(longestMs: number, days: readonly number[]): Record<'intervalMs' | 'firstMs', number> {
  const halves = days.filter((one) => one > 0).map((one) => (one * daySeconds * 1000) / 2);
  const intervalMs = Math.max(1000, Math.min(longestMs, ...halves));
  return { intervalMs, firstMs: Math.min(firstRoundMs, intervalMs) };
}

/** Deletes old records from the catalog: see `retention` in `config.json`. Each round goes on until none are left. */
export function startRetention(term: TermContext): void {
  const { services, config, resources } = term;
  const {
    decisionDays,
    definitionDays = defaultDefinitionDays,
    ...days
  } = { ...defaultDays, ...config.retention };
  const work = (signal: AbortSignal): Promise<void> => forgetHistory(services.catalog, days, signal);
  repeatInTerm(
    services,
    { name: 'deletion of old records', work, ...pace(historyMs, Object.values(days)) },
    resources,
  );
  repeatInTerm(
    services,
    { name: 'deletion of dropped sequences', work: sequenceRounds(term), ...pace(historyMs, [days.jobDays]) },
    resources,
  );
  if (definitionDays > 0)
    repeatInTerm(
      services,
      {
        name: 'compaction of DDL logs',
        work: compactionRounds(term, definitionDays * daySeconds),
        ...pace(historyMs, [definitionDays]),
      },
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

/** Returns the number of deleted rows. */
type Forget = (sql: Sql, page: { readonly days: number; readonly limit: number }) => Promise<number>;

export async function forgetHistory(
  { database, alarms, audit, events, pendingRemovals, topologySnapshots }: Catalog,
  { jobDays, eventDays, alarmDays, auditDays }: Omit<Days, 'decisionDays'>,
  signal: AbortSignal,
): Promise<void> {
  const failures: unknown[] = [];
  // One kind of record that cannot be deleted must not let the others grow.
  const inPages = async (days: number, limit: number, forget: Forget): Promise<void> => {
    if (days === 0) return;
    try {
      for (let found = limit; found >= limit;)
        found = await database.write((sql) => forget(sql, { days, limit }), signal);
    } catch (error) {
      signal.throwIfAborted();
      failures.push(error);
    }
  };
  await inPages(1, rowsAtOnce, (sql, { limit }) => forgetCommitMarks(sql, limit));
  await inPages(eventDays, 1, (sql, { days }) => topologySnapshots.forget(sql, days).then(() => 0));
  await inPages(eventDays, rowsAtOnce, (sql, page) => events.forget(sql, page));
  await inPages(alarmDays, rowsAtOnce, (sql, { days, limit }) => alarms.forget(sql, days, limit));
  await inPages(auditDays, rowsAtOnce, (sql, page) => audit.forget(sql, page));
  await inPages(removedMachineDays, rowsAtOnce, (sql, page) => pendingRemovals.forget(sql, page));
  await inPages(jobDays, jobsAtOnce, forgetEndedJobs);
  await inPages(jobDays, rowsAtOnce, forgetTraces);
  if (failures.length > 0) throw failures[0];
}

/** In ms. A DDL log is compacted only up to a snapshot, so a short retention needs frequent ones. */
export const snapshotIntervalMs = ({ config }: TermContext): number =>
  pace(daySeconds * 1000, [config.retention?.definitionDays ?? defaultDefinitionDays]).intervalMs;

/** Work that runs the round of each cluster. `begin` is called once for a cluster, so that its rounds can remember something. */
function forEachCluster(
  { catalog, logger }: TermContext['services'],
  what: string,
  begin: (cluster: Cluster) => PeriodicWork['work'],
): PeriodicWork['work'] {
  let known = new Map<ClusterId, PeriodicWork['work']>();
  return async (signal) => {
    const clusters = await catalog.database.peek((sql) => catalog.clusters.list(sql), signal);
    known = new Map(clusters.map((one) => [one.id, known.get(one.id) ?? begin(one)]));
    await eachAtOnce(known, clustersAtOnce, ([cluster, round]) =>
      round(signal).catch((error: unknown) => {
        if (signal.aborted || isStaleEpoch(error)) throw error;
        // The cluster may be being created or deleted, or a server may be down.
        logger.info({ cluster, reason: errorText(error) }, `${what} could not be deleted yet`);
      }),
    );
  };
}

const decisionRounds = ({ services, archives }: TermContext, keptSeconds: number): PeriodicWork['work'] =>
  forEachCluster(services, 'old decisions about transactions', (cluster) => {
    const decisions = new OldDecisions(services.catalog, cluster);
    return async (signal) => {
      const storedAt = archives.storedUntil((archive) => archive.cluster === cluster.id);
      const unarchivedSeconds = storedAt === null ? null : (Date.now() - storedAt) / 1000;
      await decisions.round({ keptSeconds, unarchivedSeconds }, signal);
    };
  });

const sequenceRounds = ({ services }: TermContext): PeriodicWork['work'] =>
  forEachCluster(services, 'the positions of dropped sequences', ({ id }) => {
    const sequences = new DroppedSequences(services.catalog, id);
    return (signal) => sequences.round(signal);
  });

const compactionRounds = ({ services }: TermContext, keptSeconds: number): PeriodicWork['work'] =>
  forEachCluster(services, 'old entries of the DDL log', ({ id }) => {
    const compaction = new LogCompaction(services, id);
    return (signal) => compaction.round(keptSeconds, signal);
  });
