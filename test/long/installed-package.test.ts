import { execFile } from 'node:child_process';
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { packageVersion } from '../../src/system/package-version.ts';
import { packageRoot } from '../../src/system/package-root.ts';
import { scratchDirectory } from '../support/scratch.ts';

/** Installs the last commit, as users do. */

const hostaddr = '127.0.6.31';
const longMs = 900_000;
/** The options of the npm command that runs the tests must not reach these. */
const environment = Object.fromEntries(
  Object.entries(process.env).filter(
    ([name]) => !/^npm_(package|lifecycle|config_(local_)?prefix)/.test(name),
  ),
);

async function run(cwd: string, program: string, ...words: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, words, { cwd, env: environment, timeout: longMs })).stdout;
}

let directory: string;
beforeAll(async () => {
  directory = await scratchDirectory();
  await run(directory, 'git', 'clone', '--quiet', packageRoot(), 'clone');
});

async function packed(): Promise<string> {
  await run(join(directory, 'clone'), 'npm', 'pack', '--silent', `--pack-destination=${directory}`);
  return join(directory, `kluster-${packageVersion()}.tgz`);
}

const gitUrl = (): Promise<string> => Promise.resolve(`git+file://${join(directory, 'clone')}`);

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
    await run(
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
      run(place, program, '--home', home, ...words);
    try {
      expect(await kluster('up', '--hostaddr', hostaddr)).toContain('Kluster is up.');
      expect(await kluster('doctor', '--cluster', 'quickstart')).toContain('No differences.');
      const { port } = JSON.parse(await readFile(join(home, 'config.json'), 'utf8')) as { port: number };
      expect(await (await fetch(`http://${hostaddr}:${String(port)}/console/`)).text()).toContain('<script');
    } finally {
      await kluster('down', '--purge');
    }
  },
  longMs,
);
