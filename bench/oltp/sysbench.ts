import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);
const program = 'sysbench';

export const workloads = ['oltp_point_select', 'oltp_read_write', 'oltp_write_only'] as const;
export type Workload = (typeof workloads)[number];

export interface Tables {
  readonly tables: number;
  readonly rows: number;
}

/** A server for sysbench, with tables that were created by the same driver. */
export class Sysbench {
  readonly #file: string;
  readonly #tables: readonly string[];

  private constructor(file: string, { tables, rows }: Tables) {
    this.#file = file;
    this.#tables = [`--tables=${String(tables)}`, `--table-size=${String(rows)}`];
  }

  /** @param file is created, because the password must not be an argument */
  static async at(file: string, server: URL, database: string, tables: Tables): Promise<Sysbench> {
    const driver = server.protocol === 'mysql:' ? 'mysql' : 'pgsql';
    const options = {
      host: server.hostname,
      port: server.port,
      user: decodeURIComponent(server.username),
      password: decodeURIComponent(server.password),
      db: database,
    };
    const lines = Object.entries(options).map(([name, value]) => `${driver}-${name}=${value}\n`);
    await writeFile(file, `db-driver=${driver}\n${lines.join('')}`, { mode: 0o600 });
    return new Sysbench(file, tables);
  }

  async prepare(): Promise<void> {
    await this.#run('oltp_read_write', 'prepare', [], 600);
  }

  /** @returns transactions per second */
  async rate(workload: Workload, threads: number, seconds: number): Promise<number> {
    const options = [`--threads=${String(threads)}`, `--time=${String(seconds)}`];
    const output = await this.#run(workload, 'run', options, seconds + 60);
    const rate = /transactions: +\d+ +\(([\d.]+) per sec\.\)/.exec(output)?.[1];
    if (rate === undefined) throw new Error(`sysbench ${workload} told no rate:\n${output}`);
    return Number(rate);
  }

  async #run(
    workload: Workload,
    command: 'prepare' | 'run',
    options: readonly string[],
    deadlineSeconds: number,
  ): Promise<string> {
    const args = [`--config-file=${this.#file}`, ...this.#tables, ...options, workload, command];
    // sysbench does not encrypt connections to MySQL, but libpq would encrypt those to PostgreSQL.
    const env = { ...process.env, PGSSLMODE: 'disable' };
    const { stdout } = await run(program, args, { env, timeout: deadlineSeconds * 1000 });
    return stdout;
  }
}
