import { metadataMode } from '../catalog/nodes/metadata-cluster.ts';
import type { HaMode, HostPort, MemberState } from '../../base/core/model.ts';
import type { Services } from '../jobs/services.ts';

export interface MetadataNow {
  readonly mode: HaMode;
  readonly nodes: readonly (HostPort & { readonly memberState: MemberState })[];
}

/**
 * The metadata servers. With replicas they are read from the cluster's own record, which also works while
 * there is no primary.
 */
export async function metadataNow(
  { catalog }: Pick<Services, 'catalog'>,
  signal: AbortSignal,
): Promise<MetadataNow> {
  const record = await catalog.metadataCluster.read(signal);
  if (record !== undefined) return { mode: metadataMode(record), nodes: record.nodes };
  return catalog.database.peek(
    async (sql) => ({
      mode: await catalog.metadataNodes.mode(sql),
      nodes: await catalog.metadataNodes.list(sql),
    }),
    signal,
  );
}
