import type { Static } from 'typebox';
import { isDeadlineError, withDeadline } from '../../../../base/core/abort.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { PastServer } from '../../agent/operations/past-server.ts';
import type { BackupPlace } from '../../core/operations.ts';
import type { CutShard, RestoredLogs } from '../../missions/restore/past-of-cluster.ts';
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
  /** Transactions of the next backup that are not in logs which end before the restored time. */
  readonly lacking: GtidSet;
  /** Why it is unknown whether transactions before the restored time are missing. */
  readonly doubt?: string;
}

/** @throws KlusterError restore_time_unreachable when the logs do not reach the restored time */
export async function planLogs(
  logs: Omit<CutShard, 'shard'>,
  wish: Wish,
  signal: AbortSignal,
): Promise<PlannedLogs> {
  const { until, withPlace } = wish;
  return withPlace(logs.place, async (place) => {
    const { version, gtids, takenAt } = await new ImageStore(place).manifest(logs.image, signal);
    const history = await new LogStore(place).history(signal);
    const from = GtidSet.parse(gtids);
    const plan = planReplay(history, { from, until });
    requireReachable(plan, until, place);
    const imageAt = Date.parse(takenAt) * 1000;
    const reaches = Math.max(imageAt, Math.min(until, plan.reaches));
    const planned = { version, plan, imageAt, reaches, lacking: GtidSet.empty };
    if (reaches >= until) return planned;
    const restored = plan.steps.reduce((sum, step) => sum.union(step.gtids), from);
    requireStored({ missing: GtidSet.parse(logs.executed ?? '').subtract(restored), reaches, until }, place);
    const doubt = (why: string): string =>
      `the transactions of ${place.folder} after ${restoreTimeText(reaches)} may be missing: ${why}`;
    if (logs.isComplete === true) return planned;
    if (logs.next === undefined)
      return logs.executed === undefined
        ? { ...planned, doubt: doubt('neither the shard nor a later backup can tell whether it had any') }
        : planned;
    try {
      const lacking = (await gtidsOf(logs.next, wish, signal)).subtract(restored);
      if (lacking.isEmpty) return planned;
      return {
        ...planned,
        lacking,
        doubt: doubt(`the next backup has ${String(lacking.size)} that are not in the logs`),
      };
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof KlusterError) && !isDeadlineError(error)) throw error;
      return { ...planned, doubt: doubt(`the next backup cannot be read: ${errorText(error)}`) };
    }
  });
}

/**
 * The metadata change all the time, so their logs tell when a storage has failed. Those of a shard may end long before, because it
 * was idle. So for a shard the next backup only raises a doubt.
 * @throws KlusterError restore_time_unreachable
 */
export async function checkMetadataLogs(
  logs: RestoredLogs,
  wish: Wish,
  signal: AbortSignal,
): Promise<Pick<PlannedLogs, 'doubt'>> {
  if (logs.executed === undefined && logs.next === undefined) return {};
  const planned = await planLogs(logs, wish, signal);
  requireStored({ missing: planned.lacking, reaches: planned.reaches, until: wish.until }, logs.place);
  return planned;
}

async function gtidsOf(
  { place, image }: Pick<RestoredLogs, 'place' | 'image'>,
  { withPlace }: Wish,
  signal: AbortSignal,
): Promise<GtidSet> {
  const { gtids } = await withDeadline(nextImageMs, signal, (soon) =>
    withPlace(place, (opened) => new ImageStore(opened).manifest(image, soon)),
  );
  return GtidSet.parse(gtids);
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
    `the binary logs in ${folder} are stored until ${restoreTimeText(reaches)}, and ${String(missing.size)} later transactions are not: choose a time that is not later, or see in kluster doctor why they cannot be stored, and check that all machines share the storage`,
  );
}
