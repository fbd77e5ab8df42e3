import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { Home } from '../../src/control/manager/home.ts';
import { templateCache } from '../../test/support/template-cache.ts';

/** All homes on a host use the same templates of data directories, which are kept between runs. */
export async function shareTemplates(home: Home): Promise<void> {
  await symlink(await templateCache(), join(home.agentDirectory, 'templates'));
}
