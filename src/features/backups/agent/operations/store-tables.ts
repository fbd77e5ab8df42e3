import Type, { type Static } from 'typebox';
import { BackupPlace, Retained } from '../../core/operations.ts';
import { keptImages } from '../../../../base/core/backups/retention.ts';
import { generatedPartitions } from '../table-rows/distributed-tables.ts';
import { ordinaryTables } from '../../core/ordinary-tables.ts';
import { objectStatements } from '../../../../base/engines/postgres/large-objects.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import { runProgram } from '../../../../base/system/run-program.ts';
import {
  listTableCopies,
  removeOtherTableCopies,
  TableCopyWriter,
  type TableCopy,
} from '../../vault/table-copies.ts';
import type { SealedFolder } from '../../vault/sealed-folder.ts';
import { parseBody } from '../../../../agent/bodies.ts';
import { selectedObjects } from '../table-rows/large-objects.ts';
import { readRows } from '../table-rows/read-rows.ts';
import { fullIdentitiesOf } from '../table-rows/replica-identities.ts';
import { rowSecurityOf } from '../table-rows/row-security.ts';
import { withSnapshot } from '../table-rows/snapshot.ts';
import { storageParametersOf } from '../table-rows/storage-parameters.ts';
import { persistenceOf } from '../table-rows/unlogged-tables.ts';
import { withBackupPlace } from './backup-place.ts';
import {
  ComputeDatabase,
  connectionOptions,
  dumpEnvironment,
  Selection,
  selectionOptions,
} from '../table-rows/dump-program.ts';
import { defineOperation, type OperationContext } from '../../../../agent/operations/operation.ts';

const Passwords = Type.Object({ compute: Type.String(), storage: Type.String() });

const Request = Type.Object({
  place: BackupPlace,
  /** Has the copies from before the encryption was turned on or off. */
  formerPlace: Type.Optional(BackupPlace),
  /** Id of the copy. */
  copy: Type.String(),
  /** The name in requests, such as `postgres_$$_public.t1`. */
  name: Type.String(),
  from: ComputeDatabase,
  /** Both passwords as encrypted JSON. */
  sealedPasswords: Type.String({ maxLength: 10_000, pattern: '^[\\w-]+$' }),
  ...Selection,
  /** The primaries of all shards. */
  shards: Type.Array(Type.Object({ id: Type.Integer(), hostaddr: Type.String(), port: Type.Integer() })),
  storageUser: Type.String(),
  retention: Retained,
});
type Request = Static<typeof Request>;

/** In ms; definitions only. */
const definitionsMs = 600_000;

/**
 * Stores tables as SQL text: definitions as pg_dump writes them, and the rows of one moment. Then deletes copies that
 * are too old.
 */
export const storeTablesOperation = defineOperation({
  name: 'store-tables',
  request: Request,
  subject: ({ place, name }) => `copies of ${name} in ${place.folder}`,
  run: (context, request) =>
    withBackupPlace(request.place, context.secret, async (folder) => {
      const copy = await store(context, request, folder);
      const prune = (...former: readonly SealedFolder[]): Promise<void> =>
        removeOld([folder, ...former], request.retention, context.signal);
      const { formerPlace } = request;
      await (formerPlace === undefined ? prune() : withBackupPlace(formerPlace, context.secret, prune));
      return { bytes: copy.bytes, takenAt: copy.takenAt };
    }),
});

async function removeOld(
  folders: readonly SealedFolder[],
  retention: Request['retention'],
  signal: AbortSignal,
): Promise<void> {
  const kept = keptImages(await listTableCopies(folders, signal), retention, new Date());
  for (const folder of folders) {
    const keptThere = kept.filter((copy) => copy.folder === folder);
    await removeOtherTableCopies(folder, keptThere, signal);
  }
}

async function store(context: OperationContext, request: Request, folder: SealedFolder): Promise<TableCopy> {
  const { signal, secret, report } = context;
  const { from, shards, storageUser: user, name } = request;
  const text = unseal(secret, 'operation-passwords', request.sealedPasswords);
  const passwords = parseBody(Passwords, JSON.parse(text));
  const writer = new TableCopyWriter(folder, request.copy, signal);
  const add = async (part: string): Promise<void> => {
    await writer.add(part);
    report({ doing: 'storing', done: writer.bytes, total: 0 });
  };
  const source = {
    compute: { ...from, password: passwords.compute },
    primaries: shards.map((shard) => ({ ...shard, user, password: passwords.storage })),
  };
  return withSnapshot(source, request, signal, async (session, { listed, sharded: tables }) => {
    const selected = { ...request, tables: [...listed] };
    const takenAt = new Date().toISOString();
    const generated = await generatedPartitions(session);
    const dump = (options: readonly string[]) => definitions(context, selected, passwords.compute, options);
    await add(ordinaryTables(await dump(['--section=pre-data']), generated));
    const properties = [
      ...(await persistenceOf(session, tables, 'partitioned')),
      ...(await storageParametersOf(session, tables, 'partitioned')),
      ...(await fullIdentitiesOf(session, tables)),
    ];
    for (const statement of properties) await add(`${statement};\n`);
    for (const table of tables) for await (const lines of readRows(session, table)) await add(lines);
    for (const { id } of await selectedObjects(session, selected))
      for await (const statement of objectStatements(session, id)) await add(statement);
    // Values of sequences, and rows that are on the compute node. After the rows, so that no sequence is behind them.
    await add(await dump(['--section=data']));
    await add(ordinaryTables(await dump(['--section=post-data'])));
    for (const { statement } of await rowSecurityOf(session, tables, 'shards')) await add(`${statement};\n`);
    return writer.finish({ tables: name, takenAt });
  });
}

/** Without owners and privileges: the copy belongs to the role that loads it. */
async function definitions(
  { instances, signal }: OperationContext,
  request: Request,
  password: string,
  options: readonly string[],
): Promise<string> {
  const { installation, user } = await instances.engines.programs('postgres');
  const { file, args } = installation.command('pg_dump', [
    ...connectionOptions(request.from),
    ...options,
    '--no-blobs',
    '--no-owner',
    '--no-privileges',
    '--exclude-schema=kluster',
    ...selectionOptions(request),
  ]);
  const env = dumpEnvironment(password);
  const run = { file, args, env, user, cwd: '/', signal, deadlineMs: definitionsMs };
  return runProgram('pg_dump', run);
}
