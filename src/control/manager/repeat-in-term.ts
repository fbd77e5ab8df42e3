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
