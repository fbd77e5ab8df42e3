import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { MysqlInstallation } from '../../src/base/engines/installation/installation.ts';
import type { EngineUser } from '../../src/base/system/engine-user.ts';
import { pipePrograms, type PipedProgram } from '../../src/base/system/pipe-programs.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';

const run = promisify(execFile);
const deadlineMs = 3_600_000;

const program = (file: string, ...args: readonly string[]): PipedProgram => ({
  command: { file, args },
  env: {},
});

/** Programs that administrators use without a manager. All their files are in one directory. */
export class OtherTools {
  readonly #directory: string;
  readonly #mysql: MysqlInstallation;
  readonly #user: EngineUser;

  constructor(directory: string, mysql: MysqlInstallation, user: EngineUser) {
    this.#directory = directory;
    this.#mysql = mysql;
    this.#user = user;
  }

  /** Passwords must not be arguments, so they are in an option file. */
  async optionFile(name: string, { hostaddr, port, user, password }: SqlAddress): Promise<string> {
    const file = join(this.#directory, `${name}.cnf`);
    const options = { host: hostaddr, port: String(port), user, password };
    const lines = Object.entries(options).map(([key, value]) => `${key}=${value}\n`);
    await writeFile(file, `[client]\n${lines.join('')}`, { mode: 0o644 });
    return file;
  }

  /** @returns the archive */
  async pack(copy: string): Promise<string> {
    const archive = join(this.#directory, 'copy.tar.zst');
    await run('tar', ['--use-compress-program', 'zstd -1', '-cf', archive, '-C', copy, '.'], {
      timeout: deadlineMs,
    });
    return archive;
  }

  async dump(options: string): Promise<void> {
    const args = [`--defaults-file=${options}`, '--single-transaction', '--set-gtid-purged=OFF'];
    const from = this.#mysqlProgram('mysqldump', ...args, '--databases', 'bench');
    await this.#pipe(from, program('zstd', '-1', '-q', '-f', '-o', this.#dumped));
  }

  async load(options: string): Promise<void> {
    await this.#pipe(program('zstd', '-dcq', this.#dumped), this.#client(options));
  }

  async mydumper(options: string): Promise<void> {
    const args = [`--defaults-file=${options}`, '--database=bench', '--compress', '--trx-consistency-only'];
    // On a replica it would otherwise refuse to start, because replication is a long query for it.
    const patient = ['--long-query-guard', '86400'];
    await run('mydumper', [...args, ...patient, '--threads=2', '--outputdir', this.#mydumped], {
      timeout: deadlineMs,
    });
  }

  async myloader(options: string): Promise<void> {
    const args = [`--defaults-file=${options}`, '--threads=2', '--directory', this.#mydumped];
    await run('myloader', args, { timeout: deadlineMs });
  }

  async replay(options: string, logs: readonly string[]): Promise<void> {
    // Without the original GTIDs, because the server has executed none of these transactions.
    await this.#pipe(this.#mysqlProgram('mysqlbinlog', '--skip-gtids', ...logs), this.#client(options));
  }

  async restic(copy: string): Promise<void> {
    const repository = ['--repo', join(this.#directory, 'restic')];
    const environment = { timeout: deadlineMs, env: { ...process.env, RESTIC_PASSWORD: 'bench' } };
    const isThere = await run('restic', [...repository, 'cat', 'config'], environment).then(
      () => true,
      () => false,
    );
    if (!isThere) await run('restic', [...repository, 'init', '--repository-version', '2'], environment);
    await run('restic', [...repository, 'backup', '--quiet', copy], environment);
  }

  get #dumped(): string {
    return join(this.#directory, 'dump.sql.zst');
  }

  get #mydumped(): string {
    return join(this.#directory, 'mydumper');
  }

  #mysqlProgram(name: string, ...args: readonly string[]): PipedProgram {
    return { command: this.#mysql.command(name, args), env: {} };
  }

  #client(options: string): PipedProgram {
    return this.#mysqlProgram('mysql', `--defaults-file=${options}`, '--binary-mode');
  }

  async #pipe(from: PipedProgram, to: PipedProgram): Promise<void> {
    await pipePrograms({ from, to, user: this.#user }, AbortSignal.timeout(deadlineMs));
  }
}
