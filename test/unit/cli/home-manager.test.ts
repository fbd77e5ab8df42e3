import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { managerAddress } from '../../../src/control/cli/context.ts';
import { run } from '../../../src/main/cli.ts';
import { writeHomeConfig } from '../../../src/control/manager/home-config.ts';
import { ensureHome, homeAt, type Home } from '../../../src/control/manager/home.ts';
import { recordListening, recordThisProcess } from '../../../src/control/manager/process-file.ts';
import { ownDirectory } from '../../support/scratch.ts';

const at = { hostaddr: '127.0.21.9', port: 35_001 };

async function statusOf({ directory }: Home, ...more: readonly string[]) {
  const stream = new PassThrough();
  const terminal = { stdout: stream, stderr: stream, interactive: false, columns: () => 80 };
  const code = await run(['--home', directory, 'status', '--json', ...more], terminal);
  return { code, said: await text(stream.end()) };
}

const refused = (why: string) => ({ code: 3, said: expect.stringContaining(why) as unknown });

test('a home that was named must hold an installation', async () => {
  const home = homeAt(join(await ownDirectory(), 'mistyped'));
  expect(await statusOf(home)).toEqual(refused(`${home.directory} does not exist`));
  // As after an interrupted `kluster up`.
  await ensureHome(home);
  expect(await statusOf(home)).toEqual(refused('holds no installation'));
});

test('no request goes to another installation that has taken the port of a stopped one', async () => {
  let requests = 0;
  const server = createServer((_request, response) => {
    requests += 1;
    response.end('{}');
  }).listen(at.port, at.hostaddr);
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const home = homeAt(await ownDirectory());
  await ensureHome(home);
  await writeHomeConfig(home, { ...at, bind: at.hostaddr, agentPort: 35_002, tokens: [] });
  expect(await statusOf(home)).toEqual(refused('does not run'));
  await recordThisProcess(home.managerPidFile, 'manager');
  expect(await statusOf(home)).toEqual(refused('is still starting'));
  expect(requests).toBe(0);
  expect(await statusOf(home, '--url', `${at.hostaddr}:${at.port}`)).toMatchObject({ code: 0 });
  await recordListening(home.managerPidFile, at.port);
  expect(await statusOf(home)).toMatchObject({ code: 0 });
  expect(requests).toBe(2);
});

const verify = async ({ directory }: Home, url: string): Promise<void> =>
  (await managerAddress({ environment: {} }, { home: directory })).verify(`${url}/api/v1/status`);

test('the configuration of a manager on another machine needs no process here', async () => {
  const home = homeAt(await ownDirectory());
  await ensureHome(home);
  await writeHomeConfig(home, { ...at, bind: '192.0.2.77', agentPort: 35_002, tokens: [] });
  await expect(verify(home, 'http://192.0.2.77:35001')).resolves.toBeUndefined();
});

test.runIf(process.getuid?.() === 0)(
  'another user may call the default port if the manager of the home has it',
  async () => {
    const home = homeAt(await ownDirectory());
    await ensureHome(home);
    await writeHomeConfig(home, { ...at, bind: at.hostaddr, agentPort: 35_002, tokens: [] });
    await recordThisProcess(home.managerPidFile, 'manager');
    const asNobody = async (port: number): Promise<void> => {
      await recordListening(home.managerPidFile, port);
      process.seteuid?.(65_534);
      await verify(home, 'http://127.0.0.1:35001').finally(() => process.seteuid?.(0));
    };
    await expect(asNobody(35_001)).resolves.toBeUndefined();
    await expect(asNobody(35_011)).rejects.toThrow('does not listen there');
  },
);
