import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import { type HostPort, sameAddress, type StorageNode } from '../../../base/core/model.ts';
import { executedGtids, purgedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { readSemiSync } from '../../../base/engines/mysql/replication/semi-sync.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { untilHeldByOthers } from './held-by-others.ts';
import { type ShardNow } from './shard-now.ts';

/** In ms; time before the node is taken out, in which the health loop can still repair other replicas. */
const beforeMs = 30_000;
/** In ms; short, because the health loop is suspended meanwhile. */
const waitMs = 20_000;

/** State of the primary when a replica is taken out. */
export interface PrimaryNow {
  readonly executed: string;
  /** Executed transactions that are no longer in its binary logs. */
  readonly purged: string;
  /** Number of connected replicas that can acknowledge. */
  readonly acknowledgers: number;
}

export async function primaryOf(session: SqlSession): Promise<PrimaryNow> {
  return {
    executed: await executedGtids(session),
    purged: await purgedGtids(session),
    acknowledgers: (await readSemiSync(session)).clients,
  };
}

interface Removal {
  /** The node that is taken out; it receives nothing any more. */
  readonly node: HostPort;
  /** Nodes that the same job rebuilds later. */
  readonly except: readonly HostPort[];
  /** Whether the node could acknowledge without a rebuild. */
  readonly canAcknowledge: boolean;
  readonly primary: PrimaryNow;
}

/**
 * For rbr: waits until a replica may lose its data. As many other replicas as a commit needs acknowledgements
 * must have all its transactions; if there are fewer, all of them. Two cases continue without this. The
 * replica then still counts in the proof of a failover, as an absent holder:
 *
 * - no write can end, and the node could not acknowledge without a rebuild: waiting for other replicas might
 *   never end;
 * - all other replicas will be rebuilt too.
 *
 * @returns whether the replica is such an absent holder
 * @throws KlusterError step_deadline when the other replicas do not get the transactions
 */
export async function awaitSafeRemoval(
  now: ShardNow,
  removal: Removal,
  signal: AbortSignal,
): Promise<boolean> {
  const { node, except, canAcknowledge, primary } = removal;
  if (now.cluster.haMode !== 'rbr' || isOutAlready(now, node)) return false;
  const cannotWait = !canAcknowledge && primary.acknowledgers < now.shard.acknowledgements;
  const wanted = GtidSet.parse(primary.executed);
  try {
    await untilHeldByOthers(
      now,
      { node, wanted, needed: needed(now, node), waitMs: cannotWait ? 0 : waitMs },
      signal,
    );
    return false;
  } catch (error) {
    if (!isDeadline(error)) throw error;
    const others = counting(now, node).filter((other) => !except.some((out) => sameAddress(out, other)));
    if (cannotWait || others.length === 0) return true;
    throw error;
  }
}

/**
 * Gives other replicas time to receive the transactions that `awaitSafeRemoval` requires; `awaitSafeRemoval` checks them again.
 */
export async function awaitHolders(now: ShardNow, node: HostPort, signal: AbortSignal): Promise<void> {
  if (now.cluster.haMode !== 'rbr' || isOutAlready(now, node)) return;
  const others = counting(now, node).filter(({ status }) => status === 'active');
  if (others.length < needed(now, node)) return;
  const wanted = GtidSet.parse(await now.access.mysql(now.primary, signal, executedGtids));
  try {
    await untilHeldByOthers(now, { node, wanted, needed: needed(now, node), waitMs: beforeMs }, signal);
  } catch (error) {
    if (!isDeadline(error)) throw error;
  }
}

const needed = (now: ShardNow, node: HostPort): number =>
  Math.min(now.shard.acknowledgements, counting(now, node).length);

/** The other replicas that count in the proof of a failover. */
function counting(now: ShardNow, node: HostPort): readonly StorageNode[] {
  return now.nodes.filter(
    (other) =>
      other.id !== now.primary.id &&
      !sameAddress(other, node) &&
      (other.isAbsentHolder || (other.status !== 'creating' && other.status !== 'deleted')),
  );
}

/** Whether the node has lost its data before, so that it no longer counts in a failover. */
function isOutAlready(now: ShardNow, node: HostPort): boolean {
  const self = now.nodes.find((candidate) => sameAddress(candidate, node));
  return self?.status === 'creating' && !self.isAbsentHolder;
}

const isDeadline = (error: unknown): boolean =>
  error instanceof KlusterError && error.kind === 'step_deadline';
