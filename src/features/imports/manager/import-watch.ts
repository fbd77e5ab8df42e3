import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { spread, WatchLoop, type WatchContext } from '../../../control/ha/watch/watch-loop.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { ImportRecord } from '../../../control/catalog/imports/imports.ts';
import type { FindLogReaders } from '../../../control/manager/feature.ts';
import { advance, isUnsettled } from '../missions/keep/advance.ts';
import { keepPartitions } from '../missions/keep/partitions.ts';
import { followsDefinitions, foreseeObstacles, keepPlan } from '../missions/keep/plan.ts';
import { importNow, type Scope } from '../missions/keep/sides.ts';
import { keepSlot } from '../missions/keep/slot.ts';
import { activate, needsActivation } from '../missions/keep/target.ts';
import { keepWorker } from '../missions/keep/worker.ts';

interface Duty {
  readonly subject: string;
  readonly intervalMs: number;
  isNeeded(one: ImportRecord): boolean;
  check(scope: Scope, one: ImportRecord): Promise<unknown>;
}

/** Each has a loop of its own, so that a silent agent or cluster does not hold up the look at the slot. */
const duties: readonly Duty[] = [
  {
    subject: 'operations of imports',
    intervalMs: 1000,
    isNeeded: ({ phase, workers }) => phase !== 'returned' || workers.length > 0,
    check: (scope, { id }) => keepWorker(scope, id),
  },
  {
    subject: 'slots of imports',
    intervalMs: 3000,
    isNeeded: ({ hasSlot }) => hasSlot,
    check: (scope, { id }) => keepSlot(scope, id),
  },
  { subject: 'plans of imports', intervalMs: 2000, isNeeded: followsDefinitions, check: keepPlan },
  {
    subject: 'definitions of the sources of imports',
    intervalMs: 30_000,
    isNeeded: followsDefinitions,
    check: (scope, { id }) => foreseeObstacles(scope, id),
  },
  {
    subject: 'unsettled imports',
    intervalMs: 2000,
    isNeeded: isUnsettled,
    check: (scope, { id }) => advance(scope, id),
  },
  {
    subject: 'new partitions of imports',
    intervalMs: 10_000,
    isNeeded: ({ phase }) => phase === 'cut_over',
    check: keepPartitions,
  },
  {
    subject: 'late definitions of imports',
    intervalMs: 5000,
    isNeeded: (one) => one.phase === 'cut_over' && needsActivation(one),
    check: (scope, { id }) => activate(scope, id),
  },
];

const refreshMs = 3000;
const afterFailureMs = 4000;

/** Users see the error as the problem of the import, until a check succeeds. */
async function perform(scope: Scope, duty: Duty, id: number): Promise<void> {
  const { database, imports } = scope.services.catalog;
  const one = await importNow(scope, id);
  const store = async (error: string | null): Promise<void> => {
    if (error !== (one.watchErrors[duty.subject] ?? null))
      await database.write((sql) => imports.setWatchError(sql, id, duty.subject, error), scope.signal);
  };
  try {
    if (duty.isNeeded(one)) await duty.check(scope, one);
  } catch (error) {
    await store(errorText(error));
    throw error;
  }
  await store(null);
}

/** Keeps the changes of imports flowing while no job runs, and protects the disks of their sources. */
export function watchImports(
  context: WatchContext,
  services: Services,
): readonly (readonly [name: string, watch: WatchLoop<number>])[] {
  const { database, imports } = services.catalog;
  return duties.map((duty) => {
    const loop: WatchLoop<number> = new WatchLoop<number>(context, {
      subject: duty.subject,
      limits: { routine: 16, urgent: 4 },
      refreshMs,
      async refresh(signal) {
        const all = await database.peek((sql) => imports.watched(sql), signal);
        for (const { id } of all) loop.add(id);
        loop.removeOthers(new Set(all.map(({ id }) => id)));
      },
      async check(id, { signal }) {
        await perform({ services, signal }, duty, id);
        return spread(duty.intervalMs);
      },
      failed(id, error) {
        services.logger.warn(
          { import: id, reason: errorText(error) },
          `the ${duty.subject} are checked again`,
        );
        // Finding it has read all catalogs of the source.
        const isLasting = error instanceof KlusterError && error.kind === 'import_source_changed';
        return spread(Math.max(afterFailureMs, isLasting ? duty.intervalMs : 0));
      },
    });
    return [`watch of ${duty.subject}`, loop];
  });
}

/** After the cut-over, the old database gets the changes of the cluster. */
export const importReaders: FindLogReaders = async ({ services: { catalog } }, signal) => {
  const all = await catalog.database.peek((sql) => catalog.imports.watched(sql), signal);
  return ({ clusterId }) =>
    all
      .filter(
        ({ cluster, phase }) =>
          cluster === clusterId && ['cutting_over', 'cut_over', 'returning'].includes(phase),
      )
      .map(({ id, workSeen, cutOverAt, startedAt }) => ({
        name: `the way back of import ${String(id)}`,
        has:
          workSeen === null || workSeen.lagMs === null
            ? (cutOverAt ?? startedAt).getTime()
            : workSeen.at - workSeen.lagMs,
      }));
};
