import { withDeadline } from '../../base/core/abort.ts';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import type { ShardId } from '../../base/core/ids.ts';
import { hasWideMonitorGrants } from '../../base/engines/mysql/accounts/monitor-grants.ts';
import { narrowWithReplicas } from '../../base/engines/mysql/accounts/update-grants.ts';
import type { Resources } from '../../base/system/resources.ts';
import type { ShardRecord } from '../catalog/shard-records.ts';
import { primaryInUse } from '../ha/watch/branches.ts';
import type { Services } from '../jobs/services.ts';
import { repeatOnChanges } from './repeat-in-term.ts';

type Needed = Pick<Services, 'catalog' | 'logger'>;

/** In ms. A restore by an agent of an earlier version makes the accounts again. */
const checkedMs = 3_600_000;
const retryMs = 60_000;
const deadlineMs = 30_000;

/**
 * Each agent creates the accounts of its nodes, so a replica can have the rights of an earlier version while its primary has not.
 * A replica is read-only, so the change goes through the primary. Nothing changes unless all replicas answer: the primary would wait for
 * the acknowledgement of one that hangs, and nobody could log in.
 * @returns false if the shard is not ready for it
 */
async function narrowReplicas({ nodes, access }: ShardRecord, signal: AbortSignal): Promise<boolean> {
  const primary = primaryInUse(nodes);
  if (primary === undefined || nodes.some(({ status }) => status === 'creating')) return false;
  const { user } = access.account('monitor');
  let isWide = false;
  for (const node of nodes)
    if (node !== primary && node.status === 'active')
      isWide = (await access.mysql(node, signal, (session) => hasWideMonitorGrants(session, user))) || isWide;
  return !isWide || access.mysql(primary, signal, (session) => narrowWithReplicas(session, user));
}

/** One round over the shards that are due. They take turns, because nothing waits for the result. */
export function replicaRightsRound({ catalog, logger }: Needed): (signal: AbortSignal) => Promise<void> {
  let dueAt = new Map<ShardId, number>();
  const check = async (id: ShardId, signal: AbortSignal): Promise<boolean> => {
    try {
      const record = await catalog.rememberedShards.get(id, signal);
      return (
        record !== undefined &&
        (await withDeadline(deadlineMs, signal, (bounded) => narrowReplicas(record, bounded)))
      );
    } catch (error) {
      signal.throwIfAborted();
      // The health checks report nodes that do not answer.
      logger.debug({ shard: id }, `the rights on the replicas could not be checked: ${errorText(error)}`);
      return false;
    }
  };
  return async (signal) => {
    const shards = await catalog.database.peek((sql) => catalog.shards.list(sql), signal);
    dueAt = new Map(shards.map(({ id }) => [id, dueAt.get(id) ?? 0]));
    for (const [id, at] of dueAt) {
      if (performance.now() < at) continue;
      const inMs = (await check(id, signal)) ? checkedMs : retryMs;
      dueAt.set(id, performance.now() + inMs);
    }
  };
}

export function startReplicaRights(services: Needed, resources: Resources): void {
  const round = replicaRightsRound(services);
  const work = async (signal: AbortSignal): Promise<boolean> => {
    await round(signal);
    return false;
  };
  repeatOnChanges(services, { name: 'rights on replicas', intervalMs: 30_000, work }, resources);
}
