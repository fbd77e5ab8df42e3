import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { packageVersion } from '../../src/base/system/package-version.ts';
import { cloneInto, installMs, runIn } from '../support/clone.ts';
import { scratchDirectory } from '../support/scratch.ts';

/** Installs the last commit, as users do. */

const hostaddr = '127.0.6.31';

let directory: string;
let clone: string;
beforeAll(async () => {
  directory = await scratchDirectory();
  clone = await cloneInto(directory);
});

async function packed(): Promise<string> {
  await runIn(clone, 'npm', 'pack', '--silent', `--pack-destination=${directory}`);
  return join(directory, `kluster-${packageVersion()}.tgz`);
}

const gitUrl = (): Promise<string> => Promise.resolve(`git+file://${clone}`);

test.each([
  { name: 'packed-global', source: packed, isGlobal: true },
  { name: 'git-local', source: gitUrl, isGlobal: false },
  { name: 'git-global', source: gitUrl, isGlobal: true },
])(
  'kluster up works after the installation $name',
  async ({ name, source, isGlobal }) => {
    const place = join(directory, name);
    await mkdir(place);
    await chmod(place, 0o755);
    await writeFile(join(place, 'package.json'), '{}');
    await runIn(
      place,
      'npm',
      'install',
      ...(isGlobal ? ['--global', `--prefix=${place}`] : []),
      await source(),
    );

    const installed = join(place, isGlobal ? 'lib' : '', 'node_modules/kluster');
    expect(await readFile(join(installed, 'dist/sbom.cdx.json'), 'utf8')).toContain('pkg:npm/fastify@');

    const program = join(place, isGlobal ? 'bin' : 'node_modules/.bin', 'kluster');
    const home = join(place, 'home');
    const kluster = (...words: readonly string[]): Promise<string> =>
      runIn(place, program, '--home', home, ...words);
    try {
      expect(await kluster('up', '--hostaddr', hostaddr)).toContain('Kluster is up.');
      expect(await kluster('doctor', '--cluster', 'quickstart')).toContain('No differences.');
      const { port } = JSON.parse(await readFile(join(home, 'config.json'), 'utf8')) as { port: number };
      expect(await (await fetch(`http://${hostaddr}:${String(port)}/console/`)).text()).toContain('<script');
    } finally {
      await kluster('down', '--purge');
    }
  },
  installMs,
);
