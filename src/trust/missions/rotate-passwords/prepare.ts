import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { requireWholeCluster, type ShapeRules } from '../../../missions/clusters/admit-change.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import { unknownCluster, type RotatePasswordsParas, type RotatePasswordsPrepared } from './parameters.ts';

export const rotatePasswordsRules = ({ cluster_id: id }: RotatePasswordsParas): ShapeRules => ({
  clusterId: id,
  codes: { unknown: unknownCluster, withoutMemo: unknownCluster },
  check: () => [],
});

/** A node that does not answer would keep the old passwords, and could not work with the others later. */
export async function prepareRotatePasswords(
  { services, signal }: Context,
  paras: RotatePasswordsParas,
): Promise<RotatePasswordsPrepared> {
  const { cluster, shards, comps } = await requireWholeCluster(services, rotatePasswordsRules(paras), signal);
  const { database, storageNodes } = services.catalog;
  const nodes = await database.read((sql) => storageNodes.list(sql, { clusterId: cluster.id }), signal);
  const absent = [...nodes, ...comps].find(({ status }) => status !== 'active');
  if (absent !== undefined)
    throw new KlusterError(
      'nodes_away',
      `${absent.instanceId} of ${cluster.name} is ${absent.status}: all nodes must work when passwords change`,
    );
  return {
    clusterId: cluster.id,
    clusterName: cluster.name,
    shards: shards.map(({ id, name }) => ({ id, name })),
    comps: comps.map(({ id, name }) => ({ id, name })),
  };
}
