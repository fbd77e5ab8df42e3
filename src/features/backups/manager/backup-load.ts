import type { StorageNode } from '../../../base/core/model.ts';
import { requestsWithAge } from '../../../control/catalog/jobs.ts';
import type { Services } from '../../../control/jobs/services.ts';

type Node = Pick<StorageNode, 'clusterId' | 'shardId' | 'hostaddr' | 'memberState'>;

export interface BackupLoad {
  /** All active storage nodes. */
  readonly nodes: readonly Node[];
  /** The backups that run or are queued. */
  readonly running: readonly { readonly cluster: number; readonly ageMs: number }[];
}

/** More than one, so that a large cluster does not hold up all others. */
const clustersPerMachine = 2;
/** In ms. An older backup does not count: it may take days, and the others need one every day. */
const countedMs = 3 * 3_600_000;

export function readBackupLoad({ catalog }: Services, signal: AbortSignal): Promise<BackupLoad> {
  return catalog.database.read(
    async (sql) => ({
      nodes: (await catalog.storageNodes.list(sql, {})).filter(({ status }) => status === 'active'),
      running: (await requestsWithAge(sql, 'manual_backup_cluster')).map(({ paras, ageMs }) => ({
        cluster: Number(paras['cluster_id']),
        ageMs,
      })),
    }),
    signal,
  );
}

/** Tells whether the machines that would copy a cluster can take another scheduled backup. */
export class BackupRoom {
  /** The clusters that use their machines. */
  readonly claims: Set<number>;
  readonly #reserved = new Set<string>();
  readonly #sources: ReadonlyMap<number, readonly Node[]>;

  constructor({ nodes, running }: BackupLoad) {
    this.claims = new Set(running.filter(({ ageMs }) => ageMs < countedMs).map(({ cluster }) => cluster));
    // As `chooseSource` does, unless a replica lags.
    const sources = [...Map.groupBy(nodes, ({ shardId }) => shardId).values()].flatMap(
      (shard) => shard.findLast(({ memberState }) => memberState === 'replica') ?? shard,
    );
    this.#sources = Map.groupBy(sources, ({ clusterId }) => clusterId);
  }

  /** A machine keeps one place for all that wait. Otherwise small clusters would always pass one that needs many machines. */
  reserve(cluster: number): void {
    for (const machine of this.#machinesOf(cluster)) this.#reserved.add(machine);
  }

  hasRoom(cluster: number): boolean {
    return this.#machinesOf(cluster).every(
      (machine) =>
        [...this.claims].filter((other) => this.#machinesOf(other).includes(machine)).length <
        clustersPerMachine - Number(this.#reserved.has(machine)),
    );
  }

  #machinesOf(cluster: number): readonly string[] {
    return (this.#sources.get(cluster) ?? []).map(({ hostaddr }) => hostaddr);
  }
}
