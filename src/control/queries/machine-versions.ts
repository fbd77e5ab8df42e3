import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { Machine } from '../../base/core/model.ts';
import type { MachineVersionsJson } from '../../base/core/api/rest-types.ts';
import { installedVersions } from '../../base/core/versions/installed-versions.ts';
import { compareVersions } from '../../base/core/versions/version-order.ts';
import type { Services } from '../jobs/services.ts';

/** In ms, for all agents together. */
const deadlineMs = 5000;

/** Asks the agents of all machines in parallel, each once. */
export async function machineVersions(
  services: Pick<Services, 'agents'>,
  machines: readonly Machine[],
  signal: AbortSignal,
): Promise<readonly MachineVersionsJson[]> {
  const hosts = new Map(machines.map((machine) => [machine.hostaddr, machine]));
  return Promise.all([...hosts.values()].map((machine) => versionsOf(services, machine, signal)));
}

async function versionsOf(
  { agents }: Pick<Services, 'agents'>,
  machine: Machine,
  signal: AbortSignal,
): Promise<MachineVersionsJson> {
  const { hostaddr } = machine;
  try {
    const { version, engines } = await agents.of(machine).about({ signal, deadlineMs });
    const instances = await agents.of(machine).instances({ signal, deadlineMs });
    const byEngine = (versions: (name: string) => readonly string[]) =>
      Object.fromEntries(Object.keys(engines).map((name) => [name, versions(name)]));
    const runningOf = (name: string): readonly string[] => {
      const running = instances.filter(({ engine, pid }) => engine === name && pid !== null);
      return [...new Set(running.map(({ engineVersion }) => engineVersion))].toSorted((a, b) =>
        compareVersions(b, a),
      );
    };
    const { mysql, postgres } = engines;
    return {
      hostaddr,
      agent: version,
      mysql: mysql?.version ?? null,
      postgres: postgres?.version ?? null,
      extension: postgres?.extension ?? null,
      installed: byEngine((name) => installedVersions(engines, name)),
      running: byEngine(runningOf),
    };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError)) throw error;
    return { hostaddr, agent: null, mysql: null, postgres: null, extension: null };
  }
}
