import { Link } from '@tanstack/react-router';
import type { KnownMachineJson } from '../../../src/base/client/index.ts';
import { statusText } from '../data/health.ts';
import { useWords } from '../data/settings.tsx';
import { useTopology } from '../data/topology.ts';
import { CopyLine } from '../parts/copy.tsx';
import { Mark } from '../parts/mark.tsx';
import { Loading, Problem } from '../parts/notices.tsx';

export function Machines() {
  const words = useWords();
  const { data, error } = useTopology();
  if (data === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  return (
    <section className="page">
      <header className="page-head">
        <h1>{words.machines.title}</h1>
        <div className="buttons">
          <Link to="/do/$type" params={{ type: 'set_healing' }} className="button">
            {words.machines.heal}
          </Link>
          <Link to="/do/$type" params={{ type: 'create_machine' }} className="button primary">
            {words.machines.add}
          </Link>
        </div>
      </header>
      {data.machines.length === 0 ? (
        <p className="quiet">{words.machines.none}</p>
      ) : (
        <MachineTable machines={data.machines} />
      )}
      <div>
        <p className="quiet">{words.machines.how}</p>
        <CopyLine text="kluster machine invite ADDRESS" />
        <p className="quiet">{words.machines.join}</p>
        <CopyLine text="kluster machine join && kluster agent" />
      </div>
    </section>
  );
}

function MachineTable({ machines }: { readonly machines: readonly KnownMachineJson[] }) {
  const { machines: words } = useWords();
  return (
    <div className="card table-card machines">
      <table>
        <thead>
          <tr>
            <th>{words.address}</th>
            <th>{words.state}</th>
            <th>{words.roles}</th>
            <th className="number">{words.instances}</th>
            <th className="number">{words.memory}</th>
            <th className="number">{words.cores}</th>
            <th className="number">{words.ports}</th>
            <th />
          </tr>
        </thead>
        <tbody>
          {machines.map((machine) => (
            <MachineRow key={machine.hostaddr} machine={machine} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

function MachineRow({ machine }: { readonly machine: KnownMachineJson }) {
  const all = useWords();
  const { machines: words } = all;
  const { hostaddr, roles, status, state, absence } = machine;
  const roleWords: Readonly<Record<string, string>> = words.role;
  const setWords: Readonly<Record<string, string>> = words.set;
  return (
    <tr>
      <td>
        <code>{hostaddr}</code>
      </td>
      <td>
        <span className="with-mark">
          <Mark tone={status === 'online' ? 'good' : 'bad'} size={14} />
          {statusText(status, all)}
          {state !== 'running' && `, ${setWords[state] ?? state}`}
          {absence !== undefined && `, ${words.absence[absence.reason]}`}
        </span>
      </td>
      <td>{roles.map((role) => roleWords[role] ?? role).join(', ')}</td>
      <td className="number">{machine.instances}</td>
      <td className="number">{Math.round(machine.total_memory_mb / 1024)} GB</td>
      <td className="number">{machine.total_cpu_cores}</td>
      <td className="number">
        {(machine.port_ranges ?? [machine.port_range]).map((range) => (
          <div key={range[0]}>{range.join('–')}</div>
        ))}
      </td>
      <td className="row-actions">
        <Link to="/do/$type" params={{ type: 'update_machine' }} search={{ hostaddr }}>
          {words.edit}
        </Link>
        <Link to="/do/$type" params={{ type: 'set_machine' }} search={{ hostaddr }}>
          {words.allow}
        </Link>
        <Link
          to="/do/$type"
          params={{ type: absence?.reason === 'drained' ? 'return_machine' : 'drain_machine' }}
          search={{ hostaddr }}
        >
          {absence?.reason === 'drained' ? words.return : words.drain}
        </Link>
        <Link to="/do/$type" params={{ type: 'replace_machine' }} search={{ hostaddr }}>
          {words.replace}
        </Link>
        <Link to="/do/$type" params={{ type: 'delete_machine' }} search={{ hostaddr }}>
          {words.remove}
        </Link>
      </td>
    </tr>
  );
}
