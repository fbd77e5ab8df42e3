import { Link } from '@tanstack/react-router';
import type { KnownMachineJson } from '../../../src/base/client/index.ts';
import { useWords } from '../data/settings.tsx';
import { Mark } from '../parts/mark.tsx';

/** Shown while there is no cluster yet. */
export function Start({ machines }: { readonly machines: readonly KnownMachineJson[] }) {
  const words = useWords();
  const { start } = words;
  const ready = machines.filter(({ status }) => status === 'online');
  const hasBoth = ['storage', 'computer'].every((role) => ready.some(({ roles }) => roles.includes(role)));
  return (
    <section className="page">
      <h1>{start.title}</h1>
      <p className="lead">{start.lead}</p>
      <ol className="first-steps">
        <li className={hasBoth ? 'is-done' : ''}>
          <h2>{start.machines}</h2>
          <p>{start.machinesText}</p>
          {ready.length > 0 && (
            <p className="with-mark">
              <Mark tone="good" />
              {start.machinesReady(ready.length)}
            </p>
          )}
          <Link
            to="/do/$type"
            params={{ type: 'create_machine' }}
            className={hasBoth ? 'button' : 'button primary'}
          >
            {start.addMachine}
          </Link>
        </li>
        <li>
          <h2>{start.cluster}</h2>
          <p>{start.clusterText}</p>
          <Link
            to="/do/$type"
            params={{ type: 'create_cluster' }}
            search={{ nick_name: 'first', ha_mode: 'rbr', shards: '1', nodes: '3', comps: '1' }}
            className={hasBoth ? 'button primary' : 'button'}
          >
            {start.makeCluster}
          </Link>
        </li>
        <li>
          <h2>{start.connect}</h2>
          <p>{start.connectText}</p>
        </li>
      </ol>
    </section>
  );
}
