import type { MetadataDatabase } from '../../catalog/database/database.ts';
import { jobsBeforeRepair } from '../../catalog/jobs.ts';
import type { ShardKind, ShardRecord } from '../../catalog/shard-records.ts';
import { isDeadlineError, withDeadline } from '../../../base/core/abort.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { StorageNode } from '../../../base/core/model.ts';

/** In ms; short, because the check may have to repair the metadata cluster, and must not wait for it. */
const deadlineMs = 1000;

/**
 * Nodes of a shard that are still marked as being created, although no job works on their cluster. None while the jobs
 * cannot be read: the next check finds them.
 */
export async function unfinishedNodes(
  database: MetadataDatabase,
  kind: Pick<ShardKind, 'find'>,
  { shard }: ShardRecord,
  signal: AbortSignal,
): Promise<readonly StorageNode[]> {
  const lock = `cluster:${String(shard.clusterId)}`;
  try {
    return await withDeadline(deadlineMs, signal, async (bounded) => {
      // Before the nodes: a job that ends in between has either finished its nodes or never will.
      const jobs = await database.read((sql) => jobsBeforeRepair(sql, lock), bounded);
      if (jobs.length > 0) return [];
      const record = await kind.find(shard.id, bounded);
      return (record?.nodes ?? []).filter(({ status }) => status === 'creating');
    });
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError) && !isDeadlineError(error)) throw error;
    return [];
  }
}
