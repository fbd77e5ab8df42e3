import Type from 'typebox';
import { choice, hostAddress, text, type FieldCodes } from '../../../base/core/parameters/fields.ts';
import { unitExamples, type Unit } from '../../../base/core/parameters/quantity.ts';

/** Parameters that several machine jobs share; the error codes differ between the job types. */

export function hostaddr(codes: FieldCodes): Type.TString {
  return hostAddress({
    description: 'Address of the machine, as other machines reach it.',
    codes,
    example: '192.168.0.135',
  });
}

export const machineTypeDescription =
  'storage: for storage nodes; computer: for compute nodes. A host can be registered as both, with separate port ranges.';

/** `server_nodes.rack_id` is varchar(256). */
export function rackId(): Type.TString {
  return text({
    description: 'Rack of the machine. The nodes of a shard are placed in different racks if possible.',
    maxLength: 256,
    codes: { invalid: 70_053 },
    example: '1',
  });
}

export function portRange(): Type.TString {
  return text({
    description:
      'First and last port for nodes on the machine. Default: 57000-58000 for storage, 47000-48000 for computer.',
    maxLength: 20,
    pattern: '^\\s*\\d{1,5}\\s*-\\s*\\d{1,5}\\s*$',
    patternRule: 'must be two port numbers joined by "-", such as 57000-58000',
    codes: { invalid: 70_005 },
    example: '57000-58000',
  });
}

/** `server_nodes` keeps lists of paths in varchar(8192). */
export function paths(what: string, code: number): Type.TString {
  return text({
    description: `${what}: absolute paths separated by commas. Missing ones are created.`,
    maxLength: 8192,
    pattern: '^(?!.*(?:^|[/,])\\s*\\.\\.(?:[/,]|\\s*$))\\s*/[^,\\x00-\\x1f]*(?:,\\s*/[^,\\x00-\\x1f]*)*$',
    patternRule: 'must be absolute paths separated by commas, without ".."',
    codes: { invalid: code },
    example: '/data/kluster',
  });
}

/** Digits, or empty: then the value is measured by the machine's agent. */
export function measured(what: string, code: number, unit?: Unit): Type.TString {
  return text({
    ...(unit !== undefined && { unit }),
    description: `${what}. Empty or 0: what the agent reports.`,
    minLength: 0,
    maxLength: 9,
    pattern: '^\\d*$',
    patternRule:
      unit === undefined
        ? 'must be a whole number, or empty'
        : `must be a whole number of ${unit} (${unitExamples(unit)}), or empty`,
    codes: { invalid: code },
    example: '8192',
  });
}

/** `paras` of create_machine. The required directories depend on the machine type: `rules.ts`. */
export const createMachineParas = Type.Object({
  hostaddr: hostaddr({ invalid: 70_052 }),
  machine_type: choice(['storage', 'computer'], {
    description: machineTypeDescription,
    codes: { missing: 70_050, invalid: 70_051 },
    example: 'storage',
  }),
  port_range: Type.Optional(portRange()),
  rack_id: rackId(),
  datadir: Type.Optional(paths('Data directories of storage nodes', 70_054)),
  logdir: Type.Optional(paths('Binary log directories of storage nodes', 70_055)),
  wal_log_dir: Type.Optional(paths('Redo log directories of storage nodes', 70_056)),
  comp_datadir: Type.Optional(paths('Data directories of compute nodes', 70_061)),
  total_mem: measured('Memory that nodes may use, MiB', 70_057, 'MiB'),
  total_cpu_cores: measured('Logical CPU cores that nodes may use', 70_058),
});

export type CreateMachineParas = Type.Static<typeof createMachineParas>;

export const createMachineExample = {
  hostaddr: '192.168.0.135',
  machine_type: 'computer',
  port_range: '45000-48000',
  rack_id: '1',
  datadir: '/home/play_ground/run_data',
  logdir: '/home/play_ground/run_data',
  wal_log_dir: '/home/play_ground/run_data',
  comp_datadir: '/home/play_ground/run_data',
  total_mem: '8192',
  total_cpu_cores: '8',
};
