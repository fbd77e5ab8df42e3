import { backupStages, restoreElsewhere } from './backup-stages.ts';
import { failureStages } from './failure-stages.ts';
import { importStages } from './import-stages.ts';
import { machineStages } from './machine-stages.ts';
import { nodeStages } from './node-stages.ts';
import { recordStages } from './record-stages.ts';
import { standbyStages } from './standby-stages.ts';
import { tableStages } from './table-stages.ts';

/** The stages of each file in `test/e2e/tours`. */
export const tours = {
  servers: [...recordStages, ...nodeStages, ...failureStages],
  tables: [...tableStages, ...backupStages, restoreElsewhere('127.0.103')],
  machines: machineStages,
  copies: [...standbyStages, ...importStages],
};
