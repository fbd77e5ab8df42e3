import { reached } from '../../../base/system/reach.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import type { ServerToProve } from '../../catalog/trust/certificates.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { AgentPlace } from '../../../base/core/model.ts';
import { eachAtOnce } from '../../../base/core/worker-pool.ts';
import type { SilentMachine } from '../../jobs/services.ts';

const atOnce = 16;

/**
 * Changes something on all machines, 16 at a time. If this fails on one of them, the others are changed all the same, and the
 * first error is thrown at the end.
 * @param work gets the database servers of the machine too
 * @returns the machines whose agents do not answer
 */
export async function eachMachine(
  { database, machines, certificates }: Pick<Catalog, 'database' | 'machines' | 'certificates'>,
  signal: AbortSignal,
  work: (machine: AgentPlace, servers: readonly ServerToProve[]) => Promise<void>,
): Promise<readonly SilentMachine[]> {
  const silent: SilentMachine[] = [];
  const failures: unknown[] = [];
  const visit = async (machine: AgentPlace): Promise<void> => {
    const { hostaddr } = machine;
    const servers = await database.read((sql) => certificates.serversOn(sql, hostaddr), signal);
    try {
      await work(machine, servers);
    } catch (error) {
      const isSilent = error instanceof KlusterError && error.kind === 'agent_unreachable';
      if (!isSilent || signal.aborted) throw error;
      silent.push({ hostaddr, serves: (await reached(servers)).length > 0 });
    }
  };
  const all = await database.read((sql) => machines.list(sql), signal);
  const byAddress = new Map(all.map((machine) => [machine.hostaddr, machine]));
  await eachAtOnce(byAddress.values(), atOnce, (machine) =>
    visit(machine).catch((error: unknown) => {
      failures.push(error);
    }),
  );
  if (failures.length > 0) throw failures[0];
  return silent;
}
