import { errorText } from '../../base/core/errors/kluster-error.ts';
import type { Services } from '../jobs/services.ts';
import { startPeriodic, type PeriodicWork } from '../../base/system/periodic.ts';
import type { Resources } from '../../base/system/resources.ts';

/**
 * Repeats work until the term of this manager ends.
 * @param name describes the work in the log after an error
 */
export function repeatInTerm(
  { logger }: Pick<Services, 'logger'>,
  { name, ...work }: PeriodicWork & { readonly name: string },
  resources: Resources,
): void {
  const failed = (error: unknown): void => {
    logger.warn({ reason: errorText(error) }, `${name}: will be tried again`);
  };
  const periodic = startPeriodic({ failed, ...work });
  resources.add(name, () => periodic.stop());
}

interface WorkOnChanges {
  readonly name: string;
  /** In ms; the least time between two runs. */
  readonly intervalMs: number;
  /** Returns whether it must run again even if nothing changes. */
  readonly work: (signal: AbortSignal) => Promise<boolean>;
}

/** Runs work at once, and then after each change of the catalog. */
export function repeatOnChanges(
  services: Pick<Services, 'catalog' | 'logger'>,
  given: WorkOnChanges,
  resources: Resources,
): void {
  let hasMore = false;
  const work = async (signal: AbortSignal): Promise<void> => {
    hasMore = await given.work(signal);
  };
  const wokenBy = services.catalog.database.changes;
  repeatInTerm(services, { ...given, work, firstMs: 0, wokenBy, hasMore: () => hasMore }, resources);
}

interface Startable {
  start(): void;
  stop(): Promise<void>;
}

/** They run until the term of this manager ends. */
export function startWatches(
  watches: readonly (readonly [name: string, watch: Startable])[],
  resources: Resources,
): void {
  for (const [name, watch] of watches) {
    watch.start();
    resources.add(name, () => watch.stop());
  }
}
