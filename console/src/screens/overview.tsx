import type { Tone } from '../data/tone.ts';
import { useQuery } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import type { ClusterMapJson, KnownMachineJson } from '../../../src/base/client/index.ts';
import { pairRoleText, toneOf, troubleText } from '../data/health.ts';
import { historyQuery, jobsQuery, lastingAlarmsQuery, managersQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { useTopology } from '../data/topology.ts';
import { AlarmList } from '../parts/alarm-list.tsx';
import { EventList } from '../parts/event-list.tsx';
import { JobLine } from '../parts/job-line.tsx';
import { ManagerSummary } from '../parts/manager-summary.tsx';
import { Mark } from '../parts/mark.tsx';
import { Loading, Problem } from '../parts/notices.tsx';
import type { Words } from '../words/en.ts';
import { Start } from './start.tsx';

const ranks: Readonly<Record<Tone, number>> = { bad: 0, warn: 1, info: 2, idle: 3, good: 4 };
const shownTroubles = 3;
const mostTiles = 12;

/** The start page: problems first, each with its reason. */
export function Overview() {
  const words = useWords();
  const { data, error } = useTopology();
  if (error !== null && data === undefined) return <Problem error={error} />;
  if (data === undefined) return <Loading />;
  if (data.clusters.length === 0) return <Start machines={data.machines} />;
  const sorted = data.clusters
    .map((cluster) => ({ cluster, tone: toneOf(cluster.health) }))
    .toSorted((one, other) => ranks[one.tone] - ranks[other.tone]);
  const inTrouble = sorted.filter(({ tone }) => tone === 'bad' || tone === 'warn').length;
  return (
    <section className="page">
      <header className="page-head">
        <div>
          <h1>{words.overview.title}</h1>
          <p className="lead">
            <Mark tone={sorted[0]?.tone ?? 'good'} />
            {summaryOf(sorted[0]?.tone ?? 'good', inTrouble, words)}
          </p>
        </div>
        <Link
          to="/do/$type"
          params={{ type: 'create_cluster' }}
          search={{ nick_name: '', ha_mode: 'rbr', shards: '1', nodes: '3', comps: '1' }}
          className="button primary"
        >
          {words.overview.newCluster}
        </Link>
      </header>
      <Clusters sorted={sorted} />
      <OpenAlarms />
      <div className="columns">
        <RunningJobs />
        <MachineSummary machines={data.machines} />
        <Management />
      </div>
      <Recent />
    </section>
  );
}

interface Judged {
  readonly cluster: ClusterMapJson;
  readonly tone: Tone;
}

/**
 * Clusters with problems are shown as tiles. Healthy ones too, while there are few; otherwise only their
 * names are listed.
 */
function Clusters({ sorted }: { readonly sorted: readonly Judged[] }) {
  const isFleet = sorted.length > mostTiles;
  const tiles = sorted.filter(({ tone }) => !isFleet || tone !== 'good');
  const names = sorted.filter((one) => !tiles.includes(one));
  return (
    <>
      <div className="tiles">
        {tiles.map(({ cluster, tone }) => (
          <ClusterTile key={cluster.cluster_id} cluster={cluster} tone={tone} />
        ))}
      </div>
      {names.length > 0 && (
        <div className="names">
          {names.map(({ cluster, tone }) => (
            <Link
              key={cluster.cluster_id}
              to="/clusters/$cluster"
              params={{ cluster: String(cluster.cluster_id) }}
            >
              <Mark tone={tone} size={13} />
              <span>{cluster.nick_name || cluster.cluster_name}</span>
            </Link>
          ))}
        </div>
      )}
    </>
  );
}

function summaryOf(worst: Tone, inTrouble: number, { overview }: Words): string {
  if (inTrouble > 0) return overview.trouble(inTrouble);
  return worst === 'good' ? overview.allWell : overview.settling;
}

function ClusterTile({ cluster, tone }: { readonly cluster: ClusterMapJson; readonly tone: Tone }) {
  const words = useWords();
  const found = cluster.troubles;
  const { shards, storage_nodes: nodes, comps } = cluster.counts;
  return (
    <Link to="/clusters/$cluster" params={{ cluster: String(cluster.cluster_id) }} className={`tile ${tone}`}>
      <h2>
        <Mark tone={tone} size={18} />
        {cluster.nick_name || cluster.cluster_name}
      </h2>
      {found.slice(0, shownTroubles).map((trouble) => (
        <p key={trouble.where + trouble.state} className={`trouble ${toneOf(trouble.health)}`}>
          {troubleText(trouble, words)}
        </p>
      ))}
      {found.length > shownTroubles && (
        <p className="quiet">{words.overview.more(found.length - shownTroubles)}</p>
      )}
      {found.length === 0 && <p className="well">{words.health[cluster.health]}</p>}
      <ul className="facts">
        <li>{words.overview.shards(shards)}</li>
        <li>{words.overview.nodes(nodes)}</li>
        <li>{words.overview.comps(comps)}</li>
        <li>{words.choice('ha_mode', cluster.ha_mode)}</li>
        {pairRoleText(cluster, words).map((role) => (
          <li key={role}>{role}</li>
        ))}
      </ul>
    </Link>
  );
}

function OpenAlarms() {
  const words = useWords();
  const open = useQuery(lastingAlarmsQuery).data?.alarms.filter(({ state }) => state === 'open') ?? [];
  if (open.length === 0) return null;
  return (
    <section className="card">
      <h2>
        <Link to="/alarms">{words.alarms.title}</Link>
      </h2>
      <AlarmList alarms={open.slice(0, shownTroubles)} />
      {open.length > shownTroubles && (
        <Link to="/alarms">{words.overview.more(open.length - shownTroubles)}</Link>
      )}
    </section>
  );
}

function Management() {
  const words = useWords();
  const { data, error } = useQuery(managersQuery);
  return (
    <section className="card">
      <h2>
        <Link to="/managers">{words.managers.both}</Link>
      </h2>
      {error === null ? data !== undefined && <ManagerSummary found={data} /> : <Problem error={error} />}
    </section>
  );
}

function RunningJobs() {
  const words = useWords();
  const { data } = useQuery(jobsQuery({ status: 'ongoing', limit: 10 }));
  return (
    <section className="card">
      <h2>{words.overview.running}</h2>
      {data?.jobs.map((job) => (
        <JobLine key={job.job_id} job={job} />
      ))}
      {data?.jobs.length === 0 && <p className="quiet">{words.overview.noJobs}</p>}
    </section>
  );
}

function MachineSummary({ machines }: { readonly machines: readonly KnownMachineJson[] }) {
  const words = useWords();
  const up = machines.filter(({ status }) => status === 'online');
  const silent = machines.filter(({ status }) => status !== 'online');
  return (
    <section className="card">
      <h2>
        <Link to="/machines">{words.overview.machines}</Link>
      </h2>
      <p className="with-mark">
        <Mark tone={silent.length === 0 ? 'good' : 'bad'} />
        {words.overview.machinesUp(up.length, machines.length)}
      </p>
      {silent.slice(0, 8).map(({ hostaddr }) => (
        <p key={hostaddr} className="trouble bad">
          {hostaddr} {words.status.offline}
        </p>
      ))}
    </section>
  );
}

function Recent() {
  const words = useWords();
  const { data } = useQuery(
    historyQuery({ limit: 8, types: ['shard', 'node', 'comp', 'machine', 'cluster'] }),
  );
  if (data === undefined || data.length === 0) return null;
  return (
    <section className="card">
      <h2>
        <Link to="/history">{words.overview.recent}</Link>
      </h2>
      <EventList events={data} namesClusters />
    </section>
  );
}
