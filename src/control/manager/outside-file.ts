import type { OutsideRecord } from '../catalog/outside-record.ts';
import { replaceFile } from '../../base/system/replace-file.ts';
import { KeyedMutex } from '../jobs/keyed-mutex.ts';
import { readTextFile } from '../../base/system/json-file.ts';

/** A record for the only manager of an installation: a file in its home. */
export function outsideFile(path: string): OutsideRecord {
  const turns = new KeyedMutex();
  return {
    read: () => readTextFile(path),
    replace: (before, after) =>
      turns.run(path, async () => {
        if ((await readTextFile(path)) !== before) return false;
        if (after !== before) await replaceFile(path, after);
        return true;
      }),
  };
}
