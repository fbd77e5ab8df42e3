import { errorText } from '../core/errors/kluster-error.ts';
import type { Services } from '../jobs/services.ts';
import { startPeriodic, type PeriodicWork } from '../system/periodic.ts';
import type { Resources } from '../system/resources.ts';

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
