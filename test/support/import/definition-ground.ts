import { join } from 'node:path';
import { expect } from 'vitest';
import { unpackedNewerPostgres } from '../../../scripts/setup/newer-postgres.ts';
import {
  engineUser,
  findPostgres,
  type PostgresInstallation,
} from '../../../src/base/engines/installation/installation.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlAddress, SqlRow } from '../../../src/base/engines/sql.ts';
import { noChoices, type Finding, type ImportChoices } from '../../../src/features/imports/core/findings.ts';
import type { SourceAddress } from '../../../src/base/core/imports/source-address.ts';
import {
  checkImport,
  type CheckResult,
} from '../../../src/features/imports/engines/postgres/check/check-import.ts';
import {
  activateTarget,
  completeTarget,
  createTargetDatabase,
  defineTarget,
  type DefineRequest,
} from '../../../src/features/imports/engines/postgres/define/define-target.ts';
import { runProgram } from '../../../src/base/system/run-program.ts';
import type { ComputeNode } from '../compute-node.ts';

const deadlineMs = 480_000;

/** The newest PostgreSQL, and those in KLUSTER_TEST_SOURCES: directories with `bin`, which colons separate. */
export async function otherSourceVersions(): Promise<readonly PostgresInstallation[]> {
  const [usual, newest] = await Promise.all([findPostgres(), unpackedNewerPostgres()]);
  const directories = (process.env['KLUSTER_TEST_SOURCES'] ?? '').split(':').filter((one) => one !== '');
  // findPostgres refuses versions that a compute node cannot have.
  const given = (directory: string): PostgresInstallation => ({
    ...usual,
    directory,
    command: (program, args) => ({ file: join(directory, 'bin', program), args }),
  });
  return [...(newest === undefined ? [] : [newest]), ...directories.map(given)];
}

export const run = (address: SqlAddress, text: string): Promise<readonly SqlRow[]> =>
  withPostgres({ ...address, statementTimeoutMs: deadlineMs }, AbortSignal.timeout(deadlineMs), (session) =>
    session.query(text),
  );

/** pg_dump lists the roles of a policy as they happen to be stored in pg_authid. */
const withSortedRoles = (statement: string): string =>
  statement.replace(/(?<=^CREATE POLICY .* TO ).*?(?= USING )/u, (roles) =>
    roles.split(', ').toSorted().join(', '),
  );

/** The statements of `pg_dump --schema-only`, sorted. */
export async function dumpedDefinitions(
  address: SqlAddress,
  installation: PostgresInstallation,
): Promise<readonly string[]> {
  const { hostaddr, port, user, password, database = 'postgres' } = address;
  const options = ['--schema-only', '-h', hostaddr, '-p', String(port), '-U', user, database];
  const stdout = await runProgram('pg_dump', {
    ...installation.command('pg_dump', options),
    env: { PGPASSWORD: password },
    user: await engineUser(),
    cwd: '/',
    signal: AbortSignal.timeout(deadlineMs),
    deadlineMs,
  });
  return stdout
    .replaceAll(/^(?:--|\\|SET ).*\n/gmu, '')
    .split(/;\n/u)
    .map((statement) => withSortedRoles(statement.trim()))
    .filter((statement) => !/\bkluster\b/u.test(statement))
    .toSorted();
}

export const errorsOf = ({ report }: CheckResult): readonly Finding[] =>
  report.findings.filter(({ severity }) => severity === 'error');

/** The definitions of one import, on a compute node without a manager. */
export class DefinitionImport {
  readonly source: SourceAddress;
  /** The database of the cluster, as a superuser. */
  readonly address: SqlAddress;
  readonly #node: ComputeNode;

  constructor(node: ComputeNode, source: SourceAddress, database = source.database) {
    this.#node = node;
    this.source = source;
    this.address = { ...node.address, database };
  }

  get #target() {
    return {
      name: 'kluster_import_1_test',
      comps: [this.address],
      signal: AbortSignal.timeout(deadlineMs),
      source: this.source,
    };
  }

  check(choices: Partial<ImportChoices> = {}): Promise<CheckResult> {
    const shards = this.#node.topology.shards.map(({ id }) => id);
    return checkImport({
      ...this.#target,
      shards,
      choices: { ...noChoices, ...choices },
      bytesPerSecond: null,
    });
  }

  /** Fails the test if the check has found an obstacle. */
  request(checked: CheckResult): DefineRequest {
    expect(errorsOf(checked)).toEqual([]);
    return { ...this.#target, plan: checked.plan ?? expect.fail('there is no plan') };
  }

  /** All steps, without rows. */
  async define(checked: CheckResult): Promise<void> {
    const request = this.request(checked);
    await createTargetDatabase(request);
    await defineTarget(request);
    expect(await completeTarget(request)).toEqual([]);
    expect(await activateTarget(request)).toEqual([]);
  }
}
