import { join } from 'node:path';
import { packageVersion } from '../../src/base/system/package-version.ts';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { runOrFail } from '../../src/control/setup/run-program.ts';
import { buildExtensionPackage } from './extension-package.ts';
import { buildProgramPackage } from './program-package.ts';
import { whileStaging } from './staging.ts';

/**
 * `npm run deb`: builds the Debian packages `kluster` and `postgresql-15-kluster` of this checkout, for the release of
 * Debian that it runs on.
 */
const output = join(packageRoot(), 'dist/deb');
const deadlineMs = 10 * 60_000;

const files = await whileStaging(async (_, temporary) => {
  // Everything is compiled already.
  const pack = ['npm', 'pack', '--silent', '--ignore-scripts', `--pack-destination=${temporary}`] as const;
  const name = await runOrFail(pack, 'Run `npm run check`.', { directory: packageRoot(), deadlineMs });
  return [
    await buildProgramPackage(join(temporary, name.trim()), output),
    await buildExtensionPackage(packageVersion(), output),
  ];
});
process.stdout.write(files.map((file) => `${file}\n`).join(''));
