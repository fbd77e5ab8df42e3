import { createHash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';

/**
 * A socket path has at most 107 characters (sun_path of unix(7)); PostgreSQL appends its file name and
 * `.lock`.
 */
const longestDirectory = 107 - '/.s.PGSQL.65535.lock'.length;

const outsideName = 'kluster-run-';

/**
 * The directory for the sockets of an instance: in its data directory, or a separate one for temporary files
 * if the path is too long for a socket.
 */
export function socketDirectory(instanceDirectory: string): string {
  const inside = join(instanceDirectory, 'run');
  if (Buffer.byteLength(inside) <= longestDirectory) return inside;
  const name = createHash('sha256').update(instanceDirectory).digest('hex').slice(0, 16);
  return join(tmpdir(), `${outsideName}${name}`);
}

/** Whether the directory is lost when the system deletes temporary files, as Debian does at each boot. */
export function isTemporary(directory: string): boolean {
  return dirname(directory) === tmpdir() && basename(directory).startsWith(outsideName);
}

/** Additional directories of an instance because of `socketDirectory`. */
export function directoriesOutside(instanceDirectory: string, sockets: string): readonly string[] {
  return sockets.startsWith(`${instanceDirectory}/`) ? [] : [sockets];
}
