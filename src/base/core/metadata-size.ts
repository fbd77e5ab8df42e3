export interface Fleet {
  readonly clusters: number;
  /** Of all tables of the catalog. */
  readonly dataMb: number;
}

const mebibyte = 2 ** 20;
const leastPoolMb = 32;
/** A pool that has started with 32 MiB can grow to this without a restart. */
const mostPoolMb = 16_384;

/** Sizes double, so that they change rarely. */
const doubled = (least: number, wanted: number): number =>
  least * 2 ** Math.max(0, Math.ceil(Math.log2(wanted / least)));

/** Most of the data is history, which is rarely read. */
export const metadataPoolMb = ({ clusters, dataMb }: Fleet): number =>
  Math.min(mostPoolMb, doubled(leastPoolMb, 6 * clusters + dataMb / 4));

/** The least values for a metadata server; null if those of its start are enough. Its pool gets up to a quarter of the machine. */
export function metadataVariables(fleet: Fleet, totalMemoryMb: number) {
  const poolMb = Math.min(metadataPoolMb(fleet), 2 ** Math.floor(Math.log2(totalMemoryMb / 4)));
  if (poolMb <= leastPoolMb) return null;
  const tables = doubled(400, 200 + 16 * fleet.clusters);
  return {
    innodb_buffer_pool_size: poolMb * mebibyte,
    innodb_redo_log_capacity: Math.min(2048, poolMb) * mebibyte,
    innodb_log_buffer_size: Math.min(64, poolMb / 32) * mebibyte,
    table_open_cache: tables,
    table_definition_cache: tables,
    replica_parallel_workers: Math.min(16, poolMb / 32),
  };
}
