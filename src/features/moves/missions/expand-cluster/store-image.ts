import { keepAll } from '../../../../base/core/backups/retention.ts';
import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import type { Step, StepContext } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { addImages } from '../../../backups/missions/backup/add-image.ts';
import { storedImage } from '../../../backups/missions/backup/prepared.ts';
import { storeRetry, storeShard } from '../../../backups/missions/backup/store-steps.ts';
import { stepPaths } from './prepared.ts';
import { sharedStep } from '../../../../control/missions/shared-locks.ts';
import { backupFor } from './choose-tables.ts';
import { clusterId } from '../../../../base/core/ids.ts';

/**
 * Binary logs do not contain rows that were imported as files, so a restore from older images would miss
 * them. Therefore a cluster with backups stores a new image of the target shard before applications use the
 * tables there.
 */
export function storeImage(prepared: ExpandPrepared): readonly Step<Services>[] {
  const { backup, target } = prepared;
  if (backup === null) return [];
  const { shardName } = backup;
  const { clusterId: id, clusterName } = prepared;
  const placeOf = ({ storage, series = '', isEncrypted = false }: typeof backup) => ({
    clusterId: id,
    clusterName,
    storage,
    series,
    isEncrypted,
    retention: keepAll,
  });
  // A backup during the move may have begun another series, or used another storage.
  const newest = async ({ services }: StepContext<Services>) =>
    (await backupFor(services, clusterId(id), shardName)) ?? backup;
  const store = (into: typeof backup): Step<Services> =>
    storeShard(placeOf(into), { id: target, name: shardName }, { canWait: false });
  return [
    // Backups that began before the import must be recorded before this one. And only one job may write to the folder.
    sharedStep(
      { repairs: true, backups: false },
      {
        ...store(backup),
        // The id of the shard may be unknown when the plan is made.
        key: 'image',
        run: async (context) => store(await newest(context)).run(context),
      },
    ),
    {
      kind: 'step',
      key: 'record_image',
      title: 'record the backup',
      deadlineMs: 600_000,
      retry: storeRetry,
      async run(context) {
        const image = context.outputOf(stepPaths.image, storedImage);
        await addImages(context, placeOf(await newest(context)), [
          { ...image, shardId: target, name: shardName },
        ]);
        return null;
      },
    },
  ];
}
