import type { ShardRecord } from '../../catalog/shard-records.ts';
import { violationsError, type Violation } from '../../../base/core/errors/kluster-error.ts';
import { metadataClusterId, metadataShardId } from '../../../base/core/ids.ts';
import { colonAddress, sameAddress, type StorageNode } from '../../../base/core/model.ts';
import type { Admission } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import type { Context } from '../clusters/orders.ts';
import { instancePlaceOf } from '../nodes/removal.ts';
import type { DeleteNodeParas } from './parameters.ts';
import type { DeleteNodePrepared } from './prepared.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

/** The replica to delete, or the violated rule. */
function chosenNode(record: ShardRecord | undefined, paras: DeleteNodeParas): StorageNode | Violation {
  const at = colonAddress(paras);
  const violation = (rule: string, code: number, field = 'hostaddr', value: unknown = at): Violation =>
    parasViolation(field, value, rule, code);
  if (paras.shard_id !== undefined && paras.shard_id !== metadataShardId)
    return violation('must be -1 or absent', 70_169, 'shard_id', paras.shard_id);
  if (record === undefined)
    return violation('must not be the only server of the metadata: all clusters are recorded there', 70_159);
  const node = record.nodes.find((one) => sameAddress(one, paras));
  if (node === undefined) return violation('must be the address of a metadata node', 70_173);
  if (node.memberState === 'source')
    return violation(
      'must not be the primary of the metadata cluster: move it first with manual_switch',
      70_172,
    );
  if (record.nodes.length > 2) return node;
  return violation('must leave the metadata cluster with two nodes: its commits wait for a replica', 70_007);
}

export async function admitMetadataNode({ catalog }: Services, paras: DeleteNodeParas): Promise<Admission> {
  const record = await catalog.shardRecords.find(metadataShardId, new AbortController().signal);
  const chosen = chosenNode(record, paras);
  if ('rule' in chosen) return { admitted: false, violations: [chosen] };
  return { admitted: true, locks: [`cluster:${String(metadataClusterId)}`] };
}

export async function prepareMetadataNode(
  { services, signal }: Context,
  paras: DeleteNodeParas,
): Promise<DeleteNodePrepared> {
  const record = await services.catalog.shardRecords.find(metadataShardId, signal);
  const node = chosenNode(record, paras);
  if ('rule' in node) throw violationsError([node]);
  return {
    clusterId: metadataClusterId,
    clusterName: 'metadata',
    shardId: metadataShardId,
    shardName: 'metadata',
    nodeId: node.id,
    formerStatus: node.status,
    place: instancePlaceOf(node),
    comps: [],
  };
}
