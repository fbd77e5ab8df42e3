import Type, { type Static } from 'typebox';
import { Check } from 'typebox/value';
import type { OperationView } from '../../../../base/core/agent-protocol.ts';
import type { Operation } from '../../../../base/client/agent-operation.ts';
import { errorText, fromReport, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { isInUse, type HostPort } from '../../../../base/core/model.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { hasLastingKind, isPassingFault } from '../../../../base/engines/faults.ts';
import type { TableName } from '../../../../base/engines/mysql/user-tables.ts';
import type { CopiedTable } from '../../engines/mysql/copy-in-ranges.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { RetryPolicy } from '../../../../control/jobs/plan.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { failoverRetry } from '../../../../control/missions/nodes/instances.ts';
import type { NodePlace, ShardNow } from '../../../../control/missions/nodes/shard-now.ts';

/** The running replication of table changes from one shard to another. */
export interface Following {
  /** Name of the agent's operation. */
  readonly operation: string;
  readonly from: ShardNow;
  readonly to: ShardNow;
  readonly tables: readonly CopiedTable[];
  /** Table on the target shard that stores the replicated position. */
  readonly position: TableName;
  /** The position table of the replication in the other direction, if there is one. Its changes are not copied back. */
  readonly copiedBy?: TableName;
}

/** The part of a context that is needed; it also works outside of a job. */
export type Follower = Pick<Context, 'services' | 'signal'>;

const Facts = Type.Object({ gtids: Type.String(), lagMs: Type.Number(), transactions: Type.Number() });
export type FollowFacts = Static<typeof Facts>;

/** In ms, between checks for new changes when nobody waits for them. */
export const calmMs = 250;

export interface Pace {
  /** GTID set at which it ends; null: it continues. */
  readonly until: string | null;
  /** In ms; interval between checks for new changes. */
  readonly idleMs: number;
}

export function followRequest(
  { services }: Follower,
  { operation: key, from, to, tables, position, copiedBy }: Following,
  pace: Pace,
): Operation {
  const request = {
    ...serverPair({ services }, { from: { shard: from, node: from.primary }, to: to.primary, tables }),
    position: nameOf(position),
    ...(copiedBy !== undefined && { copiedBy: nameOf(copiedBy) }),
    ...pace,
  };
  return { key, kind: 'follow-tables', request };
}

interface PairOfServers {
  /** The source, whose agent does the work. */
  readonly from: { readonly shard: Pick<ShardNow, 'access'>; readonly node: NodePlace };
  readonly to: HostPort;
  readonly tables: readonly CopiedTable[];
}

/** The part of a request that tells an agent what to copy, and to where. */
export function serverPair({ services }: Pick<Follower, 'services'>, { from, to, tables }: PairOfServers) {
  const { user, password } = from.shard.access.account('management');
  const { instanceId, hostaddr, port } = from.node;
  const agent = services.agents.of(from.node);
  return {
    instanceId,
    from: { hostaddr, port },
    to: { hostaddr: to.hostaddr, port: to.port },
    sealedAccount: agent.seal('operation-passwords', JSON.stringify({ user, password })),
    tables: tables.map((table) => ({ from: nameOf(table.from), to: nameOf(table.to) })),
  };
}

const nameOf = ({ database, table }: TableName) => ({ database, table });

/**
 * Starts the replication on the machine of the source's primary, or finds a running one.
 * @throws the error of an earlier run that a retry cannot solve
 */
export async function follow(
  context: Follower,
  following: Following,
  idleMs = calmMs,
): Promise<OperationView> {
  const { signal } = context;
  const { key, kind, request } = followRequest(context, following, { until: null, idleMs });
  const agent = context.services.agents.of(following.from.primary);
  // A failed operation starts again, and its error is forgotten.
  const former = await agent.operation(key, { signal }).catch((error: unknown) => {
    if (error instanceof KlusterError && error.kind === 'operation_not_found') return null;
    throw error;
  });
  const failure = former === null || former.error === null ? null : fromReport(former.error);
  if (failure !== null && hasLastingKind(failure)) throw failure;
  // After a failover, the former primary may still have the operation.
  if (former === null) await unfollowFormer(context, following);
  return agent.beginOperation(key, { kind, request }, { signal });
}

/**
 * Stops the replication on every node that may run it. A node whose agent does not answer is skipped: without
 * its position table the replication cannot write any more.
 */
export async function unfollow(
  follower: Follower,
  { from, operation }: Pick<Following, 'from' | 'operation'>,
): Promise<void> {
  await Promise.all(from.nodes.filter(isInUse).map((node) => unfollowAt(follower, node, operation)));
}

/**
 * Like `unfollow`, before the operation starts with another request on the machine of `next`. This agent must answer:
 * otherwise it would continue the former operation after its restart, and return it for the new request.
 */
export async function unfollowForRestart(
  follower: Follower,
  following: Pick<Following, 'from' | 'operation'>,
  next: NodePlace = following.from.primary,
): Promise<void> {
  const { services, signal } = follower;
  await services.agents.of(next).removeOperation(following.operation, { signal });
  await unfollowElsewhere(follower, following, next);
}

async function unfollowAt({ services, signal }: Follower, node: NodePlace, operation: string): Promise<void> {
  try {
    await services.agents.of(node).removeOperation(operation, { signal });
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError) || error.kind !== 'agent_unreachable') throw error;
    services.logger.warn(
      { operation, node: node.hostaddr, reason: errorText(error) },
      'changes are still copied',
    );
  }
}

