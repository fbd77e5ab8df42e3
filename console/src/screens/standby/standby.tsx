import { useMutation, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import type { PairStatus } from '../../../../src/base/client/index.ts';
import { sizeText } from '../../../../src/base/core/size-text.ts';
import { client } from '../../data/client.ts';
import { pairQuery } from '../../data/pairs.ts';
import { useWords } from '../../data/settings.tsx';
import { ageText, PairMap } from '../../map/pair-map.tsx';
import { ActionButton } from '../../parts/action-button.tsx';
import { CopyLine } from '../../parts/copy.tsx';
import { FactRows } from '../../parts/fact-rows.tsx';
import { Loading, Problem } from '../../parts/notices.tsx';
import { durationText, Time } from '../../parts/time.tsx';
import { pairActions } from './pair-actions.ts';

/** The pair of a cluster, or the ways to make one. */
export function Standby({ cluster }: { readonly cluster: number }) {
  const { data: pair, error } = useQuery(pairQuery(cluster));
  if (pair === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  return (
    <div className="stack">
      {error !== null && <Problem error={error} />}
      {pair === null ? <NoPair cluster={cluster} /> : <Pair pair={pair} />}
    </div>
  );
}

/** Above the map of a cluster that is in a pair. */
export function PairOfMap({ cluster }: { readonly cluster: number }) {
  const { data: pair = null } = useQuery(pairQuery(cluster));
  return pair === null ? null : <PairMap pair={pair} />;
}

function useFacts(pair: PairStatus): readonly (readonly [name: string, value: ReactNode])[] {
  const all = useWords();
  const { standby: words } = all;
  const { delay_seconds: delay, spool_bytes: spool, peer } = pair;
  const until = (at: string | null, age: number | null): ReactNode =>
    at === null || age === null ? null : (
      <>
        <Time at={at} />, {words.behind(ageText(pair, age, all))}
      </>
    );
  return [
    [words.accepts, words.accepted[pair.accepts]],
    [words.received, until(pair.received_until, pair.exposed_seconds)],
    [words.applied, until(pair.applied_until, pair.lag_seconds)],
    [words.delay, delay === 0 ? null : durationText(delay * 1000, all)],
    [words.spool, spool === null ? null : sizeText(spool)],
    [words.answered, peer.answers ? null : <Time key="time" at={peer.answered_at} />],
  ];
}

function Pair({ pair }: { readonly pair: PairStatus }) {
  const words = useWords();
  const facts = useFacts(pair).filter(([, value]) => value !== null);
  return (
    <section className="card stack">
      <h2>{words.standby.title}</h2>
      <PairMap pair={pair} />
      <dl className="fact-list">
        <FactRows facts={facts} />
      </dl>
      <div className="buttons">
        {pairActions(pair, words).map((action) => (
          <ActionButton key={`${action.title} ${pair.state} ${String(pair.term)}`} action={action} />
        ))}
      </div>
    </section>
  );
}

function NoPair({ cluster }: { readonly cluster: number }) {
  const { standby: words, order } = useWords();
  const paras = { cluster_id: String(cluster) };
  const invite = useMutation({ mutationFn: () => client.submit({ job_type: 'invite_rcr', paras }) });
  const invitation = invite.data?.attachment?.['invitation'];
  return (
    <section className="card stack">
      <h2>{words.none}</h2>
      <p>{words.lead}</p>
      <div className="buttons">
        <button type="button" disabled={invite.isPending} onClick={() => invite.mutate()}>
          {words.invite}
        </button>
        <ActionButton action={{ type: 'create_rcr', title: words.become, paras, needsInput: true }} />
      </div>
      {invite.error !== null && <Problem error={invite.error} title={order.refused} />}
      {typeof invitation === 'string' && (
        <>
          <p>{words.invited}</p>
          <CopyLine text={invitation} label={words.invitation} />
        </>
      )}
    </section>
  );
}
