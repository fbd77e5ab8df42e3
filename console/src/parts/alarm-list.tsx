import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import type { AlarmJson } from '../../../src/base/client/index.ts';
import { client } from '../data/client.ts';
import { reasonText } from '../data/health.ts';
import { keys, sessionQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import type { Tone } from '../data/tone.ts';
import type { Words } from '../words/en.ts';
import { ClusterOfId } from './cluster-name.tsx';
import { Mark } from './mark.tsx';
import { Problem } from './notices.tsx';
import { Time } from './time.tsx';

export function alarmTone({ state, level }: AlarmJson): Tone {
  if (state !== 'open') return 'idle';
  return level === 'FATAL' ? 'bad' : 'warn';
}

function explained({ type, job_id: job }: AlarmJson, words: Words): readonly [title: string, toDo: string] {
  const { types } = words.alarms;
  const known = new Map(Object.entries(types)).get(type);
  if (known !== undefined) return known;
  return job === null ? [type, ''] : [`${types.job[0]}: ${words.jobTitle(type)}`, types.job[1]];
}

export function AlarmList({ alarms }: { readonly alarms: readonly AlarmJson[] }) {
  return (
    <ul className="alarms">
      {alarms.map((alarm) => (
        <Alarm key={alarm.alarm_id} alarm={alarm} />
      ))}
    </ul>
  );
}

function Alarm({ alarm }: { readonly alarm: AlarmJson }) {
  const all = useWords();
  const { alarms: words } = all;
  const { state, cluster_id: cluster, job_id: job, address, handled_by: handler, closed_at: closed } = alarm;
  const [title, toDo] = explained(alarm, all);
  const queries = useQueryClient();
  const mayChange = useQuery(sessionQuery).data?.role !== 'viewer';
  const handle = useMutation({
    mutationFn: () => client.handleAlarm(alarm.alarm_id),
    onSuccess: () => queries.invalidateQueries({ queryKey: keys.alarms }),
  });
  return (
    <li>
      <Mark tone={alarmTone(alarm)} />
      <div>
        <strong>{title}</strong>
        <p className="facts">
          <span>{all.choice('level', alarm.level)}</span>
          {cluster !== null && <ClusterOfId id={cluster} />}
          {job !== null && (
            <Link to="/jobs/$job" params={{ job: String(job) }}>
              {all.job.title(job)}
            </Link>
          )}
          {address !== null && <code>{address}</code>}
          <span>
            {words.since} <Time at={alarm.opened_at} />
          </span>
          {closed !== null && (
            <span>
              {handler === null ? words.ended : words.handledBy(handler)} <Time at={closed} />
            </span>
          )}
        </p>
        <p>{job === null ? reasonText(alarm.message) : alarm.message}</p>
        {state !== 'ended' && toDo !== '' && (
          <p className="quiet">
            {words.toDo} {toDo}
          </p>
        )}
        {state === 'open' && mayChange && (
          <button type="button" className="small" disabled={handle.isPending} onClick={() => handle.mutate()}>
            {words.handle}
          </button>
        )}
        {handle.error !== null && <Problem error={handle.error} title={words.notHandled} />}
      </div>
    </li>
  );
}
