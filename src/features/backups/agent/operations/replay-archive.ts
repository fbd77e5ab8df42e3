import type { OperationProgress } from '../../../../base/core/agent-protocol.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { OpenedCopy } from '../../../../base/engines/engine.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { replayLogs } from '../../../../base/engines/mysql/copies/replay-logs.ts';
import type { ImagePlace } from '../../vault/image/image-store.ts';
import { fetchLogs } from '../../vault/logs/fetch-logs.ts';
import { LogStore } from '../../vault/logs/log-store.ts';
import {
  neededRange,
  planReplay,
  portionsOf,
  requireReachable,
  type ReplayStep,
} from '../../vault/logs/replay-plan.ts';

/** In bytes; size of the logs that are stored next to the data at the same time. */
const portionBytes = 1024 * 1024 * 1024;

interface Replay {
  readonly place: ImagePlace;
  /** In µs since 1970; later commits are not replayed. */
  readonly until: number;
  /** GTID of the first transaction that is not replayed. */
  readonly before?: string | undefined;
  readonly report: (progress: OperationProgress) => void;
}

/**
 * Replays the commits between an image and a time.
 * @throws KlusterError restore_time_unreachable, backup_damaged
 */
export async function replayArchive(
  engine: OpenedCopy,
  { place, until, before, report }: Replay,
  signal: AbortSignal,
): Promise<void> {
  const { session } = engine;
  const store = new LogStore(place);
  const from = GtidSet.parse(await executedGtids(session));
  const plan = planReplay(await store.history(signal), { from, until });
  requireReachable(plan, until, place);
  const total = bytesOf(plan.steps);
  let done = 0;
  for (const steps of portionsOf(plan.steps, portionBytes)) {
    report({ doing: 'executing logs', done, total });
    const isOver = await engine.withFiles(
      (directory) => fetchLogs(store, { steps, until, before, directory }, signal),
      async (directory, fetched) => {
        await replayLogs(session, { directory, ...fetched }, signal);
        return fetched.isOver;
      },
    );
    if (isOver) return;
    done += bytesOf(steps);
  }
}

const bytesOf = (steps: readonly ReplayStep[]): number =>
  steps.map(neededRange).reduce((sum, { start, end }) => sum + end - start, 0);
