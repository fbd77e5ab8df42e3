import type { DataFile } from '../../../../base/engines/engine.ts';
import { withPlainFile } from '../../../../base/system/plain-file.ts';
import type { ImageFiles } from '../../vault/image/format.ts';

/** Files of an engine's user, as an image stores them. */
export function imageFiles(list: () => Promise<readonly DataFile[]>): ImageFiles {
  const places = new Map<string, string>();
  return {
    async list() {
      const files = await list();
      for (const { path, file } of files) places.set(path, file);
      return files;
    },
    async open(path, work) {
      let result: { readonly value: Awaited<ReturnType<typeof work>> } | undefined;
      const place = places.get(path);
      if (place !== undefined) {
        await withPlainFile(place, async (file) => {
          result = { value: await work(file) };
        });
      }
      if (result === undefined) throw new Error(`${place ?? path} no longer exists`);
      return result.value;
    },
  };
}
