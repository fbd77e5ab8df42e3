import { snapshotDeadlineMs, type SnapshotTrial } from '../../../core/definition-snapshot.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { runProgram } from '../../../system/run-program.ts';
import type { EngineUser, PostgresInstallation } from '../../installation/installation.ts';
import { quoteIdentifier } from '../quote.ts';
import { singleUserArguments } from '../template.ts';
import { strictSetting } from './proof.ts';

interface EmptyServer {
  readonly installation: PostgresInstallation;
  readonly directory: string;
  readonly user: EngineUser;
  /** Every compute node has them from its start. */
  readonly superusers: readonly string[];
  /** The file with which the certificates of the shards are checked. */
  readonly authority: string | undefined;
  readonly signal: AbortSignal;
}

/** The statements have secrets, so only the code and the message of an error are shown. */
const settings = [
  'log_min_error_statement=panic',
  'log_error_verbosity=terse',
  'log_min_messages=fatal',
  'log_line_prefix=%e ',
  'search_path=pg_catalog,pg_temp',
  'shared_buffers=32MB',
  'max_wal_size=128MB',
  `${strictSetting}=on`,
];

/** Not those of connections, locks and resources, as in `kluster_is_passing_error()`. */
const lastingError = /\b(?!08|40|5[378]|55P03|55006|HV)[\dA-Z]{5} FATAL: +(.*)/;

/** In single-user mode, a statement ends with its line. */
const inOneLine = (text: string): string => `convert_from('\\x${Buffer.from(text).toString('hex')}', 'UTF8')`;

/**
 * Loads a snapshot in single-user mode. Such a server has no port and no workers, and ends with its input, also if the agent is killed.
 * @returns why the snapshot does not load; null if it does
 * @throws KlusterError if this could not be found out
 */
export async function trySnapshot(
  { installation, directory, user, superusers, authority, signal }: EmptyServer,
  { parts, postgresMajor, topology }: SnapshotTrial,
): Promise<string | null> {
  if (Number.parseInt(installation.version, 10) < postgresMajor)
    throw new KlusterError(
      'version_mismatch',
      `the snapshot needs PostgreSQL ${String(postgresMajor)}, but this machine makes compute nodes with ${installation.version}`,
    );
  const all = [...settings, `kluster.authority_file=${authority ?? ''}`];
  const run = (database: string, statements: readonly string[]): Promise<string> =>
    runProgram('the trial of a snapshot', {
      ...installation.command('postgres', singleUserArguments(directory, database, all)),
      input: `SELECT kluster.begin_trial(${inOneLine(topology)})\n${statements.join('\n')}\n`,
      user,
      cwd: directory,
      signal,
      deadlineMs: snapshotDeadlineMs,
    });
  await run(
    'postgres',
    superusers.map((name) => `CREATE ROLE ${quoteIdentifier(name)} LOGIN SUPERUSER`),
  );
  for (const { database, items } of parts) {
    try {
      await run(
        database,
        items.map(
          ({ role, shard, source }) =>
            `SELECT kluster.try_item(${inOneLine(role)}, ${String(shard)}, ${inOneLine(source)})`,
        ),
      );
    } catch (error) {
      const [, reason] = lastingError.exec(error instanceof KlusterError ? error.message : '') ?? [];
      if (reason === undefined) throw error;
      return `in database ${database}: ${reason}`;
    }
  }
  return null;
}
