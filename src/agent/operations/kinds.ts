import { archiveLogsOperation } from '../../backups/agent/operations/archive-logs.ts';
import { copyRowsOperation } from '../../moves/agent/operations/copy-rows.ts';
import { copyTableRowsOperation } from '../../moves/agent/operations/copy-table-rows.ts';
import { copyTablesOperation } from '../../backups/agent/operations/copy-tables.ts';
import {
  describeBackupsOperation,
  findBackupsOperation,
  missingImagesOperation,
  removeBackupsOperation,
} from '../../backups/agent/operations/stored-backups.ts';
import { dropTableFilesOperation } from '../../moves/agent/operations/drop-table-files.ts';
import { followTablesOperation } from '../../moves/agent/operations/follow-tables.ts';
import { dropSpoolOperation, followClusterOperation } from '../../standby/agent/operations/follow-cluster.ts';
import { importRowsOperation } from '../../imports/agent/operations/import-rows.ts';
import type { OperationKind } from './operation.ts';
import { readArchiveOperation } from '../../standby/agent/operations/read-archive.ts';
import { restoreImageOperation } from '../../backups/agent/operations/restore-image.ts';
import { rewriteTableOperation } from '../../moves/agent/operations/rewrite-table.ts';
import {
  adoptShardOperation,
  discardShardOperation,
  fetchShardOperation,
} from '../../standby/agent/operations/shard-copies.ts';
import { tryImageOperation } from '../../backups/agent/operations/try-image.ts';
import { storeImageOperation } from '../../backups/agent/operations/store-image.ts';
import { storeOldDataOperation } from '../../backups/agent/operations/store-old-data.ts';
import { storeTablesOperation } from '../../backups/agent/operations/store-tables.ts';
import { takeTablesOperation } from '../../moves/agent/operations/take-tables.ts';
import { wayBackOperation } from '../../imports/agent/operations/way-back.ts';

/** All long-running operations of agents. */
export const operationKinds: readonly OperationKind[] = [
  storeImageOperation,
  restoreImageOperation,
  tryImageOperation,
  storeOldDataOperation,
  storeTablesOperation,
  archiveLogsOperation,
  followClusterOperation,
  dropSpoolOperation,
  readArchiveOperation,
  copyTablesOperation,
  copyRowsOperation,
  rewriteTableOperation,
  takeTablesOperation,
  fetchShardOperation,
  adoptShardOperation,
  discardShardOperation,
  copyTableRowsOperation,
  dropTableFilesOperation,
  followTablesOperation,
  importRowsOperation,
  describeBackupsOperation,
  findBackupsOperation,
  missingImagesOperation,
  removeBackupsOperation,
  wayBackOperation,
];
