import type { JsonObject } from '../../base/core/json.ts';

/** Tells the queue the shard of a job whose parameters name none. Shard 0: compute nodes and proxies. */
export const nodesLock = (cluster: number, shard: number): string =>
  `nodes:${String(cluster)}:${String(shard)}`;

/** The shard whose nodes a job changes, if it is known. */
export function shardOfJob(paras: JsonObject, locks: readonly string[]): number | undefined {
  const lock = locks.find((name) => name.startsWith('nodes:'));
  if (lock !== undefined) return Number(lock.split(':')[2]);
  const shard = Number(paras['shard_id']);
  return shard > 0 ? shard : undefined;
}
