import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ensureHome, homeAt } from '../../src/control/manager/home.ts';
import { kluster } from '../support/command-line.ts';
import { ownDirectory } from '../support/scratch.ts';
import { templateCache } from '../support/template-cache.ts';
import {
  examplesOf,
  machinesOf,
  missingLine,
  removeMachines,
  runOnMachines,
  runTutorial,
  tutorials,
} from '../support/tutorial.ts';

/** In ms; the 18 servers of three machines share the processors of this one. */
const machinesMs = 1_200_000;

/** In the order of the README, because each continues with the cluster of the one before. */
const pages = await tutorials();

async function prepareHome(directory: string): Promise<void> {
  const home = homeAt(directory);
  await ensureHome(home);
  await symlink(await templateCache(), join(home.agentDirectory, 'templates'));
}

function expectShown(page: string, printed: readonly string[]): void {
  for (const [index, { commands, shown }] of examplesOf(page).entries()) {
    const output = printed[index] ?? '';
    expect(missingLine(shown, output), `${commands}has printed:\n${output}`).toBeUndefined();
  }
}

describe('the tutorials', () => {
  let home: string;

  beforeAll(async () => {
    home = join(await ownDirectory(), 'kluster');
    await prepareHome(home);
  });
  afterAll(() => kluster(home, ['down', '--purge']));

  test.each(pages.filter(({ text }) => machinesOf(text).length === 0))(
    '$name: the commands print what the page shows',
    async ({ text: page }) => {
      expectShown(page, await runTutorial(page, home));
    },
  );
});

describe.each(pages.filter(({ text }) => machinesOf(text).length > 0))('$name', ({ text: page }) => {
  const machines = machinesOf(page);
  let homes: string;

  beforeAll(async () => {
    homes = await ownDirectory();
    for (const machine of machines) await prepareHome(join(homes, `kluster-${machine}`));
  });
  afterAll(() => removeMachines(machines, homes));

  test('the commands print what the page shows', { timeout: machinesMs }, async () => {
    expectShown(page, await runOnMachines(page, homes));
  });
});
