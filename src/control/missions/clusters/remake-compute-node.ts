import { randomUUID } from 'node:crypto';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNodeId } from '../../../base/core/ids.ts';
import type { ComputeNode } from '../../../base/core/model.ts';
import {
  begunSnapshot,
  forbidSnapshots,
  readFailingDefinition,
} from '../../../base/engines/postgres/definitions.ts';
import { definePoolerRole } from '../../../base/engines/postgres/pooler-role.ts';
import { alteredSettings } from '../../../base/engines/postgres/settings.ts';
import { definedNodes } from '../../ha/observe/compare-definitions.ts';
import { connectComputeNode } from './connect-compute-node.ts';
import { completeSettings, giveSettings } from './give-settings.ts';
import type { Context } from './orders.ts';
import { refreshSnapshot } from './refresh-snapshot.ts';

/** In ms without progress. A compute node shows none while it loads a snapshot. */
export const definitionsDeadlineMs = 24 * 3_600_000;

interface Remaking {
  /** Those of ALTER SYSTEM. */
  readonly settings: ReadonlyMap<string, string>;
  /** The data are deleted once for each key. */
  readonly key: string;
  readonly usesWholeLog?: boolean;
}

export async function requireComputeNode(
  { services, signal }: Context,
  id: ComputeNodeId,
): Promise<ComputeNode> {
  const { database, computeNodes } = services.catalog;
  const node = await database.read((sql) => computeNodes.find(sql, id), signal);
  if (node !== undefined) return node;
  throw new KlusterError('metadata', `compute node ${String(id)} is not in the catalog`);
}

/** Gives a compute node an empty data directory. It keeps its address, and begins to apply the definitions. Can be repeated. */
export async function remakeComputeNode(
  context: Context,
  node: ComputeNode,
  { settings, key, usesWholeLog = false }: Remaking,
): Promise<void> {
  const { services, signal } = context;
  const { database, proxies } = services.catalog;
  await services.agents.of(node).remake(node.instanceId, key, { signal });
  context.faultPoint('remade');
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  const beside = await database.read((sql) => proxies.list(sql, node.clusterId), signal);
  await access.postgres(node, signal, async (session) => {
    if (usesWholeLog) await forbidSnapshots(session);
    if (beside.some(({ compId, protocol }) => compId === node.id && protocol === 'postgres'))
      await definePoolerRole(session);
  });
  await giveSettings(context, node, settings);
  await connectComputeNode(services, node.id, signal);
}

/** A node that is recorded as stopped gets no topology from the watch, and is offered to no client. */
export async function whileWithdrawn(
  { services, signal }: Context,
  node: ComputeNode,
  work: () => Promise<void>,
): Promise<void> {
  if (node.status === 'creating') return work();
  const { database, computeNodes } = services.catalog;
  await database.write((sql) => computeNodes.setStatus(sql, node.id, 'manual_stop'), signal);
  try {
    await work();
  } finally {
    await database.write((sql) => computeNodes.setStatus(sql, node.id, 'inactive'));
  }
}

interface Serving {
  /** Those that it must have in the end. */
  readonly settings?: ReadonlyMap<string, string>;
  readonly isWithdrawn?: boolean;
}

/**
 * For a compute node that no application has used. If it fails at an entry, it is made again from a new snapshot; and if this does
 * not help, from the whole log.
 * @throws KlusterError definitions_not_applied
 */
export async function awaitServing(
  context: Context,
  id: ComputeNodeId,
  { settings: given, isWithdrawn = false }: Serving = {},
): Promise<void> {
  const { services, signal } = context;
  const node = await requireComputeNode(context, id);
  const cluster = await definedNodes(services.catalog, node.clusterId, signal);
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  const settings = new Map(given);
  const awaitLog = async (): Promise<void> => {
    const entry = await cluster.lastEntry();
    await cluster.awaitEntry(node, entry);
    if (await completeSettings(context, node, settings)) await cluster.awaitEntry(node, entry);
  };
  for (const mayRefresh of [cluster.nodes.some((other) => other.id !== id), false]) {
    try {
      return await awaitLog();
    } catch (error) {
      if (!(error instanceof KlusterError) || error.kind !== 'definitions_not_applied') throw error;
      const { failing, snapshot, altered } = await access.postgres(node, signal, async (session) => ({
        failing: await readFailingDefinition(session),
        snapshot: await begunSnapshot(session),
        altered: await alteredSettings(session),
      }));
      for (const [name, value] of altered) settings.set(name, value);
      const usesWholeLog = !mayRefresh || failing?.id === snapshot;
      if (failing === null || (usesWholeLog && snapshot <= 0)) throw error;
      await context.note(
        `${errorText(error)}. It is made again from ${usesWholeLog ? 'the whole DDL log' : 'a new snapshot'}`,
      );
      if (!usesWholeLog) await refreshSnapshot(context, node.clusterId, { isUrgent: true, without: id });
      const remake = (): Promise<void> =>
        remakeComputeNode(context, node, { settings, key: randomUUID(), usesWholeLog });
      await (isWithdrawn ? remake() : whileWithdrawn(context, node, remake));
    }
  }
  return awaitLog();
}
