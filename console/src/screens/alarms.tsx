import { useQuery } from '@tanstack/react-query';
import { getRouteApi, Link } from '@tanstack/react-router';
import { alarmsQuery, lastingAlarmsQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { AlarmList } from '../parts/alarm-list.tsx';
import { Loading, Problem } from '../parts/notices.tsx';

const alarmsRoute = getRouteApi('/alarms');

export function Alarms() {
  const { alarms: words } = useWords();
  const search = alarmsRoute.useSearch();
  const { show, before } = search;
  const isPast = show === 'past';
  const { data, error } = useQuery(
    isPast || before !== undefined
      ? alarmsQuery({ lasting: !isPast, ...(before !== undefined && { before }) })
      : lastingAlarmsQuery,
  );
  const exact = { exact: true, includeSearch: true };
  return (
    <section className="page">
      <header className="page-head">
        <h1>{words.title}</h1>
        <Link
          to="/do/$type"
          params={{ type: 'set_alarm_target' }}
          search={{ name: '', webhook: '' }}
          className="button"
        >
          {words.send}
        </Link>
      </header>
      <p className="quiet">{words.lead}</p>
      <nav className="tabs" aria-label={words.title}>
        <Link to="/alarms" search={{}} activeOptions={exact} aria-current={isPast ? undefined : 'page'}>
          {words.lasting}
        </Link>
        <Link
          to="/alarms"
          search={{ show: 'past' }}
          activeOptions={exact}
          aria-current={isPast ? 'page' : undefined}
        >
          {words.past}
        </Link>
      </nav>
      {error !== null && <Problem error={error} />}
      {data === undefined && error === null && <Loading />}
      {data?.alarms.length === 0 && error === null && (
        <p className="quiet">{isPast ? words.nonePast : words.none}</p>
      )}
      {data !== undefined && data.alarms.length > 0 && (
        <div className="card">
          <AlarmList alarms={data.alarms} />
        </div>
      )}
      {data !== undefined && data.next_before !== null && (
        <Link to="/alarms" search={{ ...search, before: data.next_before }} className="button">
          {words.older}
        </Link>
      )}
    </section>
  );
}
