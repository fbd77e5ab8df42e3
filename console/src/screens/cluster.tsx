import { useQuery } from '@tanstack/react-query';
import { getRouteApi, Link } from '@tanstack/react-router';
import { lazy, Suspense, useCallback } from 'react';
import type { ClusterMapJson } from '../../../src/base/client/index.ts';
import { clusterTabs } from '../data/cluster-search.ts';
import { clusterHealthText, pairRoleText, toneOf, troubleText } from '../data/health.ts';
import { liveFiguresQuery } from '../data/live-figures.ts';
import { pastClusterQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { useTopology } from '../data/topology.ts';
import { ClusterMap } from '../map/cluster-map.tsx';
import { Mark } from '../parts/mark.tsx';
import { Loading, Notice, Problem } from '../parts/notices.tsx';
import { Time } from '../parts/time.tsx';
import { ClusterActions } from './cluster-actions.tsx';
import { Connect } from './connect.tsx';
import { TimeBar } from './time-bar.tsx';

const ClusterHistory = lazy(async () => ({
  default: (await import('./cluster-history.tsx')).ClusterHistory,
}));
const ClusterJobs = lazy(async () => ({ default: (await import('./cluster-jobs.tsx')).ClusterJobs }));
const NodePanel = lazy(async () => ({ default: (await import('./node-panel.tsx')).NodePanel }));
const Failovers = lazy(async () => ({ default: (await import('./failovers.tsx')).Failovers }));
const Backups = lazy(async () => ({ default: (await import('./backups.tsx')).Backups }));
const Imports = lazy(async () => ({ default: (await import('./import/imports.tsx')).Imports }));
const Standby = lazy(async () => ({ default: (await import('./standby/standby.tsx')).Standby }));
const PairOfMap = lazy(async () => ({ default: (await import('./standby/standby.tsx')).PairOfMap }));
const Tables = lazy(async () => ({ default: (await import('./tables.tsx')).Tables }));
const Sql = lazy(async () => ({ default: (await import('./sql.tsx')).Sql }));
const Statements = lazy(async () => ({ default: (await import('./activity/statements.tsx')).Statements }));
const Sessions = lazy(async () => ({ default: (await import('./activity/sessions.tsx')).Sessions }));
/** Loaded after the map. */
const Figures = lazy(async () => ({ default: (await import('./figures.tsx')).Figures }));

const clusterRoute = getRouteApi('/clusters/$cluster');

/** Such as `MySQL 8.4.2, 9.7.4` during an update. */
function engines({ shards, comps }: ClusterMapJson): readonly string[] {
  const nodes = { MySQL: shards.flatMap((shard) => shard.nodes), PostgreSQL: comps };
  return Object.entries(nodes).flatMap(([engine, servers]) => {
    const versions = new Set(servers.flatMap(({ engine_version: version }) => version ?? []));
    return versions.size === 0 ? [] : `${engine} ${[...versions].join(', ')}`;
  });
}

export function ClusterScreen() {
  const words = useWords();
  const { cluster: id } = clusterRoute.useParams();
  const { tab = 'map' } = clusterRoute.useSearch();
  const { data, error, isPlaceholderData } = useTopology();
  // The answer for another page has not all nodes of this cluster.
  if (data === undefined || isPlaceholderData)
    return error === null ? <Loading /> : <Problem error={error} />;
  const cluster = data.clusters.find(({ cluster_id: known }) => String(known) === id);
  if (cluster === undefined) {
    return (
      <section className="page">
        <Notice tone="info">
          <strong>{words.map.gone(id)}</strong>
          <p>
            <Link to="/history">{words.map.goneHint}</Link>
          </p>
        </Notice>
      </section>
    );
  }
  return (
    <section className="page wide">
      <header className="page-head">
        <div>
          <h1>
            <Mark tone={toneOf(cluster.health)} size={22} />
            {cluster.nick_name || cluster.cluster_name}
          </h1>
          <p className="quiet">
            {[
              cluster.cluster_name,
              ...pairRoleText(cluster, words),
              words.choice('ha_mode', cluster.ha_mode),
              ...engines(cluster),
              clusterHealthText(cluster, words),
            ].join(' · ')}
          </p>
        </div>
      </header>
      {cluster.troubles.map((trouble) => (
        <Notice key={trouble.where + trouble.state} tone={toneOf(trouble.health)}>
          {troubleText(trouble, words)}
        </Notice>
      ))}
      <nav className="tabs" aria-label={cluster.nick_name}>
        {clusterTabs.map((name) => (
          <Link
            key={name}
            to="/clusters/$cluster"
            params={{ cluster: id }}
            search={name === 'map' ? {} : { tab: name }}
            activeOptions={{ exact: true, includeSearch: true }}
            aria-current={name === tab ? 'page' : undefined}
          >
            {words.cluster[name]}
          </Link>
        ))}
      </nav>
      <Suspense fallback={<Loading />}>
        <Tab tab={tab} cluster={cluster} />
      </Suspense>
    </section>
  );
}

function Tab({
  tab,
  cluster,
}: {
  readonly tab: (typeof clusterTabs)[number];
  readonly cluster: ClusterMapJson;
}) {
  switch (tab) {
    case 'map':
      return <MapWithPanel cluster={cluster} />;
    case 'statements':
      return <Statements key={cluster.cluster_id} cluster={cluster.cluster_id} />;
    case 'sessions':
      return <Sessions key={cluster.cluster_id} cluster={cluster.cluster_id} />;
    case 'failovers':
      return <Failovers cluster={cluster} />;
    case 'history':
      return <ClusterHistory cluster={cluster.cluster_id} />;
    case 'connect':
      return <Connect cluster={cluster} />;
    case 'backups':
      return <Backups cluster={cluster} />;
    case 'standby':
      return <Standby key={cluster.cluster_id} cluster={cluster.cluster_id} />;
    case 'import':
      return <Imports key={cluster.cluster_id} cluster={cluster.cluster_id} />;
    case 'tables':
      return <Tables cluster={cluster.cluster_id} />;
    case 'sql':
      return <Sql cluster={cluster} />;
    case 'jobs':
      return <ClusterJobs cluster={cluster.cluster_id} />;
    case 'actions':
      return <ClusterActions cluster={cluster} />;
  }
}

function MapWithPanel({ cluster }: { readonly cluster: ClusterMapJson }) {
  const { node, at, hours } = clusterRoute.useSearch();
  const navigate = clusterRoute.useNavigate();
  const goTo = useCallback(
    (moment: string | undefined): void => {
      void navigate({ search: moment === undefined ? {} : { at: moment }, replace: true });
    },
    [navigate],
  );
  const choose = (chosen: string | undefined, span = hours): void => {
    const search = {
      ...(chosen !== undefined && { node: chosen }),
      ...(span !== undefined && { hours: span }),
    };
    void navigate({ search, replace: true, resetScroll: false });
  };
  return (
    <>
      {at === undefined && cluster.pair !== undefined && (
        <Suspense>
          <PairOfMap cluster={cluster.cluster_id} />
        </Suspense>
      )}
      {at === undefined ? (
        <div className="map-and-panel">
          <LiveMap cluster={cluster} chosen={node} onChoose={choose} />
          <Suspense fallback={<Loading />}>
            <NodePanel cluster={cluster} chosen={node} />
          </Suspense>
          <Suspense fallback={<Loading />}>
            <Figures
              cluster={cluster}
              chosen={node}
              hours={hours ?? 1}
              onHours={(span) => choose(node, span)}
            />
          </Suspense>
        </div>
      ) : (
        <PastMap cluster={cluster.cluster_id} at={at} onChoose={choose} />
      )}
      <TimeBar cluster={cluster.cluster_id} at={at} onChoose={goTo} />
    </>
  );
}

/** A component of its own, because it is drawn again every second. */
function LiveMap(props: {
  readonly cluster: ClusterMapJson;
  readonly chosen: string | undefined;
  readonly onChoose: (node: string | undefined) => void;
}) {
  const { data } = useQuery(liveFiguresQuery(props.cluster));
  return <ClusterMap {...props} live={data} />;
}

/** A click on a node returns to the present, because nothing can be done in the past. */
function PastMap({
  cluster,
  at,
  onChoose,
}: {
  readonly cluster: number;
  readonly at: string;
  readonly onChoose: (node: string | undefined) => void;
}) {
  const words = useWords();
  const { data: past, error } = useQuery(pastClusterQuery(cluster, at));
  if (past === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  return (
    <>
      <Notice tone="info">
        {words.map.past} <Time at={at} precise />
      </Notice>
      {past !== null && <ClusterMap cluster={past} chosen={undefined} onChoose={onChoose} />}
    </>
  );
}
