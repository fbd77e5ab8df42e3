import Type from 'typebox';
import { copiesOf } from '../../../../agent/operations/copies.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { BackupPlace } from '../../core/operations.ts';
import { ImageStore } from '../../vault/image/image-store.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { instanceId } from '../../../../base/core/ids.ts';
import type { DataCopies } from '../../../../base/engines/engine.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { endBranch, preparedBranches } from '../../../../base/engines/mysql/replication/xa.ts';
import { quoteTable } from '../../../../base/engines/mysql/session/quote.ts';
import { digestOf } from '../../../../base/engines/mysql/table-digest.ts';
import {
  copiesDatabase,
  readTableSizes,
  readUserTables,
} from '../../../../base/engines/mysql/user-tables.ts';
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import { withBackupPlace } from './backup-place.ts';
import { fetchInProcess } from './image-process.ts';
import { replayArchive } from './replay-archive.ts';
import { requireRoom } from './require-room.ts';
import { stalledMs } from '../../../../base/core/progress.ts';
import { chunks } from '../../../../base/core/worker-pool.ts';

/** In MB; reserved for logs and for the other servers of the machine. */
const spareMb = 2048;
const checkedAtOnce = 100;

/**
 * Restores an image and the logs after it, up to a time, on a temporary server next to a storage node's data,
 * and checks every page and every table. Everything is deleted afterwards.
 */
export const tryImageOperation = defineOperation({
  name: 'try-image',
  request: Type.Object({
    /** The storage node whose machine and accounts are used. */
    instanceId: Type.String(),
    /** Whether it is a node of the shard that is restored. */
    isOfShard: Type.Optional(Type.Boolean()),
    place: BackupPlace,
    image: Type.String(),
    /** In µs since 1970. */
    until: Type.Integer(),
  }),
  subject: (request) => request.instanceId,
  async run(
    { signal, instances, secret, report, cleanedUp },
    { instanceId: id, place, image, until, isOfShard },
  ) {
    await cleanedUp();
    const started = performance.now();
    const { datadir } = instances.find(instanceId(id)).engine;
    const found = await withBackupPlace(place, secret, async (opened) => {
      const { bytes, version } = await new ImageStore(opened).manifest(image, signal);
      const progress = (done: number, total: number): void => {
        report({ doing: 'fetching', done, total });
      };
      const copies = copiesOf(instances, id);
      return copies.tryOut(
        {
          begins: () => requireRoom({ directory: datadir, bytes, spareMb, error: 'no_room_for_trial' }),
          fill: (directory) =>
            fetchInProcess({ place, secret, image, directory, isPatient: true, report: progress }, signal),
          purpose: 'test',
          version,
          isOwn: isOfShard === true,
          work: async (engine) => {
            const { session } = engine;
            await replayArchive(engine, { place: opened, until, report }, signal);
            const executed = GtidSet.parse(await executedGtids(session));
            const tables = await checkTables(session, (done, total) => {
              report({ doing: 'checking tables', done, total });
            });
            if (isOfShard !== true) return { tables };
            report({ doing: 'comparing rows', done: 0, total: 0 });
            return { tables, compared: await compareWithServer(copies, { session, executed }, signal) };
          },
        },
        signal,
      );
    });
    return { ...found, seconds: Math.round(performance.now() - started) / 1000 };
  },
});

/**
 * Reads every row and every index.
 * @throws KlusterError backup_damaged naming the damaged tables
 */
async function checkTables(
  session: SqlSession,
  report: (done: number, total: number) => void,
): Promise<number> {
  // Prepared branches would block the check of tables. Aborting them is safe, because the server is
  // temporary.
  for (const name of await preparedBranches(session)) await endBranch(session, name, 'abort');
  // Archived logs do not have the files of tables that were on their way from another shard.
  const tables = (await readUserTables(session)).filter(({ database }) => database !== copiesDatabase);
  const broken: string[] = [];
  for (const [index, some] of [...chunks(tables, checkedAtOnce)].entries()) {
    report(index * checkedAtOnce, tables.length);
    const rows = await session.query(`CHECK TABLE ${some.map(quoteTable).join(', ')}`, {
      timeoutMs: stalledMs,
    });
    // The warnings before an error name the index.
    for (const [name, own] of Map.groupBy(rows, (row) => textOf(row, 'Table')))
      if (own.some((row) => textOf(row, 'Msg_type') === 'error'))
        broken.push(`${name}: ${own.map((row) => textOf(row, 'Msg_text')).join(', ')}`);
  }
  if (broken.length === 0) return tables.length;
  throw new KlusterError('backup_damaged', `restored tables are damaged: ${broken.join('; ')}`);
}

/** Size of all tables that are compared. Reading more would disturb the server. */
const comparedBytes = 1024 * 1024 * 1024;
/** Each takes one of the prepared statements that the server allows all its sessions together. */
const comparedTables = 1000;

interface Restored {
  readonly session: SqlSession;
  /** All transactions that were restored. */
  readonly executed: GtidSet;
}

/**
 * Compares the rows of restored tables with those of the running server. This is only possible while both have
 * the same transactions, so nothing is compared when the server has written since the restored time.
 * @returns the number of compared tables
 * @throws KlusterError backup_damaged naming the tables that differ
 */
async function compareWithServer(
  copies: DataCopies,
  { session: restored, executed }: Restored,
  signal: AbortSignal,
): Promise<number> {
  return copies.ask(async (server) => {
    const isSame = async (): Promise<boolean> => {
      const now = GtidSet.parse(await executedGtids(server));
      return now.contains(executed) && executed.contains(now);
    };
    if (!(await isSame())) return 0;
    const differences: string[] = [];
    let [compared, left] = [0, comparedBytes];
    const all = await readTableSizes(restored);
    // Not the smallest ones, which are often empty.
    const sample = all.filter((_, index) => index % Math.ceil(all.length / comparedTables) === 0);
    for (const { bytes, ...table } of sample) {
      signal.throwIfAborted();
      left -= bytes;
      if (left < 0) break;
      const [there, here] = [await digestOf(server, table), await digestOf(restored, table)];
      if (there !== here)
        differences.push(`${quoteTable(table)} has ${here} after the restore, and ${there} on the server`);
      compared += 1;
    }
    // Another transaction may have caused the differences.
    if (!(await isSame())) return 0;
    if (differences.length === 0) return compared;
    throw new KlusterError('backup_damaged', `restored rows are different: ${differences.join('; ')}`);
  }, signal);
}
