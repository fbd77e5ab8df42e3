import { isAbsolute, normalize } from 'node:path';
import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import type { MachineType } from '../../../base/core/model.ts';

/** `/a, /b` → `['/a', '/b']`, normalized and without duplicates. */
export function pathList(text: string | undefined): readonly string[] {
  const paths = (text ?? '')
    .split(',')
    .map((path) => path.trim())
    .filter((path) => isAbsolute(path))
    // normalize() keeps a slash at the end.
    .map((path) => normalize(path).replace(/(?<=.)\/$/, ''));
  return [...new Set(paths)];
}

/** The number, or 0 for "as the agent reports it". */
export function measuredNumber(text: string | undefined): number {
  return text === undefined || text === '' ? 0 : Number(text);
}

/** The required directory parameters of each machine type, with the error code for a missing one. */
const requiredDirectories = {
  storage: [
    ['datadir', 70_054],
    ['logdir', 70_055],
    ['wal_log_dir', 70_056],
  ],
  computer: [['comp_datadir', 70_061]],
} as const;

export interface DirectoryParas {
  readonly datadir?: string | undefined;
  readonly logdir?: string | undefined;
  readonly wal_log_dir?: string | undefined;
  readonly comp_datadir?: string | undefined;
}

export function missingDirectories(type: MachineType, paras: DirectoryParas): readonly Violation[] {
  return requiredDirectories[type]
    .filter(([field]) => pathList(paras[field]).length === 0)
    .map(([field, code]) => ({
      field: `paras.${field}`,
      value: undefined,
      rule: `this parameter is required for a ${type} machine`,
      code,
    }));
}
