import { randomUUID } from 'node:crypto';
import type { NodeAccess } from '../../catalog/node-access.ts';
import { linkedSignal } from '../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { pause, whenAborted } from '../../../base/core/timing.ts';
import { readChannel, stopReceiver } from '../../../base/engines/mysql/replication/channel.ts';
import { executedGtids, receivedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { readRelayLoss } from '../../../base/engines/mysql/replication/relay-loss.ts';
import { serverVersion } from '../../../base/engines/mysql/server-version.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { RepairContext } from './repair-context.ts';

export interface Fenced {
  readonly node: StorageNode;
  /** Executed and received transactions. */
  readonly gtids: GtidSet;
  /** Whether `gtids` certainly has everything that the node has acknowledged. Only then it counts for the quorum. */
  readonly isComplete: boolean;
  /** False if it has no source; then it has acknowledged nothing from this primary. */
  readonly follows: boolean;
  /** Its version of MySQL. */
  readonly version: string;
}

interface Fence {
  readonly replicas: readonly StorageNode[];
  /** Minimum number of complete replicas to fence. */
  readonly quorum: number;
  readonly access: NodeAccess;
}

/**
 * In ms; extra time for the other replicas after the quorum is fenced. They may be better successors and can
 * acknowledge at once.
 */
const stragglersMs = 300;

/**
 * Stops the receivers of all replicas in parallel. From then on the old primary gets too few acknowledgements
 * to commit anything, even if it still runs.
 * @throws KlusterError engine_sql when fewer replicas than the quorum could be fenced
 */
export async function fence(
  { replicas, quorum, access }: Fence,
  signal: AbortSignal,
): Promise<readonly Fenced[]> {
  const fenced: Fenced[] = [];
  const failures: string[] = [];
  const all = replicas.map(async (node) => {
    try {
      fenced.push(await fenceReplica(access, node, signal));
    } catch (error) {
      failures.push(errorText(error));
    }
  });
  const complete = (): number => fenced.filter(({ isComplete }) => isComplete).length;
  await enough(all, () => complete() >= quorum, signal);
  signal.throwIfAborted();
  if (complete() >= quorum) return [...fenced];
  for (const { node, isComplete } of fenced)
    if (!isComplete) failures.push(`${colonAddress(node)} may have lost what it has acknowledged`);
  throw new KlusterError(
    'engine_sql',
    `only ${String(complete())} replicas could be fenced, ${String(quorum)} are needed: ${failures.join('; ')}`,
  );
}

/** Waits until all have ended, or for a short time after the quorum is reached. */
async function enough(
  all: readonly Promise<void>[],
  isEnough: () => boolean,
  signal: AbortSignal,
): Promise<void> {
  const ended = linkedSignal(signal);
  const end = (): void => ended.abort(new Error('enough replicas are fenced'));
  let waiting: Promise<void> | undefined;
  for (const one of all) {
    void one.then(() => {
      if (isEnough()) waiting ??= pause(stragglersMs, ended.signal).then(end);
    });
  }
  void Promise.all(all).then(end);
  await new Promise<void>((resolve) => {
    whenAborted(ended.signal, resolve);
  });
  ended.release();
}

function fenceReplica(access: NodeAccess, node: StorageNode, signal: AbortSignal): Promise<Fenced> {
  const stop = async (session: SqlSession): Promise<Fenced> => {
    const follows = (await readChannel(session)) !== null;
    if (follows) await stopReceiver(session);
    const isComplete = !follows || (await readRelayLoss(session)) === null;
    const executed = GtidSet.parse(await executedGtids(session));
    const gtids = executed.union(GtidSet.parse(await receivedGtids(session)));
    return { node, follows, isComplete, gtids, version: await serverVersion(session) };
  };
  return access.mysql(node, signal, stop);
}

/**
 * In ms; a process that waits for a hung disk ends only when the disk answers, so the caller does not wait
 * for it.
 */
const killWaitMs = 8000;

/** Kills the server process of a node. Its agent restarts it as soon as its disk accepts writes. */
export async function killServer(
  { agents }: Pick<RepairContext, 'agents'>,
  node: StorageNode,
  signal: AbortSignal,
): Promise<void> {
  const options = { signal, deadlineMs: killWaitMs };
  await agents.of(node).killAndStart(node.instanceId, `kill ${randomUUID()}`, options);
}
