import { leastMetadataConnections } from '../../../base/core/limits.ts';
import { nodeSizing, type NodeSizing } from '../placing/sizing.ts';

/** For servers of the metadata cluster. A new one copies a higher limit from the primary. */
export const metadataSizing: NodeSizing = nodeSizing({
  dbcfg: true,
  max_connections: leastMetadataConnections,
  comps: 1,
});
