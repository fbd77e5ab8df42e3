import { cloneRefusal, replicationRefusal, seriesOf } from '../versions/mysql-versions.ts';
import type { ClusterView } from './side.ts';
import { architectureRefusal } from '../placement/architecture.ts';

const majorOf = (version: string): number => Number.parseInt(version, 10);

export const clusterText = ({ cluster, nickName, clusterName }: ClusterView): string =>
  `cluster ${String(cluster)} (${nickName || clusterName})`;

/** Why this cluster cannot become the standby of that one. The shards belong together in their order. */
export function mismatches(primary: ClusterView, standby: ClusterView): readonly string[] {
  const found: string[] = [];
  if (primary.shards.length !== standby.shards.length) {
    found.push(
      `it needs ${String(primary.shards.length)} shards like the primary cluster, but has ${String(standby.shards.length)}`,
    );
  }
  for (const [index, { name, version, architecture }] of standby.shards.entries()) {
    const source = primary.shards[index]?.version ?? null;
    const refusal = source === null || version === null ? null : cloneRefusal(source, version);
    if (source !== null && refusal !== null)
      found.push(`${name}: ${refusal} (create the cluster with --mysql-version ${seriesOf(source)})`);
    const processor = architectureRefusal(primary.shards[index]?.architecture, architecture);
    if (processor !== null)
      found.push(`${name}: ${processor} (create the cluster on machines with the same processor)`);
  }
  // Each side must be able to follow the other one, and a newer PostgreSQL has statements that an older one refuses.
  const [needed, own] = [primary, standby].map(({ postgres }) =>
    [...new Set(postgres.map(majorOf))].join(' and '),
  );
  if (needed !== own && needed !== '' && own !== '')
    found.push(`it needs PostgreSQL ${String(needed)} like the primary cluster, but has ${String(own)}`);
  return found;
}

/** The engines of a cluster. During an update there are several versions of each. */
export interface Versions {
  readonly mysql: readonly string[];
  readonly postgres: readonly string[];
}

export const versionsOf = ({ shards, postgres }: ClusterView): Versions => ({
  mysql: shards.flatMap(({ version }) => version ?? []),
  postgres,
});

/** Why a cluster cannot follow one with these versions; undefined if it can. So an update begins with the standby. */
export function followRefusal(primary: Versions, standby: Versions): string | undefined {
  const [mysql] = primary.mysql.flatMap((source) =>
    standby.mysql.flatMap((own) => replicationRefusal(source, own) ?? []),
  );
  const [source, own] = [
    Math.max(...primary.postgres.map(majorOf)),
    Math.min(...standby.postgres.map(majorOf)),
  ];
  return (
    mysql ??
    (source > own ? `PostgreSQL ${String(own)} cannot apply all DDL of ${String(source)}` : undefined)
  );
}
