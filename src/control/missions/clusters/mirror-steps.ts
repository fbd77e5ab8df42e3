import { topologyChanged } from '../../catalog/topology-changed.ts';
import type { ClusterId, ShardId } from '../../../base/core/ids.ts';
import { dropUserDatabases } from '../../../base/engines/mysql/mirrors.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { RetryPolicy, Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { beginMirroring, endMirroring, fillMirrors, requireVisibleMirrors } from './mirrored-tables.ts';
import type { Context } from './orders.ts';
import { stalledMs } from '../../../base/core/progress.ts';

/** Shards of a cluster that will get its mirrored tables. */
export interface MirrorOrder {
  readonly cluster: ClusterId;
  readonly shards: (context: Context) => readonly ShardId[];
  /** Deletes the data of a shard before it gets the tables. Default: all tables of applications. */
  readonly clear?: (context: Context, session: SqlSession) => Promise<void>;
}

/** For temporary faults: another schema change, a transaction that locks the tables, or a failover. */
const retry: RetryPolicy = { attempts: 10, firstDelayMs: 300, maximumDelayMs: 10_000 };

/**
 * Sets whether compute nodes use the shards for mirrored tables only. It takes effect with the next topology
 * that they get.
 */
export function setMirrorsOnly(
  { services, signal }: Context,
  cluster: ClusterId,
  ids: readonly ShardId[],
  mirrorsOnly: boolean,
): Promise<void> {
  const { database, shards } = services.catalog;
  return database.write(async (sql) => {
    for (const id of ids) await shards.setMirrorsOnly(sql, id, mirrorsOnly);
    await topologyChanged(sql, cluster);
  }, signal);
}

/** All compute nodes start to write mirrored tables to the new shards at the same moment. */
export function beginMirrors({ cluster, shards, clear }: MirrorOrder): Step<Services> {
  return {
    kind: 'step',
    key: 'begin',
    title: 'create the mirrored tables on the shards',
    deadlineMs: 600_000,
    retry,
    async run(context) {
      const clearShard = (session: SqlSession): Promise<void> =>
        clear === undefined ? dropUserDatabases(session) : clear(context, session);
      if (shards(context).length > 0) await requireVisibleMirrors(context, cluster);
      await beginMirroring(context, cluster, shards(context), clearShard);
      return null;
    },
    async undo(context) {
      for (const id of shards(context)) await endMirroring(context, cluster, id);
    },
  };
}

export function copyMirrors({ cluster, shards }: MirrorOrder): Step<Services> {
  return {
    kind: 'step',
    key: 'copy',
    title: 'copy the rows of mirrored tables',
    deadlineMs: stalledMs,
    weight: 4,
    retry,
    async run(context) {
      await fillMirrors(context, cluster, shards(context));
      // A database may have been closed meanwhile.
      if (shards(context).length > 0) await requireVisibleMirrors(context, cluster);
      return null;
    },
  };
}
