import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { RestoredLogs } from '../../missions/restore/past-of-cluster.ts';
import { ImageStore } from '../../vault/image/image-store.ts';
import { LogStore } from '../../vault/logs/log-store.ts';
import { readEvents, type EventReader } from '../../vault/logs/read-events.ts';
import { planReplay } from '../../vault/logs/replay-plan.ts';
import { tailUs, type CutWish } from './find-cut.ts';

/**
 * Reads the logs up to a little after the restored time. Damage in the earlier ones fails their replay, and damage in the later
 * ones must not prevent the restore.
 * @returns the time of the image
 */
export function readAround(
  { place, image, from }: RestoredLogs & { readonly from: number },
  wish: Pick<CutWish, 'until' | 'withPlace'>,
  reader: EventReader,
  signal: AbortSignal,
): Promise<number> {
  const until = wish.until + tailUs;
  return wish.withPlace(place, async (opened) => {
    const store = new LogStore(opened);
    const { gtids, takenAt } = await new ImageStore(opened).manifest(image, signal);
    const { steps } = planReplay(await store.history(signal), { from: GtidSet.parse(gtids), until });
    try {
      await readEvents(store, { steps, from, until }, reader, signal);
    } catch (error) {
      if (!(error instanceof KlusterError) || error.kind !== 'backup_damaged') throw error;
    }
    return Date.parse(takenAt) * 1000;
  });
}
