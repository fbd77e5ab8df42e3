import { usesXpanel } from '../../catalog/xpanel.ts';
import type { WantedTopology } from '../../catalog/topology.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNodeId } from '../../../base/core/ids.ts';
import { colonAddress, type HostPort } from '../../../base/core/model.ts';
import { defineApplicationRole } from '../../../base/engines/postgres/application-role.ts';
import { readShardIdentity } from '../../../base/engines/postgres/shards.ts';
import { defineXpanelRole } from '../../../base/engines/postgres/xpanel-role.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { pushTopology } from '../../ha/act/push-topology.ts';
import type { Services } from '../../jobs/services.ts';
import { readClusterAccounts } from '../nodes/accounts.ts';
import type { Step } from '../../jobs/plan.ts';
import type { ComputeOrder, Context } from './orders.ts';

/** @param idOf finds the id that an earlier step has recorded */
export function connectStep(
  { index, place }: ComputeOrder,
  idOf: (context: Context) => ComputeNodeId,
): Step<Services> {
  return {
    kind: 'step',
    key: `comp_${String(index)}`,
    title: `connect compute node ${String(index)} on ${place.hostaddr} to the shards`,
    deadlineMs: 120_000,
    async run(context) {
      await connectComputeNode(context.services, idOf(context), context.signal);
      return null;
    },
  };
}

/**
 * Creates the application's role on a new compute node, sends it the topology, and checks that it can read
 * from every shard. Can be repeated.
 */
export async function connectComputeNode(
  services: Services,
  id: ComputeNodeId,
  signal: AbortSignal,
): Promise<void> {
  const { catalog } = services;
  const { topology, at, access } = await catalog.database.read(
    (sql) => catalog.topologies.wanted(sql, id),
    signal,
  );
  if (
    (await catalog.database.read((sql) => catalog.sides.find(sql, topology.cluster_id), signal)) !== undefined
  )
    await access.postgres(at, signal, (session) => requireClosable(session, at));
  const { application } = await readClusterAccounts(services, topology.cluster_id, signal);
  await access.postgres(at, signal, async (session) => {
    // With its topology the node has begun to apply DDL, which may have changed the role.
    const begun = await session.rows('SELECT FROM kluster.cluster(), pg_roles WHERE rolname = $1', [
      application.user,
    ]);
    if (begun.length === 0) await defineApplicationRole(session, application);
  });
  if (await catalog.database.read(usesXpanel, signal)) await access.postgres(at, signal, defineXpanelRole);
  await pushTopology(catalog, id, signal);
  await access.postgres(at, signal, (session) => readShards(session, { topology, at }));
}

/** A compute node with an earlier extension would accept DDL while its cluster is a standby. */
async function requireClosable(session: SqlSession, at: HostPort): Promise<void> {
  if ((await session.rows("SELECT 1 WHERE to_regproc('kluster.closure') IS NOT NULL")).length > 0) return;
  throw new KlusterError(
    'version_mismatch',
    `the cluster is in a pair, but the compute node ${colonAddress(at)} has an extension that knows no pairs: update Kluster on its machine`,
  );
}

async function readShards(
  session: SqlSession,
  { topology, at }: Pick<WantedTopology, 'topology' | 'at'>,
): Promise<void> {
  for (const { name } of topology.shards) {
    const identity = await readShardIdentity(session, name);
    if (identity?.clusterName === topology.cluster_name && identity.shardName === name) continue;
    const found = identity === null ? 'nothing' : `${identity.clusterName}/${identity.shardName}`;
    throw new KlusterError(
      'computer_install_failed',
      `compute node ${colonAddress(at)} read ${found} from ${name} of ${topology.cluster_name}`,
    );
  }
}
