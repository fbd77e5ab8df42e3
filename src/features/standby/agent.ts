import type { AgentFeature } from '../../agent/feature.ts';
import { dropSpoolOperation, followClusterOperation } from './agent/operations/follow-cluster.ts';
import { readArchiveOperation } from './agent/operations/read-archive.ts';
import {
  adoptShardOperation,
  discardShardOperation,
  fetchShardOperation,
} from './agent/operations/shard-copies.ts';

export const standbyOnAgents: AgentFeature = {
  operations: [
    dropSpoolOperation,
    followClusterOperation,
    readArchiveOperation,
    adoptShardOperation,
    discardShardOperation,
    fetchShardOperation,
  ],
};
