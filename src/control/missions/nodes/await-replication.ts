import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { HaMode, StorageNode } from '../../../base/core/model.ts';
import { sleep, until } from '../../../base/core/timing.ts';
import { observeNode, type NodeCheck } from '../../ha/observe/observe-node.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { progressAt } from '../../../base/core/progress.ts';
import { trackCatchUp } from '../../../base/engines/mysql/replication/applier-progress.ts';
import { executedGtids } from '../../../base/engines/mysql/replication/gtid.ts';

const waitMs = 60_000;
const recoveryPollMs = 200;

/**
 * Waits until the health loop has repaired the replication of a started storage node. If this takes too long,
 * the job only adds a note, because the node itself runs.
 */
export async function awaitReplication(
  context: StepContext<Services>,
  { id, shardId }: StorageNode,
): Promise<void> {
  try {
    await untilServing(context, { id, shardId });
  } catch (error) {
    if (!(error instanceof KlusterError) || error.kind !== 'step_deadline') throw error;
    await context.note(
      `it runs, but does not work yet; the health checks continue to repair it: ${error.message}`,
    );
  }
}

/**
 * @param recoveryMs how long a member of a group may make no progress with what it has missed
 * @throws KlusterError step_deadline
 */
export async function untilServing(
  { services, signal }: StepContext<Services>,
  { id, shardId }: Pick<StorageNode, 'id' | 'shardId'>,
  recoveryMs = 0,
): Promise<void> {
  const begun = performance.now();
  const track = trackCatchUp(signal);
  const check = async (): Promise<true | string> => {
    for (;;) {
      const { cluster, access, nodes, shard } = await services.catalog.shardRecords.get(shardId, signal);
      const node = nodes.find((candidate) => candidate.id === id);
      if (node === undefined) return `it is no longer a node of ${shard.name}`;
      const seen = await observeNode(access, node, cluster, signal);
      const recoversUntil = Math.max(begun, progressAt(signal)) + recoveryMs;
      if (seen.answer?.groupState !== 'RECOVERING' || performance.now() >= recoversUntil)
        return missing(seen, cluster.haMode) ?? true;
      const primary = nodes.find(({ memberState }) => memberState === 'source') ?? node;
      const written = () => access.mysql(primary, signal, executedGtids);
      // The next check reports a node that does not answer.
      await access.mysql(node, signal, (session) => track(session, written)).catch(() => undefined);
      await sleep(recoveryPollMs, signal);
    }
  };
  await until(signal, waitMs, 'the node to work', check);
}

/** Why a node does not work as a part of its shard yet, in words; null if it does. */
function missing({ node, answer, failure }: NodeCheck, haMode: HaMode): string | null {
  if (answer === null) return `it does not answer (${failure ?? 'no reason known'})`;
  if (haMode === 'mgr') {
    return answer.groupState === 'ONLINE' ? null : `it is ${answer.groupState} in its group`;
  }
  if (node.memberState === 'source') return answer.superReadOnly ? 'it is read-only' : null;
  const { channel } = answer;
  if (channel?.receiverRunning === true && channel.applierRunning) return null;
  return channel?.error ?? 'it does not replicate';
}
