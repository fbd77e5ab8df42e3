import type { Sql } from '../../catalog/database/sql.ts';
import { unfinishedRequests } from '../../catalog/jobs.ts';
import { defaultAgentPort } from '../../../base/core/agent-protocol.ts';
import type { JobId } from '../../../base/core/ids.ts';
import type { AgentPlace, Machine, MachineType } from '../../../base/core/model.ts';
import type { Services } from '../../jobs/services.ts';

/** Jobs that change machines of the same host run in sequence. */
export const machineLock = (hostaddr: string): string => `machine:${hostaddr}`;

/** All machines of one host, of any type. */
export function machinesOf(services: Services, hostaddr: string): Promise<readonly Machine[]> {
  const { database, machines } = services.catalog;
  return database.read((sql) => machines.list(sql, { hostaddr }));
}

/** They may go down at any time, so nothing must depend on them. A replacement keeps the time of a drain. */
export const drainedAmong = (machines: readonly Machine[]): ReadonlySet<string> =>
  new Set(
    machines
      .filter(
        ({ absence }) =>
          absence?.reason === 'drained' || (absence?.reason === 'replacing' && absence.quietUntil > 0),
      )
      .map(({ hostaddr }) => hostaddr),
  );

export async function drainedHosts(
  { catalog }: Services,
  signal?: AbortSignal,
): Promise<ReadonlySet<string>> {
  return drainedAmong(await catalog.database.read((sql) => catalog.machines.list(sql), signal));
}

/** Address of a host's agent: the reported port, otherwise the default one. */
export async function agentAt(services: Services, hostaddr: string): Promise<AgentPlace> {
  const { database, agents } = services.catalog;
  const agent = await database.read((sql) => agents.find(sql, hostaddr));
  return { hostaddr, agentPort: agent?.agentPort ?? defaultAgentPort };
}

/** Accepted delete_machine jobs by address, for one machine type. These machines get no new nodes. */
export async function machinesToDelete(
  sql: Sql,
  machineType: MachineType,
): Promise<ReadonlyMap<string, JobId>> {
  const jobs = await unfinishedRequests(sql, 'delete_machine');
  return new Map(
    jobs.flatMap(({ id, paras }) => {
      const { hostaddr, machine_type: type } = paras;
      return typeof hostaddr === 'string' && type === machineType ? [[hostaddr, id] as const] : [];
    }),
  );
}
