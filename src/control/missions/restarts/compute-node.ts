import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { computeNodeId, type ClusterId } from '../../../base/core/ids.ts';
import { colonAddress, type NodeStatus, type ProxyNode } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import { openTransactions, serverTime } from '../../../base/engines/postgres/open-transactions.ts';
import { checkComputeNode } from '../../ha/act/check-compute-node.ts';
import type { Context } from '../clusters/orders.ts';
import { answerOf } from '../nodes/held-by-others.ts';
import { cleanUpMs, isRunning, stopAndStart, type Restart, type RestartedNode } from './restart.ts';

/** In ms; time for long transactions to end. Nobody waits meanwhile. */
const longTransactionsMs = 30_000;
/** In ms; time for the last transactions to end. The clients of the pooler wait meanwhile. */
const lastTransactionsMs = 3000;
/** In ms; a transaction that is younger will probably end while the pooler holds its clients. */
const shortTransactionMs = 1000;
const pollMs = 100;

/**
 * Lets the open transactions of a compute node end, and restarts it. Clients of its pooler wait and stay connected; other
 * clients are disconnected. Returns when the node can read from every shard.
 */
export async function restartComputeNode(
  context: Context,
  cluster: ClusterId,
  node: RestartedNode,
  restart: Restart,
): Promise<void> {
  const { services, signal } = context;
  const poolers = await poolersOf(context, cluster, node);
  const runs = await isRunning(context, node);
  const isDone = runs && (await restart.isDone?.(context)) === true;
  try {
    if (runs && !isDone) await drain(context, cluster, node, poolers);
    if (!isDone) await restartNow(context, node, restart);
    else await setStatus(context, node, { from: 'manual_stop', to: 'inactive' });
    await checkComputeNode(services.catalog, computeNodeId(node.nodeId), signal);
  } finally {
    await holdClients({ ...context, signal: AbortSignal.timeout(cleanUpMs) }, poolers, false);
  }
}

/** For a node that is deleted next. Its pooler goes on holding its clients. */
export async function drainComputeNode(
  context: Context,
  cluster: ClusterId,
  node: RestartedNode,
): Promise<void> {
  await drain(context, cluster, node, await poolersOf(context, cluster, node));
}

async function poolersOf(
  { services, signal }: Context,
  cluster: ClusterId,
  node: RestartedNode,
): Promise<readonly ProxyNode[]> {
  const { database, proxies } = services.catalog;
  const all = await database.read((sql) => proxies.list(sql, cluster), signal);
  return all.filter(
    ({ compId, protocol, status }) =>
      compId === node.nodeId && protocol === 'postgres' && status === 'active',
  );
}

/** The node is recorded as stopped meanwhile, so that the health checks do not report it. */
async function restartNow(context: Context, node: RestartedNode, restart: Restart): Promise<void> {
  try {
    await setStatus(context, node, { to: 'manual_stop' });
    await stopAndStart(context, node, restart);
  } finally {
    await setStatus({ ...context, signal: AbortSignal.timeout(cleanUpMs) }, node, { to: 'inactive' });
  }
}

async function setStatus(
  { services, signal }: Context,
  { nodeId }: RestartedNode,
  { from, to }: { readonly from?: NodeStatus; readonly to: NodeStatus },
): Promise<void> {
  const { database, computeNodes } = services.catalog;
  const id = computeNodeId(nodeId);
  await database.write(async (sql) => {
    if (from === undefined || (await computeNodes.find(sql, id))?.status === from)
      await computeNodes.setStatus(sql, id, to);
  }, signal);
}

async function drain(
  context: Context,
  cluster: ClusterId,
  node: RestartedNode,
  poolers: readonly ProxyNode[],
): Promise<void> {
  const { services, signal } = context;
  const access = await services.catalog.nodeAccess(cluster, signal);
  const left = await answerOf(signal, () =>
    access.postgres(node, signal, async (session) => {
      const long = () => openTransactions(session, { olderThanMs: shortTransactionMs });
      await untilNone(long, longTransactionsMs, signal);
      await holdClients(context, poolers, true);
      // Clients without the pooler go on beginning transactions, so the node may never be idle.
      const before = await serverTime(session);
      return untilNone(() => openTransactions(session, { before }), lastTransactionsMs, signal);
    }),
  );
  if (left !== null && left > 0)
    await context.note(
      `the restart of ${colonAddress(node)} rolls back transactions that did not end in time: ${String(left)}`,
    );
}

/** @returns the last count */
async function untilNone(count: () => Promise<number>, waitMs: number, signal: AbortSignal): Promise<number> {
  const deadline = performance.now() + waitMs;
  for (;;) {
    const found = await count();
    if (found === 0 || performance.now() >= deadline) return found;
    await sleep(pollMs, signal);
  }
}

/** A pooler that fails here does not stop the job. Its agent lets the clients go on by itself after some time. */
async function holdClients(context: Context, poolers: readonly ProxyNode[], isHeld: boolean): Promise<void> {
  const { services, signal } = context;
  for (const pooler of poolers) {
    try {
      await services.agents.of(pooler).holdClients(pooler.instanceId, isHeld, { signal });
    } catch (error) {
      if (!(error instanceof KlusterError) || signal.aborted) throw error;
      // The next attempt of the step lets them go on.
      if (!isHeld && error.kind === 'agent_unreachable') throw error;
      const what = isHeld ? 'hold its clients' : 'let its clients go on';
      await context.note(`the pooler ${colonAddress(pooler)} could not ${what}: ${errorText(error)}`);
    }
  }
}
