import type { ClusterMapJson } from '../../../src/base/client/index.ts';
import { useWords } from '../data/settings.tsx';
import { ActionButton, type Action } from '../parts/action-button.tsx';

/** Kills a primary on purpose. */
export function drill({ cluster_id: id, shards }: ClusterMapJson, title: string): Action {
  const [shard] = shards;
  const shardOf = shard === undefined ? {} : { shard_id: String(shard.shard_id) };
  return { type: 'failover_drill', title, paras: { cluster_id: String(id), ...shardOf } };
}

/** Actions for the whole cluster. Actions for single nodes are on the map. */
export function ClusterActions({ cluster }: { readonly cluster: ClusterMapJson }) {
  const { actions } = useWords();
  const cluster_id = String(cluster.cluster_id);
  const [shard] = cluster.shards;
  const offered: readonly Action[] = [
    {
      type: 'add_shards',
      title: actions.add_shards,
      paras: { cluster_id, shards: '1', nodes: String(shard?.nodes.length ?? 3) },
    },
    { type: 'add_comps', title: actions.add_comps, paras: { cluster_id, comps: '1' } },
    ...cluster.shards.map((one) => ({
      type: 'add_nodes',
      title: `${actions.add_nodes}: ${one.shard_name}`,
      paras: { cluster_id, shard_id: String(one.shard_id), nodes: '1' },
    })),
    { type: 'manual_backup_cluster', title: actions.manual_backup_cluster, paras: { cluster_id } },
    { type: 'clone_cluster', title: actions.clone_cluster, paras: { cluster_id } },
    { type: 'resize_cluster', title: actions.resize_cluster, paras: { cluster_id }, needsInput: true },
    { type: 'update_cluster', title: actions.update_cluster, paras: { cluster_id }, needsInput: true },
    cluster.shards.some(({ failover_suspended_until: until }) => until !== null)
      ? { type: 'del_noswitch', title: actions.del_noswitch, paras: { cluster_id } }
      : { type: 'set_noswitch', title: actions.set_noswitch, paras: { cluster_id } },
    drill(cluster, actions.failover_drill),
    { type: 'rename_cluster', title: actions.rename_cluster, paras: { cluster_id } },
    { type: 'delete_cluster', title: actions.delete_cluster, paras: { cluster_id }, destroys: true },
  ];
  return (
    <div className="action-list">
      {offered.map((action) => (
        <ActionButton key={action.title} action={action} />
      ))}
    </div>
  );
}
