import Type from 'typebox';
import { Check } from 'typebox/value';
import type { Catalog } from '../../catalog/catalog.ts';
import { unfinishedDecisions } from '../../catalog/jobs.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import { instanceId, type InstanceId, instanceName } from '../../../base/core/ids.ts';
import type { MachineType } from '../../../base/core/model.ts';

/** A node for which an unfinished job has reserved a machine, and that is not in the catalog yet. */
export interface PromisedNode {
  readonly hostaddr: string;
  readonly machineType: MachineType;
  readonly memoryMb: number;
  readonly isPrimary: boolean;
  /** Whether its ports are reserved already. */
  readonly hasPorts: boolean;
}

/** One reserved node in the decisions of a job. */
const promise = Type.Object({
  /** Name of its instance. In a new cluster, without the prefix that contains the cluster's id. */
  instanceId: Type.String(),
  /** Name of the new cluster to which the node belongs. */
  newCluster: Type.Optional(Type.String()),
  hostaddr: Type.String(),
  machineType: Type.Union([Type.Literal('storage'), Type.Literal('computer')]),
  memoryMb: Type.Integer(),
  isPrimary: Type.Boolean(),
});
export type PromisedPlace = Type.Static<typeof promise>;

/** Every job that places nodes stores its reservations, so that later jobs take them into account. */
export const promises = Type.Array(promise);

const promising = Type.Object({ promised: promises });

/**
 * New nodes are recorded only when they are complete. Until then they are known only from the decisions of
 * their jobs.
 */
export async function promisedNodes(catalog: Catalog, sql: Sql): Promise<readonly PromisedNode[]> {
  const nodes: PromisedNode[] = [];
  for (const { prepared } of await unfinishedDecisions(sql)) {
    if (!Check(promising, prepared)) continue;
    for (const node of prepared.promised) nodes.push(...(await unrecorded(catalog, sql, node)));
  }
  return nodes;
}

async function unrecorded(catalog: Catalog, sql: Sql, node: PromisedPlace): Promise<readonly PromisedNode[]> {
  const { hostaddr, machineType, memoryMb, isPrimary } = node;
  const promised = { hostaddr, machineType, memoryMb, isPrimary };
  const id = await instanceOf(catalog, sql, node);
  if (id === undefined) return [{ ...promised, hasPorts: false }];
  if ((await catalog.instances.find(sql, id)) !== undefined) return [];
  return [{ ...promised, hasPorts: (await catalog.ports.find(sql, id)) !== undefined }];
}

/** Undefined while its cluster has no id. */
async function instanceOf(
  { clusters }: Catalog,
  sql: Sql,
  { instanceId: name, newCluster }: PromisedPlace,
): Promise<InstanceId | undefined> {
  if (newCluster === undefined) return instanceId(name);
  const cluster = await clusters.findByName(sql, newCluster);
  return cluster && instanceName(cluster.id, name);
}
