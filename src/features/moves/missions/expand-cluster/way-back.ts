import Value from 'typebox/value';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { clusterId, type ShardId } from '../../../../base/core/ids.ts';
import { until } from '../../../../base/core/timing.ts';
import { hasLastingKind } from '../../../../base/engines/faults.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import {
  expandPrepared,
  isSameTable,
  type ExpandPrepared,
} from '../../../../control/catalog/moves/move-plan.ts';
import type { WayBack } from '../../../../control/catalog/moves/ways-back.ts';
import type { ReaderOfLogs } from '../../../../control/ha/act/purge-logs.ts';
import { openWays } from '../../../../control/queries/tables/taken-tables.ts';
import { readPosition, storePosition } from '../../engines/mysql/row-applier.ts';
import { dropTables, exists, unlinkTables } from '../../../../base/engines/mysql/table-copies.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { follow, followFacts, unfollow, unfollowFormer, type Follower, type Following } from './follower.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { followingBackOf, moveOf, type Move } from './move.ts';

/**
 * After a move, the old tables get every change made on the new shard for some time, so that `move_back` can
 * switch back at once. This needs no running job: the manager maintains it until the time is over.
 */

const moveOfWay = ({ job, info }: WayBack): Move =>
  moveOf({ jobId: job }, Value.Parse(expandPrepared, info.move));

/** In ms; for the first reading of the binary log. */
const trialMs = 60_000;

/**
 * Starts the way back before applications use the new shard, and waits until it works. So a fault is found while the tables
 * can still stay where they are. There is nothing to copy yet, because the new tables still have other names.
 */
export async function tryWayBack(context: Context, move: Move): Promise<void> {
  if (move.prepared.reverseSeconds === 0) return;
  const { signal } = context;
  const following = await followingBackOf(context, move);
  const { from, to, position } = following;
  await to.access.mysql(to.primary, signal, async (session) => {
    // An earlier attempt may have stored it, and its replication still runs.
    if ((await exists(session, position)) && !(await readPosition(session, position)).isEmpty) return;
    await storePosition(session, position, await from.access.mysql(from.primary, signal, executedGtids));
  });
  await follow(context, following);
  await until(signal, trialMs, 'the way back to the old shard', async () =>
    (await followFacts(context, following)) === null ? 'it does not copy changes yet' : true,
  );
}

/** Ends a way back that no job and no applications will need. */
export async function dropWayBack(context: Context, move: Move): Promise<void> {
  const following = await followingBackOf(context, move);
  await unfollow(context, following);
  await dropPosition(context, following);
}

export async function openWayBack(context: Context, move: Move): Promise<void> {
  const { services, signal } = context;
  const { database, waysBack } = services.catalog;
  const { prepared, job } = move;
  const until = Date.now() + prepared.reverseSeconds * 1000;
  const way = { job, clusterId: clusterId(prepared.clusterId), info: { until, move: prepared } };
  const memo = `the old tables get all changes of the new ones until ${new Date(until).toISOString()}`;
  await database.write((sql) => waysBack.insert(sql, way, memo), signal);
  await follow(context, await followingBackOf(context, move));
}

/**
 * Must be called regularly: a failover changes the node that replicates, and at the end the replication must
 * be stopped.
 */
export async function keepWayBack(follower: Follower, way: WayBack): Promise<void> {
  if (way.status === 'ongoing') return;
  if (way.info.until <= Date.now()) return closeWayBack(follower, way, 'its time was over');
  if (way.status === 'failed') return;
  const { services, signal } = follower;
  const following = await followingBackOf(follower, moveOfWay(way));
  try {
    await unfollowFormer(follower, following);
    await follow(follower, following);
    await followFacts(follower, following);
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof KlusterError && error.kind === 'moving_table_defined')
      return closeWayBack(follower, way, errorText(error));
    if (!hasLastingKind(error)) {
      // The replication may write to a server that is no longer the primary.
      await unfollow(follower, following);
      throw error;
    }
    const { database, waysBack } = services.catalog;
    const memo = `move_back is not possible any more: ${errorText(error)}`;
    services.logger.warn(
      { job: way.job, reason: errorText(error) },
      'moved tables cannot be returned with move_back any more',
    );
    await database.write((sql) => waysBack.setStatus(sql, way.job, 'failed', memo), signal);
  }
}

/** How far the way back has read the logs of the new shard. While the old shard does not answer, it needs all of them. */
export async function readerOfWay(
  follower: Follower,
  way: WayBack,
): Promise<ReaderOfLogs & { readonly shard: ShardId }> {
  const move = moveOfWay(way);
  const reader = { name: `the way back of job ${String(way.job)}`, shard: move.target };
  try {
    const { to, position } = await followingBackOf(follower, move);
    return {
      ...reader,
      has: await to.access.mysql(to.primary, follower.signal, (session) => readPosition(session, position)),
    };
  } catch (error) {
    if (!(error instanceof KlusterError)) throw error;
    return { ...reader, has: GtidSet.empty };
  }
}

/** Also works if one of the shards was deleted. */
export async function closeWayBack(follower: Follower, way: WayBack, why: string): Promise<void> {
  const move = moveOfWay(way);
  const { database, waysBack } = follower.services.catalog;
  const { signal } = follower;
  await unlessDeleted(async () => unfollow(follower, await followingBackOf(follower, move)));
  await unlessDeleted(async () => {
    const { access, primary } = await readShard(follower.services, move.source, signal);
    await access.mysql(primary, signal, (session) => dropTables(session, [move.back.position]));
    await leaveOldTables(follower, move);
  });
  await database.write((sql) => waysBack.setStatus(sql, way.job, 'done', why), follower.signal);
}

async function unlessDeleted(work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!(error instanceof KlusterError) || error.kind !== 'shard_not_found') throw error;
  }
}

/**
 * Ends earlier ways back for tables that now move again, because the tables leave the shard that is
 * replicated.
 */
export async function closeFormerWays(
  context: Context,
  { clusterId: cluster, tables }: ExpandPrepared,
): Promise<void> {
  for (const way of await openWays(context.services, context.signal)) {
    const { prepared } = moveOfWay(way);
    const isSame = tables.some((table) => prepared.tables.some((one) => isSameTable(one, table)));
    if (way.clusterId !== clusterId(cluster) || !isSame) continue;
    await closeWayBack(context, way, `job ${String(context.jobId)} moves the tables again`);
    await context.note(`move_back of job ${String(way.job)} is not possible any more`);
  }
}

export async function dropPosition({ signal }: Follower, { to, position }: Following): Promise<void> {
  await to.access.mysql(to.primary, signal, (session) => dropTables(session, [position]));
}

/** Drops the old tables, or keeps them if the request says so. */
export async function leaveOldTables(follower: Follower, move: Move): Promise<void> {
  const source = await readShard(follower.services, move.source, follower.signal);
  const old = move.tables.map((table) => table.old);
  await source.access.mysql(source.primary, follower.signal, (session) =>
    move.prepared.dropOld ? dropTables(session, old) : unlinkTables(session, old),
  );
}
