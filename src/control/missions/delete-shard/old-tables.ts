import Value from 'typebox/value';
import { restoreTimeText } from '../../../base/core/backups/restore-time.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { expandPrepared } from '../../catalog/moves/move-plan.ts';
import { openWays } from '../../queries/tables/taken-tables.ts';
import type { Context } from '../clusters/orders.ts';

export interface LeftShard {
  readonly shardId: number;
  readonly shardName: string;
}

/** The ways back of the moves that have taken tables from the shard. */
export async function waysTo({ services, signal }: Context, { shardId }: LeftShard) {
  const ways = (await openWays(services, signal)).map((way) => ({
    way,
    move: Value.Parse(expandPrepared, way.info.move),
  }));
  return ways.filter(({ move }) => move.source === shardId);
}

/**
 * The names of these tables lead to the new shard, so the error must not advise to drop them.
 * @param count the tables that the shard keeps from moves
 */
export async function oldTablesError(
  context: Context,
  shard: LeftShard,
  count: number,
): Promise<KlusterError> {
  const open = (await waysTo(context, shard)).filter(({ way }) => way.status !== 'failed');
  const ways = open.map(({ way, move }) => {
    const names = move.tables.map(({ homeDatabase, schema, name }) => `${homeDatabase}.${schema}.${name}`);
    const until = restoreTimeText(Math.ceil(way.info.until / 1000) * 1e6);
    return `a way back for ${names.join(', ')} (move_back of job ${String(way.job)}) until ${until}`;
  });
  const kept = ways.length > 0 ? ways.join(', and ') : `old copies of ${String(count)} moved tables`;
  return new KlusterError(
    'shard_keeps_old_tables',
    `${shard.shardName} keeps ${kept}. Applications use these tables on other shards`,
  );
}
