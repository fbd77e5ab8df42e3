import type { Tone } from '../data/tone.ts';
import { Link } from '@tanstack/react-router';
import type { EventJson } from '../../../src/base/client/index.ts';
import { serverHealth, shardHealth } from '../../../src/base/core/health.ts';
import { reasonText, stateText, statusText, toneOf as healthTone } from '../data/health.ts';
import { useWords } from '../data/settings.tsx';
import type { Words } from '../words/en.ts';
import { ClusterOfId } from './cluster-name.tsx';
import { jobTone } from './job-line.tsx';
import { Mark } from './mark.tsx';
import { Time } from './time.tsx';

function toneOf(event: EventJson): Tone {
  switch (event.type) {
    case 'shard':
      return healthTone(shardHealth(event.state));
    case 'node':
    case 'comp':
      return event.status === 'gone'
        ? 'idle'
        : healthTone(serverHealth({ status: event.status, disk: null }));
    case 'machine':
      return ({ online: 'good', offline: 'bad', gone: 'idle' } as const)[event.status];
    case 'job':
      return jobTone(event);
    case 'step':
    case 'cluster':
      return 'info';
  }
}

function eventText(event: EventJson, words: Words): string {
  const address = 'port' in event ? `${event.hostaddr}:${String(event.port)}` : '';
  switch (event.type) {
    case 'cluster':
      return words.event[event.change](event.nick_name);
    case 'shard':
      return words.event.shard(event.shard_name, stateText(event.state, words), reasonText(event.reason));
    case 'node':
      return words.event.node(
        address,
        event.role === 'source' ? words.map.primary : words.map.replica,
        statusText(event.status, words),
      );
    case 'comp':
      return words.event.node(address, event.comp_name, statusText(event.status, words));
    case 'machine':
      return words.event.machine(event.hostaddr, statusText(event.status, words));
    case 'job': {
      const phases: Readonly<Record<string, string>> = words.job.phases;
      const states: Readonly<Record<string, string>> = words.job.states;
      const state = event.phase === 'ended' ? states[event.status] : phases[event.phase];
      return words.event.job(
        event.job_id,
        words.jobTitle(event.job_type),
        `${state ?? event.phase}${event.error === null ? '' : `: ${event.error}`}`,
      );
    }
    case 'step': {
      const states: Readonly<Record<string, string>> = words.job.steps_;
      return words.event.step(event.job_id, event.title, states[event.state] ?? event.state);
    }
  }
}

interface EventListProps {
  readonly events: readonly EventJson[];
  /** For events of several clusters. */
  readonly namesClusters?: boolean;
}

export function EventList({ events, namesClusters = false }: EventListProps) {
  const words = useWords();
  const names = new Map(
    events
      .toReversed()
      .flatMap((event) => (event.type === 'cluster' ? [[event.cluster_id, event.nick_name]] : [])),
  );
  return (
    <ol className="events">
      {events.map((event) => (
        <li key={event.sequence}>
          <Mark tone={toneOf(event)} size={14} />
          <Time at={event.at} />
          <span className="event-text">
            {namesClusters &&
              event.type !== 'cluster' &&
              event.cluster_id !== null &&
              event.cluster_id > 0 && (
                <>
                  <ClusterOfId id={event.cluster_id} former={names.get(event.cluster_id)} />
                  {' · '}
                </>
              )}
            {'job_id' in event ? (
              <Link to="/jobs/$job" params={{ job: String(event.job_id) }}>
                {eventText(event, words)}
              </Link>
            ) : (
              eventText(event, words)
            )}
          </span>
        </li>
      ))}
    </ol>
  );
}
