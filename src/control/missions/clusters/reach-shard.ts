import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { computeNodeId } from '../../../base/core/ids.ts';
import { knowsMirrors } from '../../../base/engines/postgres/mirrored-tables.ts';
import { readIdentityAhead } from '../../../base/engines/postgres/shards.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { freshShard, type Context, type ShardOrder } from './orders.ts';
import type { NamedComp } from './update-compute-nodes.ts';

const deadlineMs = 60_000;
const connectTimeoutMs = 2000;

/**
 * Checks that each compute node that answers can read from each new shard, before anybody uses the shards.
 * Leaves nothing on the compute node.
 */
export function reachShards(orders: readonly ShardOrder[], comp: NamedComp): Step<Services> {
  return {
    kind: 'step',
    key: comp.name,
    title: `check that ${comp.name} can read from the new shards`,
    deadlineMs,
    async run(context) {
      const { catalog } = context.services;
      const { at, access } = await catalog.database.read(
        (sql) => catalog.topologies.wanted(sql, computeNodeId(comp.id)),
        context.signal,
      );
      const answered = { yet: false };
      try {
        const reach = async (session: SqlSession): Promise<void> => {
          answered.yet = true;
          await requireMirrors(session, comp);
          for (const order of orders) await reachShard(context, session, order, comp);
        };
        await access.postgres(at, context.signal, reach, { connectTimeoutMs });
      } catch (error) {
        context.signal.throwIfAborted();
        if (answered.yet || !(error instanceof EngineSqlError)) throw error;
        await context.note(`${comp.name} does not answer, so it was not checked: ${errorText(error)}`);
      }
      return { reached: answered.yet };
    },
  };
}

/**
 * A compute node that still runs an older version of the extension would write mirrored tables to the old
 * shards only. It must be restarted first.
 */
async function requireMirrors(session: SqlSession, comp: NamedComp): Promise<void> {
  if (await knowsMirrors(session)) return;
  throw new KlusterError(
    'storage_install_failed',
    `${comp.name} runs an older version of the extension, which cannot add shards: restart it (control_instance)`,
  );
}

async function reachShard(
  context: Context,
  session: SqlSession,
  order: ShardOrder,
  comp: NamedComp,
): Promise<void> {
  const { members } = await freshShard(context, order);
  const [member] = members;
  const identity = await readIdentityAhead(session, member);
  if (identity?.clusterName === order.clusterName && identity.shardName === order.name) return;
  throw new KlusterError(
    'storage_install_failed',
    `${comp.name} does not read ${order.name} of ${order.clusterName}`,
  );
}
