import Type from 'typebox';
import { shardId } from '../../../../base/core/ids.ts';
import type { JobView } from '../../../../control/jobs/mission.ts';
import { outputOf } from '../../../../control/missions/attachment-parts.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { readFollowedMoment } from '../../../../base/engines/mysql/copies/standby-moment.ts';
import { placementOf } from './placement.ts';
import { stepPaths, type RestorePrepared } from './prepared.ts';

/** A standby is restored as it was at the requested time. Its rows are those of an earlier moment of its primary cluster. */

const PastRole = Type.Object({ wasStandby: Type.Optional(Type.Boolean()) });
const Settled = Type.Object({ primaryTime: Type.Optional(Type.String()) });
const unknown = 'unknown';

/** This moment as a text; undefined if the cluster was no standby. Prepared transactions must have ended. */
export async function readPrimaryTime(
  context: Context,
  prepared: RestorePrepared,
): Promise<string | undefined> {
  const { services, signal } = context;
  if (context.outputOf(stepPaths.cut, PastRole).wasStandby !== true) return undefined;
  let latest = 0;
  for (const { id } of placementOf(context, prepared).shards) {
    const { access, primary } = await readShard(services, shardId(id), signal);
    latest = Math.max(latest, await access.mysql(primary, signal, readFollowedMoment));
  }
  return latest === 0 ? unknown : restoreTimeText(latest);
}

/** What `readPrimaryTime` has found for a job of the type cluster_restore. */
export const primaryTimeOf = (job: JobView): string | undefined =>
  outputOf(job, stepPaths.settle, Settled)?.primaryTime;

export function primaryTimeNote(requested: string, primaryTime: string): string {
  const moment = primaryTime === unknown ? 'an earlier time, which it had not recorded' : primaryTime;
  return (
    `the cluster was a standby at ${requested}: the restored data are those of its primary cluster at ${moment}. ` +
    'For later commits, restore a later time or a backup of the primary cluster'
  );
}
