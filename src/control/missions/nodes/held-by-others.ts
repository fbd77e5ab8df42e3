import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, type HostPort, sameAddress } from '../../../base/core/model.ts';
import { until } from '../../../base/core/timing.ts';
import { executedGtids, receivedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { type ShardNow } from './shard-now.ts';

const defaultWaitMs = 60_000;

/** Transactions of a replica that will no longer count, and the requirements for the other replicas. */
interface Holding {
  readonly node: HostPort;
  readonly wanted: GtidSet;
  /** Number of other replicas that must have the transactions. */
  readonly needed: number;
  readonly waitMs?: number;
}

/**
 * For rbr: waits until enough other replicas have all transactions. Otherwise a write that only this node has
 * acknowledged could be lost together with the primary. The proof of a failover would not notice this,
 * because it no longer asks the node.
 * @throws KlusterError step_deadline
 */
export async function untilHeldByOthers(now: ShardNow, holding: Holding, signal: AbortSignal): Promise<void> {
  const { node, wanted, needed, waitMs = defaultWaitMs } = holding;
  const others = otherReplicas(now, holding);
  const goal = `${String(needed)} other replicas of ${now.shard.name} to have what ${colonAddress(node)} has`;
  await until(signal, waitMs, goal, async () => {
    const have = await Promise.all(others.map((other) => has(now, other, wanted, signal)));
    const enough = have.filter(Boolean).length;
    return enough >= needed ? true : `${String(enough)} have`;
  });
}

/** The other replicas that acknowledge. */
function otherReplicas(now: ShardNow, { node }: Pick<Holding, 'node'>): readonly HostPort[] {
  const out = [now.primary, node];
  return now.nodes.filter(
    (candidate) => candidate.status === 'active' && !out.some((other) => sameAddress(other, candidate)),
  );
}

/** All executed and received transactions of a server. */
export async function transactionsOf(session: SqlSession): Promise<GtidSet> {
  const executed = GtidSet.parse(await executedGtids(session));
  return executed.union(GtidSet.parse(await receivedGtids(session)));
}

async function has(now: ShardNow, at: HostPort, wanted: GtidSet, signal: AbortSignal): Promise<boolean> {
  const found = await answerOf(signal, () => now.access.mysql(at, signal, transactionsOf));
  return found !== null && found.contains(wanted);
}

/** Runs a query; null if the server does not answer. */
export async function answerOf<T>(signal: AbortSignal, ask: () => Promise<T>): Promise<T | null> {
  try {
    return await ask();
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof EngineSqlError) || !error.connectionLost) throw error;
    return null;
  }
}
