import type { ProgramCommand } from '../../system/run-program.ts';

/** One installed version of an engine on this machine. */
export interface EngineInstallation {
  readonly engine: string;
  /** Digits and dots only, e.g. `9.7.4` or `15.18`. */
  readonly version: string;
  /**
   * Absolute path without symbolic links, so an upgrade in another directory does not affect running
   * processes.
   */
  readonly directory: string;
  /**
   * The command that runs a program of the installation (`mysqld`, `mysql`, `mysqlbinlog`, `initdb`, `psql`
   * …). It may start another file: programs of a private prefix run through the dynamic loader of this
   * prefix.
   * @throws KlusterError engine_missing when the installation has no such program.
   */
  command(program: string, args: readonly string[]): ProgramCommand;
}

/** The version after `label`, digits and dots only: `9.7.4` for `Ver 9.7.4-2 for Linux`. */
export function findVersion(printed: string, label: string): string | undefined {
  const start = printed.indexOf(label);
  if (start === -1) return undefined;
  return /^\d+\.\d+(?:\.\d+)?/.exec(printed.slice(start + label.length))?.[0];
}
