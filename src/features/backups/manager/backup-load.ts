import { groupBy } from '../../../base/core/group-by.ts';
import type { StorageNode } from '../../../base/core/model.ts';
import { begunRequests } from '../../../control/catalog/jobs.ts';
import type { Services } from '../../../control/jobs/services.ts';

type Node = Pick<StorageNode, 'clusterId' | 'shardId' | 'hostaddr' | 'memberState'>;

export interface BackupLoad {
  /** All active storage nodes. */
  readonly nodes: readonly Node[];
  /** The clusters that are being backed up. */
  readonly running: readonly number[];
}

/** More than one, so that a large cluster does not hold up all others. */
const clustersPerMachine = 2;

export function readBackupLoad({ catalog }: Services, signal: AbortSignal): Promise<BackupLoad> {
  return catalog.database.read(
    async (sql) => ({
      nodes: (await catalog.storageNodes.list(sql, {})).filter(({ status }) => status === 'active'),
      running: (await begunRequests(sql, 'manual_backup_cluster')).map(({ paras }) =>
        Number(paras['cluster_id']),
      ),
    }),
    signal,
  );
}

/** Tells whether the machines that would copy a cluster can take another scheduled backup. */
export class BackupRoom {
  /** The clusters that use their machines, or wait for them. */
  readonly claims: Set<number>;
  readonly #sources: ReadonlyMap<number, readonly Node[]>;

  constructor({ nodes, running }: BackupLoad) {
    this.claims = new Set(running);
    // As `chooseSource` does, unless a replica lags.
    const sources = [...groupBy(nodes, ({ shardId }) => shardId).values()].flatMap(
      (shard) => shard.findLast(({ memberState }) => memberState === 'replica') ?? shard,
    );
    this.#sources = groupBy(sources, ({ clusterId }) => clusterId);
  }

  hasRoom(cluster: number): boolean {
    return this.#machinesOf(cluster).every(
      (machine) =>
        [...this.claims].filter((other) => this.#machinesOf(other).includes(machine)).length <
        clustersPerMachine,
    );
  }

  #machinesOf(cluster: number): readonly string[] {
    return (this.#sources.get(cluster) ?? []).map(({ hostaddr }) => hostaddr);
  }
}
