import Type, { type Static } from 'typebox';
import { Check } from 'typebox/value';
import { CopiedTables } from '../../core/operations.ts';
import {
  dropGuardedTables,
  guardedOids,
  guardedTables,
  removeGuards,
  guardConstraint,
  type Guard,
} from '../../engines/restore-guard.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { fixedDelay, retry } from '../../../../base/core/retry.ts';
import { hidden } from '../../../../base/core/user-values.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import { pipePrograms } from '../../../../base/system/pipe-programs.ts';
import { isPassingFault } from '../../../../base/engines/faults.ts';
import { sessionOptions } from '../../../../base/engines/postgres/session-settings.ts';
import { withTextSession } from '../../../../base/engines/postgres/text-session.ts';
import { textOf } from '../../../../base/engines/sql.ts';
import { parseBody } from '../../../../agent/bodies.ts';
import { attachPartitions, partitionIndexes } from '../table-rows/attachments.ts';
import { changedTypes } from '../table-rows/column-types.ts';
import {
  ComputeDatabase,
  connectionOptions,
  dumpEnvironment,
  Selection,
  selectionOptions,
  type SelectedTable,
} from '../table-rows/dump-program.ts';
import { distributeAgain, distributionsOf, withoutGenerated } from '../table-rows/distributed-tables.ts';
import { restoreObjects } from '../table-rows/large-objects.ts';
import { loadingRoleOf, withLoadingRole } from '../table-rows/loading-role.ts';
import { hasMaterializedViews, onlyRefreshes, withoutRefreshes } from '../table-rows/materialized-views.ts';
import { loadsOf } from '../table-rows/owners.ts';
import { missingIdentities } from '../table-rows/replica-identities.ts';
import {
  fitTables,
  keysOf,
  splitAfterIndexes,
  splitAttachments,
  withoutKeys,
} from '../table-rows/restored-definitions.ts';
import { hideRows, rowSecurityOf, secureTables } from '../table-rows/row-security.ts';
import { namesParameter } from '../table-rows/selected-tables.ts';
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
  /** The name of the constraint that keeps writers out; absent in the requests of earlier versions. */
  guard: Type.Optional(Type.String({ minLength: 1, maxLength: 63 })),
  /** Shard numbers of the source cluster with the corresponding ones of the target cluster. */
  shards: Type.Record(Type.String(), Type.String()),
});
type CopyRequest = Static<typeof CopyRequest>;

/** The notes after the load. Those of earlier versions have no OIDs. */
const Loaded = Type.Object({ ...CopiedTables.properties, oids: Type.Optional(Type.Array(Type.String())) });

/** Copies tables with all their dependent objects from one compute node to another, with pg_dump and psql. */
export const copyTablesOperation = defineOperation({
  name: 'copy-tables',
  request: CopyRequest,
  subject: ({ to }) => `tables of ${to.hostaddr}:${String(to.port)}`,
  async run(context, request) {
    const { secret, notes, keep, signal } = context;
    const text = unseal(secret, 'operation-passwords', request.sealedPasswords);
    const passwords = parseBody(Passwords, JSON.parse(text));
    // A load that goes on at another compute node has another role, so it cannot write to these tables.
    const role = loadingRoleOf(`${context.key} ${request.guard ?? ''}`);
    const copy: Copy = {
      context,
      request,
      source: { ...request.from, password: passwords.from },
      superuser: { ...request.to, password: passwords.to },
      guard: { name: request.guard ?? role, roles: [role, request.to.user] },
      role,
    };
    const loaded = Check(Loaded, notes) ? notes : await copyTables(copy);
    // From here on applications can write, so the tables are never loaded again.
    await keep(loaded);
    const { complaints, oids = [] } = loaded;
    // A lost connection must not turn a complete load into a failure.
    await retry({ ...fixedDelay(1000), attempts: 60, signal, when: isPassingFault }, () =>
      withTextSession(copy.superuser, signal, (session) =>
        removeGuards(session, copy.guard.name, oids, signal),
      ),
    );
    return { complaints };
  },
});

interface Copy {
  readonly context: OperationContext;
  readonly request: CopyRequest;
  readonly source: Pipe['to'];
  readonly superuser: Pipe['to'];
  readonly guard: Guard;
  /** It loads the rows. */
  readonly role: string;
}

async function copyTables(copy: Copy): Promise<Static<typeof Loaded>> {
  const { context, request, source, superuser, guard } = copy;
  const { report, signal } = context;
  const { tables } = request;
  const names = await namesOf(source, tables, signal);
  const { complaints, attachments } = await createTables(copy, names);
  const oids = await withTextSession(superuser, signal, (to) => guardedOids(to, guard.name));
  await copyProperties(
    source,
    superuser,
    tables.filter(({ hasRows }) => hasRows),
    signal,
  );
  const security = await withTextSession(source, signal, (session) =>
    rowSecurityOf(session, tables, 'everywhere'),
  );
  await withTextSession(superuser, signal, (session) => hideRows(session, security));
  report({ doing: 'copying rows', done: 0, total: 0 });
  complaints.push(
    ...(await loadRows(copy)),
    ...(await withTextSession(source, signal, (from) =>
      withTextSession(superuser, signal, (to) => restoreObjects(from, to, request)),
    )),
    ...(await completeTables(copy, names, attachments)),
  );
  await withTextSession(source, signal, (from) =>
    withTextSession(superuser, signal, async (to) => {
      await secureTables(to, tables, security);
      const refused = await distributeAgain(to, await distributionsOf(from, tables));
      const copies = refused.length === 0 ? 'distributed' : 'partitioned';
      for (const statement of await storageParametersOf(from, tables, copies)) await to.query(statement);
      complaints.push(...refused, ...(await changedTypes(from, to, names)));
    }),
  );
  if (await withTextSession(source, signal, hasMaterializedViews))
    complaints.push(...(await define(copy, 'post-data', onlyRefreshes)));
  return { complaints, oids: await withTextSession(superuser, signal, (to) => withoutGenerated(to, oids)) };
}

