import Type from 'typebox';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { Machine, MachineType } from '../../base/core/model.ts';
import { defineMission } from '../jobs/mission.ts';
import { serial, type Step, type StepContext } from '../jobs/plan.ts';
import type { Services } from '../jobs/services.ts';
import { agentAt, machineLock, machinesOf } from './machine/catalog.ts';
import { createMachineExample, createMachineParas, type CreateMachineParas } from './machine/parameters.ts';
import { directoryViolations, requireUsableDirectories } from './machine/directory-rules.ts';
import { requireFittingMysql } from './machine/fitting-mysql.ts';
import { portRangeViolations, requestedRange } from './machine/port-range.ts';
import { measuredNumber, missingDirectories, pathList } from './machine/rules.ts';
import { measureCapacity, measureSpace, requireEngine, type MachineDirectories } from './machine/survey.ts';

const use = Type.Object({ usedMb: Type.Number(), availableMb: Type.Number() });

/** The agent's report, stored so that a repeated registration writes the same values. */
const survey = Type.Object({
  agentPort: Type.Integer(),
  totalMemoryMb: Type.Integer(),
  totalCpuCores: Type.Integer(),
  space: Type.Object({ datadir: use, logdir: use, walLogDir: use, compDatadir: use }),
});

/** Registers a host as a storage or compute machine, after its agent has shown that the host is suitable. */
export const createMachine = defineMission<Services>()({
  jobType: 'create_machine',
  aliases: [],
  touches: 'installation',
  summary: 'Register a machine',
  paras: createMachineParas,
  prepared: Type.Object({}),
  example: createMachineExample,
  doneText: 'create machine successfully',

  async admit(services, paras) {
    const machines = await machinesOf(services, paras.hostaddr);
    refuseExisting(machines, paras);
    const range = requestedRange(paras.port_range, paras.machine_type);
    const [first, ...rest] = [
      ...missingDirectories(paras.machine_type, paras),
      ...directoryViolations(paras),
      ...portRangeViolations(range, paras.machine_type, machines),
    ];
    if (first !== undefined) return { admitted: false, violations: [first, ...rest] };
    return { admitted: true, locks: [machineLock(paras.hostaddr)] };
  },

  /** Checked under the machine's lock, so that the job sees the changes of earlier jobs. */
  async prepare({ services }, paras) {
    const machines = await machinesOf(services, paras.hostaddr);
    refuseExisting(machines, paras);
    const range = requestedRange(paras.port_range, paras.machine_type);
    const [overlap] = portRangeViolations(range, paras.machine_type, machines);
    if (overlap !== undefined) {
      throw new KlusterError('invalid_parameters', `${overlap.field}: ${overlap.rule}`, {
        code: overlap.code,
      });
    }
    return {};
  },

  plan: (paras) =>
    serial('create_machine', `register ${paras.hostaddr} as a ${paras.machine_type} machine`, [
      surveyStep(paras),
      registerStep(paras),
    ]),

  attachment: () => ({}),
});

function refuseExisting(
  machines: readonly Machine[],
  wanted: { readonly hostaddr: string; readonly machine_type: MachineType },
): void {
  const { hostaddr, machine_type: type } = wanted;
  if (machines.some((machine) => machine.machineType === type)) {
    throw new KlusterError('machine_exists', `${hostaddr} is already registered as a ${type} machine`);
  }
}

function directoriesOf(paras: CreateMachineParas): MachineDirectories {
  return {
    datadir: pathList(paras.datadir),
    logdir: pathList(paras.logdir),
    walLogDir: pathList(paras.wal_log_dir),
    compDatadir: pathList(paras.comp_datadir),
  };
}

const surveyPath = 'create_machine/survey';

function surveyStep(paras: CreateMachineParas): Step<Services> {
  return {
    kind: 'step',
    key: 'survey',
    title: `check the engine, directories and capacity of ${paras.hostaddr}`,
    deadlineMs: 20_000,
    async run(context) {
      const { services, signal } = context;
      // Asked at each attempt, because an agent that has just started may report a different port.
      const place = await agentAt(services, paras.hostaddr);
      const agent = services.agents.of(place);
      const versions = await requireEngine(agent, paras.machine_type, signal);
      if (paras.machine_type === 'storage')
        await requireFittingMysql(context, { hostaddr: paras.hostaddr, mysql: versions });
      await requireUsableDirectories(agent, paras, { signal });
      const space = await measureSpace(agent, directoriesOf(paras), signal);
      const capacity = await measureCapacity(
        agent,
        {
          totalMemoryMb: measuredNumber(paras.total_mem),
          totalCpuCores: measuredNumber(paras.total_cpu_cores),
        },
        signal,
      );
      const seen: Type.Static<typeof survey> = { agentPort: place.agentPort, ...capacity, space };
      return seen;
    },
  };
}

function registerStep(paras: CreateMachineParas): Step<Services> {
  const { hostaddr, machine_type: machineType } = paras;
  return {
    kind: 'step',
    key: 'register',
    title: `record ${hostaddr} as a ${machineType} machine`,
    deadlineMs: 20_000,
    async run(context) {
      await register(context, paras);
      return null;
    },
    async undo({ services, signal }) {
      const { database, machines } = services.catalog;
      await database.write(async (sql) => {
        const machine = await machines.find(sql, { hostaddr, machineType });
        if (machine !== undefined) await machines.remove(sql, { hostaddr, machineType });
      }, signal);
    },
  };
}

/**
 * An existing row was written by an earlier attempt of this step: `prepare` found none, and the machine has
 * been locked since.
 */
async function register(context: StepContext<Services>, paras: CreateMachineParas): Promise<void> {
  const { database, machines } = context.services.catalog;
  const { agentPort, totalMemoryMb, totalCpuCores, space } = context.outputOf(surveyPath, survey);
  const key = { hostaddr: paras.hostaddr, machineType: paras.machine_type };
  await database.write(async (sql) => {
    const existing = await machines.find(sql, key);
    const id =
      existing?.id ??
      (await machines.insert(sql, {
        ...key,
        agentPort,
        rackId: paras.rack_id,
        portRange: requestedRange(paras.port_range, paras.machine_type),
        ...directoriesOf(paras),
        totalMemoryMb,
        totalCpuCores,
      }));
    await machines.recordSpace(sql, id, space);
  }, context.signal);
}
