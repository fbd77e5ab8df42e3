import { Link } from '@tanstack/react-router';
import type { ClusterNameJson } from '../../../src/base/client/index.ts';
import { useWords } from '../data/settings.tsx';
import { useTopology } from '../data/topology.ts';

/** The name of a cluster; a link while it exists. */
function ClusterName({ cluster: { cluster_id: id, name, exists } }: { readonly cluster: ClusterNameJson }) {
  const { job: words } = useWords();
  if (id < 0) return <Link to="/managers">{words.metadata}</Link>;
  const shown = name ?? words.numbered(id);
  if (!exists) return <span className="quiet">{words.deleted(shown)}</span>;
  return (
    <Link to="/clusters/$cluster" params={{ cluster: String(id) }}>
      {shown}
    </Link>
  );
}

export function ClusterNames({
  clusters = [],
}: {
  readonly clusters: readonly ClusterNameJson[] | undefined;
}) {
  return clusters.map((cluster, index) => (
    <span key={cluster.cluster_id}>
      {index > 0 && ', '}
      <ClusterName cluster={cluster} />
    </span>
  ));
}

/** For data that have only the id of their cluster. `former`: its name, in case it is deleted. */
export function ClusterOfId({ id, former }: { readonly id: number; readonly former?: string | undefined }) {
  const { data } = useTopology();
  const found = data?.clusters.find(({ cluster_id: known }) => known === id);
  const name = found === undefined ? (former ?? null) : found.nick_name || found.cluster_name;
  return (
    <ClusterName cluster={{ cluster_id: id, name, exists: data === undefined || found !== undefined }} />
  );
}
