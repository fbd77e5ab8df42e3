import type { Static } from 'typebox';
import { isDeadlineError, withDeadline } from '../../../../base/core/abort.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { PastServer } from '../../agent/operations/past-server.ts';
import type { BackupPlace } from '../../core/operations.ts';
import type { RestoredLogs } from '../../missions/restore/past-of-cluster.ts';
import { ImageStore } from '../../vault/image/image-store.ts';
import { LogStore } from '../../vault/logs/log-store.ts';
import { planReplay, requireReachable, type ReplayPlan } from '../../vault/logs/replay-plan.ts';

/** In ms. The storage of the next backup may be lost, which must not prevent a restore from an earlier one. */
const nextImageMs = 20_000;

interface Wish {
  /** In µs since 1970. */
  readonly until: number;
  readonly withPlace: PastServer['withPlace'];
}

export interface PlannedLogs {
  /** Version of the server that made the image. */
  readonly version: string;
  readonly plan: ReplayPlan;
  /** Time of the image in µs since 1970. */
  readonly imageAt: number;
  /** The latest commit that is restored. */
  readonly reaches: number;
  /** Why it is unknown whether transactions before the restored time are missing. */
  readonly doubt?: string;
}

/** @throws KlusterError restore_time_unreachable when the logs do not reach the restored time */
export async function planLogs(logs: RestoredLogs, wish: Wish, signal: AbortSignal): Promise<PlannedLogs> {
  const { until, withPlace } = wish;
  return withPlace(logs.place, async (place) => {
    const { version, gtids, takenAt } = await new ImageStore(place).manifest(logs.image, signal);
    const history = await new LogStore(place).history(signal);
    const from = GtidSet.parse(gtids);
    const plan = planReplay(history, { from, until });
    requireReachable(plan, until, place);
    const imageAt = Date.parse(takenAt) * 1000;
    const planned = { version, plan, imageAt, reaches: Math.max(imageAt, Math.min(until, plan.reaches)) };
    if (planned.reaches >= until) return planned;
    const { executed, ...doubt } = await executedLater(logs, wish, signal);
    const restored = plan.steps.reduce((sum, step) => sum.union(step.gtids), from);
    requireStored(
      { missing: GtidSet.parse(executed).subtract(restored), reaches: planned.reaches, until },
      place,
    );
    return { ...planned, ...doubt };
  });
}

/** Transactions that the logs must have if they end before the restored time. */
async function executedLater(
  { place, executed, next }: RestoredLogs,
  { withPlace }: Wish,
  signal: AbortSignal,
): Promise<{ readonly executed: string; readonly doubt?: string }> {
  if (next === undefined) return { executed: executed ?? '' };
  try {
    const { gtids } = await withDeadline(nextImageMs, signal, (soon) =>
      withPlace(next.place, (opened) => new ImageStore(opened).manifest(next.image, soon)),
    );
    return { executed: gtids };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError) && !isDeadlineError(error)) throw error;
    const doubt = `the last transactions of ${place.folder} may be missing: the next backup cannot be read: ${errorText(error)}`;
    return { executed: executed ?? '', doubt };
  }
}

interface StoredPart {
  /** Transactions of the shard that are not stored. */
  readonly missing: GtidSet;
  /** The latest stored commit. */
  readonly reaches: number;
  readonly until: number;
}

/**
 * Without this check, a restore while the logs cannot be stored would end too early without an error.
 * @throws KlusterError restore_time_unreachable
 */
export function requireStored(
  { missing, reaches, until }: StoredPart,
  { folder }: Pick<Static<typeof BackupPlace>, 'folder'>,
): void {
  if (missing.isEmpty || reaches >= until) return;
  throw new KlusterError(
    'restore_time_unreachable',
    `the binary logs in ${folder} are stored until ${restoreTimeText(reaches)}, and ${String(missing.size)} later transactions are not: choose a time that is not later, or see in kluster doctor why they cannot be stored`,
  );
}
