import { withDeadline } from '../../../core/abort.ts';
import { pause } from '../../../core/timing.ts';
import type { DataCopies } from '../../../engines/engine.ts';
import { activityOf, ClonePace } from '../../../engines/mysql/clone-pace.ts';
import type { StoreUpdate } from './image-order.ts';
import { smallestYieldingBytes } from './yield-to-servers.ts';

const lookMs = 1000;
const answerMs = 10_000;

interface PacedStoring {
  readonly copies: Pick<DataCopies, 'ask'>;
  /** Size of the copy. */
  readonly bytes: number;
  readonly tell: (update: StoreUpdate) => void;
}

/**
 * Limits the storing of a copy like the copying, while applications write to its server. With a low priority alone, they
 * lost about a tenth of their writes on two cores. Never fails.
 */
export async function paceStoring({ copies, bytes, tell }: PacedStoring, ended: AbortSignal): Promise<void> {
  if (bytes < smallestYieldingBytes) return;
  const pace = new ClonePace(bytes);
  while (!ended.aborted) {
    // An overloaded server may not answer in time. Then the former limit stays.
    const activity = await withDeadline(answerMs, ended, (signal) => copies.ask(activityOf, signal)).catch(
      () => null,
    );
    if (activity !== null) {
      const limit = pace.limit(activity);
      tell({ type: 'limit', mibPerSecond: limit === Infinity ? null : limit });
    }
    await pause(lookMs, ended);
  }
}
