import type { PathSpace } from '../../../base/core/agent-protocol.ts';
import { KlusterError, errorText } from '../../../base/core/errors/kluster-error.ts';
import type { MachineId } from '../../../base/core/ids.ts';
import type { Machine, MachineType, PortRange } from '../../../base/core/model.ts';
import type { CandidateMachine } from '../../../base/core/placement.ts';
import type { VersionedMachine } from '../../../base/core/placement/versions.ts';
import { installedVersions } from '../../../base/core/versions/installed-versions.ts';
import type { HostUse } from '../../catalog/nodes/instances.ts';
import { lowestFreePort, portStride, type PortReservation } from '../../catalog/nodes/ports.ts';
import type { Services } from '../../jobs/services.ts';
import { machinesToDelete } from '../machine/catalog.ts';
import { promisedNodes, type PromisedNode } from './promised-nodes.ts';
import type { MachineArchitecture } from '../../../base/core/placement/architecture.ts';

/** A machine for new nodes, with the data that the plan needs. */
export interface Candidate extends CandidateMachine, VersionedMachine, MachineArchitecture {
  readonly machineId: MachineId;
  readonly agentPort: number;
  /** The directory of each kind with the most free space. */
  readonly datadir: string;
  readonly logdir: string;
  readonly walLogDir: string;
  readonly compDatadir: string;
}

const spaceDeadlineMs = 5000;

export interface Candidates {
  readonly candidates: readonly Candidate[];
  /** Machines that cannot be used, each with the reason. */
  readonly leftOut: readonly string[];
}

/**
 * Machines of one type, either all or the given addresses, with their load and free space. Machines that are
 * not running have no free space. Nodes that unfinished jobs have reserved count as existing. Machines whose
 * agent does not answer are left out.
 */
export async function candidateMachines(
  services: Services,
  machineType: MachineType,
  addresses: readonly string[] | undefined,
  signal: AbortSignal,
): Promise<Candidates> {
  const { known, leftOut } = await knownMachines(services, machineType, addresses, signal);
  const silent: string[] = [];
  const candidates = await Promise.all(
    known.map(async ({ machine, withReport }): Promise<readonly Candidate[]> => {
      const report = machine.state === 'running' ? await reportOf(services, machine, signal) : unasked;
      if (typeof report !== 'string') return [withReport(report)];
      silent.push(`the agent of ${machine.hostaddr} does not answer (${report})`);
      return [];
    }),
  );
  return { candidates: candidates.flat(), leftOut: [...leftOut, ...silent] };
}

/** The same from the catalog only, without asking the machines; free disk space and versions are unknown. */
export async function candidatesUnasked(
  services: Services,
  machineType: MachineType,
  addresses: readonly string[] | undefined,
): Promise<Candidates> {
  const { known, leftOut } = await knownMachines(services, machineType, addresses);
  return { candidates: known.map(({ withReport }) => withReport(unasked)), leftOut };
}

/** What only the agent of a machine knows. */
interface AgentReport extends Pick<Candidate, 'mysql' | 'architecture'> {
  readonly spaces: readonly PathSpace[];
}

const unasked: AgentReport = { spaces: [], mysql: null };

interface KnownMachine {
  readonly machine: Machine;
  readonly withReport: (report: AgentReport) => Candidate;
}

