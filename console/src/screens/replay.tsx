import { Link } from '@tanstack/react-router';
import { useEffect, useState } from 'react';
import type { FailoverJson } from '../../../src/base/client/index.ts';
import { beganAt, hasFailed, momentsOf, type Moment } from '../data/failover-moments.ts';
import { useWords } from '../data/settings.tsx';
import type { Tone } from '../data/tone.ts';
import { Mark } from '../parts/mark.tsx';
import { Notice } from '../parts/notices.tsx';
import { durationText } from '../parts/time.tsx';
import type { Words } from '../words/en.ts';

const speeds = [1, 0.1, 0.02] as const;
/** In ms; time between two frames. */
const frameMs = 40;
/** In ms; a shorter replay begins in slow motion. */
const shortMs = 1500;
/** In ms; the map of this much earlier has no sign of the failure, even if its moment is a little off. */
const safelyBeforeMs = 1000;

const address = (text: string | null): string => text?.replace('_', ':') ?? '–';

const timeText = (ms: number, words: Words): string =>
  ms < 10_000 ? words.failover.took(Math.round(ms)) : durationText(ms, words);

/** One failover: what, where and why, and its steps at any speed. */
export function Replay({ cluster, failover }: { readonly cluster: number; readonly failover: FailoverJson }) {
  const all = useWords();
  const { failover: words } = all;
  const moments = momentsOf(failover);
  const [start, end] = [moments[0]?.ms ?? 0, moments.at(-1)?.ms ?? 0];
  /** Null: the end, which moves while the failover runs. */
  const [position, setPosition] = useState<number | null>(null);
  const [isStarted, setStarted] = useState(false);
  const [speed, setSpeed] = useState<(typeof speeds)[number]>(end < shortMs ? 0.1 : 1);
  const now = position ?? end;
  const isPlaying = isStarted && now < end;
  useEffect(() => {
    if (!isPlaying) return undefined;
    const timer = setInterval(
      () => setPosition((before) => Math.min(end, (before ?? end) + frameMs * speed)),
      frameMs,
    );
    return () => clearInterval(timer);
  }, [isPlaying, speed, end]);
  const play = (): void => {
    if (now >= end) setPosition(start);
    setStarted(!isPlaying);
  };
  if (failover.switch_type === 'degrade')
    return (
      <section className="card replay">
        <h2>{`${words.types.degrade}: ${failover.shard_name ?? ''}`}</h2>
        <Moments failover={failover} moments={moments} now={end} />
      </section>
    );
  return (
    <section className="card replay">
      <Facts cluster={cluster} failover={failover} />
      <Nodes failover={failover} moments={moments} now={now} />
      <div className="player">
        <button type="button" className="primary" onClick={play}>
          {isPlaying ? words.pause : words.play}
        </button>
        <input
          type="range"
          min={start}
          max={Math.max(1, end)}
          step="any"
          value={now}
          aria-label={words.position}
          onChange={(event) => {
            setStarted(false);
            setPosition(Number(event.target.value));
          }}
        />
        <output>{timeText(now, all)}</output>
        <fieldset className="segmented">
          <legend className="hidden">{words.speed}</legend>
          {speeds.map((one) => (
            <button key={one} type="button" aria-pressed={one === speed} onClick={() => setSpeed(one)}>
              {one === 1 ? '1×' : `1/${String(1 / one)}`}
            </button>
          ))}
        </fieldset>
      </div>
      <h3>{words.steps}</h3>
      {failover.failure !== null && <p className="quiet">{words.lead}</p>}
      <Moments failover={failover} moments={moments} now={now} />
    </section>
  );
}

function Facts({ cluster, failover }: { readonly cluster: number; readonly failover: FailoverJson }) {
  const all = useWords();
  const { failover: words } = all;
  const { failure, outage_ms: outage, shard_name: shard, shard_id: id } = failover;
  const withoutFailure = failover.switch_type === 'manual' ? words.requested : words.notRecorded;
  // An estimate has no more digits than it can keep.
  const pause = outage === null ? null : (failure === null ? timeText : durationText)(outage, all);
  const before = new Date(Date.parse(beganAt(failover) ?? '') - safelyBeforeMs).toISOString();
  return (
    <>
      {hasFailed(failover) && <Notice tone="bad">{words.failed}</Notice>}
      <dl className="fact-list replay-facts">
        <dt>{words.shard}</dt>
        <dd>{shard ?? all.job.deleted(String(id))}</dd>
        <dt>{words.cause}</dt>
        <dd>{failure === null ? withoutFailure : words.causes[failure.cause]}</dd>
        <dt>{words.outage}</dt>
        <dd>{pause !== null && failure !== null ? words.about(pause) : (pause ?? all.common.unknown)}</dd>
      </dl>
      <Link to="/clusters/$cluster" params={{ cluster: String(cluster) }} search={{ at: before }}>
        {words.mapBefore}
      </Link>
    </>
  );
}

interface Played {
  readonly failover: FailoverJson;
  readonly moments: readonly Moment[];
  readonly now: number;
}

function Nodes({ failover, moments, now }: Played) {
  const { failover: words } = useWords();
  const { failure, outage_ms: outage } = failover;
  const promotedAt = moments.find(({ kind }) => kind === 'promote' || kind === 'elect')?.ms ?? Infinity;
  const isPromoted = now >= promotedAt;
  // The pause of a planned switch is somewhere before its last step.
  const resumedAt = failure === null ? promotedAt : (outage ?? Infinity);
  const phase = now < 0 ? 'before' : now + 1 < resumedAt ? 'out' : 'after';
  const isKnown = outage !== null || (failure !== null && !isPromoted);
  const old = now < 0 ? 'serving' : failure === null ? 'lost' : 'failed';
  return (
    <>
      <div className="replay-nodes">
        <div className={`replay-node ${old}`}>
          <span>{words.from}</span>
          <code>{address(failover.from)}</code>
        </div>
        <svg width="46" height="16" viewBox="0 0 46 16" aria-hidden="true">
          <path d="M1 8h40m-6-6 7 6-7 6" className="stroke" />
        </svg>
        <div className={isPromoted ? 'replay-node serving' : 'replay-node'}>
          <span>{words.to}</span>
          <code>{address(failover.to)}</code>
        </div>
      </div>
      {isKnown && (
        <p className="marked replay-writes">
          <Mark tone={phase === 'out' ? 'bad' : 'good'} />
          {words.writes[phase]}
        </p>
      )}
    </>
  );
}

const tones: Readonly<Record<string, Tone>> = { failure: 'bad', Fail: 'bad', detected: 'warn' };

function Moments({ failover: { failure }, moments, now }: Played) {
  const all = useWords();
  const { failover: words } = all;
  return (
    <ol className="replay-steps">
      {moments.map(({ ms, kind, text }) => (
        <li key={`${String(ms)} ${kind}`} className={ms <= now ? 'past' : ''}>
          <span className="number">{ms < 0 ? '' : timeText(ms, all)}</span>
          <Mark tone={ms > now ? 'idle' : (tones[kind] ?? 'good')} size={13} />
          <span>
            <strong>{words.moments[kind]}</strong>
            {kind === 'failure' && failure !== null ? words.causes[failure.cause] : text}
          </span>
        </li>
      ))}
    </ol>
  );
}
