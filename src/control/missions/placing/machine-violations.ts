import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import type { MachineType } from '../../../base/core/model.ts';
import { pause } from '../../../base/core/timing.ts';
import { unfinishedRequests } from '../../catalog/jobs.ts';
import type { Services } from '../../jobs/services.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

/** The requested machines for nodes of one kind. */
export interface AddressList {
  readonly machineType: MachineType;
  /** Name of the parameter, without `paras.`. */
  readonly field: string;
  readonly addresses: readonly string[] | undefined;
  readonly code: number;
}

/** In ms; less than clients wait for a reply. */
const registrationMs = 10_000;
const pollMs = 100;

/** Installers send `create_machine` and the job that needs the machine without waiting in between. */
async function awaitRegistrations(
  catalog: Services['catalog'],
  lists: readonly AddressList[],
): Promise<void> {
  const named = new Set<unknown>(lists.flatMap(({ addresses = [] }) => addresses));
  const deadline = performance.now() + registrationMs;
  while (named.size > 0 && performance.now() < deadline) {
    const jobs = await catalog.database.read((sql) => unfinishedRequests(sql, 'create_machine'));
    if (!jobs.some(({ paras }) => named.has(paras['hostaddr']))) return;
    await pause(pollMs);
  }
}

/** Checks that every given address is a running machine of the right type. */
export async function machineViolations(
  { catalog }: Services,
  lists: readonly AddressList[],
): Promise<readonly Violation[]> {
  await awaitRegistrations(catalog, lists);
  const machines = await catalog.database.read((sql) => catalog.machines.list(sql));
  return lists.flatMap(({ machineType, field, addresses = [], code }) =>
    addresses.flatMap((address, index): readonly Violation[] => {
      const machine = machines.find(
        (known) => known.hostaddr === address && known.machineType === machineType,
      );
      if (machine?.state === 'running') return [];
      const rule =
        machine === undefined
          ? `must be a registered ${machineType} machine`
          : `must be running, but set_machine has set it to ${machine.state}`;
      return [parasViolation(`${field}[${String(index)}]`, address, rule, code)];
    }),
  );
}
