import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build, rolldown, type InputOptions } from 'rolldown';
import { licencesOf } from './licences.ts';
import { writeBundled } from './packages.ts';

/** Optional parts of packages, which they do without when these are missing. */
const isExternal = (id: string): boolean =>
  id.endsWith('.node') || ['cpu-features', 'pg-native'].includes(id);

const onLog: NonNullable<InputOptions['onLog']> = (level, log) => {
  if (level === 'warn') throw new Error(log.message);
};

/**
 * Joins compiled modules and all packages that they need into a few files, which replace the directory `output`.
 * @param input the compiled files to start from, by the name that they get
 * @param forBrowsers more such files. Each is joined alone, because shared files import a module of Node
 */
export async function joinModules(
  input: Record<string, string>,
  output: string,
  forBrowsers: Record<string, string> = {},
): Promise<void> {
  const bundle = await rolldown({
    input,
    platform: 'node',
    external: isExternal,
    onLog,
  });
  const next = `${output}.new`;
  await rm(next, { recursive: true, force: true });
  const { output: files } = await bundle.write({
    dir: next,
    format: 'esm',
    // Names of classes appear in logs.
    keepNames: true,
    // V8 keeps each file in memory, with two bytes for every character if a single one is not ASCII.
    charset: 'ascii',
    comments: false,
  });
  await bundle.close();
  const alone = await Promise.all(
    Object.entries(forBrowsers).map(([name, file]) =>
      build({ input: { [name]: file }, platform: 'browser', onLog, output: { dir: next, comments: false } }),
    ),
  );
  const modules = [...files, ...alone.flatMap((one) => one.output)].flatMap((file) =>
    file.type === 'chunk' ? file.moduleIds : [],
  );
  await writeFile(join(next, 'licences.txt'), await licencesOf(modules));
  await writeBundled(next, modules);
  await rm(output, { recursive: true, force: true });
  await rename(next, output);
}
