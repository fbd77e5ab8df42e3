import { randomUUID } from 'node:crypto';
import { colonAddress, type HostPort, sameAddress } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import { readSemiSync } from '../../../base/engines/mysql/replication/semi-sync.ts';
import { numericStatus } from '../../../base/engines/mysql/session/status.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { readShard, type ShardNow } from './shard-now.ts';

type Context = StepContext<Services>;

/** In ms; without any acknowledgement for this time, commits will not end by themselves. */
const patienceMs = 10_000;
const pollMs = 500;

/**
 * For rbr: solves a deadlock. A copy waits for the commits of its source, and these wait for acknowledgements
 * of replicas that may only exist after the copy. So the primary is killed and restarted: it starts read-only
 * with these commits done, and the health loop opens it when enough replicas receive from it. The clients
 * lose their connections without an answer. Does nothing unless `source` is the primary and its commits hang.
 */
export async function endHungCommits(context: Context, now: ShardNow, source: HostPort): Promise<void> {
  const { primary, shard, cluster } = now;
  if (cluster.haMode !== 'rbr' || !sameAddress(primary, source)) return;
  const hung = (): Promise<boolean> =>
    now.access.mysql(primary, context.signal, (session) => hang(session, context.signal));
  if (!(await hung())) return;
  const { services, signal, jobId } = context;
  // Suspends the health loop, which would treat the end of the primary as a fault.
  await services.shards.alone(shard.id, async () => {
    const current = await readShard(services, shard.id, signal);
    if (current.primary.id !== primary.id || !(await now.access.mysql(primary, signal, areWaiting))) return;
    await context.note(
      `no replica acknowledges the commits on ${colonAddress(primary)}, and a copy of it would wait for these commits: it is ` +
        'killed and restarted, and stays read-only until enough replicas follow it',
    );
    // A new key for each attempt, because an earlier restart does not solve a new hang.
    const key = `job${String(jobId)}-${randomUUID()}`;
    await services.agents.of(primary).killAndStart(primary.instanceId, key, { signal });
  });
}

async function areWaiting(session: SqlSession): Promise<boolean> {
  const { enabled, waiting } = await readSemiSync(session);
  return enabled && waiting > 0;
}

/** Whether commits wait and none was acknowledged during this check. */
async function hang(session: SqlSession, signal: AbortSignal): Promise<boolean> {
  const ended = (): Promise<number> => numericStatus(session, 'Rpl_semi_sync_source_yes_tx');
  const before = await ended();
  const deadline = performance.now() + patienceMs;
  while (await areWaiting(session)) {
    if ((await ended()) !== before) return false;
    if (performance.now() >= deadline) return true;
    await sleep(pollMs, signal);
  }
  return false;
}
