import type { Catalog } from '../../catalog/catalog.ts';
import { definitionStates, lastAuthor } from '../../catalog/logs/definition-states.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import type { ComputeNode } from '../../../base/core/model.ts';
import { isAtLeast } from '../../../base/core/versions/version-order.ts';
import { awaitDefinitions } from '../../../base/engines/postgres/definitions.ts';
import {
  chooseModel,
  differencesFrom,
  differencesText,
  readDescription,
  type Description,
} from '../../../base/engines/postgres/snapshots/comparison.ts';
import type { SqlAddress } from '../../../base/engines/sql.ts';

/** The compute nodes of a cluster whose definitions can be read. */
export interface DefinedNodes {
  /** The one that has run the last DDL comes first. */
  readonly nodes: readonly ComputeNode[];
  readonly application: string;
  addressOf(node: ComputeNode): SqlAddress;
  lastEntry(): Promise<number>;
  /** @throws KlusterError definitions_not_applied */
  awaitEntry(node: ComputeNode, entry: number): Promise<void>;
}

export interface Deviation {
  readonly node: ComputeNode;
  readonly text: string;
  /** An administrator has added objects to this node, and nothing else differs; or it has another major version. */
  readonly isDeliberate: boolean;
}

export interface DefinitionComparison {
  /** Undefined if no node works. */
  readonly model: ComputeNode | undefined;
  readonly deviations: readonly Deviation[];
}

const mostRounds = 4;

export async function definedNodes(
  catalog: Catalog,
  clusterId: ClusterId,
  signal: AbortSignal,
): Promise<DefinedNodes> {
  const { database } = catalog;
  const access = await catalog.nodeAccess(clusterId, signal);
  return database.read(async (sql): Promise<DefinedNodes> => {
    const cluster = await catalog.clusters.find(sql, clusterId);
    if (cluster === undefined)
      throw new KlusterError('cluster_not_found', `there is no cluster ${String(clusterId)}`);
    const states = await definitionStates(sql, clusterId);
    const working = new Set(
      states
        .filter(({ stoppedAt, version }) => stoppedAt === 0 && isAtLeast(version, '1.9'))
        .map(({ id }) => id),
    );
    const author = await lastAuthor(sql, cluster.name);
    return {
      nodes: (await catalog.computeNodes.list(sql, { clusterId }))
        .filter(({ id, status }) => status === 'active' && working.has(id))
        .toSorted((a, b) => Number(b.id === author) - Number(a.id === author)),
      application: access.account('application').user,
      addressOf: ({ hostaddr, port }) => ({ hostaddr, port, ...access.account('compute_superuser') }),
      lastEntry: () =>
        database.read((later) => catalog.clusterLogs.lastDefinition(later, cluster.name), signal),
      awaitEntry: (node, entry) =>
        access.postgres(node, signal, (session) => awaitDefinitions(session, node.name, entry, signal)),
    };
  }, signal);
}

async function compareAt(
  cluster: DefinedNodes,
  entry: number,
  signal: AbortSignal,
): Promise<DefinitionComparison> {
  const all = await Promise.all(
    cluster.nodes.map(async (node): Promise<Description & { readonly node: ComputeNode }> => {
      await cluster.awaitEntry(node, entry);
      return { node, ...(await readDescription(cluster.addressOf(node), cluster, signal)) };
    }),
  );
  const model = chooseModel(all);
  const deviations = all.flatMap((own) => {
    const found = differencesFrom(model ?? own, own);
    const text = differencesText(found);
    const isDeliberate =
      (own.changedByHand > 0 && found.missing.length + found.changed.length === 0) ||
      own.version.slice(0, 2) !== model?.version.slice(0, 2);
    return text === ''
      ? []
      : [{ node: own.node, text: `compared with ${model?.node.name ?? ''}, ${text}`, isDeliberate }];
  });
  return { model: model?.node, deviations };
}

/**
 * A difference counts if it is found twice, while the log gets no entry.
 * @throws KlusterError
 */
export async function compareDefinitions(
  cluster: DefinedNodes,
  signal: AbortSignal,
): Promise<DefinitionComparison> {
  if (cluster.nodes.length < 2) return { model: cluster.nodes[0], deviations: [] };
  let before = -1;
  for (let round = 0; round < mostRounds; round += 1) {
    const entry = await cluster.lastEntry();
    const found = await compareAt(cluster, entry, signal);
    if (found.deviations.length === 0 || before === (await cluster.lastEntry())) return found;
    before = entry;
  }
  throw new KlusterError(
    'cluster_has_definitions',
    'DDL has run during each comparison of the compute nodes',
  );
}
