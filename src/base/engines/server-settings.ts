import type { MachineType } from '../core/model.ts';
import { systemVariables } from './mysql/variables/server-settings.ts';
import { computeNodeSettings } from './postgres/server-settings.ts';
import type { ServerSettings } from './settings.ts';

/** The engines of cluster nodes. */
export type ClusterEngine = 'mysql' | 'postgres';

/** The engine for each type of machine. */
export const engineOfMachine: Readonly<Record<MachineType, ClusterEngine>> = {
  storage: 'mysql',
  computer: 'postgres',
};

export const serverSettings: Readonly<Record<ClusterEngine, ServerSettings>> = {
  mysql: systemVariables,
  postgres: computeNodeSettings,
};
