import { lstat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { DiskUse } from '../../../core/agent-protocol.ts';
import { unlessMissing } from '../../../core/errors/has-code.ts';
import { changingFilesBelow, type StoredFile } from '../../../system/file-tree.ts';
import type { MysqlLayout } from '../layout.ts';

/** The files of the tablespaces that `dataBytes` counts: tables, the data dictionary and undo logs. */
const tablespace = /(\.ibd|\.ibu|\/undo_\d+)$/;

/** Its type in statfs(2). It counts blocks after compression, and would compress a new copy as well. */
const zfs = 0x2fc12fc1;

const sum = (files: readonly StoredFile[], size: 'bytes' | 'storedBytes'): number =>
  files.reduce((total, file) => total + file[size], 0);

export async function diskUseOf({ directories, data, redo }: MysqlLayout): Promise<DiskUse> {
  const measured = [];
  let dataBytes = 0;
  for (const path of directories) {
    const files = (await changingFilesBelow(path)).map((file) => ({ ...file, path: join(path, file.path) }));
    const copied = files.filter((file) => file.path.startsWith(`${data}/`) && tablespace.test(file.path));
    dataBytes += sum(copied, 'bytes');
    // The deletion of a symbolic link leaves the files behind it.
    const isDeleted = (await unlessMissing(lstat(path)))?.isDirectory() === true;
    const freed = files.filter((file) => isDeleted && !file.path.startsWith(`${redo}/`));
    // Restored files have holes. A clone fills them, but their deletion frees nothing.
    const size = (await unlessMissing(statfs(path)))?.type === zfs ? 'bytes' : 'storedBytes';
    measured.push({ path, bytes: sum(freed, size) });
  }
  return { dataBytes, directories: measured };
}
