import Type from 'typebox';
import { flag, identifierOrMetadata, text } from '../../../base/core/parameters/fields.ts';
import { cutoverField } from '../clusters/cutover.ts';

export const invalidCode = 70_005;
export const unknownCluster = 70_503;
export const newest = 'newest';

const version = (description: string, example: string) =>
  Type.Optional(
    text({
      description,
      maxLength: 20,
      pattern: String.raw`^(${newest}|[0-9]{1,4}(\.[0-9]{1,4}){0,2})$`,
      patternRule: `must be ${newest}, or a version such as ${example}`,
      codes: { invalid: invalidCode },
      example,
    }),
  );

/** `paras` of update_cluster. */
export const updateClusterParas = Type.Object({
  cluster_id: identifierOrMetadata({
    description: 'Id of the cluster. -1: the metadata cluster.',
    codes: { missing: unknownCluster, invalid: unknownCluster },
  }),
  mysql_version: version(
    'MySQL for storage nodes and proxies: a version, its first numbers, or newest. If neither version is given, both are the newest that all machines of the cluster have.',
    '9.7',
  ),
  postgres_version: version(
    'PostgreSQL for compute nodes: a version, its major number, or newest. If only one version is given, the other engine stays as it is.',
    '18',
  ),
  cutover: Type.Optional(
    cutoverField(
      'When the primaries are switched, after all replicas have the new version: automatic, manual (after set_cutover), or daily between two times in UTC. Until then a cancel undoes the update. Default: automatic.',
    ),
  ),
  allow_pause: Type.Optional(
    flag({
      description:
        '1: also restart nodes that no other node can stand in for, such as the only node of a shard. Applications wait or get errors meanwhile. Default: 0.',
      codes: { invalid: invalidCode },
      example: '0',
    }),
  ),
});

export type UpdateClusterParas = Type.Static<typeof updateClusterParas>;
