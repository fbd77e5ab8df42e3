import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { nodeComponent } from '../../../scripts/deb/node-runtime.ts';
import { joinModules } from '../../../scripts/program/bundle.ts';
import { writeProgramSbom } from '../../../scripts/sbom/sbom.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const library = (directory: string, manifest: object, code = '') => ({
  [`node_modules/${directory}/package.json`]: JSON.stringify({ ...manifest, type: 'module' }),
  [`node_modules/${directory}/index.js`]: `${code} console.log('${directory}');`,
});
const files = {
  'program.js': "import '@scope/outer'; import 'inner';",
  'console.js': "import 'inner'; import 'old';",
  ...library('@scope/outer', { name: '@scope/outer', version: '1.0.0+b', license: 'ISC' }, "import 'inner';"),
  ...library('@scope/outer/node_modules/inner', { name: 'inner', version: '1.0.0' }),
  ...library('inner', { name: 'inner', version: '2.0.0', license: 'MIT' }),
  ...library('old', { name: 'old', version: '3.0.0', licenses: [{ type: 'MIT' }, { type: 'ISC' }] }),
  ...library('unused', { name: 'unused', version: '4.0.0' }),
};

test('the SBOM lists each bundled version of a package once, and no package that is only installed', async () => {
  const root = await scratchDirectory();
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  }
  const dist = join(root, 'dist');
  for (const name of ['program', 'console'])
    await joinModules({ main: join(root, `${name}.js`) }, join(dist, name));

  await writeProgramSbom(dist, '9.0.0', [nodeComponent]);

  const components = [
    { purl: nodeComponent.purl, cpe: nodeComponent.cpe },
    { purl: 'pkg:npm/%40scope/outer@1.0.0%2Bb', name: '@scope/outer', version: '1.0.0+b' },
    { purl: 'pkg:npm/inner@1.0.0' },
    { purl: 'pkg:npm/inner@2.0.0', licenses: [{ expression: 'MIT' }] },
    { purl: 'pkg:npm/old@3.0.0', licenses: [{ expression: 'MIT OR ISC' }] },
  ];
  expect(JSON.parse(await readFile(join(dist, 'sbom.cdx.json'), 'utf8'))).toMatchObject({
    bomFormat: 'CycloneDX',
    metadata: { component: { 'bom-ref': 'kluster', name: 'kluster', version: '9.0.0' } },
    components,
    dependencies: [{ ref: 'kluster', dependsOn: components.map(({ purl }) => purl) }],
  });
});

test('no SBOM is made without the list of a bundle', async () => {
  await expect(writeProgramSbom(await scratchDirectory(), '9.0.0')).rejects.toThrow('packages.json');
});
