import { useQuery } from '@tanstack/react-query';
import { getRouteApi, Link } from '@tanstack/react-router';
import { jobsQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { JobTable } from '../parts/job-table.tsx';
import { Loading, Problem } from '../parts/notices.tsx';

const jobsRoute = getRouteApi('/jobs');

const statuses = ['ongoing', 'failed', 'done', 'not_started'] as const;

export function Jobs() {
  const words = useWords();
  const search = jobsRoute.useSearch();
  const { data, error } = useQuery(jobsQuery(search));
  return (
    <section className="page">
      <h1>{words.job.list}</h1>
      <nav className="tabs" aria-label={words.job.state}>
        <Link
          to="/jobs"
          search={{}}
          activeOptions={{ exact: true, includeSearch: true }}
          aria-current={search.status === undefined ? 'page' : undefined}
        >
          {words.job.all}
        </Link>
        {statuses.map((status) => (
          <Link
            key={status}
            to="/jobs"
            search={{ status }}
            activeOptions={{ exact: true, includeSearch: true }}
            aria-current={search.status === status ? 'page' : undefined}
          >
            {words.job.states[status]}
          </Link>
        ))}
      </nav>
      {error !== null && <Problem error={error} />}
      {data === undefined ? error === null && <Loading /> : <JobTable jobs={data.jobs} />}
      {data !== undefined && data.next_before !== null && (
        <Link to="/jobs" search={{ ...search, before: data.next_before }} className="button">
          {words.job.older}
        </Link>
      )}
    </section>
  );
}
