import { archiveKey, type Archive } from '../../catalog/archives.ts';
import type { OperationHost } from '../../../../base/client/agent-operation.ts';
import { metadataStorers } from '../../../../control/jobs/metadata-storers.ts';
import type { Services } from '../../../../control/jobs/services.ts';

/**
 * Stops the node that stores these binary logs. If they are still needed, `ArchiveWatch` starts again within
 * seconds.
 */
export async function endArchive(services: Services, archive: Archive, signal: AbortSignal): Promise<void> {
  for (const host of await archiveHosts(services, archive, signal))
    await host.removeOperation(archiveKey(archive), { signal });
}

/** The agents, or the manager, of which one stores these binary logs. */
export async function archiveHosts(
  services: Services,
  { shard }: Archive,
  signal: AbortSignal,
): Promise<readonly OperationHost[]> {
  const { catalog, agents, metadata } = services;
  if (shard === null) {
    const storers = await metadataStorers(services, signal);
    return [...new Set([metadata.operations, ...storers.map(({ host }) => host)])];
  }
  const nodes = await catalog.readStorageNodes({ shardId: shard }, signal);
  return nodes.map((node) => agents.of(node));
}
