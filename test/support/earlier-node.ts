import type { ComputeNode } from './compute-node.ts';
import { rowsAt } from './second-compute-node.ts';

/** During `action`, the cluster seems to have a compute node with extension 1.3. So new indexes get no index columns. */
export async function besideEarlierNode<T>(node: ComputeNode, action: () => Promise<T>): Promise<T> {
  await rowsAt(
    node,
    'metadata',
    `INSERT INTO kluster_all_ddl_progress (cluster_id, comp_id, op_id, extension_version)
    VALUES (${String(node.topology.cluster_id)}, 9, 0, '1.3')`,
  );
  try {
    return await action();
  } finally {
    await rowsAt(node, 'metadata', 'DELETE FROM kluster_all_ddl_progress WHERE comp_id = 9');
  }
}
