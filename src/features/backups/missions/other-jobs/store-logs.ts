import { shardId } from '../../../../base/core/ids.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { DeleteShardPrepared } from '../../../../control/missions/delete-shard/prepared.ts';
import { awaitStoredLogs } from '../restore/archive-step.ts';

/** Without its last logs, a restore of an earlier time would silently lack rows of the tables that the shard had. */
export function storeLogs({ shardId: id, shardName }: DeleteShardPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'archive',
    title: `wait until the backup has the binary logs of ${shardName}`,
    deadlineMs: 300_000,
    async run(context) {
      await awaitStoredLogs(context, shardId(id));
      return null;
    },
  };
}