async function knownMachines(
  { catalog }: Services,
  machineType: MachineType,
  addresses: readonly string[] | undefined,
  signal?: AbortSignal,
): Promise<{ readonly known: readonly KnownMachine[]; readonly leftOut: readonly string[] }> {
  const { machines, leaving, reservations, use, promised } = await catalog.database.read(
    async (sql) => ({
      machines: await catalog.machines.list(sql, { machineType }),
      leaving: await machinesToDelete(sql, machineType),
      reservations: await catalog.ports.list(sql),
      use: await catalog.instances.hostUse(sql),
      promised: await promisedNodes(catalog, sql),
    }),
    signal,
  );
  const wanted = machines.filter(({ hostaddr }) => addresses?.includes(hostaddr) ?? true);
  const staying = wanted.filter(({ hostaddr, absence }) => !leaving.has(hostaddr) && absence === undefined);
  return {
    known: staying.map((machine) => {
      const own = reservations.filter((reservation) => reservation.hostaddr === machine.hostaddr);
      const taken = {
        use: use.get(machine.hostaddr),
        promised: promised.filter((node) => node.hostaddr === machine.hostaddr),
      };
      return { machine, withReport: (report) => candidate(machine, report, own, taken) };
    }),
    leftOut: wanted.flatMap(({ hostaddr, absence }) => {
      if (absence !== undefined) return [`${hostaddr} is out of service (${absence.reason})`];
      const job = leaving.get(hostaddr);
      return job === undefined ? [] : [`${hostaddr} is being removed by job ${String(job)} (delete_machine)`];
    }),
  };
}

/** The report of the machine's agent, or why there is none. */
async function reportOf(
  services: Services,
  machine: Machine,
  signal: AbortSignal,
): Promise<AgentReport | string> {
  const agent = services.agents.of(machine);
  const paths = [...machine.datadir, ...machine.logdir, ...machine.walLogDir, ...machine.compDatadir];
  try {
    const options = { signal, deadlineMs: spaceDeadlineMs };
    const spaces = await agent.pathSpaces([...new Set(paths)], options);
    if (machine.machineType !== 'storage') return { spaces, mysql: null };
    const { engines, architecture } = await agent.about(options);
    return { spaces, mysql: installedVersions(engines, 'mysql'), architecture };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError)) throw error;
    return errorText(error);
  }
}

function candidate(
  machine: Machine,
  { spaces, mysql, architecture }: AgentReport,
  reservations: readonly PortReservation[],
  { use, promised }: { readonly use: HostUse | undefined; readonly promised: readonly PromisedNode[] },
): Candidate {
  const withoutPorts = promised.filter(
    ({ machineType, hasPorts }) => machineType === machine.machineType && !hasPorts,
  );
  const roomiest = (paths: readonly string[]): PathSpace | undefined =>
    spaces
      .filter((space) => paths.includes(space.path))
      .toSorted((left, right) => right.availableMb - left.availableMb)[0];
  const data = roomiest(machine.machineType === 'storage' ? machine.datadir : machine.compDatadir);
  return {
    machineId: machine.id,
    hostaddr: machine.hostaddr,
    agentPort: machine.agentPort,
    mysql,
    architecture,
    rackId: machine.rackId,
    state: machine.state,
    totalMemoryMb: machine.totalMemoryMb,
    reservedMemoryMb: promised.reduce((sum, { memoryMb }) => sum + memoryMb, use?.memoryMb ?? 0),
    cpuCores: machine.totalCpuCores,
    availableDiskMb: data?.availableMb,
    nodes: (use?.nodes ?? 0) + promised.length,
    primaries: (use?.primaries ?? 0) + promised.filter(({ isPrimary }) => isPrimary).length,
    freePortSlots: Math.max(
      0,
      freeSlots(machine.portRange, portStride[machine.machineType], reservations) - withoutPorts.length,
    ),
    datadir: roomiest(machine.datadir)?.path ?? '',
    logdir: roomiest(machine.logdir)?.path ?? '',
    walLogDir: roomiest(machine.walLogDir)?.path ?? '',
    compDatadir: roomiest(machine.compDatadir)?.path ?? '',
  };
}

function freeSlots(range: PortRange, stride: number, reservations: readonly PortReservation[]): number {
  const taken: Pick<PortReservation, 'firstPort' | 'stride'>[] = [...reservations];
  let slots = 0;
  for (;;) {
    const firstPort = lowestFreePort(range, stride, taken, []);
    if (firstPort === undefined) return slots;
    taken.push({ firstPort, stride });
    slots += 1;
  }
}
