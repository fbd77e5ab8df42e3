import type { Static } from 'typebox';
import { copiesOf } from '../../../../agent/operations/copies.ts';
import type { OperationContext } from '../../../../agent/operations/operation.ts';
import { instanceId as parseId } from '../../../../base/core/ids.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { BackupPlace } from '../../core/operations.ts';
import { ImageStore, type ImagePlace } from '../../vault/image/image-store.ts';
import { withBackupPlace } from './backup-place.ts';
import { fetchInProcess } from './image-process.ts';
import { replayArchive } from './replay-archive.ts';
import { requireRoom } from './require-room.ts';

/** In MB; for the logs of the temporary server, and for the server beside it, which keeps writing. */
const spareMb = 512;

interface PastOrder {
  /** The server whose machine and accounts are used. */
  readonly instanceId: string;
  readonly place: Static<typeof BackupPlace>;
  readonly image: string;
  /** In µs since 1970. */
  readonly until: number;
}

/** A temporary server with the data of an earlier time. It accepts no other clients. */
export interface PastServer {
  readonly session: SqlSession;
  /** Goes on to a later time, in µs since 1970. */
  readonly replayUntil: (until: number) => Promise<void>;
  /** Opens the place of another backup for `work`. */
  readonly withPlace: <T>(
    place: Static<typeof BackupPlace>,
    work: (opened: ImagePlace) => Promise<T>,
  ) => Promise<T>;
}

/**
 * Restores an image and the logs after it for `work`, and deletes the server afterwards.
 * @throws KlusterError no_room_for_restore
 */
export function withPastServer<T>(
  { signal, instances, secret, report }: OperationContext,
  { instanceId, place, image, until }: PastOrder,
  work: (server: PastServer) => Promise<T>,
): Promise<T> {
  const withPlace: PastServer['withPlace'] = (sealed, use) => withBackupPlace(sealed, secret, use);
  const progress = (done: number, total: number): void => {
    report({ doing: 'fetching', done, total });
  };
  return withPlace(place, async (opened) => {
    const { bytes, version } = await new ImageStore(opened).manifest(image, signal);
    const {
      engine: { datadir },
      record,
    } = instances.find(parseId(instanceId));
    return copiesOf(instances, instanceId).tryOut(
      {
        purpose: 'restore',
        version,
        // A stopped instance only lends its directory, and is not updated with the servers that wrote the logs.
        isOwn: record.desired === 'running',
        begins: () => requireRoom({ directory: datadir, bytes, spareMb, error: 'no_room_for_restore' }),
        fill: (directory) =>
          fetchInProcess({ place, secret, image, directory, isPatient: false, report: progress }, signal),
        work: async (engine) => {
          const replayUntil = (time: number): Promise<void> =>
            replayArchive(engine, { place: opened, until: time, report }, signal);
          await replayUntil(until);
          return work({ session: engine.session, replayUntil, withPlace });
        },
      },
      signal,
    );
  });
}
