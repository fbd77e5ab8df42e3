import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import type { PostgresInstallation } from '../../src/base/engines/installation/installation.ts';

const run = promisify(execFile);
const deadlineMs = 900_000;
/** Only so many seconds at the end of a run count: a shard with a CPU limit needs several to accept the sessions. */
export const steadySeconds = 5;

interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

function rateIn(output: string): number {
  const found = /^tps = ([\d.]+)/mu.exec(output)?.[1];
  if (found === undefined) throw new Error(`pgbench says no rate: ${output}`);
  return Number(found);
}

/** Runs the unmodified pgbench. */
export class Pgbench {
  private readonly installation: PostgresInstallation;
  private readonly address: SqlAddress;

  constructor(installation: PostgresInstallation, address: SqlAddress) {
    this.installation = installation;
    this.address = address;
  }

  async initialise(scale = 1): Promise<void> {
    await this.pgbench(['-i', '-q', '-s', String(scale)]);
  }

  /** Transactions per second; `args` set the number of transactions or the duration. */
  async rate(args: readonly string[], environment: NodeJS.ProcessEnv = {}): Promise<number> {
    return rateIn((await this.pgbench([...args, '-n'], environment)).stdout);
  }

  /** The rate in the last `steadySeconds` of these seconds, after a first one in which the sessions connect to their shards and fill their caches. */
  async steadyRate(
    seconds: number,
    args: readonly string[],
    environment: NodeJS.ProcessEnv,
  ): Promise<number> {
    const timing = [`--time=${String(seconds + 1)}`, '--progress=1', '-n'];
    const { stdout, stderr } = await this.pgbench([...args, ...timing], environment);
    const [, ...later] = stderr.match(/(?<=^progress: [\d.]+ s, )[\d.]+/gmu) ?? [];
    // The line of the last second can be missing.
    if (later.length === 0) return rateIn(stdout);
    const last = later.slice(-steadySeconds);
    return last.reduce((sum, rate) => sum + Number(rate), 0) / last.length;
  }

  private pgbench(args: readonly string[], environment: NodeJS.ProcessEnv = {}): Promise<Output> {
    const { hostaddr, port, user, password, database = 'postgres' } = this.address;
    const { file, args: all } = this.installation.command('pgbench', [
      '-h',
      hostaddr,
      '-p',
      String(port),
      '-U',
      user,
      ...args,
      database,
    ]);
    return run(file, [...all], {
      env: { ...process.env, ...environment, PGPASSWORD: password },
      timeout: deadlineMs,
    });
  }
}