/** Stops the replication on the nodes that were the primary before. */
export async function unfollowFormer(
  follower: Follower,
  following: Pick<Following, 'from' | 'operation'>,
): Promise<void> {
  await unfollowElsewhere(follower, following, following.from.primary);
}

/** Machines have one agent, also when several nodes of the shard are on them. */
async function unfollowElsewhere(
  follower: Follower,
  { operation, from }: Pick<Following, 'from' | 'operation'>,
  node: NodePlace,
): Promise<void> {
  const others = from.nodes.filter(({ hostaddr }) => hostaddr !== node.hostaddr);
  await unfollow(follower, { operation, from: { ...from, nodes: others } });
}

export async function followFacts(
  { services, signal }: Follower,
  following: Following,
): Promise<FollowFacts | null> {
  const view = await services.agents.of(following.from.primary).operation(following.operation, { signal });
  if (view.error !== null) throw fromReport(view.error);
  const facts = view.progress?.facts;
  return Check(Facts, facts) ? facts : null;
}

/** Whether the same work may succeed later, for example after a failover. */
export function mayPass(error: unknown): boolean {
  if (error instanceof EngineSqlError || !(error instanceof KlusterError)) return isPassingFault(error);
  return !hasLastingKind(error);
}

/** For steps that use both shards, each of which may fail over meanwhile. */
export const moveRetry: RetryPolicy = { ...failoverRetry, isPassing: mayPass };

/** Waits until everything in `gtids` is in the target tables. `pollMs`: short if applications wait for it. */
export async function awaitFollowed(
  context: Context,
  following: Following,
  {
    gtids,
    deadlineMs,
    pollMs,
  }: { readonly gtids: string; readonly deadlineMs: number; readonly pollMs: number },
): Promise<void> {
  const wanted = GtidSet.parse(gtids);
  const deadline = performance.now() + deadlineMs;
  for (;;) {
    const facts = await followFacts(context, following);
    if (facts !== null && GtidSet.parse(facts.gtids).contains(wanted)) return;
    if (performance.now() > deadline)
      throw new KlusterError(
        'step_deadline',
        `changes were not copied within ${String(deadlineMs / 1000)} s`,
      );
    await sleep(pollMs, context.signal);
  }
}
