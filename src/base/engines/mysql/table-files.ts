import { constants } from 'node:fs';
import { open, rename, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '../../core/errors/has-code.ts';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import type { EngineUser } from '../../system/engine-user.ts';
import { syncDirectory } from '../../system/file-tree.ts';
import { atEntry } from '../../system/held-directory.ts';
import { chownFile, removeFiles, withPlainFile } from '../../system/plain-file.ts';
import type { TableFiles } from '../table-files.ts';

/** Directory and file, in the server's encoding of database and table names. */
const pattern = /^[\w@#$-]+\/[\w@#$-]+\.(ibd|cfg)$/;
const { O_CREAT, O_EXCL, O_NOFOLLOW, O_WRONLY } = constants;
const mode = 0o640;

/** The name of a file until it is complete. The server does not look at it. */
export const unfinishedFile = (path: string): string => `${path}.part`;

export function tableFiles(data: string, user: EngineUser): TableFiles {
  const pathOf = (name: string): string => {
    if (pattern.test(name)) return join(data, name);
    throw new KlusterError('bad_request', `${JSON.stringify(name)} is no file of a table`);
  };
  return {
    read: (name, work) => withPlainFile(pathOf(name), work),

    async write(name, fill) {
      const path = pathOf(name);
      await atEntry(path, async (entry) => {
        const unfinished = unfinishedFile(entry);
        await unlink(unfinished).catch(ignoreMissing);
        const file = await open(unfinished, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, mode);
        try {
          await fill(file);
          await file.datasync();
          await chownFile(file, user);
        } finally {
          await file.close();
        }
        await rename(unfinished, entry);
      });
      await syncDirectory(join(path, '..'));
    },

    remove: (names) => removeFiles(names.flatMap((name) => [pathOf(name), unfinishedFile(pathOf(name))])),
  };
}

function ignoreMissing(error: unknown): void {
  if (!hasCode(error, 'ENOENT')) throw error;
}
