import { clusterId, instanceId, shardId } from '../../../base/core/ids.ts';
import {
  hasSize,
  readBufferPool,
  resizeBufferPool,
} from '../../../base/engines/mysql/variables/buffer-pool.ts';
import { readMysqlSizes } from '../../../base/engines/mysql/variables/sizes.ts';
import { persistForNextStart, setUntilRestart } from '../../../base/engines/mysql/variables/variables.ts';
import { restoreSetting } from '../../../base/engines/postgres/settings.ts';
import { readPostgresSizes } from '../../../base/engines/postgres/sizes.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { Context } from '../clusters/orders.ts';
import { setCpuLimit } from '../nodes/cpu-limit.ts';
import { restartRetry } from '../nodes/instances.ts';
import { isRunning } from '../restarts/restart.ts';
import { restartDeadlineMs, restartNode, type RestartTarget } from '../restarts/steps.ts';
import { describeChange } from './describe.ts';
import type { NodeChange } from './prepared.ts';

type Target = NodeChange & RestartTarget;

/** The state that a node shall have: after the job, or before it. */
type Side = 'before' | 'after';

const bufferPool = 'innodb_buffer_pool_size';

/** Gives one node its new size. The undo is the same work with the old values. */
export function nodeStep(node: Target): Step<Services> {
  return {
    kind: 'step',
    key: `node_${String(node.nodeId)}`,
    title: describeChange(node),
    weight: node.restarts ? 4 : 1,
    deadlineMs: restartDeadlineMs,
    retry: restartRetry,
    async run(context) {
      await resize(context, node, 'after');
      return null;
    },
    undo: (context) => resize(context, node, 'before'),
  };
}

async function resize(context: Context, node: Target, side: Side): Promise<void> {
  const { services, signal } = context;
  const id = instanceId(node.instanceId);
  if (node.cpu !== null) await setCpuLimit(context, { ...node, instanceId: id }, node.cpu[side]);
  // First, so that a server that crashes from now on starts with these values.
  await services.agents.of(node).setSize(id, node.size[side], { signal });
  context.faultPoint('sized');
  if (node.settings.length === 0) return;
  // The server may have failed to start with the new size.
  if (node.restarts && side === 'before' && !(await isRunning(context, node)))
    await restartNode(context, node, { reason: 'revive' });
  await onServer(context, node, (session) => setOwnValues(session, node, side));
  const isSet =
    !node.restarts &&
    (node.shardId === null ||
      (await onServer(context, node, (session) => setNow(session, node, side, signal))));
  if (!isSet || (await isLeftStopped(context, node)))
    await restartNode(context, node, { reason: side, isDone: (own) => runsWith(own, node, side) });
}

/** An interrupted attempt has restarted it, although no restart was planned. The health checks still ignore it. */
async function isLeftStopped({ services, signal }: Context, node: Target): Promise<boolean> {
  if (node.shardId === null) return false;
  const nodes = await services.catalog.readStorageNodes({ shardId: shardId(node.shardId) }, signal);
  return nodes.some(({ id, status }) => id === node.nodeId && status === 'manual_stop');
}

async function onServer<T>(
  { services, signal }: Context,
  node: Target,
  work: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const access = await services.catalog.nodeAccess(clusterId(node.clusterId), signal);
  return access[node.shardId === null ? 'postgres' : 'mysql'](node, signal, work);
}

/** Removes the values of SET PERSIST or ALTER SYSTEM, or puts them back. */
async function setOwnValues(session: SqlSession, node: Target, side: Side): Promise<void> {
  const set = node.shardId === null ? restoreSetting : persistForNextStart;
  for (const { name, persisted } of node.settings)
    if (persisted !== null) await set(session, name, side === 'before' ? persisted : null);
}

const valuesOf = ({ settings }: Target, side: Side): readonly (readonly [string, number])[] =>
  settings.map(({ name, from, to }) => [name, side === 'before' ? from : to]);

/** False if it takes a restart after all: a server that has crashed meanwhile has divided its buffer pool anew. */
async function setNow(session: SqlSession, node: Target, side: Side, signal: AbortSignal): Promise<boolean> {
  for (const [name, value] of valuesOf(node, side)) {
    if (name !== bufferPool) await setUntilRestart(session, name, value);
    else if (!(await resizeBufferPool(session, value, signal))) return false;
  }
  return true;
}

function runsWith(context: Context, node: Target, side: Side): Promise<boolean> {
  return onServer(context, node, async (session) => {
    const { values } = await (node.shardId === null ? readPostgresSizes : readMysqlSizes)(session);
    const pool = node.shardId === null ? null : await readBufferPool(session);
    return valuesOf(node, side).every(([name, value]) =>
      name === bufferPool && pool !== null ? hasSize(pool, value) : values.get(name) === value,
    );
  });
}
