import { sameAddress } from '../../base/core/model.ts';
import type { Catalog } from './catalog.ts';
import { metadataMode, metadataPrimary, shardOf } from './nodes/metadata-cluster.ts';
import { metadataNode, type MetadataRecord } from './nodes/metadata-record.ts';

/**
 * Copies the record of the metadata cluster to its public tables, where consoles read it. Increases the
 * version of every topology, so that the compute nodes learn the new primary. Failover steps that are stored
 * now are removed from the record.
 */
export async function mirrorMetadata(
  { database, metadataCluster, metadataNodes, failovers }: Catalog,
  record: MetadataRecord,
  signal: AbortSignal,
): Promise<void> {
  const { monitor } = metadataCluster.accounts(record);
  const primary = metadataPrimary(record);
  await database.write(async (sql) => {
    for (const node of record.nodes) {
      await metadataNodes.put(sql, node, monitor);
      await metadataNodes.setInstance(sql, node, { ...metadataNode(node), memoryMb: node.memoryMb });
    }
    for (const known of await metadataNodes.list(sql)) {
      if (!record.nodes.some((node) => sameAddress(node, known))) await metadataNodes.remove(sql, known);
    }
    await metadataNodes.setPrimary(sql, primary);
    await metadataNodes.mapReplicas(sql);
    await metadataNodes.setMode(sql, metadataMode(record));
    await failovers.addMissing(sql, shardOf(record), record.steps);
  }, signal);
  if (record.steps.length === 0) return;
  const written = new Set(record.steps.map((step) => JSON.stringify(step)));
  await metadataCluster.change(
    (now) => ({ ...now, steps: now.steps.filter((step) => !written.has(JSON.stringify(step))) }),
    signal,
  );
}
