import type { EngineUser, PostgresInstallation } from '../installation/installation.ts';
import { extensionName } from '../installation/postgres-extension.ts';
import { runProgram } from '../../system/run-program.ts';
import type { Template } from '../template.ts';
import { localRole } from './configuration.ts';

/** Increase it when the template changes, so that old ones are not used any more. */
const revision = 3;

const deadlineMs = 120_000;
const shownDigits = 12;

/** CREATE DATABASE copies template1; the manager and administrators use `postgres`. */
const databasesWithExtension = ['template1', 'postgres'];

interface TemplateInput {
  readonly installation: PostgresInstallation;
  /** Digest of the extension. Each build needs its own template. */
  readonly extensionBuild: string;
  readonly user: EngineUser;
}

/**
 * An initialized data directory. Every database has the extension, and the agent's role is the only one. All
 * copies have the same system identifier, which matters only for physical replication and WAL archives;
 * compute nodes use neither. Text is compared by bytes as on storage nodes, so that both give the same order
 * and the same duplicates.
 */
export function postgresTemplate({ installation, extensionBuild, user }: TemplateInput): Template {
  const build = extensionBuild.slice(0, shownDigits);
  return {
    name: `postgres-${installation.version}-${String(revision)}-${build}`,
    async build(directory, signal) {
      const { file, args } = installation.command('initdb', [
        `--pgdata=${directory}`,
        `--username=${localRole}`,
        '--encoding=UTF8',
        '--locale=C.UTF-8',
        '--auth=peer',
        '--data-checksums',
        // Copies are flushed to disk; the template itself need not be.
        '--no-sync',
        '--no-instructions',
      ]);
      await runProgram('initdb', { file, args, user, cwd: directory, signal, deadlineMs });
      for (const database of databasesWithExtension) {
        await runProgram('postgres --single', {
          ...installation.command('postgres', singleUserArguments(directory, database)),
          input: `CREATE EXTENSION ${extensionName};\n`,
          user,
          cwd: directory,
          signal,
          deadlineMs,
        });
      }
    },
  };
}

/** exit_on_error: otherwise single-user mode continues after a failed statement. */
export function singleUserArguments(
  directory: string,
  database: string,
  settings: readonly string[] = [],
): readonly string[] {
  return [
    '--single',
    '-D',
    directory,
    '-c',
    `shared_preload_libraries=${extensionName}`,
    '-c',
    'exit_on_error=on',
    '-c',
    'fsync=off',
    ...settings.flatMap((setting) => ['-c', setting]),
    // The name of a database may begin with a hyphen.
    '--',
    database,
  ];
}
