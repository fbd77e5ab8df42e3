import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { unlessMissing } from '../../core/errors/has-code.ts';
import { removeFiles } from '../../system/plain-file.ts';

/** Lists of files that a finished clone moves at the next start. The server deletes them afterwards. */
const pendingLists: ReadonlySet<string> = new Set(['#replace_files', '#old_files', '#new_files']);

async function namesIn(directory: string): Promise<readonly string[]> {
  return (await unlessMissing(readdir(directory))) ?? [];
}

/**
 * Deletes the doublewrite files after a clone has replaced the data of a node. Returns whether there were
 * any.
 *
 * Clone does not touch the recipient's doublewrite files. At the next crash recovery the server finds pages
 * of the old data in them with higher log sequence numbers than those of the new data, and takes them for
 * newer ones. The node is then corrupt ("log sequence number is in the future", failed assertions). Observed
 * with MySQL 9.7.4 for every second clone into a node with a kill afterwards, never with
 * innodb_doublewrite=OFF. Deleting is safe: the files only protect pages that were being written when the
 * server ended, and the server creates new files.
 */
export async function dropStaleDoublewrite(dataDirectory: string): Promise<boolean> {
  const state = await namesIn(join(dataDirectory, '#clone'));
  if (!state.some((name) => pendingLists.has(name))) return false;
  const stale = (await namesIn(dataDirectory)).filter((name) => /^#ib_.*\.b?dblwr$/.test(name));
  await removeFiles(stale.map((name) => join(dataDirectory, name)));
  return true;
}
