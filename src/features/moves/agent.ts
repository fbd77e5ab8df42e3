import type { AgentFeature } from '../../agent/feature.ts';
import { copyRowsOperation } from './agent/operations/copy-rows.ts';
import { copyTableRowsOperation } from './agent/operations/copy-table-rows.ts';
import { dropTableFilesOperation } from './agent/operations/drop-table-files.ts';
import { followTablesOperation } from './agent/operations/follow-tables.ts';
import { rewriteTableOperation } from './agent/operations/rewrite-table.ts';
import { takeTablesOperation } from './agent/operations/take-tables.ts';

export const movesOnAgents: AgentFeature = {
  operations: [
    copyRowsOperation,
    copyTableRowsOperation,
    dropTableFilesOperation,
    followTablesOperation,
    rewriteTableOperation,
    takeTablesOperation,
  ],
};
