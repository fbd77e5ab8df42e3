import {
  readHomeConfig,
  writeHomeConfig,
  type HomeConfig,
} from '../../../src/control/manager/home-config.ts';
import type { Home } from '../../../src/control/manager/home.ts';

/** Replaces members of `config.json`. A manager reads them at its next start. */
export async function changeConfig(home: Home, change: Partial<HomeConfig>): Promise<void> {
  const config = await readHomeConfig(home);
  if (config === undefined) throw new Error(`${home.directory} has no configuration`);
  await writeHomeConfig(home, { ...config, ...change });
}
