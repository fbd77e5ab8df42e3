import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import Type from 'typebox';
import Value from 'typebox/value';
import { expect, test } from 'vitest';
import { describePackage } from '../../scripts/program/packages.ts';
import { packageRoot } from '../../src/base/system/package-root.ts';

const Sbom = Type.Object({
  components: Type.Array(Type.Object({ name: Type.String(), version: Type.String() })),
});
const run = (program: string, ...args: readonly string[]) =>
  promisify(execFile)(program, args, { cwd: packageRoot(), timeout: 120_000 });

test('the npm package has an SBOM with the libraries of the program and of the console', async () => {
  // What `prepack` does after it has compiled everything again, which would disturb the other tests.
  await run(process.execPath, 'dist/scripts/sbom/main.js');
  const { stdout } = await run('npm', 'pack', '--dry-run', '--json', '--ignore-scripts');
  expect(stdout).toContain('"dist/sbom.cdx.json"');

  const text: unknown = JSON.parse(await readFile(join(packageRoot(), 'dist/sbom.cdx.json'), 'utf8'));
  const listed = Value.Parse(Sbom, text).components.map(({ name, version }) => `${name} ${version}`);
  // The last two come with other packages.
  const bundled = [
    'fastify',
    'mysql2',
    'ssh2',
    '@aws-sdk/client-s3',
    'react-dom',
    'pg-protocol',
    'scheduler',
  ];
  for (const name of bundled) {
    const { version } = await describePackage(join(packageRoot(), 'node_modules', name));
    expect(listed).toContain(`${name} ${version}`);
  }
  expect(listed.filter((one) => /^(?:vitest|typescript|playwright-core) /.test(one))).toEqual([]);
});
