import { errorText } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import { hasLoadBalancer, orderDrain, readHealth } from '../../../base/engines/postgres/health.ts';
import { openTransactions, serverTime } from '../../../base/engines/postgres/open-transactions.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { Context } from '../clusters/orders.ts';
import { rememberVariables } from '../clusters/remember-variables.ts';
import { holdClients, poolersOf, stopPoolers } from './poolers.ts';
import { cleanUpMs, isRunning, type RestartedNode } from './restart.ts';

/** In ms; time for load balancers to see that the health check fails. docs/tasks/connections.md promises it. */
const noticeMs = 2000;
/** In ms; time for long transactions to end. Nobody waits meanwhile. */
const longTransactionsMs = 30_000;
/** In ms; time for the last transactions to end. The clients of the pooler wait meanwhile. */
const lastTransactionsMs = 3000;
/** In ms; a transaction that is younger will probably end while the pooler holds its clients. */
const shortTransactionMs = 1000;
const pollMs = 50;

export interface DrainedNode extends RestartedNode {
  readonly clusterId: ClusterId;
}

interface Drain {
  /** False: applications have no other compute node to go to, so this one serves them as long as possible. */
  readonly dismissesAtOnce: boolean;
  /** Keeps the clients of the pooler from beginning transactions, at some time between the two waits or before them. */
  readonly closePoolers: (
    awaitLong: () => Promise<unknown>,
    awaitLast: () => Promise<number>,
  ) => Promise<number>;
  /** Stops or restarts the node. */
  readonly end: () => Promise<void>;
}

/** Lets applications leave a compute node, and calls `restart`. Clients of its pooler wait and stay connected. */
export async function drainAndRestart(
  context: Context,
  node: DrainedNode,
  restart: () => Promise<void>,
): Promise<void> {
  const { services, signal } = context;
  const { database, computeNodes } = services.catalog;
  const poolers = await poolersOf(context, node.clusterId, node.nodeId);
  const all = await database.read((sql) => computeNodes.list(sql, { clusterId: node.clusterId }), signal);
  try {
    await drainAndEnd(context, node, {
      dismissesAtOnce: all.some(({ id, status }) => id !== node.nodeId && status === 'active'),
      async closePoolers(awaitLong, awaitLast) {
        await awaitLong();
        await holdClients(context, poolers, true);
        return awaitLast();
      },
      end: restart,
    });
  } finally {
    await holdClients({ ...context, signal: AbortSignal.timeout(cleanUpMs) }, poolers, false);
  }
}

/** Lets applications leave a compute node and its pooler, stops the pooler, and calls `stop`. */
export async function drainAndStop(
  context: Context,
  node: DrainedNode,
  stop: () => Promise<void>,
): Promise<void> {
  const poolers = await poolersOf(context, node.clusterId, node.nodeId);
  await drainAndEnd(context, node, {
    dismissesAtOnce: true,
    // From the beginning, or a client could begin a long transaction just before the end. Its stop waits for open ones.
    async closePoolers(awaitLong, awaitLast) {
      const [left] = await Promise.all([awaitLong().then(awaitLast), stopPoolers(context, poolers)]);
      return left;
    },
    end: stop,
  });
}

/** The node drains only while the session lives, so it ends within the session. A node that does not work ends without a drain. */
async function drainAndEnd(context: Context, node: DrainedNode, drain: Drain): Promise<void> {
  const { services, signal } = context;
  const reached = { end: false };
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  try {
    if (await isRunning(context, node)) {
      await access.postgres(node, signal, async (session) => {
        await rememberVariables(context, node.nodeId, session);
        const left = await letLeave(session, drain, signal);
        if (left > 0)
          await context.note(
            `${colonAddress(node)} rolls back transactions that did not end in time: ${String(left)}`,
          );
        reached.end = true;
        await drain.end();
      });
      return;
    }
  } catch (error) {
    if (reached.end || signal.aborted || !(error instanceof EngineSqlError)) throw error;
    await context.note(`${colonAddress(node)} could not be drained: ${errorText(error)}`);
  }
  const none = (): Promise<number> => Promise.resolve(0);
  await drain.closePoolers(none, none);
  await drain.end();
}

/** @returns the number of transactions that are still open */
async function letLeave(session: SqlSession, drain: Drain, signal: AbortSignal): Promise<number> {
  if (drain.dismissesAtOnce && (await hasLoadBalancer(session)) && (await orderDrain(session, 'announce')))
    await sleep(noticeMs, signal);
  const begun = await serverTime(session);
  const awaitLong = (): Promise<boolean> =>
    waitFor(longTransactionsMs, signal, async () => {
      if (drain.dismissesAtOnce && !(await dismiss(session))) return false;
      if ((await openTransactions(session, { olderThanMs: shortTransactionMs })) > 0) return false;
      return (await openTransactions(session, { before: begun })) === 0;
    });
  return drain.closePoolers(awaitLong, () => lastTransactions(session, signal));
}

async function lastTransactions(session: SqlSession, signal: AbortSignal): Promise<number> {
  await dismiss(session);
  // With an earlier library, clients without the pooler go on beginning transactions, so the node may never be idle.
  const before = await serverTime(session);
  const open = (): Promise<number> => openTransactions(session, { before });
  const hasEnded = async (): Promise<boolean> => (await dismiss(session)) && (await open()) === 0;
  return (await waitFor(lastTransactionsMs, signal, hasEnded)) ? 0 : open();
}

/** @returns false while sessions are left that the node will end */
async function dismiss(session: SqlSession): Promise<boolean> {
  return !(await orderDrain(session, 'dismiss')) || (await readHealth(session)) === 'drained';
}

/** In ms; a node that was away applies the DDL that it has missed. */
const catchUpMs = 30_000;

/** After a start: waits until the node admits applications, so that they have it when the next one is drained. */
export async function awaitAdmission(context: Context, node: DrainedNode): Promise<void> {
  const { services, signal } = context;
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  const hasCaughtUp = await access.postgres(node, signal, (session) =>
    waitFor(catchUpMs, signal, async () => (await readHealth(session)) !== 'behind'),
  );
  if (!hasCaughtUp)
    await context.note(
      `${colonAddress(node)} admits applications only when it has caught up with the cluster`,
    );
}

/** @returns false if the time has run out */
async function waitFor(
  waitMs: number,
  signal: AbortSignal,
  isReached: () => Promise<boolean>,
): Promise<boolean> {
  const deadline = performance.now() + waitMs;
  while (!(await isReached())) {
    if (performance.now() >= deadline) return false;
    await sleep(pollMs, signal);
  }
  return true;
}
