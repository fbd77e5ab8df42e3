import { setTimeout as sleep } from 'node:timers/promises';
import { identityOf, sendSignal } from '../../src/engines/process-identity.ts';
import type { Span } from './clients.ts';
import { meanwhile } from './meanwhile.ts';
import { imageProcessesOf } from './processes.ts';

const runningMs = 4000;
const suspendedMs = 2000;

/** The times of a backup. */
export interface Turns {
  /** Includes the whole time of the server's copy, which cannot be suspended. */
  readonly running: readonly Span[];
  readonly suspended: readonly Span[];
}

/**
 * Suspends the storing of a backup again and again. The speed of a shared machine changes by a third within minutes, so
 * only close moments with and without the backup can be compared.
 * @param agents their process ids
 */
export async function suspendingStorage(
  agents: readonly number[],
  backup: () => Promise<unknown>,
): Promise<Turns> {
  const turns = { running: [] as Span[], suspended: [] as Span[] };
  let from = performance.now();
  const endTurn = (into: Span[], to = performance.now()): void => {
    into.push({ from, to });
    from = to;
  };
  const endedAt = await meanwhile(
    () => backup().then(() => performance.now()),
    async () => {
      await sleep(runningMs);
      const pids = (await Promise.all(agents.map(imageProcessesOf))).flat();
      const storing = pids
        .flatMap((pid) => identityOf(pid) ?? [])
        .filter((one) => sendSignal(one, 'SIGSTOP'));
      if (storing.length === 0) return;
      endTurn(turns.running);
      await sleep(suspendedMs);
      for (const one of storing) sendSignal(one, 'SIGCONT');
      endTurn(turns.suspended);
    },
  );
  endTurn(turns.running, endedAt);
  return turns;
}
