import { keepAll } from '../../../../base/core/backups/retention.ts';
import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { addImages } from '../../../backups/missions/backup/add-image.ts';
import { storedImage } from '../../../backups/missions/backup/prepared.ts';
import { storeRetry, storeShard } from '../../../backups/missions/backup/store-steps.ts';
import { stepPaths } from './prepared.ts';

/**
 * Binary logs do not contain rows that were imported as files, so a restore from older images would miss
 * them. Therefore a cluster with backups stores a new image of the target shard before applications use the
 * tables there.
 */
export function storeImage(prepared: ExpandPrepared): readonly Step<Services>[] {
  const { backup, target } = prepared;
  if (backup === null) return [];
  const { storage, shardName, series = '', isEncrypted = false } = backup;
  const { clusterId: id, clusterName } = prepared;
  const place = { clusterId: id, clusterName, storage, series, isEncrypted, retention: keepAll };
  return [
    // The id of the shard may be unknown when the plan is made.
    { ...storeShard(place, { id: target, name: shardName }, { canWait: false }), key: 'image' },
    {
      kind: 'step',
      key: 'record_image',
      title: 'record the backup',
      deadlineMs: 600_000,
      retry: storeRetry,
      async run(context) {
        const image = context.outputOf(stepPaths.image, storedImage);
        await addImages(context, place, [{ ...image, shardId: target, name: shardName }]);
        return null;
      },
    },
  ];
}
