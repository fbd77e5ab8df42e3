import { useQuery } from '@tanstack/react-query';
import { getRouteApi, Link } from '@tanstack/react-router';
import type { EventJson } from '../../../src/base/client/index.ts';
import { historyQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { EventList } from '../parts/event-list.tsx';
import { Loading, Problem } from '../parts/notices.tsx';

const historyRoute = getRouteApi('/history');

/** Steps are shown together with their job. */
const kinds = {
  all: ['cluster', 'shard', 'node', 'comp', 'machine', 'job'],
  shard: ['shard'],
  node: ['node', 'comp', 'cluster'],
  machine: ['machine'],
  job: ['job'],
} as const satisfies Readonly<Record<string, readonly EventJson['type'][]>>;
type Kind = keyof typeof kinds;
const kindNames = Object.keys(kinds) as readonly Kind[];

const pageLength = 100;

export function History() {
  const words = useWords();
  const { show, before } = historyRoute.useSearch();
  const kind = kindNames.find((name) => name === show) ?? 'all';
  const { data, error } = useQuery(
    historyQuery({ types: kinds[kind], limit: pageLength, ...(before !== undefined && { before }) }),
  );
  const oldest = data?.at(-1);
  return (
    <section className="page">
      <h1>{words.history.title}</h1>
      <nav className="tabs" aria-label={words.history.filter}>
        {kindNames.map((name) => (
          <Link
            key={name}
            to="/history"
            search={name === 'all' ? {} : { show: name }}
            activeOptions={{ exact: true, includeSearch: true }}
            aria-current={name === kind ? 'page' : undefined}
          >
            {words.history.kinds[name]}
          </Link>
        ))}
      </nav>
      {error !== null && <Problem error={error} />}
      {data === undefined && error === null && <Loading />}
      {data !== undefined && data.length === 0 && <p className="quiet">{words.history.none}</p>}
      {data !== undefined && data.length > 0 && (
        <div className="card">
          <EventList events={data} namesClusters />
        </div>
      )}
      {oldest !== undefined && data?.length === pageLength && (
        <Link
          to="/history"
          search={{ ...(show !== undefined && { show }), before: oldest.sequence }}
          className="button"
        >
          {words.history.older}
        </Link>
      )}
    </section>
  );
}
