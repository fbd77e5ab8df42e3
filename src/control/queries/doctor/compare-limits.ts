import {
  clientsOf,
  metadataConnections,
  poolSize,
  leastStorageConnections,
} from '../../../base/core/limits.ts';
import { colonAddress } from '../../../base/core/model.ts';
import type { CompFacts, Facts } from './facts.ts';
import { finding, type Finding } from './findings.ts';

const outOfStep = (where: string, why: string): Finding => finding('limit_out_of_step', where, why);

/** Finds limits that are too low for the sessions that the compute nodes of a cluster accept. */
export function compareLimits(facts: Facts, comps: readonly CompFacts[]): readonly Finding[] {
  const shards = Map.groupBy(facts.shards, ({ cluster }) => cluster.id);
  return [...Map.groupBy(comps, ({ clusterId }) => clusterId)].flatMap(([id, own]) => {
    const cluster = `cluster ${String(id)}`;
    const clients = own.reduce(
      (sum, { answer }) => sum + (answer?.limits ? clientsOf(answer.limits.highest) : 0),
      0,
    );
    const tooLow = (
      where: string,
      what: string,
      limit: number | undefined,
      needed: number,
    ): readonly Finding[] =>
      limit === undefined || clients === 0 || limit >= needed
        ? []
        : [
            outOfStep(
              where,
              `${what} is ${String(limit)}, but the ${String(clients)} sessions of the compute nodes need ${String(needed)}`,
            ),
          ];
    const storage = (shards.get(id) ?? []).flatMap(({ shard, details }) =>
      [...details].flatMap(([at, { connections }]) =>
        tooLow(
          `${cluster} ${shard.name} node ${at}`,
          'max_connections',
          connections,
          leastStorageConnections(clients),
        ),
      ),
    );
    return [
      ...storage,
      ...tooLow(
        cluster,
        'max_connections of the metadata server',
        facts.metadataConnections,
        metadataConnections(clients),
      ),
      ...own.flatMap((comp) => computeFindings(facts, comp)),
    ];
  });
}

function computeFindings(
  { catalog, agents }: Facts,
  { clusterId, comp, answer }: CompFacts,
): readonly Finding[] {
  if (answer?.limits === undefined) return [];
  const { connections, preparedTransactions } = answer.limits;
  const where = `cluster ${String(clusterId)} ${comp.name} ${colonAddress(comp)}`;
  const limit = `max_connections is ${String(connections)}`;
  const proxies = catalog.clusters.find(({ cluster }) => cluster.id === clusterId)?.proxies ?? [];
  const instances = agents.find(({ hostaddr }) => hostaddr === comp.hostaddr)?.answer?.instances ?? [];
  const pools = proxies
    .filter(({ compId }) => compId === comp.id)
    .flatMap(
      (proxy) => instances.find(({ instanceId }) => instanceId === proxy.instanceId)?.size?.poolSize ?? [],
    );
  return [
    ...(preparedTransactions < connections
      ? [outOfStep(where, `max_prepared_transactions is ${String(preparedTransactions)}, but ${limit}`)]
      : []),
    ...pools
      .filter((size) => size !== poolSize(connections))
      .map((size) =>
        outOfStep(
          where,
          `its pooler opens ${String(size)} connections instead of ${String(poolSize(connections))}: ${limit}`,
        ),
      ),
  ];
}
