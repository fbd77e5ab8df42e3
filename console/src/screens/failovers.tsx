import { useQuery } from '@tanstack/react-query';
import { getRouteApi, Link } from '@tanstack/react-router';
import type { ClusterMapJson } from '../../../src/base/client/index.ts';
import { beganAt, hasFailed } from '../data/failover-moments.ts';
import { failoversQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { ActionButton } from '../parts/action-button.tsx';
import { Mark } from '../parts/mark.tsx';
import { Loading, Problem } from '../parts/notices.tsx';
import { Time } from '../parts/time.tsx';
import { drill } from './cluster-actions.tsx';
import { Replay } from './replay.tsx';

const clusterRoute = getRouteApi('/clusters/$cluster');

/** The failovers of a cluster as a list; the selected one can be replayed. */
export function Failovers({ cluster }: { readonly cluster: ClusterMapJson }) {
  const words = useWords();
  const { task } = clusterRoute.useSearch();
  const { data, error } = useQuery(failoversQuery(cluster.cluster_id));
  if (data === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  const chosen = data.find((one) => one.task === task) ?? data[0];
  if (chosen === undefined)
    return (
      <section className="card">
        <p className="quiet">{words.failover.none}</p>
        <ActionButton action={drill(cluster, words.actions.failover_drill)} />
      </section>
    );
  const kinds: Readonly<Record<string, string>> = words.failover.types;
  return (
    <div className="list-and-detail">
      <nav className="card failover-list" aria-label={words.cluster.failovers}>
        {data.map((one) => (
          <Link
            key={one.task}
            to="/clusters/$cluster"
            params={{ cluster: String(cluster.cluster_id) }}
            search={{ tab: 'failovers', task: one.task }}
            aria-current={one === chosen ? 'true' : undefined}
          >
            <Mark tone={hasFailed(one) ? 'bad' : 'good'} size={14} />
            <span>
              {kinds[one.switch_type] ?? one.switch_type} {one.shard_name}
              <Time at={beganAt(one) ?? ''} />
            </span>
          </Link>
        ))}
      </nav>
      <Replay key={chosen.task} cluster={cluster.cluster_id} failover={chosen} />
    </div>
  );
}
