import { existsSync } from 'node:fs';
import { generatePassword } from '../../../base/core/trust/seal.ts';
import { startRefusal } from '../../http/access.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { portRangeText } from '../../catalog/nodes/machines.ts';
import { defaultPortRanges, requestedRange } from '../../missions/machine/port-range.ts';
import { defaultPorts, readHomeConfig, writeHomeConfig, type HomeConfig } from '../../manager/home-config.ts';
import type { Home } from '../../manager/home.ts';
import { readLiveProcess } from '../../manager/process-file.ts';
import type { FreePorts } from '../free-port.ts';

/** Written into the configuration instead of being a default, so that an update deletes no audit records. */
const newRetention = { auditDays: 730 };

/** Options of `kluster up`; all have defaults. */
export interface ChosenByUser {
  readonly hostaddr?: string;
  readonly bind?: string;
  readonly port?: number;
  readonly agentPort?: number;
}

export interface Choosing {
  /** Reserves the chosen ports until servers use them. */
  readonly ports: FreePorts;
  readonly say: (text: string) => void;
}

/**
 * Chooses free ports and stores the configuration. If another program uses a port, the next free one is used,
 * and `say` reports this. Ports of running servers of this home do not change.
 */
export async function chooseConfig(
  home: Home,
  user: ChosenByUser,
  { ports, say }: Choosing,
): Promise<HomeConfig> {
  const stored = await readHomeConfig(home);
  if (stored !== undefined) refuseChange(home, stored, user);
  // A manager can also have run without a configuration.
  const before: Partial<HomeConfig> =
    stored ?? (existsSync(home.metadataCredentialsFile) ? {} : { retention: newRetention });
  const hostaddr = before.hostaddr ?? user.hostaddr ?? '127.0.0.1';
  const bind = before.bind ?? user.bind ?? hostaddr;
  const { port, agentPort, metadataPort } = await serverPorts(
    home,
    { ...user, ...before, hostaddr, bind },
    { ports, say },
  );
  const rangeText = async (type: 'storage' | 'computer'): Promise<string> =>
    portRangeText(await ports.range(hostaddr, defaultPortRanges[type]));
  const chosen: HomeConfig = {
    // Other machines can reach this address, so a token is created. The owner can give it to others.
    tokens: startRefusal({ bind }) === undefined ? [] : [{ name: 'operator', token: generatePassword(32) }],
    ...before,
    hostaddr,
    bind,
    port,
    agentPort,
    ...(metadataPort !== undefined && { metadataPort }),
    storagePorts: before.storagePorts ?? (await rangeText('storage')),
    computerPorts: before.computerPorts ?? (await rangeText('computer')),
  };
  if (JSON.stringify(chosen) !== JSON.stringify(stored)) await writeHomeConfig(home, chosen);
  return chosen;
}

type ServerPorts = Partial<Pick<HomeConfig, 'port' | 'agentPort' | 'metadataPort'>>;

/**
 * Ports of the servers of this home: the current ones if they run or this command has chosen them before, otherwise
 * free ones.
 */
async function serverPorts(
  home: Home,
  wanted: ServerPorts & Pick<HomeConfig, 'hostaddr' | 'bind'>,
  { ports, say }: Choosing,
): Promise<Required<Pick<ServerPorts, 'port' | 'agentPort'>> & ServerPorts> {
  const {
    hostaddr,
    bind,
    port = defaultPorts.manager,
    agentPort = defaultPorts.agent,
    metadataPort,
  } = wanted;
  const managerRuns = (await readLiveProcess(home.managerPidFile)) !== undefined;
  const agentRuns = (await readLiveProcess(home.agentPidFile)) !== undefined;
  // Asked before anything is reserved here: a port that is reserved for the manager is none for the agent.
  const keepsPort = managerRuns || ports.has({ hostaddr: bind, port });
  const keepsAgentPort = agentRuns || ports.has({ hostaddr, port: agentPort });
  const keepsMetadataPort = metadataPort !== undefined && ports.has({ hostaddr, port: metadataPort });
  const chosen = {
    port: keepsPort ? port : await ports.port(bind, port),
    agentPort: keepsAgentPort ? agentPort : await ports.port(hostaddr, agentPort),
  };
  reportMovedPort('manager', port, chosen.port, say);
  reportMovedPort('agent', agentPort, chosen.agentPort, say);
  if (managerRuns || keepsMetadataPort)
    return { ...chosen, ...(metadataPort !== undefined && { metadataPort }) };
  // The manager starts the metadata server on another port if the old one is in use. A running server keeps
  // its port.
  return { ...chosen, metadataPort: await ports.port(hostaddr, metadataPort ?? defaultPorts.metadata) };
}

function reportMovedPort(server: string, wanted: number, got: number, say: (text: string) => void): void {
  if (wanted !== got) say(`port ${String(wanted)} is in use: the ${server} uses ${String(got)}`);
}

/** The address of the machine is stored in the catalog; another address needs a new installation. */
function refuseChange(home: Home, stored: HomeConfig, user: ChosenByUser): void {
  const change = (['hostaddr', 'bind', 'port', 'agentPort'] as const).find(
    (key) => user[key] !== undefined && user[key] !== stored[key],
  );
  if (change === undefined) return;
  const way =
    change === 'hostaddr'
      ? 'set up a new installation in another KLUSTER_HOME, because an installation keeps its address'
      : 'run `kluster down` and edit the file, or use another KLUSTER_HOME';
  throw new KlusterError(
    'configuration',
    `${home.configFile} has ${change} ${JSON.stringify(stored[change])}; to use ${JSON.stringify(user[change])}, ${way}`,
  );
}

/** The port ranges of a configuration, which the schema has validated. */
export function portRanges(config: HomeConfig): Readonly<Record<'storage' | 'computer', string>> {
  return {
    storage: portRangeText(requestedRange(config.storagePorts, 'storage')),
    computer: portRangeText(requestedRange(config.computerPorts, 'computer')),
  };
}
