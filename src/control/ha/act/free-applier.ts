import type { NodeAccess } from '../../catalog/node-access.ts';
import { linkedSignal } from '../../../base/core/abort.ts';
import { slowApplyMs } from '../../../base/core/agent-protocol.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type HostPort } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import {
  applierBlockers,
  disconnectHolders,
  writeBlockers,
} from '../../../base/engines/mysql/replication/lock-holders.ts';
import { stillHolder } from '../../../base/engines/mysql/table-copies.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { NodeCheck } from '../observe/observe-node.ts';
import type { RepairContext } from './repair-context.ts';

export interface Applying {
  readonly access: NodeAccess;
  /** The replica whose applier may be blocked. */
  readonly node: HostPort;
  /** Called with a description of each client that was disconnected. */
  readonly told: (text: string) => void;
  /** Time in ms before clients are disconnected; most locks end sooner by themselves. */
  readonly patienceMs?: number;
  /** Disconnects only compute nodes. */
  readonly onlyReaders?: boolean;
  /** Leaves a move that copies files. It needs its locks for hours, and would start again. */
  readonly sparesMoves?: boolean;
}

const defaultPatienceMs = 200;
const againMs = 100;

/**
 * Runs work that waits for a replica to apply received transactions. If the applier waits for a lock of a
 * client for too long, the client is disconnected. Such locks come from `LOCK TABLES`, a backup's global read
 * lock, or a long query before a schema change. A client is disconnected only if two checks in a row find its
 * lock.
 */
export async function freeingApplier<T>(
  applying: Applying,
  work: () => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const linked = linkedSignal(signal);
  const freeing = free(applying, linked.signal).catch((error: unknown) => {
    // Not fatal: if the applier stays blocked, the work itself fails.
    if (!linked.signal.aborted) {
      applying.told(
        `the locks that ${colonAddress(applying.node)} waits for could not be read: ${errorText(error)}`,
      );
    }
  });
  try {
    return await work();
  } finally {
    linked.abort(new Error('nobody waits for the applier any more'));
    await freeing;
    linked.release();
  }
}

async function free(
  { access, node, told, patienceMs = defaultPatienceMs, onlyReaders = false, sparesMoves = false }: Applying,
  signal: AbortSignal,
): Promise<void> {
  await sleep(patienceMs, signal);
  await access.mysql(node, signal, async (session) => {
    let before: ReadonlySet<number> = new Set();
    while (!signal.aborted) {
      const blockers = await applierBlockers(session);
      const spared = sparesMoves ? await stillHolder(session) : 0;
      const found = blockers.filter(
        ({ user, connection }) => connection !== spared && (!onlyReaders || user === access.computeUser),
      );
      const staying = found.filter(({ connection }) => before.has(connection));
      await disconnectHolders(session, staying);
      for (const { text } of staying) {
        told(`disconnected ${text}: ${colonAddress(node)} could not apply what it had received`);
      }
      before = new Set(found.map(({ connection }) => connection));
      await sleep(againMs, signal);
    }
  });
}

/**
 * In ms; long, because backups hold locks too. After this time on one transaction, a replica is too far
 * behind to be useful.
 */
const laggingMs = 600_000;
/** In ms; short, because a failover of the shard waits for it. The next check of the shard continues. */
const lagCheckMs = 1000;

/** For work without a job or a failover, which would have a history of its own. */
export const toldIn =
  ({ logger, shard }: Pick<RepairContext, 'logger' | 'shard'>): Applying['told'] =>
  (text) =>
    logger.warn({ shard: shard.name, cluster: shard.clusterId }, text);

/**
 * Frees the appliers of replicas that have been blocked by a client's lock for a long time. Reads of compute nodes are
 * disconnected sooner, because they go on at the primary.
 */
export async function freeLagging(
  context: Pick<RepairContext, 'access' | 'logger' | 'shard'>,
  checks: readonly NodeCheck[],
  signal: AbortSignal,
): Promise<void> {
  const { access } = context;
  const told = toldIn(context);
  await Promise.all(
    checks.map(async ({ node, answer }) => {
      const applyingMs = Math.max(answer?.channel?.applyingMs ?? 0, answer?.groupApplyingMs ?? 0);
      if (applyingMs < slowApplyMs) return;
      const look = (): Promise<unknown> => sleep(lagCheckMs, signal);
      const onlyReaders = applyingMs < laggingMs;
      await freeingApplier({ access, node, told, onlyReaders, sparesMoves: true }, look, signal);
    }),
  );
}

/**
 * Disconnects clients that hold read locks on the future primary, because every write would wait for them.
 * Call it before the node accepts writes, or right after a group has elected it; later locks are not the manager's business.
 */
export async function makeRoomForWrites(session: SqlSession, told: Applying['told']): Promise<void> {
  try {
    const found = await writeBlockers(session);
    await disconnectHolders(session, found);
    for (const { text } of found)
      told(`disconnected ${text}: writes to the new primary would have waited for it`);
  } catch (error) {
    // The shard needs its primary even if this check fails.
    told(`the locks on the new primary could not be read: ${errorText(error)}`);
  }
}
