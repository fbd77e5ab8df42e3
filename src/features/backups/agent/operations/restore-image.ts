import Type from 'typebox';
import { BackupPlace } from '../../core/operations.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { instanceId } from '../../../../base/core/ids.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { readTablesWithoutFiles } from '../../../../base/engines/mysql/user-tables.ts';
import { preparedBranches } from '../../../../base/engines/mysql/replication/xa.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { withBackupPlace } from './backup-place.ts';
import { fetchInProcess } from './image-process.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { replayArchive } from './replay-archive.ts';

/**
 * Replaces all data of a storage node by an image and the logs after it, up to a time. Then starts its server
 * read-only, with the accounts of its own cluster. Prepared branches stay open, because only the manager
 * knows the state of the other shards.
 */
export const restoreImageOperation = defineOperation({
  name: 'restore-image',
  request: Type.Object({
    instanceId: Type.String(),
    place: BackupPlace,
    image: Type.String(),
    until: Type.Integer(),
    /** GTID of the first transaction that is not replayed. */
    before: Type.Optional(Type.String()),
  }),
  subject: (request) => request.instanceId,
  async run({ signal, instances, secret, report }, { instanceId: id, place, image, until, before }) {
    const found = { gtids: '', prepared: [] as string[] };
    const progress = (done: number, total: number): void => {
      report({ doing: 'fetching', done, total });
    };
    await withBackupPlace(place, secret, (opened) =>
      instances.find(instanceId(id)).refill(signal, (copies, started) =>
        copies.install(
          (directory) =>
            fetchInProcess({ place, secret, image, directory, isPatient: false, report: progress }, started),
          async (engine) => {
            await replayArchive(engine, { place: opened, until, before, report }, started);
            await requireFiles(engine.session);
            found.gtids = await executedGtids(engine.session);
            found.prepared = [...(await preparedBranches(engine.session))];
          },
          started,
        ),
      ),
    );
    return found;
  },
});

/**
 * Logs do not have the files that a move has imported. Only the image that the move has stored has them, and a restore
 * begins with an older one if that image has failed its test.
 * @throws KlusterError restore_time_unreachable
 */
async function requireFiles(session: SqlSession): Promise<void> {
  const tables = await readTablesWithoutFiles(session);
  if (tables.length === 0) return;
  throw new KlusterError(
    'restore_time_unreachable',
    `the image is older than the move of ${tables.join(', ')}, and later ones have failed their tests: choose a time before the move, or after the next backup`,
  );
}
