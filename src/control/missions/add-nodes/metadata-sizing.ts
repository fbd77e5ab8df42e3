import { leastMetadataConnections, leastStorageConnections } from '../../../base/core/limits.ts';
import type { NodeDemand } from '../../../base/core/placement.ts';
import { nodeSizing, type NodeSizing } from '../placing/sizing.ts';

const small = nodeSizing({ dbcfg: true, max_connections: leastMetadataConnections, comps: 1 });

/** For servers of the metadata cluster. A new one copies a higher limit from the primary. */
export const metadataSizing: NodeSizing = {
  ...small,
  // The limit counts connections already, not sessions.
  storage: { ...small.storage, maxConnections: leastStorageConnections(leastMetadataConnections) },
};

/** Of a new server, which gets a copy of the catalog. */
export const metadataDemand = (dataMb: number): NodeDemand =>
  nodeSizing({ dbcfg: true, comps: 1, dataMb }).storage;
