import Type from 'typebox';
import type { Catalog } from '../catalog/catalog.ts';
import type { Sql } from '../catalog/database/sql.ts';
import type { NoSwitchScope } from '../catalog/noswitch.ts';
import { violationsError } from '../../base/core/errors/kluster-error.ts';
import { metadataClusterId, metadataShardId } from '../../base/core/ids.ts';
import { choice, identifierOrMetadata, integer, text } from '../../base/core/parameters/fields.ts';
import { defineImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';
import { requireCluster, requireShard } from './shard-parameters.ts';

const clusterOrAll = text({
  description: 'Id of the cluster, or `all`. -1: the metadata cluster.',
  maxLength: 10,
  pattern: '^([Aa][Ll][Ll]|-1|[1-9][0-9]{0,9})$',
  patternRule: 'must be the id of a cluster, -1 for the metadata cluster, or all',
  codes: { invalid: 70_025 },
  example: '1',
});

const scopeParas = {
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
async function isMetadataScope(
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
async function readScope(catalog: Catalog, sql: Sql, paras: ScopeParas): Promise<NoSwitchScope> {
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

const setNoswitchParas = Type.Object({
  ...scopeParas,
  timeout: integer({
    description: 'Seconds until automatic failover is allowed again.',
    unit: 'seconds',
    minimum: 1,
    maximum: 31_536_000,
    codes: { invalid: 70_005 },
    example: '3600',
  }),
  type: Type.Optional(
    choice(['1'], {
      description: 'Must be 1.',
      codes: { invalid: 70_005 },
      example: '1',
    }),
  ),
});

/**
 * Suspends automatic failover of rbr shards. Servers are still restarted, replication is still repaired, and
 * manual_switch works. The group of an mgr shard still elects its primary itself.
 */
export const setNoswitch = defineImmediateJob<Services>()({
  jobType: 'set_noswitch',
  aliases: [],
  touches: 'named clusters',
  summary: 'Suspend automatic failover for some time',
  paras: setNoswitchParas,
  example: { type: '1', timeout: '3600', cluster_id: '1', shard_id: '1' },
  changes: true,
  async answer({ catalog }, paras, signal) {
    if (await isMetadataScope(catalog, paras, signal)) {
      await catalog.metadataCluster.suspend(paras.timeout, signal);
      return {};
    }
    await catalog.database.write(async (sql) => {
      await catalog.noSwitches.set(sql, await readScope(catalog, sql, paras), paras.timeout);
    }, signal);
    return {};
  },
});

/** Ends a suspension early. Has no effect if there is none. */
export const delNoswitch = defineImmediateJob<Services>()({
  jobType: 'del_noswitch',
  aliases: [],
  touches: 'named clusters',
  summary: 'Allow automatic failover again',
  paras: Type.Object(scopeParas),
  example: { cluster_id: '1', shard_id: '1' },
  changes: true,
  async answer({ catalog }, paras, signal) {
    if (await isMetadataScope(catalog, paras, signal)) {
      const { noSwitchUntil } = await catalog.shardRecords.get(metadataShardId, signal);
      await catalog.metadataCluster.suspend(0, signal);
      return { removed: noSwitchUntil === null ? '0' : '1' };
    }
    const removed = await catalog.database.write(
      async (sql) => catalog.noSwitches.remove(sql, await readScope(catalog, sql, paras)),
      signal,
    );
    return { removed: removed ? '1' : '0' };
  },
});
