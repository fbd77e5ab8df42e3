import type { AgentFeature } from '../../agent/feature.ts';
import { copyExpiry } from './agent/copy-expiry.ts';
import { archiveLogsOperation } from './agent/operations/archive-logs.ts';
import { copyTablesOperation } from './agent/operations/copy-tables.ts';
import { restoreImageOperation } from './agent/operations/restore-image.ts';
import { storeImageOperation } from './agent/operations/store-image.ts';
import { storeOldDataOperation } from './agent/operations/store-old-data.ts';
import { storeTablesOperation } from './agent/operations/store-tables.ts';
import {
  describeBackupsOperation,
  findBackupsOperation,
  findCopiesOperation,
  markStorageOperation,
  missingImagesOperation,
  removeBackupsOperation,
} from './agent/operations/stored-backups.ts';
import { tryImageOperation } from './agent/operations/try-image.ts';
import { addVaultRoutes } from './agent/vault-routes.ts';

export const backupsOnAgents: AgentFeature = {
  operations: [
    archiveLogsOperation,
    copyTablesOperation,
    describeBackupsOperation,
    findBackupsOperation,
    findCopiesOperation,
    markStorageOperation,
    missingImagesOperation,
    removeBackupsOperation,
    restoreImageOperation,
    tryImageOperation,
    storeImageOperation,
    storeOldDataOperation,
    storeTablesOperation,
  ],
  routines: [copyExpiry],
  routes: [addVaultRoutes],
};
