/** Command line options of a benchmark. */
export interface BenchOptions {
  /** Default: as many as necessary for a stable median. */
  readonly rounds: number | undefined;
  /** Number of machines that `scale` simulates; default: depends on the benchmark. */
  readonly agents: number | undefined;
  /** Amount of data for `archive`, `backup`, `clone` and `move`; default: depends on the benchmark. */
  readonly megabytes: number | undefined;
  /** Rows in each table of `everyday`; default: 200,000. */
  readonly rows: number | undefined;
  /** The parts of `everyday` to run: statements by their titles, `inserts` and `growth`. Default: all. */
  readonly only: RegExp | undefined;
  /** HA mode of the shards for `failover` (default: both in sequence) and `archive` (default: rbr). */
  readonly haMode: 'rbr' | 'mgr' | undefined;
  /** Runs only a small part, to check that the benchmark works; its results mean nothing. */
  readonly quick: boolean;
}
