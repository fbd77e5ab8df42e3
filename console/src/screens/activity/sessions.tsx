import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ClusterSessionJson } from '../../../../src/base/client/index.ts';
import { isIdle, ownerText } from '../../../../src/features/activity/core/activity-text.ts';
import { sessionsQuery } from '../../data/activity.ts';
import { useWords } from '../../data/settings.tsx';
import { Mark } from '../../parts/mark.tsx';
import { Loading, Notice, Problem } from '../../parts/notices.tsx';
import { ConfirmSignal } from './confirm-signal.tsx';
import { Gaps } from './gaps.tsx';
import { LockTree } from './lock-tree.tsx';
import {
  SessionQuery,
  SessionState,
  SignalButtons,
  type Intent,
  type SessionsView,
} from './session-parts.tsx';
import './activity.css';

/** The table is drawn again every few seconds. */
const mostRows = 500;

/** Who waits for whom, and all sessions of a cluster. */
export function Sessions({ cluster }: { readonly cluster: number }) {
  const { sessions: words } = useWords();
  const { data, error, refetch } = useQuery(sessionsQuery(cluster));
  const [intent, setIntent] = useState<Intent | null>(null);
  const [done, setDone] = useState<Intent | null>(null);
  if (data === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  const view: SessionsView = { at: data.at, onIntent: data.values_hidden ? null : setIntent };
  const close = (isDone: boolean): void => {
    setDone(isDone ? intent : null);
    setIntent(null);
    void refetch();
  };
  return (
    <>
      <Gaps missing={data.missing} error={error} />
      {data.values_hidden && <Notice tone="info">{words.hidden}</Notice>}
      <section className="card lock-waits">
        <h2>{words.waits}</h2>
        <div role="status">
          {done !== null && <Notice tone="good">{words.signals[done.how].done(done.session.session)}</Notice>}
        </div>
        {data.lock_waits.length > 0 ? (
          <LockTree lines={data.lock_waits} view={view} />
        ) : (
          <p className="with-mark">
            <Mark tone={data.missing.length === 0 ? 'good' : 'idle'} />
            {words.noWaits}
          </p>
        )}
      </section>
      <SessionList sessions={data.sessions} view={view} />
      {intent !== null && <ConfirmSignal cluster={cluster} intent={intent} onClose={close} />}
    </>
  );
}

function SessionList({
  sessions,
  view,
}: {
  readonly sessions: readonly ClusterSessionJson[];
  readonly view: SessionsView;
}) {
  const { sessions: words, activity } = useWords();
  const [withIdle, setWithIdle] = useState(false);
  const shown = sessions.filter((session) => withIdle || !isIdle(session));
  return (
    <>
      <div className="activity-bar">
        <h2>{words.title}</h2>
        <label className="with-mark">
          <input type="checkbox" checked={withIdle} onChange={(event) => setWithIdle(event.target.checked)} />
          {words.withIdle(sessions.filter(isIdle).length)}
        </label>
      </div>
      {shown.length === 0 ? (
        <p className="quiet">{words.none}</p>
      ) : (
        <section className="card table-card session-list" aria-label={words.title}>
          <table>
            <thead>
              <tr>
                <th>{words.session}</th>
                <th>{words.client}</th>
                <th>{words.state}</th>
                {view.onIntent !== null && <th>{activity.statement}</th>}
                {view.onIntent !== null && (
                  <th>
                    <span className="hidden">{words.actions}</span>
                  </th>
                )}
              </tr>
            </thead>
            <tbody>
              {shown.slice(0, mostRows).map((session) => (
                <SessionRow key={session.id} session={session} view={view} />
              ))}
            </tbody>
          </table>
        </section>
      )}
      {shown.length > mostRows && <p className="quiet">{words.first(mostRows)}</p>}
    </>
  );
}

function SessionRow({
  session,
  view,
}: {
  readonly session: ClusterSessionJson;
  readonly view: SessionsView;
}) {
  return (
    <tr>
      <td>
        <strong className="number">{session.session}</strong>
        <p className="quiet">{session.compute_node}</p>
      </td>
      <td className="session-client">
        {ownerText(session)}
        <p className="quiet">{[session.application, session.client].filter(Boolean).join(' · ')}</p>
      </td>
      <td className="session-state">
        <SessionState session={session} at={view.at} />
      </td>
      {view.onIntent !== null && (
        <>
          <td className="statement-cell">
            <SessionQuery session={session} />
          </td>
          <td>
            <SignalButtons session={session} view={view} />
          </td>
        </>
      )}
    </tr>
  );
}
