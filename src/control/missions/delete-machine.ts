import Type from 'typebox';
import type { Catalog } from '../catalog/catalog.ts';
import type { Sql } from '../catalog/database/sql.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { choice, flag } from '../../base/core/parameters/fields.ts';
import { defineMission } from '../jobs/mission.ts';
import { pointOfNoReturn, serial, type Step } from '../jobs/plan.ts';
import type { Services } from '../jobs/services.ts';
import { machineLock, machinesOf } from './machine/catalog.ts';
import { hostaddr, machineTypeDescription } from './machine/parameters.ts';
import { promisedNodes } from './placing/promised-nodes.ts';
import { catalogStep } from './catalog-step.ts';

const deleteMachineParas = Type.Object({
  hostaddr: hostaddr({ invalid: 70_067 }),
  machine_type: choice(['storage', 'computer'], {
    description: machineTypeDescription,
    codes: { missing: 70_050, invalid: 70_051 },
    example: 'storage',
  }),
  lost: Type.Optional(
    flag({
      description:
        '1: the machine is lost for ever. Nodes that were deleted while it was away do not keep it any more. Refused while its agent answers. Default: 0.',
      codes: { invalid: 70_005 },
      example: '0',
    }),
  ),
});

type DeleteMachineParas = Type.Static<typeof deleteMachineParas>;

/** Removes a machine from the catalog. Refused while the machine has instances. */
export const deleteMachine = defineMission<Services>()({
  jobType: 'delete_machine',
  aliases: [],
  touches: 'installation',
  summary: 'Remove a machine without nodes',
  paras: deleteMachineParas,
  prepared: Type.Object({}),
  example: { hostaddr: '127.0.0.1', machine_type: 'storage' },
  doneText: 'delete machine successfully',

  async admit(services, paras) {
    await requireRegistered(services, paras);
    if (paras.lost === true) requireSilent(services, paras.hostaddr);
    return { admitted: true, locks: [machineLock(paras.hostaddr)] };
  },

  // Runs in sequence with jobs that place nodes: each has either reserved its machines already or sees that
  // this one is being deleted.
  preparesUnder: 'placement',
  async prepare({ services }, paras) {
    await requireRegistered(services, paras);
    await requireUnpromised(services, paras);
    return {};
  },

  plan: (paras) =>
    serial('delete_machine', `remove ${paras.hostaddr}`, [
      checkStep(paras),
      pointOfNoReturn,
      removeStep(paras),
    ]),

  attachment: () => ({}),
});

async function requireRegistered(services: Services, paras: DeleteMachineParas): Promise<void> {
  const { hostaddr: address, machine_type: type } = paras;
  const machines = await machinesOf(services, address);
  if (!machines.some((machine) => machine.machineType === type)) {
    throw new KlusterError('machine_not_found', `${address} is not registered as a ${type} machine`);
  }
}

/** Otherwise processes would stay on the machine that nobody knows. */
function requireSilent({ liveness }: Services, address: string): void {
  if (!liveness.isOnline(address)) return;
  throw new KlusterError(
    'machine_in_use',
    `${address} is not lost: its agent answers, and removes deleted nodes by itself`,
  );
}

/** Nodes of unfinished jobs are not in any table yet. */
async function requireUnpromised({ catalog }: Services, paras: DeleteMachineParas): Promise<void> {
  const { hostaddr: address, machine_type: type } = paras;
  const promised = await catalog.database.read((sql) => promisedNodes(catalog, sql));
  const nodes = promised.filter((node) => node.hostaddr === address && node.machineType === type);
  if (nodes.length === 0) return;
  throw new KlusterError(
    'machine_in_use',
    `running jobs are creating ${String(nodes.length)} nodes on the ${type} machine ${address}`,
  );
}

/** A separate step, because an error ends the job only before the point of no return. */
function checkStep(paras: DeleteMachineParas): Step<Services> {
  const key = { hostaddr: paras.hostaddr, machineType: paras.machine_type };
  return {
    kind: 'step',
    key: 'check',
    title: `check that ${key.machineType} machine ${key.hostaddr} has no nodes`,
    deadlineMs: 20_000,
    async run({ services, signal }) {
      const { catalog } = services;
      if (paras.lost === true) requireSilent(services, key.hostaddr);
      await catalog.database.write(async (sql) => {
        if (paras.lost === true) await forgetRemovals(catalog, sql, key.hostaddr);
        await catalog.machines.requireUnused(sql, key);
      }, signal);
      return null;
    },
  };
}

/** Gives up the removal of nodes that waits until the machine is back. */
async function forgetRemovals({ pendingRemovals, ports }: Catalog, sql: Sql, address: string): Promise<void> {
  for (const { instanceId } of await pendingRemovals.list(sql, address)) {
    await ports.release(sql, instanceId);
    await pendingRemovals.remove(sql, { hostaddr: address, instanceId });
  }
}

function removeStep(paras: DeleteMachineParas): Step<Services> {
  const key = { hostaddr: paras.hostaddr, machineType: paras.machine_type };
  return catalogStep({
    key: 'remove',
    title: `remove ${key.machineType} machine ${key.hostaddr} from the catalog`,
    deadlineMs: 20_000,
    async write({ machines }, sql) {
      // The row is missing if an earlier attempt of this step has deleted it.
      const machine = await machines.find(sql, key);
      if (machine !== undefined) await machines.remove(sql, key);
    },
  });
}
