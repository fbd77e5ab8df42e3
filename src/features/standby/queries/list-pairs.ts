import Type from 'typebox';
import { clusterId } from '../../../base/core/ids.ts';
import { identifier } from '../../../base/core/parameters/fields.ts';
import { parasError } from '../../../base/core/parameters/violation.ts';
import { defineImmediateJob } from '../../../control/jobs/immediate.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { readPairs } from '../../../control/queries/pairs.ts';

export const listPairs = defineImmediateJob<Services>()({
  jobType: 'list_rcr',
  aliases: [],
  touches: 'named clusters',
  summary: 'List primary and standby clusters with their state and lag',
  paras: Type.Object({
    cluster_id: Type.Optional(
      identifier({ description: 'The cluster. Default: all.', codes: { invalid: 70_503 } }),
    ),
  }),
  example: { cluster_id: '1' },
  changes: false,
  async answer({ catalog }, { cluster_id: cluster }, signal) {
    const all = await catalog.database.read(async (sql) => {
      if (cluster !== undefined && (await catalog.clusters.find(sql, clusterId(cluster))) === undefined)
        throw parasError('cluster_id', cluster, 'must be the id of a cluster', 70_503);
      return readPairs(catalog, sql);
    }, signal);
    return { pairs: all.filter(({ cluster_id: id }) => cluster === undefined || id === cluster) };
  },
});
