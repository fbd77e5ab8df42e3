import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { makeOwnDirectory } from '../../../src/base/system/file-tree.ts';
import { engineUser, findMysql } from '../../../src/base/engines/installation/installation.ts';
import { layoutBelow, makePlaces } from '../../../src/base/engines/mysql/layout.ts';
import {
  withPrivateServer,
  type PrivateServer,
} from '../../../src/base/engines/mysql/copies/private-server.ts';
import { findBelow } from '../../../src/base/system/process-identity.ts';
import { mysqlSpec } from '../../support/agent-fixture.ts';
import { scratchDirectory } from '../../support/scratch.ts';

test('a server whose start hangs is ended, and the error names its log', async () => {
  const [directory, user] = [join(await scratchDirectory(), 'copy'), await engineUser()];
  const layout = layoutBelow(directory);
  for (const path of [directory, layout.data]) await makeOwnDirectory(path, user);
  await makePlaces(layout, user);
  // The server opens this file at its start, and waits for a writer of the pipe.
  execFileSync('mkfifo', ['--mode=644', join(layout.data, 'mysqld-auto.cnf')]);
  const server: PrivateServer = {
    spec: mysqlSpec({ hostaddr: '127.0.53.11', port: 22_530, directory }),
    layout,
    lifetime: 'temporary',
    endsInOrder: false,
    isPatient: false,
    installation: await findMysql(),
    user,
    login: { user: 'nobody', password: '' },
    statements: [],
    stalledMs: 1000,
  };
  await expect(
    withPrivateServer(server, AbortSignal.timeout(30_000), () => Promise.resolve()),
  ).rejects.toMatchObject({
    kind: 'instance_start_failed',
    message: expect.stringContaining(`it has read nothing for 1 s; log ${layout.errorLog}`) as string,
  });
  expect(findBelow(directory, user.uid)).toEqual([]);
});