/** Returns complaints. */
async function loadRows({ context, request, source, superuser, role }: Copy): Promise<readonly string[]> {
  const { signal } = context;
  const { loads, relations, complaints } = await withTextSession(source, signal, (from) =>
    withTextSession(superuser, signal, (to) => loadsOf(from, to, request)),
  );
  for (const { owner, options } of loads)
    await withLoadingRole(superuser, { user: role, owner, relations }, signal, (login) =>
      pipe(context, request, {
        dump: ['--section=data', '--include-foreign-data=kluster', ...options],
        read: ['--quiet', '--set=ON_ERROR_STOP=1', '--file=-'],
        password: source.password,
        to: { ...request.to, ...login },
      }),
    );
  return complaints;
}

/** Makes the definitions that come after the rows. Returns complaints. */
async function completeTables(
  copy: Copy,
  names: readonly string[],
  attachments: readonly string[],
): Promise<readonly string[]> {
  const { context, source, superuser } = copy;
  const { signal } = context;
  const keys = await withTextSession(superuser, signal, (session) => keysOf(session, names));
  const wanted = (dump: string): string => withoutRefreshes(withoutKeys(dump, keys));
  if (attachments.length === 0) return define(copy, 'post-data', wanted);
  const inherited = await withTextSession(source, signal, (from) =>
    partitionIndexes(from, attachments, 'inherited'),
  );
  const split = (dump: string) => splitAfterIndexes(wanted(dump), inherited);
  return [
    ...(await define(copy, 'post-data', (dump) => split(dump).indexes)),
    ...(await attachPartitions(superuser, attachments, inherited, signal)),
    ...(await define(copy, 'post-data', (dump) => split(dump).rest)),
  ];
}

/** Returns complaints. */
async function define(
  { context, request, source, superuser }: Copy,
  section: 'pre-data' | 'post-data',
  change: (definitions: string) => string,
): Promise<string[]> {
  context.report({ doing: `copying ${section}`, done: 0, total: 0 });
  const said = await pipe(context, request, {
    dump: [`--section=${section}`, ...selectionOptions(request)],
    read: ['--quiet', '--echo-errors'],
    password: source.password,
    to: superuser,
    change,
  });
  return said === '' ? [] : [said];
}

/**
 * Creates empty tables with guards.
 * @throws KlusterError restored_table_exists, program_failed
 */
async function createTables(
  copy: Copy,
  names: readonly string[],
): Promise<{ complaints: string[]; attachments: readonly string[] }> {
  const { context, request, source, superuser, guard } = copy;
  const { notes, keep, signal } = context;
  // An interrupted attempt may have left rows, and triggers that must not fire for the next ones.
  await withTextSession(superuser, signal, (session) => dropGuardedTables(session, guard.name, signal));
  await keep({ begun: true });
  const keys = await withTextSession(source, signal, (session) => keysOf(session, names));
  const fitting = { tables: names, guard: guardConstraint(guard), keys, shards: request.shards };
  const attachments: string[] = [];
  const complaints = await define(copy, 'pre-data', (definitions) => {
    const split = splitAttachments(definitions, names);
    attachments.push(...split.attachments);
    return fitTables(split.rest, fitting);
  });
  const withRows = await namesOf(
    source,
    request.tables.filter(({ hasRows }) => hasRows),
    signal,
  );
  const there = new Set(await namesOf(superuser, request.tables, signal));
  const own = new Set(await withTextSession(superuser, signal, (to) => guardedTables(to, guard.name)));
  const taken = withRows.find((name) => there.has(name) && !own.has(name));
  if (taken !== undefined) throw new KlusterError('restored_table_exists', `${taken} is there already`);
  // Views and sequences have no guard, and an earlier attempt leaves some of them.
  const other = notes === null ? /relation .* already exists/.exec(complaints.join('\n'))?.[0] : undefined;
  if (other !== undefined) throw new KlusterError('restored_table_exists', other);
  // A view may need tables that are not restored.
  const missing = withRows.filter((name) => !there.has(name));
  if (missing.length > 0)
    throw new KlusterError('program_failed', `${missing.join(', ')} could not be defined: ${hidden}`, {
      userValues: [complaints.join('\n')],
    });
  return { complaints, attachments };
}

/** Those that exist, as PostgreSQL prints them. */
async function namesOf(
  database: Pipe['to'],
  tables: readonly SelectedTable[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const rows = await withTextSession(database, signal, (session) =>
    session.rows(
      `SELECT to_regclass(name)::text AS name FROM json_array_elements_text($1::json) AS name
        WHERE to_regclass(name) IS NOT NULL`,
      [namesParameter(tables)],
    ),
  );
  return rows.map((row) => textOf(row, 'name'));
}

/** Those that pg_dump leaves out for foreign tables. */
async function copyProperties(
  source: Pipe['to'],
  target: Pipe['to'],
  tables: readonly SelectedTable[],
  signal: AbortSignal,
): Promise<void> {
  await withTextSession(source, signal, (from) =>
    withTextSession(target, signal, async (to) => {
      for (const statement of await persistenceOf(from, tables, 'distributed')) await to.query(statement);
      for (const statement of await missingIdentities(from, to, tables)) await to.query(statement);
    }),
  );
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
  const from = [...connectionOptions(request.from), ...dump, '--no-blobs'];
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
