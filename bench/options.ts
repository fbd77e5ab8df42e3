import type { Login } from './distributed/subject.ts';

/** Command line options of a benchmark. */
export interface BenchOptions {
  /** Default: as many as necessary for a stable median. */
  readonly rounds: number | undefined;
  /** Number of machines that `scale` simulates; default: depends on the benchmark. */
  readonly agents: number | undefined;
  /** Amount of data for `archive`, `backup`, `clone`, `move` and the large transaction of `import`; default: depends on the benchmark. */
  readonly megabytes: number | undefined;
  /** Rows in each table of `everyday` and `schema`; default: 200,000. */
  readonly rows: number | undefined;
  /** The parts of `everyday` to run: statements by their titles, `inserts` and `growth`; those of `schema`: `indexes`, `growth`, `documents` and `migrations`; or the queries of `tpch`. Default: all. */
  readonly only: RegExp | undefined;
  /** HA mode of the shards for `failover` and `update` (default: both in sequence) and `archive` (default: rbr). */
  readonly haMode: 'rbr' | 'mgr' | undefined;
  /** Scale factor of `tpch`; default: 0.1. */
  readonly scale: number | undefined;
  /** A further server for `tpcc`, `tpch`, `distributed` and `tenants`. */
  readonly peer: Login | undefined;
  /** The path of go-tpc, which then drives TPC-C; default: the driver in test/support/tpcc. */
  readonly goTpc: string | undefined;
  /** Runs only a small part, to check that the benchmark works; its results mean nothing. */
  readonly quick: boolean;
}
