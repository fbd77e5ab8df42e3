import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { build } from 'vite';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { licencesOf } from '../program/licences.ts';
import { writeBundled } from '../program/packages.ts';

/** In kB; maximum compressed size of everything that a browser loads for the first page. */
const firstLoadLimitKb = 200;
const compressed = new Set(['.js', '.css', '.html', '.svg']);
/** Smaller files are not compressed. */
const worthBytes = 1000;

const root = packageRoot();
const output = join(root, 'dist', 'console');
const stamp = join(output, '.built-from');

/** A digest of all sources of the console. */
async function wanted(): Promise<string> {
  const hash = createHash('sha256').update(await readFile(join(root, 'package-lock.json')));
  for (const folder of [
    'console',
    'scripts/console',
    'scripts/program',
    'src/base/client',
    'src/base/core',
    'src/features',
  ]) {
    const names = await readdir(join(root, folder), { recursive: true, withFileTypes: true });
    const files = names.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
    const bundled = files.filter(
      (file) => folder !== 'src/features' || file.slice(root.length).includes('/core/'),
    );
    for (const file of bundled.sort()) hash.update(file.slice(root.length)).update(await readFile(file));
  }
  return hash.digest('hex');
}

/**
 * Compresses the files once, instead of for every request.
 * @returns kB of the files that the page itself loads
 */
async function compress(directory: string): Promise<number> {
  const names = await readdir(directory, { recursive: true });
  const page = await readFile(join(directory, 'index.html'), 'utf8');
  let firstLoad = 0;
  for (const name of names.filter((one) => compressed.has(extname(one)))) {
    const content = await readFile(join(directory, name));
    const packed = await promisify(gzip)(content, { level: 9 });
    if (content.length > worthBytes) await writeFile(join(directory, `${name}.gz`), packed);
    if (name === 'index.html' || page.includes(name)) firstLoad += packed.length;
  }
  return firstLoad / 1000;
}

/** Builds the web console if its sources have changed. */
async function main(): Promise<void> {
  const source = await wanted();
  if (existsSync(stamp) && (await readFile(stamp, 'utf8')) === source) return;
  console.error('kluster: building the web console');
  const next = `${output}.new`;
  const modules: string[] = [];
  // With another value in the user's environment, Vite would bundle React's large version for developers.
  process.env['NODE_ENV'] = 'production';
  await build({
    root: join(root, 'console'),
    logLevel: 'warn',
    build: { outDir: next, emptyOutDir: true },
    plugins: [{ name: 'modules', renderChunk: (_, { moduleIds }) => void modules.push(...moduleIds) }],
  });
  await writeFile(join(next, 'licences.txt'), await licencesOf(modules));
  await writeBundled(next, modules);
  const firstLoad = await compress(next);
  if (firstLoad > firstLoadLimitKb) {
    throw new Error(
      `the console is too large: ${firstLoad.toFixed(0)} kB compressed before it shows anything, ${String(firstLoadLimitKb)} are allowed`,
    );
  }
  await writeFile(join(next, '.built-from'), source);
  await rm(output, { recursive: true, force: true });
  await rename(next, output);
  console.error(`kluster: the web console loads ${firstLoad.toFixed(0)} kB`);
}

await main();
