import Type from 'typebox';
import type { Catalog } from '../../catalog/catalog.ts';
import type { NoSwitchScope } from '../../catalog/noswitch.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import { violationsError } from '../../core/errors/kluster-error.ts';
import { identifierOrMetadata, text } from '../../core/parameters/fields.ts';
import { metadataClusterId, metadataShardId } from '../../core/ids.ts';
import { requireCluster, requireShard } from '../shard-parameters.ts';

const clusterOrAll = text({
  description: 'Id of the cluster, or `all`. -1: the metadata cluster.',
  maxLength: 10,
  pattern: '^([Aa][Ll][Ll]|-1|[1-9][0-9]{0,9})$',
  patternRule: 'must be the id of a cluster, -1 for the metadata cluster, or all',
  codes: { invalid: 70_025 },
  example: '1',
});

export const scopeParas = {
  cluster_id: clusterOrAll,
  shard_id: Type.Optional(
    identifierOrMetadata({
      description: 'Id of the shard. Default: all shards of the cluster.',
      codes: { invalid: 70_024 },
    }),
  ),
};

/**
 * Whether the parameters mean the metadata cluster, whose suspension is stored in its own record.
 * @throws KlusterError invalid_parameters when the metadata cluster has no replicas
 */
export async function isMetadataScope(
  { shardRecords }: Catalog,
  { cluster_id: cluster, shard_id: shard }: ScopeParas,
  signal: AbortSignal,
): Promise<boolean> {
  if (Number(cluster) !== metadataClusterId) return false;
  const refuse = (field: string, value: string, rule: string, code: number) =>
    violationsError([{ field: `paras.${field}`, value, rule, code }]);
  if (shard !== undefined && shard !== metadataShardId)
    throw refuse('shard_id', String(shard), 'must be -1 or absent', 70_024);
  if ((await shardRecords.find(metadataShardId, signal)) !== undefined) return true;
  throw refuse('cluster_id', cluster, 'must have replicas: the metadata server has none', 70_514);
}

interface ScopeParas {
  readonly cluster_id: string;
  readonly shard_id?: number | undefined;
}

/**
 * The scope that the parameters name.
 * @throws KlusterError invalid_parameters when it does not exist
 */
export async function readScope(catalog: Catalog, sql: Sql, paras: ScopeParas): Promise<NoSwitchScope> {
  const { cluster_id: cluster, shard_id: shard } = paras;
  if (cluster.toLowerCase() === 'all') {
    if (shard === undefined) return { clusterId: null, shardId: null };
    throw violationsError([
      {
        field: 'paras.shard_id',
        value: String(shard),
        rule: 'must be absent when cluster_id is all',
        code: 70_024,
      },
    ]);
  }
  const found = await requireCluster(catalog, sql, Number(cluster));
  if (shard === undefined) return { clusterId: found.id, shardId: null };
  const { id } = await requireShard(catalog, sql, { cluster: found, id: shard });
  return { clusterId: found.id, shardId: id };
}
