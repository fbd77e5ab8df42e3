import { Link } from '@tanstack/react-router';
import type { PairStatus } from '../../../src/base/client/index.ts';
import { pairTone } from '../data/pairs.ts';
import { useWords } from '../data/settings.tsx';
import { Mark } from '../parts/mark.tsx';
import { durationText } from '../parts/time.tsx';
import type { Words } from '../words/en.ts';
import './pair-map.css';

export function ageText({ is_estimated: isEstimated }: PairStatus, seconds: number, words: Words): string {
  const time = durationText(seconds * 1000, words);
  return isEstimated ? words.standby.about(time) : time;
}

/** Both clusters of a pair, with the primary on the left, and the flow of changes between them. */
export function PairMap({ pair }: { readonly pair: PairStatus }) {
  const all = useWords();
  const { standby: words } = all;
  const { state, peer, lag_seconds: lag } = pair;
  const isPrimary = pair.role === 'primary' && state !== 'deposed';
  const second = state === 'deposed' || state === 'alone' ? words.former : words.roles.standby;
  const own = (
    <div className="pair-side own">
      <span className="quiet">{isPrimary ? words.roles.primary : second}</span>
      <strong>{pair.cluster_name}</strong>
      <span className="quiet">{words.here}</span>
    </div>
  );
  const other = (
    <div className="pair-side">
      <span className="quiet">{isPrimary ? second : words.roles.primary}</span>
      <strong>
        {peer.managers.length === 0 ? (
          <Link to="/clusters/$cluster" params={{ cluster: String(peer.cluster_id) }}>
            {peer.cluster_name}
          </Link>
        ) : (
          peer.cluster_name
        )}
      </strong>
      <span className="quiet">{peer.managers.join(', ') || words.local}</span>
    </div>
  );
  const tone = pairTone(pair);
  return (
    <div className="pair-map" role="group" aria-label={words.title}>
      {isPrimary ? own : other}
      <div className={`pair-link ${tone}`}>
        <span>
          <Mark tone={tone} /> {words.states[state]}
        </span>
        <hr />
        <span className="quiet">{lag === null ? '\u00A0' : words.lag(ageText(pair, lag, all))}</span>
      </div>
      {isPrimary ? other : own}
    </div>
  );
}
