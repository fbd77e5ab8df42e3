import type { AgentFeature } from '../../agent/feature.ts';
import { importRowsOperation } from './agent/operations/import-rows.ts';
import { wayBackOperation } from './agent/operations/way-back.ts';

export const importsOnAgents: AgentFeature = {
  operations: [importRowsOperation, wayBackOperation],
};
