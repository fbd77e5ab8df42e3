import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import { withPlainFile } from '../../../system/plain-file.ts';
import { numberOf, textOf, type SqlSession, overAllTables } from '../../sql.ts';

/** Tables with another size of pages are left out. */
export const pageBytes = 16_384;
/** In bytes. Reading a smaller file takes less than a tenth of a second. */
const smallestBytes = 64 * 1024 * 1024;
/** In ms. On a file system with a coarse clock, a write soon after another one may not change the modification time. */
const settledMs = 2000;

/** The file of a large table at a moment when nothing was writing to it. */
export const QuietTable = Type.Object({
  /** Relative to the data directory. */
  path: Type.String(),
  /** Number of its tablespace. */
  space: Type.Integer(),
  bytes: Type.Integer(),
  /** Differs if the file was replaced, also by one with the same inode. */
  identity: Type.String(),
  /** Differs after each write. */
  version: Type.String(),
});
export type QuietTable = Static<typeof QuietTable>;
type Table = Pick<QuietTable, 'path' | 'space'>;

/** Without encrypted tables, because a clone changes their headers, and without tables outside the data directory. */
export async function largeTables(session: SqlSession): Promise<readonly Table[]> {
  const rows = await session.rows(
    `SELECT SPACE AS space, PATH AS path
       FROM information_schema.INNODB_TABLESPACES JOIN information_schema.INNODB_DATAFILES USING (SPACE)
      WHERE SPACE_TYPE = 'Single' AND PAGE_SIZE = ? AND ZIP_PAGE_SIZE = 0 AND ENCRYPTION = 'N' AND FILE_SIZE >= ?`,
    [pageBytes, smallestBytes],
    overAllTables,
  );
  return rows.flatMap((row) => {
    const path = /^\.\/([^/.]+\/[^/]+\.ibd)$/.exec(textOf(row, 'path'))?.[1];
    return path === undefined ? [] : { path, space: numberOf(row, 'space') };
  });
}

/** Leaves out the tables whose files in `directory` are missing, or were written a moment ago. */
export async function quietTables(
  directory: string,
  tables: readonly Table[],
): Promise<readonly QuietTable[]> {
  const quiet: QuietTable[] = [];
  for (const { path, space } of tables) {
    const found = await withPlainFile(join(directory, path), (file) => file.stat({ bigint: true }));
    if (found === null || Date.now() - Number(found.mtimeMs) < settledMs) continue;
    const { ino, birthtimeNs, mtimeNs, ctimeNs, size } = found;
    // Without a time of birth, a changed file cannot be told from an imported one.
    const identity = [space, ino, birthtimeNs === 0n ? ctimeNs : birthtimeNs].join(' ');
    quiet.push({ path, space, bytes: Number(size), identity, version: [mtimeNs, ctimeNs, size].join(' ') });
  }
  return quiet;
}

/** The tables whose files have not changed since `quietTables` returned them. */
export async function stillQuiet(
  directory: string,
  before: readonly QuietTable[],
): Promise<readonly QuietTable[]> {
  const earlier = byPath(before);
  return (await quietTables(directory, before)).filter(({ path, identity, version }) => {
    const table = earlier.get(path);
    return table?.identity === identity && table.version === version;
  });
}

export const byPath = (tables: readonly QuietTable[]): ReadonlyMap<string, QuietTable> =>
  new Map(tables.map((table) => [table.path, table]));
