import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, type HostPort, sameAddress, type StorageNode } from '../../../base/core/model.ts';
import { isSameSeries } from '../../../base/core/versions/mysql-versions.ts';
import { isPassingFault } from '../../../base/engines/faults.ts';
import { readChannel } from '../../../base/engines/mysql/replication/channel.ts';
import { donorRefusal } from '../../../base/engines/mysql/replication/clone-conditions.ts';
import { executedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { ownGroupState } from '../../../base/engines/mysql/replication/group.ts';
import { serverVersion } from '../../../base/engines/mysql/server-version.ts';
import { withMysql } from '../../../base/engines/mysql/session/connection.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { numberOf } from '../../../base/engines/sql.ts';
import { type ShardNow } from './shard-now.ts';
import { isHeldStill } from '../../../base/engines/mysql/table-copies.ts';

export interface SourceWish {
  /** Nodes that cannot be the source, because they are targets of a clone. */
  readonly except: readonly HostPort[];
  /** Whether the primary may be copied if no replica is suitable. */
  readonly allowPrimary: boolean;
  /** Maximum lag of a replica in seconds. */
  readonly maximumDelay: number;
  /** In seconds; a smaller lag counts as none, so that the same replica is chosen again. Default 0. */
  readonly negligibleDelay?: number;
  /** True: no replica that another server is cloning. It would refuse a second copy for hours. */
  readonly avoidsDonors?: boolean;
}

/**
 * Chooses the source of a clone: the active replica with the smallest lag that has no transactions of its own
 * and is not too far behind. It has the primary's series of MySQL. Otherwise the primary, if allowed.
 * @throws KlusterError no_clone_source, with the reason for each replica
 */
export async function chooseSource(
  now: ShardNow,
  wish: SourceWish,
  signal: AbortSignal,
): Promise<StorageNode> {
  const { primary, nodes, shard } = now;
  const replicas = nodes.filter((node) => node.id !== primary.id);
  const judged = await Promise.all(
    replicas.map(async (node) => ({ node, verdict: await judge(now, node, wish, signal) })),
  );
  const suitable = judged.flatMap(({ node, verdict }) =>
    typeof verdict === 'number' ? [{ node, delay: verdict }] : [],
  );
  const best = leastDelayed(suitable, wish.negligibleDelay);
  if (best !== undefined) return best.node;
  if (wish.allowPrimary) return primary;
  const reasons = judged.map(({ node, verdict }) => `${colonAddress(node)} ${String(verdict)}`);
  throw new KlusterError(
    'no_clone_source',
    `no replica of ${shard.name} can be copied: ${reasons.join('; ') || 'there is no other replica'}`,
  );
}

/**
 * The source for a clone by another server. If all suitable nodes would refuse it, one of them is returned, so that its reason is reported.
 * @throws KlusterError no_clone_source
 */
export async function chooseDonor(
  now: ShardNow,
  wish: SourceWish,
  signal: AbortSignal,
): Promise<StorageNode> {
  const best = await chooseSource(now, wish, signal);
  const except = [...wish.except];
  let donor = best;
  let silent: StorageNode | undefined;
  while (donor.id !== now.primary.id) {
    const refusal = await sourceRefusal(now, donor, signal).catch(() => undefined);
    signal.throwIfAborted();
    if (refusal === null) return donor;
    // One that does not answer is passed over too, but it may come back.
    if (refusal === undefined) silent ??= donor;
    except.push(donor);
    donor = await chooseSource(now, { ...wish, except, allowPrimary: true }, signal);
  }
  return wish.allowPrimary ? donor : (silent ?? best);
}

/** Why the node would refuse a clone by another server; null if nothing is known. */
export async function sourceRefusal(
  { access }: ShardNow,
  { hostaddr, port }: HostPort,
  signal: AbortSignal,
): Promise<string | null> {
  try {
    return await withMysql({ hostaddr, port, ...access.account('replication') }, signal, donorRefusal);
  } catch (error) {
    if (!(error instanceof EngineSqlError) || isPassingFault(error)) throw error;
    return `it refuses the account for replication: ${errorText(error)}`;
  }
}

/** The last of several with the same lag: the first one stores the binary logs, which should stay fast. */
export function leastDelayed<Replica extends { readonly delay: number }>(
  replicas: readonly Replica[],
  negligibleDelay = 0,
): Replica | undefined {
  const counted = ({ delay }: Replica): number => Math.max(negligibleDelay, Math.round(delay));
  return replicas.toReversed().toSorted((left, right) => counted(left) - counted(right))[0];
}

/** The lag of the replica in seconds, or why it is not suitable. */
async function judge(
  now: ShardNow,
  node: StorageNode,
  wish: SourceWish,
  signal: AbortSignal,
): Promise<number | string> {
  if (wish.except.some((other) => sameAddress(other, node))) return 'must be rebuilt too';
  if (node.status !== 'active') return `is ${node.status}`;
  try {
    const own = await now.access.mysql(node, signal, async (session) => ({
      version: await serverVersion(session),
      stopped: await whyStopped(session, now),
      delay: await applyDelay(session),
      isDonor: wish.avoidsDonors === true && (await isDonor(session)),
      gtids: GtidSet.parse(await executedGtids(session)),
    }));
    if (own.stopped !== null) return own.stopped;
    if (own.isDonor) return 'is being copied';
    if (own.delay > wish.maximumDelay) {
      return `is ${String(Math.round(own.delay))} s behind, more than allow_replica_delay (${String(wish.maximumDelay)} s)`;
    }
    // Read after the replica's transactions, so that it includes everything the replica has received from it.
    const primary = await now.access.mysql(now.primary, signal, async (session) => ({
      gtids: GtidSet.parse(await executedGtids(session)),
      version: await serverVersion(session),
    }));
    if (!isSameSeries(own.version, primary.version))
      return `has MySQL ${own.version}, and the primary has ${primary.version}`;
    const errant = own.gtids.subtract(primary.gtids);
    return errant.isEmpty ? own.delay : `has transactions that the primary lacks: ${errant.toString()}`;
  } catch (error) {
    signal.throwIfAborted();
    return `does not answer: ${errorText(error)}`;
  }
}

async function whyStopped(session: SqlSession, now: ShardNow): Promise<string | null> {
  if (await isHeldStill(session)) return 'sends the files of a move of tables';
  if (now.cluster.haMode === 'mgr') {
    const state = await ownGroupState(session);
    return state === 'ONLINE' ? null : `is ${state} in its group`;
  }
  const channel = await readChannel(session);
  if (channel?.receiverRunning === true && channel.applierRunning) return null;
  return 'does not replicate';
}

/** In seconds: age of the oldest transaction that is being applied; 0 if there is none. */
async function applyDelay(session: SqlSession): Promise<number> {
  const [row] = await session.rows(
    `SELECT COALESCE(GREATEST(0, TIMESTAMPDIFF(MICROSECOND,
              MIN(NULLIF(APPLYING_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP, 0)), NOW(6))), 0) / 1000000 AS delay
       FROM performance_schema.replication_applier_status_by_worker WHERE APPLYING_TRANSACTION <> ''`,
  );
  return row === undefined ? 0 : numberOf(row, 'delay');
}

async function isDonor(session: SqlSession): Promise<boolean> {
  return (
    (await session.rows("SELECT 1 FROM information_schema.PROCESSLIST WHERE COMMAND = 'clone'")).length > 0
  );
}
