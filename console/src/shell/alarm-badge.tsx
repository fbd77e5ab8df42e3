import { useQuery } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import { lastingAlarmsQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { alarmTone } from '../parts/alarm-list.tsx';
import { Mark } from '../parts/mark.tsx';

/** On every page, while there are alarms that nobody has handled. */
export function AlarmBadge() {
  const { alarms: words } = useWords();
  const { data, error } = useQuery(lastingAlarmsQuery);
  const open = data?.alarms.filter(({ state }) => state === 'open') ?? [];
  if (open.length === 0 && error === null) return null;
  const tone = open.some((alarm) => alarmTone(alarm) === 'bad') ? 'bad' : 'warn';
  return (
    <Link to="/alarms" className={`badge ${tone}`}>
      <Mark tone={tone} size={14} />
      {error === null ? words.count(open.length) : words.unknown}
    </Link>
  );
}
