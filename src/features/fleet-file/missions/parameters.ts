import Type from 'typebox';
import { flag, text } from '../../../base/core/parameters/fields.ts';
import { Change } from '../../../control/missions/shapes/change.ts';
import { fleetCode } from '../core/problems.ts';

const codes = { invalid: fleetCode };
/** Both files fit into one request. */
const longestFile = 400_000;

/** By the text alone, which may be no valid YAML. Escapes, `?` and aliases can hide a name with a dot. */
const mayHaveSecret = (content: string): boolean =>
  /(?<!host_)key|pass|pwd|secret|token|conninfo|@|\.[^\s:,]*[ \t]*:|\\|\?\s|\*\S+[ \t]+:/i.test(content) ||
  (/user_name/i.test(content) && /s3|ceph/i.test(content));

export const applyParas = Type.Object({
  fleet: text({
    description: 'The wanted clusters and backup storages as YAML, in the form that export_fleet answers.',
    form: 'document',
    minLength: 0,
    maxLength: longestFile,
    // A file with a secret is refused, but the audit log has also refused requests.
    secretUnless: (content) => !mayHaveSecret(content),
    codes,
  }),
  secrets: Type.Optional(
    text({
      description:
        'Passwords and keys for new clusters and for backup storages, as YAML. Default: new clusters get random ones.',
      form: 'document',
      maxLength: longestFile,
      secret: true,
      codes,
    }),
  ),
  prune: Type.Optional(
    flag({
      description:
        '1: also remove shards, nodes, poolers, variables and backup storages, and keep fewer backups, as the file says. Default: 0.',
      codes,
    }),
  ),
  delete_clusters: Type.Optional(
    Type.Array(text({ description: 'Name of the cluster.', maxLength: 120, codes }), {
      description: 'Names of clusters that the file lacks, to delete them with all their data.',
      maxItems: 4096,
    }),
  ),
  digest: Type.Optional(
    text({
      description: 'From a preview. The job is refused if it would now make other changes.',
      maxLength: 64,
      codes,
    }),
  ),
});
export type ApplyParas = Type.Static<typeof applyParas>;

export const FleetChange = Type.Object({
  ...Change.properties,
  /** The name of its cluster or backup storage. */
  of: Type.String(),
  /** Of an existing cluster. */
  clusterId: Type.Optional(Type.Integer()),
});
export type FleetChange = Type.Static<typeof FleetChange>;

export const applyPrepared = Type.Object({ changes: Type.Array(FleetChange), digest: Type.String() });
export type ApplyPrepared = Type.Static<typeof applyPrepared>;
