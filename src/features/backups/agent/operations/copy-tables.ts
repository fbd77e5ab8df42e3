import Type, { type Static } from 'typebox';
import type { CopiedTables } from '../../core/operations.ts';
import { partitionShard } from '../../core/ordinary-tables.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import { pipePrograms } from '../../../../base/system/pipe-programs.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { sessionOptions } from '../../../../base/engines/postgres/session-settings.ts';
import { withTextSession } from '../../../../base/engines/postgres/text-session.ts';
import { parseBody } from '../../../../agent/bodies.ts';
import {
  ComputeDatabase,
  connectionOptions,
  dumpEnvironment,
  Selection,
  selectionOptions,
  type SelectedTable,
} from '../table-rows/dump-program.ts';
import { distributeAgain, distributionsOf } from '../table-rows/distributed-tables.ts';
import { restoreObjects } from '../table-rows/large-objects.ts';
import { withLoadingRole } from '../table-rows/loading-role.ts';
import { hideRows, rowSecurityOf, secureTables } from '../table-rows/row-security.ts';
import { storageParametersOf } from '../table-rows/storage-parameters.ts';
import { persistenceOf } from '../table-rows/unlogged-tables.ts';
import { defineOperation, type OperationContext } from '../../../../agent/operations/operation.ts';

const Passwords = Type.Object({ from: Type.String(), to: Type.String() });

const CopyRequest = Type.Object({
  from: ComputeDatabase,
  to: ComputeDatabase,
  /** Both passwords as encrypted JSON. */
  sealedPasswords: Type.String({ maxLength: 10_000, pattern: '^[\\w-]+$' }),
  ...Selection,
  /** Shard numbers of the source cluster with the corresponding ones of the target cluster. */
  shards: Type.Record(Type.String(), Type.String()),
});
type CopyRequest = Static<typeof CopyRequest>;

/** Copies tables with all their dependent objects from one compute node to another, with pg_dump and psql. */
export const copyTablesOperation = defineOperation({
  name: 'copy-tables',
  request: CopyRequest,
  subject: ({ to }) => `tables of ${to.hostaddr}:${String(to.port)}`,
  async run(context, request) {
    const { secret, report, notes, keep, signal } = context;
    const { tables } = request;
    const text = unseal(secret, 'operation-passwords', request.sealedPasswords);
    const passwords = parseBody(Passwords, JSON.parse(text));
    const superuser = { ...request.to, password: passwords.to };
    // After an interruption, the tables and some rows may be there from the earlier attempt.
    const isRepeated = notes !== null;
    await keep({ begun: true });
    const complaints: string[] = [];
    const define = async (section: 'pre-data' | 'post-data'): Promise<void> => {
      report({ doing: `copying ${section}`, done: 0, total: 0 });
      const read = ['--quiet', '--echo-errors'];
      const options = { dump: [`--section=${section}`], read, password: passwords.from, to: superuser };
      const said = await pipe(context, request, {
        ...options,
        change: (definitions) => renumbered(definitions, request.shards),
      });
      if (said !== '') complaints.push(said);
    };
    await define('pre-data');
    const taken = isRepeated ? undefined : complaints.join('\n').match(/relation .* already exists/)?.[0];
    if (taken !== undefined) throw new KlusterError('restored_table_exists', taken);
    const source = { ...request.from, password: passwords.from };
    await copyPersistence(source, superuser, tables, signal);
    const security = await withTextSession(source, signal, (session) =>
      rowSecurityOf(session, tables, 'everywhere'),
    );
    report({ doing: 'copying rows', done: 0, total: 0 });
    await withLoadingRole(superuser, { key: context.key, tables }, signal, async (login) => {
      await withTextSession(superuser, signal, (session) => hideRows(session, security, login.user));
      await pipe(context, request, {
        dump: ['--section=data', '--include-foreign-data=kluster'],
        read: ['--quiet', '--set=ON_ERROR_STOP=1', ...(isRepeated ? emptied(tables) : []), '--file=-'],
        password: passwords.from,
        to: { ...request.to, ...login },
      });
    });
    complaints.push(
      ...(await withTextSession(source, signal, (from) =>
        withTextSession(superuser, signal, (to) => restoreObjects(from, to, request)),
      )),
    );
    await define('post-data');
    await withTextSession(superuser, signal, (session) => secureTables(session, tables, security));
    await withTextSession(source, signal, (from) =>
      withTextSession(superuser, signal, async (to) => {
        const refused = await distributeAgain(to, await distributionsOf(from, tables));
        const copies = refused.length === 0 ? 'distributed' : 'partitioned';
        for (const statement of await storageParametersOf(from, tables, copies)) await to.query(statement);
        complaints.push(...refused);
      }),
    );
    return { complaints } satisfies Static<typeof CopiedTables>;
  },
});

async function copyPersistence(
  source: Pipe['to'],
  target: Pipe['to'],
  tables: readonly SelectedTable[],
  signal: AbortSignal,
): Promise<void> {
  const statements = await withTextSession(source, signal, (from) =>
    persistenceOf(from, tables, 'distributed'),
  );
  await withTextSession(target, signal, async (to) => {
    for (const statement of statements) await to.query(statement);
  });
}

interface Pipe {
  readonly dump: readonly string[];
  readonly read: readonly string[];
  /** Of the source. */
  readonly password: string;
  readonly to: ComputeDatabase & { readonly password: string };
  readonly change?: (text: string) => string;
}

/** Loads with psql what pg_dump writes. Returns the complaints of psql. */
async function pipe(
  { instances, signal }: OperationContext,
  request: CopyRequest,
  { dump, read, password, to, change }: Pipe,
): Promise<string> {
  const { installation, user } = await instances.engines.programs('postgres');
  const from = [...connectionOptions(request.from), ...dump, '--no-blobs', ...selectionOptions(request)];
  const into = [...connectionOptions(to), '--no-psqlrc', ...read];
  const programs = {
    from: { command: installation.command('pg_dump', from), env: dumpEnvironment(password) },
    to: {
      command: installation.command('psql', into),
      env: { PGPASSWORD: to.password, PGOPTIONS: sessionOptions, PGAPPNAME: 'kluster' },
    },
    user,
  };
  return pipePrograms({ ...programs, ...(change !== undefined && { change }) }, signal);
}

const emptied = (tables: readonly SelectedTable[]): readonly string[] =>
  tables
    .filter(({ hasRows }) => hasRows)
    .map(({ schema, table }) => `--command=DELETE FROM ${quoteIdentifier(schema)}.${quoteIdentifier(table)}`);

/** The shard option of a foreign table, as pg_dump writes it: on a separate line. */
const shardOption = /^( {4}shard ')(\d+)(',?)$/;

/** Replaces the shard numbers by those of the target cluster. */
function renumbered(definitions: string, shards: Readonly<Record<string, string>>): string {
  return definitions
    .replace(partitionShard, (_all, key: string, shard: string) => {
      const here = shard === 'all' ? shard : shards[shard];
      return here === undefined ? `${key};` : `${key}\nWITH (shard='${here}');`;
    })
    .split('\n')
    .map((line) =>
      line.replace(shardOption, (all, before: string, number: string, after: string) => {
        const here = shards[number];
        return here === undefined ? all : `${before}${here}${after}`;
      }),
    )
    .join('\n');
}
