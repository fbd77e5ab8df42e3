import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { pathSpace } from '../../../../agent/path-space.ts';

const mebibyte = 1024 * 1024;

export interface NeededRoom {
  readonly directory: string;
  readonly bytes: number;
  /** In MB; stays free for the servers of the machine. */
  readonly spareMb: number;
  readonly error: 'no_room_for_copy' | 'no_room_for_restore' | 'no_room_for_trial';
}

/** @throws KlusterError of the kind `error` when the disk has too little free space */
export async function requireRoom({ directory, bytes, spareMb, error }: NeededRoom): Promise<void> {
  const { availableMb } = await pathSpace(directory);
  const neededMb = Math.ceil(bytes / mebibyte) + spareMb;
  if (availableMb >= neededMb) return;
  const room = `${String(availableMb)} MiB are free at ${directory}, ${String(neededMb)} are needed`;
  throw new KlusterError(error, room);
}
