import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '../../core/errors/has-code.ts';
import { filesBelow } from '../../system/file-tree.ts';
import { moveFile, readPart, withPlainFile } from '../../system/plain-file.ts';
import { unfinishedFile } from './table-files.ts';
import { copiesDatabase } from './user-tables.ts';

/** In the header of the first page (FIL_PAGE_SPACE_ID). */
const tablespaceIdAt = 34;

/**
 * Call it before the server starts. Files that were copied from another server keep the ids of its tablespaces
 * until they are imported. If a tablespace of this server has the same id, the server refuses to start
 * ("Multiple files found for the same tablespace ID"). So such a file gets a name that the server does not look
 * at; the import then fails, and the move ends.
 */
export async function hideCopies(dataDirectory: string): Promise<void> {
  const copies = await copiesIn(dataDirectory);
  if (copies.length === 0) return;
  const ids = new Map<string, number>();
  for (const { path } of await filesBelow(dataDirectory)) {
    if (path.endsWith('.ibd')) ids.set(path, await tablespaceId(join(dataDirectory, path)));
  }
  for (const copy of copies) {
    const isTwice = [...ids].some(([path, id]) => path !== copy && id === ids.get(copy));
    if (!isTwice) continue;
    await moveFile(join(dataDirectory, copy), unfinishedFile(join(dataDirectory, copy)));
    ids.delete(copy);
  }
}

/**
 * Copies that may not be imported yet, because their `.cfg` files are removed after the import. The last one comes
 * first: tables are imported in the order of their numbers, and an imported one has a new id.
 */
async function copiesIn(dataDirectory: string): Promise<readonly string[]> {
  const names = await readdir(join(dataDirectory, copiesDatabase)).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT')) return [];
    throw error;
  });
  return names
    .filter((name) => name.endsWith('.cfg'))
    .map((name) => `${copiesDatabase}/${name.replace(/cfg$/, 'ibd')}`)
    .toSorted((left, right) => right.localeCompare(left, 'en', { numeric: true }));
}

async function tablespaceId(path: string): Promise<number> {
  const bytes = await withPlainFile(path, (file) => readPart(file, tablespaceIdAt, 4));
  return bytes?.length === 4 ? bytes.readUInt32BE() : 0;
}
