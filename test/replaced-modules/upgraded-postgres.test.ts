import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { postgresIn } from '../../src/base/engines/installation/postgres-installation.ts';
import { installExtensionInto, presentIn } from '../../src/control/setup/compute-extension.ts';
import { progress } from '../../src/control/setup/report.ts';
import { runProgram } from '../../src/control/setup/run-program.ts';
import { ownDirectory } from '../support/scratch.ts';

vi.mock('../../src/control/setup/run-program.ts');
vi.mock('../../src/control/setup/report.ts');

test.runIf(process.getuid?.() === 0)(
  'when apt upgrades PostgreSQL with its headers, setup says so, and builds only once',
  async () => {
    vi.stubEnv('KLUSTER_ENGINES', undefined);
    const directory = await ownDirectory();
    for (const name of ['bin', 'extension']) await mkdir(join(directory, name));
    const install = (program: string, answer: string) =>
      writeFile(join(directory, 'bin', program), `#!/bin/sh\necho '${answer}'\n`, { mode: 0o755 });
    await install('pg_config', directory);
    await install('postgres', 'postgres (PostgreSQL) 15.9');
    vi.mocked(runProgram).mockImplementation(async (command) => {
      const isSimulated = command.includes('--simulate');
      if (command[0] === 'apt-get' && !isSimulated) await install('postgres', 'postgres (PostgreSQL) 15.20');
      const plan =
        'Inst postgresql-15 [15.9-1] (15.20-1 Debian:12 [amd64])\nInst make (4.3 Debian:12 [amd64])';
      return { status: 0, stdout: isSimulated ? plan : '', stderr: '' };
    });

    await installExtensionInto(await postgresIn(directory));

    const upgraded = await postgresIn(directory);
    expect(await presentIn({ original: upgraded, used: upgraded })).toMatchObject({ isCurrent: true });
    expect(
      vi
        .mocked(progress)
        .mock.calls.flat()
        .filter((line) => /upgrades|compiling/.test(line)),
    ).toEqual([
      expect.stringContaining('postgresql-15 from 15.9-1 to 15.20-1'),
      expect.stringContaining('for PostgreSQL 15.20'),
    ]);
  },
);
