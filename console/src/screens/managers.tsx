import { useQuery } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import type { ManagersJson } from '../../../src/base/client/index.ts';
import { serverHealth } from '../../../src/base/core/health.ts';
import { serverText, statusText, toneOf } from '../data/health.ts';
import { managersQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import type { Tone } from '../data/tone.ts';
import { CopyLine } from '../parts/copy.tsx';
import { ManagerSummary } from '../parts/manager-summary.tsx';
import { Mark } from '../parts/mark.tsx';
import { Loading, Problem } from '../parts/notices.tsx';

/** The servers that keep the installation itself running. */
export function Managers() {
  const { managers: words } = useWords();
  const { data, error } = useQuery(managersQuery);
  return (
    <section className="page">
      <h1>{words.both}</h1>
      <p className="quiet">{words.lead}</p>
      {/* An earlier answer would show servers as working whose failure is the reason of the error. */}
      {error === null ? (
        data === undefined ? (
          <Loading />
        ) : (
          <Servers found={data} />
        )
      ) : (
        <Problem error={error} />
      )}
    </section>
  );
}

function Servers({ found }: { readonly found: ManagersJson }) {
  const all = useWords();
  const { managers: words } = all;
  const { managers, metadata, may_fail: spare } = found;
  return (
    <>
      <section className="card">
        <ManagerSummary found={found} />
        <p className="marked">
          <Mark tone={spare.machines > 0 ? 'good' : 'warn'} />
          {words.mayFail(spare.machines)}
        </p>
        {spare.reasons.length > 0 && <p className="quiet">{spare.reasons.join('; ')}</p>}
      </section>
      <h2>{words.title}</h2>
      <ServerTable
        servers={managers.map(({ role, status, ...at }) => ({
          ...at,
          role: role === 'source' ? words.leader : words.follower,
          tone: status === 'online' ? 'good' : 'bad',
          state: statusText(status, all),
        }))}
      />
      <div>
        <p className="quiet">{words.how}</p>
        <CopyLine text="kluster machine invite --manager" />
      </div>
      <header className="page-head">
        <div>
          <h2>{words.metadata}</h2>
          <p className="quiet">{all.choice('ha_mode', metadata.mode)}</p>
        </div>
        <div className="buttons">
          <Link
            to="/do/$type"
            params={{ type: 'update_cluster' }}
            search={{ cluster_id: '-1' }}
            className="button"
          >
            {words.update}
          </Link>
          <Link
            to="/do/$type"
            params={{ type: 'add_nodes' }}
            search={{ cluster_id: '-1', nodes: '2' }}
            className="button"
          >
            {words.addServers}
          </Link>
        </div>
      </header>
      <ServerTable
        servers={metadata.nodes.map((node) => ({
          ...node,
          role: node.role === 'source' ? all.map.primary : all.map.replica,
          tone: toneOf(serverHealth({ ...node, disk: null })),
          state: serverText(node, all),
        }))}
      />
    </>
  );
}

interface Server {
  readonly hostaddr: string;
  readonly port: number;
  readonly role: string;
  readonly tone: Tone;
  readonly state: string;
}

function ServerTable({ servers }: { readonly servers: readonly Server[] }) {
  const words = useWords();
  return (
    <div className="card table-card servers">
      <table>
        <thead>
          <tr>
            <th>{words.node.address}</th>
            <th>{words.managers.role}</th>
            <th>{words.job.state}</th>
          </tr>
        </thead>
        <tbody>
          {servers.map(({ hostaddr, port, role, tone, state }) => (
            <tr key={`${hostaddr}:${String(port)}`}>
              <td>
                <code>
                  {hostaddr}:{port}
                </code>
              </td>
              <td>{role}</td>
              <td>
                <span className="with-mark">
                  <Mark tone={tone} size={14} />
                  {state}
                </span>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
