import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { loggedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { removeRelayLoss } from '../../../base/engines/mysql/replication/relay-loss.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import { answered, mayHaveLost } from '../observe/evidence.ts';
import type { NodeObservation } from '../observe/shard-observation.ts';
import type { RepairContext } from './repair-context.ts';

/** Short, because the repairs of the shard wait meanwhile. */
const limits = { connectTimeoutMs: 700, statementTimeoutMs: 1000 };

/**
 * Lets replicas that may have lost acknowledged transactions count in a failover again. Whatever a replica has
 * acknowledged before its loss, the primary has afterwards. So the replica is complete when it has received what the
 * primary had at one moment after the loss. This moment stays the same, or a busy shard would never reach it.
 */
export class RelayLosses {
  /** By mark and primary. */
  #goals: ReadonlyMap<string, GtidSet> = new Map();

  /** A server that does not answer is asked again by the next check. */
  async review(
    { access, logger, shard }: Pick<RepairContext, 'access' | 'logger' | 'shard'>,
    nodes: readonly NodeObservation[],
    signal: AbortSignal,
  ): Promise<void> {
    const present = answered(nodes);
    const primary = present.find(({ node }) => node.memberState === 'source')?.node;
    if (primary === undefined) return;
    const goals = new Map<string, GtidSet>();
    for (const { node, answer } of present) {
      const mark = answer.relayLoss;
      if (mark === null) continue;
      try {
        if (mayHaveLost({ node, answer })) {
          const key = `${mark} ${String(primary.id)}`;
          const goal =
            this.#goals.get(key) ?? GtidSet.parse(await access.mysql(primary, signal, loggedGtids, limits));
          goals.set(key, goal);
          if (!GtidSet.parse(answer.gtids).contains(goal)) continue;
        }
        await access.mysql(node, signal, (session) => removeRelayLoss(session, mark), limits);
      } catch (error) {
        if (!(error instanceof EngineSqlError)) throw error;
        const text = `${colonAddress(node)} does not count in a failover yet: ${errorText(error)}`;
        logger.warn({ shard: shard.name, cluster: shard.clusterId }, text);
      }
    }
    this.#goals = goals;
  }
}
