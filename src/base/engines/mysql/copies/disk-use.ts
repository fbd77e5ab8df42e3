import { join } from 'node:path';
import type { DiskUse } from '../../../core/agent-protocol.ts';
import { changingFilesBelow, type FoundFile } from '../../../system/file-tree.ts';
import type { MysqlLayout } from '../layout.ts';

/** The files of the tablespaces that `dataBytes` counts: tables, the data dictionary and undo logs. */
const tablespace = /(\.ibd|\.ibu|\/undo_\d+)$/;

const sum = (files: readonly FoundFile[]): number => files.reduce((total, { bytes }) => total + bytes, 0);

export async function diskUseOf({ directories, data, redo }: MysqlLayout): Promise<DiskUse> {
  const measured = [];
  let dataBytes = 0;
  for (const path of directories) {
    const files = (await changingFilesBelow(path)).map((file) => ({ ...file, path: join(path, file.path) }));
    dataBytes += sum(files.filter((file) => file.path.startsWith(`${data}/`) && tablespace.test(file.path)));
    measured.push({ path, bytes: sum(files.filter((file) => !file.path.startsWith(`${redo}/`))) });
  }
  return { dataBytes, directories: measured };
}
