import { spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { findMysql, findPostgres } from '../../base/engines/installation/installation.ts';
import { databaseArgument } from '../../base/engines/postgres/quote.ts';
import type { ProgramCommand } from '../../base/system/run-program.ts';
import { connectSeconds, type ServerAccess } from './connection-url.ts';

interface EngineDirectories {
  readonly mysqlDirectory?: string;
  readonly postgresDirectory?: string;
}

/**
 * Runs the client program of the engine in this terminal and returns its exit code. The password is never an
 * argument. psql gets it as an environment variable, mysql in an option file that only the owner can read and
 * that is deleted afterwards.
 */
export async function runSqlClient(
  access: ServerAccess,
  clientArguments: readonly string[],
  directories: EngineDirectories,
): Promise<number> {
  return access.engine === 'postgres'
    ? runPostgresProgram(access, { name: 'psql', directory: directories.postgresDirectory }, clientArguments)
    : runMysql(access, clientArguments, directories.mysqlDirectory);
}

/** Runs pg_dump on a compute node, with one snapshot for all shards, and returns its exit code. */
export async function runDump(
  access: ServerAccess,
  dumpArguments: readonly string[],
  { postgresDirectory }: EngineDirectories,
): Promise<number> {
  // First, so that the user's own options count.
  const options = `-c kluster.consistent_reads=on ${process.env['PGOPTIONS'] ?? ''}`;
  const program = { name: 'pg_dump', directory: postgresDirectory, environment: { PGOPTIONS: options } };
  return runPostgresProgram(access, program, dumpArguments);
}

interface PostgresProgram {
  readonly name: string;
  readonly directory: string | undefined;
  readonly environment?: NodeJS.ProcessEnv;
}

async function runPostgresProgram(
  access: ServerAccess,
  { name, directory, environment }: PostgresProgram,
  clientArguments: readonly string[],
): Promise<number> {
  const postgres = await findPostgres(directory === undefined ? {} : { directory });
  const { user, password, database = 'postgres', authority, others = [] } = access;
  const hosts = [access, ...others].map(({ hostaddr }) => hostaddr).join(',');
  const ports = [access, ...others].map(({ port }) => port).join(',');
  const verified = authority !== undefined && { PGSSLMODE: 'verify-full', PGSSLROOTCERT: authority };
  const server = ['-h', hosts, '-p', ports, '-U', user, '-d', databaseArgument(database)];
  const command = postgres.command(name, [...server, ...clientArguments]);
  return runInForeground(command, {
    ...(others.length > 0 && { PGCONNECT_TIMEOUT: connectSeconds }),
    ...process.env,
    ...environment,
    PGPASSWORD: password,
    ...verified,
  });
}

async function runMysql(
  access: ServerAccess,
  clientArguments: readonly string[],
  directory: string | undefined,
): Promise<number> {
  const mysql = await findMysql(directory === undefined ? {} : { directory });
  const temporary = await mkdtemp(join(tmpdir(), 'kluster-connect-'));
  try {
    const optionFile = join(temporary, 'client.cnf');
    await writeFile(optionFile, clientOptions(access), { mode: 0o600, flag: 'wx' });
    // Only this file, because an account in the user's own ~/.my.cnf would have priority.
    const command = mysql.command('mysql', [`--defaults-file=${optionFile}`, ...clientArguments]);
    return await runInForeground(command, process.env);
  } finally {
    await rm(temporary, { recursive: true, force: true });
  }
}

/** Within double quotes, only the backslash must be escaped (MySQL manual, 6.2.2.2). */
function optionValue(text: string): string {
  return `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"')}"`;
}

/** Text of an option file for the mysql client. */
export function clientOptions(access: ServerAccess): string {
  const { hostaddr, port, user, password, database, authority } = access;
  return [
    '[client]',
    'protocol=tcp',
    `host=${optionValue(hostaddr)}`,
    `port=${String(port)}`,
    `user=${optionValue(user)}`,
    `password=${optionValue(password)}`,
    ...(authority === undefined ? [] : ['ssl-mode=VERIFY_IDENTITY', `ssl-ca=${optionValue(authority)}`]),
    ...(database === undefined ? [] : ['[mysql]', `database=${optionValue(database)}`]),
    '',
  ].join('\n');
}

/** The client gets the terminal and Ctrl-C; this process only waits. */
async function runInForeground(command: ProgramCommand, environment: NodeJS.ProcessEnv): Promise<number> {
  const ignore = (): void => undefined;
  process.on('SIGINT', ignore);
  try {
    const child = spawn(command.file, [...command.args], { stdio: 'inherit', env: environment });
    const forward = (signal: NodeJS.Signals): void => {
      child.kill(signal);
    };
    process.on('SIGTERM', forward);
    try {
      return await new Promise((resolve, reject) => {
        child.once('error', reject);
        child.once('exit', (code, signal) => {
          resolve(code ?? 128 + (signal === null ? 0 : constants.signals[signal]));
        });
      });
    } finally {
      process.off('SIGTERM', forward);
    }
  } finally {
    process.off('SIGINT', ignore);
  }
}
