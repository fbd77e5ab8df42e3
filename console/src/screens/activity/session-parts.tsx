import type { ActorJson, ClusterSessionJson, SessionSignal } from '../../../../src/base/client/index.ts';
import { stateAge } from '../../../../src/features/activity/core/activity-text.ts';
import { inOrder } from '../../data/activity.ts';
import { useWords } from '../../data/settings.tsx';

/** What somebody wants to do with a session, as it was when the button was pressed. */
export interface Intent {
  readonly session: ClusterSessionJson;
  readonly how: SessionSignal;
}

/** What all lines of the page share. */
export interface SessionsView {
  /** The time of the list. */
  readonly at: string;
  /** Null for viewers. */
  readonly onIntent: ((intent: Intent) => void) | null;
}

interface SessionProps {
  readonly session: ActorJson;
}

export function SessionState({ session, at }: SessionProps & { readonly at: string }) {
  const { sessions: words } = useWords();
  const { waits_for: lock, state } = session;
  const states: Readonly<Record<string, string>> = words.states;
  const doing =
    lock === null
      ? (states[state ?? ''] ?? state)
      : words.waitsFor(lock, session.wait_object, session.wait_place);
  const age = stateAge(session, at);
  return (
    <span>
      {doing}
      {doing !== null && age !== null && ' · '}
      <span className="number">{age}</span>
    </span>
  );
}

export function SessionQuery({ session: { query, state } }: SessionProps) {
  const { sessions: words } = useWords();
  if (query === null || query === '') return null;
  return (
    <span className="statement-text" title={inOrder(query)}>
      {state !== 'active' && <span className="quiet">{words.lastStatement}: </span>}
      {inOrder(query)}
    </span>
  );
}

/** Cancelling does nothing to a session without a running statement, so it is not offered. */
export function SignalButtons({
  session,
  view: { onIntent },
}: SessionProps & { readonly view: SessionsView }) {
  const { signals } = useWords().sessions;
  const { id, session: number } = session;
  if (onIntent === null || id === null || number === null) return null;
  const offered = session.state === 'active' ? (['cancel', 'end'] as const) : (['end'] as const);
  return (
    <span className="signal-buttons">
      {offered.map((how) => (
        <button
          key={how}
          type="button"
          className={how === 'end' ? 'small danger' : 'small'}
          aria-label={signals[how].label(number)}
          onClick={() => onIntent({ session: { ...session, id, session: number }, how })}
        >
          {signals[how].button}
        </button>
      ))}
    </span>
  );
}
