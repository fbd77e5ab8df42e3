import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { SilentMachine } from '../../jobs/services.ts';

/** Their addresses, for messages. */
export const namesOf = (machines: readonly SilentMachine[]): string =>
  machines
    .map(({ hostaddr }) => hostaddr)
    .toSorted()
    .join(', ');

/**
 * @param loss what would happen to the database servers on these machines
 * @throws KlusterError agent_unreachable when database servers run there
 */
export function refuseServing(silent: readonly SilentMachine[], loss: string): void {
  const serving = silent.filter(({ serves }) => serves);
  if (serving.length === 0) return;
  throw new KlusterError(
    'agent_unreachable',
    `The agent of ${namesOf(serving)} does not answer, but database servers run there. ${loss}`,
  );
}
