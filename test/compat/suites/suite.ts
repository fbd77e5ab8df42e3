import type { SqlAddress } from '../../../src/base/engines/sql.ts';

export interface Failure {
  /** The name by which the test can be run again. */
  readonly test: string;
  /** What the suite has printed about it. */
  readonly error: string;
}

export interface Outcome {
  /** Number of tests, without the skipped ones. */
  readonly tests: number;
  readonly failures: readonly Failure[];
}

/** The test suite of a program that uses PostgreSQL. */
export interface Suite {
  readonly name: string;
  /** Installs the suite if necessary. Returns its parts: the names in one part run in one process. */
  parts(): Promise<readonly (readonly string[])[]>;
  /**
   * Runs these tests in a new database. `directory` takes files of the run.
   * @throws Error when the suite ends without a result
   */
  run(tests: readonly string[], server: SqlAddress, directory: string): Promise<Outcome>;
}
