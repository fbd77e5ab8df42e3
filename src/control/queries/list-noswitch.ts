import Type from 'typebox';
import { text } from '../../base/core/parameters/fields.ts';
import { defineImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { NoSwitch } from '../catalog/noswitch.ts';
import { metadataClusterId, metadataShardId } from '../../base/core/ids.ts';

const listNoswitchParas = Type.Object({
  cluster_id: Type.Optional(
    text({
      description: 'Id of the cluster, or `all`. Default: all.',
      maxLength: 10,
      pattern: '^([Aa][Ll][Ll]|-1|[1-9][0-9]{0,9})$',
      patternRule: 'must be the id of a cluster, -1 for the metadata cluster, or all',
      codes: { invalid: 70_025 },
      example: 'all',
    }),
  ),
});

/** Current suspensions of automatic failover. Consoles show `timestamp`, in seconds, as a date. */
export const listNoswitch = defineImmediateJob<Services>()({
  jobType: 'list_noswitch',
  aliases: [],
  touches: 'named clusters',
  summary: 'List shards without automatic failover',
  paras: listNoswitchParas,
  example: { cluster_id: 'all' },
  changes: false,
  async answer({ catalog }, { cluster_id: cluster = 'all' }, signal) {
    const one = cluster.toLowerCase() === 'all' ? null : Number(cluster);
    const found = await catalog.database.read((sql) => catalog.noSwitches.list(sql, one), signal);
    const metadata = one === null || one === metadataClusterId ? await ofMetadata(catalog, signal) : [];
    const suspensions = one === metadataClusterId ? metadata : [...found, ...metadata];
    return {
      value: suspensions.map(({ clusterId, shardId, expires }) => ({
        cluster_id: clusterId === null ? 'all' : String(clusterId),
        ...(shardId === null ? {} : { shard_id: String(shardId) }),
        param: { timestamp: Math.floor(expires.getTime() / 1000) },
      })),
    };
  },
});

async function ofMetadata({ shardRecords }: Catalog, signal: AbortSignal): Promise<readonly NoSwitch[]> {
  const expires = (await shardRecords.find(metadataShardId, signal))?.noSwitchUntil ?? null;
  return expires === null ? [] : [{ clusterId: metadataClusterId, shardId: null, expires }];
}
