import { leastMetadataConnections, leastStorageConnections } from '../../../base/core/limits.ts';
import { nodeSizing, type NodeSizing } from '../placing/sizing.ts';

const small = nodeSizing({ dbcfg: true, max_connections: leastMetadataConnections, comps: 1 });

/** For servers of the metadata cluster. A new one copies a higher limit from the primary. */
export const metadataSizing: NodeSizing = {
  ...small,
  // The limit counts connections already, not sessions.
  storage: { ...small.storage, maxConnections: leastStorageConnections(leastMetadataConnections) },
};
