import type { ManagersJson } from '../../../src/base/client/index.ts';
import { shardHealth } from '../../../src/base/core/health.ts';
import { reasonText, stateText, toneOf } from '../data/health.ts';
import { useWords } from '../data/settings.tsx';
import { Mark } from './mark.tsx';

/** How many managers and metadata servers work. */
export function ManagerSummary({ found: { managers, metadata } }: { readonly found: ManagersJson }) {
  const words = useWords();
  const online = managers.filter(({ status }) => status === 'online').length;
  const active = metadata.nodes.filter(({ status }) => status === 'active').length;
  const { state, reason, nodes } = metadata;
  const fault = state === null || state === 'healthy' ? null : { state, tone: toneOf(shardHealth(state)) };
  return (
    <>
      <p className="marked">
        <Mark tone={online === managers.length ? 'good' : 'warn'} />
        {words.managers.managersUp(online, managers.length)}
      </p>
      <p className="marked">
        <Mark tone={fault?.tone ?? (active === nodes.length ? 'good' : 'warn')} />
        {words.managers.serversUp(active, nodes.length)}
      </p>
      {fault !== null && (
        <p className={`trouble ${fault.tone}`}>
          {words.event.shard(
            words.managers.metadata,
            stateText(fault.state, words),
            reasonText(reason ?? ''),
          )}
        </p>
      )}
    </>
  );
}
