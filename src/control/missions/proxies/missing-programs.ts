import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';
import type { Services } from '../../jobs/services.ts';
import type { KnownProxyKind } from '../../../base/engines/proxy-kinds.ts';
import { wantedProxies } from '../clusters/proxy-settings.ts';

const code = 70_005;
/** In ms, for all agents together. */
const askMs = 3000;

interface Asked {
  readonly settings: object;
  /** The parameter that asks for compute nodes with proxies. Default: the setting of the proxy. */
  readonly field?: string;
  /** Default: all computer machines. */
  readonly addresses: readonly string[] | undefined;
}

/**
 * Each machine that may get a compute node of a cluster with proxies must have their programs. Machines that do
 * not answer get no nodes.
 */
export async function missingPrograms(
  services: Services,
  { settings, field, addresses }: Asked,
): Promise<readonly Violation[]> {
  const kinds = wantedProxies(settings);
  if (kinds.length === 0) return [];
  const machines = await enginesOfMachines(services, addresses);
  return kinds.flatMap((kind) => {
    const lacking = machines.filter(({ engines }) => !engines.includes(kind.engine));
    if (lacking.length === 0) return [];
    const rule = lackingRule(
      kind,
      lacking.map(({ hostaddr }) => hostaddr),
    );
    if (field === undefined) return [parasViolation(kind.parameter, '1', rule, code)];
    return [{ field, value: undefined, rule, code }];
  });
}

const lackingRule = ({ title, remedy }: KnownProxyKind, machines: readonly string[]): string =>
  `needs ${title}, which ${machines.join(', ')} does not have: ${remedy}`;

interface MachineEngines {
  readonly hostaddr: string;
  readonly engines: readonly string[];
}

async function enginesOfMachines(
  { catalog, agents }: Services,
  addresses: readonly string[] | undefined,
): Promise<readonly MachineEngines[]> {
  const machines = await catalog.database.read((sql) =>
    catalog.machines.list(sql, { machineType: 'computer' }),
  );
  const usable = machines.filter(
    ({ hostaddr, state }) => state === 'running' && (addresses ?? [hostaddr]).includes(hostaddr),
  );
  const found = await Promise.all(
    [...Map.groupBy(usable, ({ hostaddr }) => hostaddr)].map(async ([hostaddr, [machine]]) => {
      if (machine === undefined) return [];
      try {
        const { engines } = await agents.of(machine).about({ deadlineMs: askMs });
        return [{ hostaddr, engines: Object.keys(engines) }];
      } catch (error) {
        if (error instanceof KlusterError) return [];
        throw error;
      }
    }),
  );
  return found.flat();
}
