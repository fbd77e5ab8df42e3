import { join } from 'node:path';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { joinModules } from './bundle.ts';

/**
 * Joins the compiled modules of the program and of all packages that it needs into a few files. So every command starts
 * several times as fast, and the npm package has no dependencies: npm would install the newest versions of what they
 * depend on, which nobody has tested together.
 * `bin/kluster` takes these files unless something was compiled after them.
 */
const dist = join(packageRoot(), 'dist');
const imageProcess = {
  'image-process-main': join(
    dist,
    'src',
    'features',
    'backups',
    'agent',
    'operations',
    'image-process-main.js',
  ),
};
const forTests = (name: string) => ({ [name]: join(dist, 'test', 'support', `${name}.js`) });

await joinModules(
  {
    kluster: join(dist, 'src', 'main', 'cli.js'),
    ...imageProcess,
  },
  join(dist, 'program'),
  { client: join(dist, 'src', 'base', 'client', 'index.js') },
);
// Tests with faults start hundreds of managers and agents.
await joinModules(
  { ...forTests('manager-main'), ...forTests('agent-main'), ...imageProcess },
  join(dist, 'test-program'),
);
