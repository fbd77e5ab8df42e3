import { useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';
import { historyQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { EventList } from '../parts/event-list.tsx';

const changesShown = 200;
/** In ms; time between two changes while they are played. */
const playMs = 900;

interface TimeBarProps {
  readonly cluster: number;
  /** The moment that the map shows; undefined: now. */
  readonly at: string | undefined;
  readonly onChoose: (at: string | undefined) => void;
}

/** Goes back to earlier states of a cluster, change by change. */
export function TimeBar({ cluster, at, onChoose }: TimeBarProps) {
  const words = useWords();
  const [isPlaying, setPlaying] = useState(false);
  const filter = { cluster, types: ['cluster', 'shard', 'node', 'comp'], limit: changesShown } as const;
  const changes = (useQuery(historyQuery(filter)).data ?? []).toReversed();
  const end = changes.length;
  const place =
    at === undefined
      ? end
      : Math.max(
          0,
          changes.findLastIndex((change) => change.at <= at),
        );
  const go = (next: number): void => {
    setPlaying(false);
    onChoose(changes[next]?.at);
  };
  const next = changes[place + 1]?.at;
  useEffect(() => {
    if (!isPlaying) return undefined;
    const timer = setTimeout(() => {
      if (next === undefined) setPlaying(false);
      onChoose(next);
    }, playMs);
    return () => clearTimeout(timer);
  }, [isPlaying, next, onChoose]);
  const change = at === undefined ? undefined : changes[place];
  if (end === 0) return null;
  return (
    <section className="card time-bar">
      <h2>{words.map.states}</h2>
      <div className="player">
        <button type="button" onClick={() => go(Math.max(0, place - 1))} disabled={place === 0}>
          {words.map.earlier}
        </button>
        <input
          type="range"
          min="0"
          max={end}
          value={place}
          aria-label={words.map.time}
          onChange={(event) => go(Number(event.target.value))}
        />
        <button type="button" onClick={() => go(place + 1)} disabled={at === undefined}>
          {words.map.later}
        </button>
        <button type="button" onClick={() => setPlaying(!isPlaying)} disabled={at === undefined}>
          {isPlaying ? words.failover.pause : words.failover.play}
        </button>
        <button type="button" onClick={() => go(end)} disabled={at === undefined}>
          {words.map.now}
        </button>
      </div>
      {change !== undefined && <EventList events={[change]} />}
    </section>
  );
}
