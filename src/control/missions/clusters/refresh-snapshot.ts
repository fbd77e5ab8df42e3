import { newestSnapshot, storeSnapshot } from '../../catalog/logs/definition-snapshots.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import type { ComputeNode } from '../../../base/core/model.ts';
import { withPostgres } from '../../../base/engines/postgres/connection.ts';
import { compareDefinitions, definedNodes, type DefinedNodes } from '../../ha/observe/compare-definitions.ts';
import type { Context } from './orders.ts';

type Scope = Pick<Context, 'services' | 'signal'>;

/** Fewer entries are applied faster than a snapshot is taken. */
export const entriesWorthSnapshot = 100;

const holdMs = 60_000;

/** @returns false if DDL has run meanwhile, so that nothing was stored */
export async function storeSnapshotOf(
  { services, signal }: Scope,
  cluster: DefinedNodes,
  node: ComputeNode,
): Promise<boolean> {
  const entry = await cluster.lastEntry();
  await cluster.awaitEntry(node, entry);
  const snapshot = await services.agents
    .of(node)
    .snapshotDefinitions(node.instanceId, cluster.application, { signal });
  if (entry !== (await cluster.lastEntry())) return false;
  await services.catalog.database.write(
    (sql) => storeSnapshot(sql, node.clusterId, { entry, ...snapshot }),
    signal,
  );
  return true;
}

async function storeNewSnapshot(scope: Scope, cluster: DefinedNodes): Promise<boolean> {
  const { model } = await compareDefinitions(cluster, scope.signal);
  return model === undefined || storeSnapshotOf(scope, cluster, model);
}

/** Other DDL waits meanwhile. */
export async function storeSnapshotAlone(scope: Scope, cluster: DefinedNodes): Promise<void> {
  const [first] = cluster.nodes;
  if (first === undefined) return;
  await withPostgres(cluster.addressOf(first), scope.signal, async (session) => {
    await session.query('BEGIN');
    await session.query('SELECT kluster.hold_definitions()', { timeoutMs: holdMs });
    await storeNewSnapshot(scope, cluster);
  });
}

export interface SnapshotNeed {
  /** True: also for a short log, and other DDL waits if it would disturb. */
  readonly isUrgent: boolean;
  /** A compute node that must not be the source. */
  readonly without?: number;
  /** True: a failure fails the step. */
  readonly isRequired?: boolean;
}

/** For a job. A failure is only noted, because a compute node can also be made from an older snapshot, or from the log alone. */
export async function refreshSnapshot(
  context: Context,
  id: ClusterId,
  { isUrgent, without, isRequired = false }: SnapshotNeed,
): Promise<void> {
  const { services, signal } = context;
  const all = await definedNodes(services.catalog, id, signal);
  const cluster = { ...all, nodes: all.nodes.filter((node) => node.id !== without) };

  const stored = await services.catalog.database.read((sql) => newestSnapshot(sql, id), signal);
  if (
    cluster.nodes.length === 0 ||
    (!isUrgent && (await cluster.lastEntry()) - stored < entriesWorthSnapshot)
  )
    return;
  const noted = async (error: unknown): Promise<false> => {
    if (signal.aborted) throw error;
    await context.note(`no new snapshot of the definitions was taken: ${errorText(error)}`);
    return false;
  };
  if ((await storeNewSnapshot(context, cluster).catch(noted)) || !isUrgent) return;
  await storeSnapshotAlone(context, cluster).catch(isRequired ? undefined : noted);
}
