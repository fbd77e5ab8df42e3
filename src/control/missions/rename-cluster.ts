import Type from 'typebox';
import type { Catalog } from '../catalog/catalog.ts';
import type { Sql } from '../catalog/database/sql.ts';
import { KlusterError, violationsError } from '../../base/core/errors/kluster-error.ts';
import type { Cluster } from '../../base/core/model.ts';
import { integer, text } from '../../base/core/parameters/fields.ts';
import { defineImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';

const renameClusterParas = Type.Object({
  cluster_id: Type.Optional(
    integer({
      description: 'Id of the cluster. Either this or cluster_name is required.',
      minimum: 1,
      maximum: Number.MAX_SAFE_INTEGER,
      codes: { invalid: 70_503 },
      example: '7',
    }),
  ),
  cluster_name: Type.Optional(
    text({
      names: 'cluster',
      description:
        'Generated name or present nick name of the cluster. Either this or cluster_id is required.',
      maxLength: 120,
      codes: { invalid: 70_503 },
    }),
  ),
  nick_name: text({
    description: 'The new nick name. No other cluster may have it.',
    maxLength: 120,
    codes: { invalid: 70_501 },
    example: 'orders',
  }),
});

/** Changes the nick name of a cluster. The internal name does not change. */
export const renameCluster = defineImmediateJob<Services>()({
  jobType: 'rename_cluster',
  aliases: [],
  touches: 'named clusters',
  summary: 'Change the nick name of a cluster',
  paras: renameClusterParas,
  example: { cluster_id: '7', nick_name: 'orders' },
  changes: true,
  async answer({ catalog }, paras, signal) {
    if (paras.cluster_id === undefined && paras.cluster_name === undefined) {
      throw violationsError([
        {
          field: 'paras.cluster_id',
          value: undefined,
          rule: 'this parameter or cluster_name is required',
          code: 70_503,
        },
      ]);
    }
    await catalog.database.write(async (sql) => {
      const cluster = await findCluster(catalog, sql, paras);
      const namesakes = await catalog.clusters.findByNickName(sql, paras.nick_name);
      const other = namesakes.find(({ id }) => id !== cluster.id);
      if (other !== undefined) {
        throw new KlusterError(
          'nick_name_exists',
          `another cluster has the nick name ${paras.nick_name} already`,
        );
      }
      await catalog.clusters.rename(sql, cluster.id, paras.nick_name);
    }, signal);
    return {};
  },
});

/** @throws KlusterError cluster_not_found, also when id and name belong to different clusters */
async function findCluster(
  catalog: Catalog,
  sql: Sql,
  { cluster_id: id, cluster_name: name }: Type.Static<typeof renameClusterParas>,
): Promise<Cluster> {
  const named =
    name === undefined ? await catalog.clusters.list(sql) : await catalog.clusters.findCalled(sql, name);
  const [found, another] = named.filter((cluster) => id === undefined || cluster.id === id);
  if (another !== undefined)
    throw new KlusterError(
      'cluster_not_found',
      `several clusters have the nick name ${name}: give cluster_id`,
    );
  if (found !== undefined) return found;
  const wanted = [
    ...(id === undefined ? [] : [`id ${String(id)}`]),
    ...(name === undefined ? [] : [`name ${name}`]),
  ].join(' and ');
  throw new KlusterError('cluster_not_found', `there is no cluster with ${wanted}`);
}
