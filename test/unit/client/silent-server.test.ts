import { createServer, type RequestListener } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { AgentClient } from '../../../src/base/client/agent.ts';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import { isAgentDown } from '../../../src/base/engines/faults.ts';

/** A server that accepts requests and never answers, like a frozen process. */
const silentServer = (): Promise<number> => serve(() => undefined);

async function serve(listener: RequestListener): Promise<number> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.21.2', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  return address.port;
}

test('an agent without an answer in time is unreachable', async () => {
  const port = await silentServer();
  const agent = new AgentClient({ hostaddr: '127.0.21.2', port, secret: 'x'.repeat(32), epoch: () => 1 });
  await expect(agent.about({ deadlineMs: 50 })).rejects.toMatchObject({ kind: 'agent_unreachable' });
});

test.each<[string, RequestListener, boolean]>([
  ['hangs before its answer', () => undefined, false],
  ['hangs within its answer', (_, response) => void response.write('{'), false],
  ['closes the connection', ({ socket }) => void socket.destroy(), true],
])('an agent that %s is told from one that may be restarting', async (_, listener, isDown) => {
  const port = await serve(listener);
  const agent = new AgentClient({ hostaddr: '127.0.21.2', port, secret: 'x'.repeat(32), epoch: () => 1 });
  const error = await agent.about({ deadlineMs: isDown ? 30_000 : 200 }).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ kind: 'agent_unreachable' });
  expect(isAgentDown(error)).toBe(isDown);
});

test('a manager without an answer in time is unreachable', async () => {
  const port = await silentServer();
  const manager = new ManagerClient({ url: `http://127.0.21.2:${String(port)}`, deadlineMs: 50 });
  await expect(manager.status()).rejects.toMatchObject({ kind: 'manager_unreachable' });
});

/** A manager that records the calls of its API. `delayMs` null: it is frozen. */
async function recordingManager(delayMs: number | null) {
  const calls: string[] = [];
  const port = await serve(({ url = '' }, response) => {
    const isProbe = url === '/healthz';
    if (!isProbe) calls.push(url);
    if (delayMs !== null) setTimeout(() => response.end('{"clusters":[]}'), isProbe ? 0 : delayMs);
  });
  return { calls, url: `http://127.0.21.2:${String(port)}` };
}

test('calls leave a frozen manager before their deadline', async () => {
  const [frozen, other] = [await recordingManager(null), await recordingManager(0)];
  const client = new ManagerClient({ url: `${frozen.url},${other.url}`, deadlineMs: 20_000 });
  expect(await Promise.all([client.clusters(), client.clusters()])).toEqual([[], []]);
  expect(client.url).toBe(other.url);
});

test('a read leaves a manager that freezes within its answer', async () => {
  const port = await serve(({ url }, response) => {
    if (url !== '/healthz') response.write('{"clus');
  });
  const url = `http://127.0.21.2:${port},${(await recordingManager(0)).url}`;
  expect(await new ManagerClient({ url, deadlineMs: 20_000 }).clusters()).toEqual([]);
});

test('a call that must not be repeated is not sent to a frozen manager', async () => {
  const [frozen, other] = [await recordingManager(null), await recordingManager(0)];
  await new ManagerClient({ url: `${frozen.url},${other.url}`, deadlineMs: 20_000 }).retry(7);
  expect([frozen.calls, other.calls]).toEqual([[], ['/api/v1/jobs/7/retry']]);
});

test('a slow call stays with a manager that answers health checks', async () => {
  const [slow, other] = [await recordingManager(2500), await recordingManager(0)];
  await new ManagerClient({ url: `${slow.url},${other.url}` }).clusters();
  expect([slow.calls, other.calls]).toEqual([['/api/v1/clusters'], []]);
});

test('a call passes over a proxy without a manager, and a manager without a leader', async () => {
  const failing = async (status: number, body: string) =>
    `http://127.0.21.2:${await serve((_request, response) => response.writeHead(status).end(body))}`;
  const [frozen, other] = [await recordingManager(null), await recordingManager(0)];
  const urls = [
    frozen.url,
    await failing(502, 'Bad Gateway'),
    await failing(503, '{"leader":false}'),
    other.url,
  ];
  await new ManagerClient({ url: urls.join() }).submit(
    { job_type: 'take_backup_key', paras: {} },
    { idempotencyKey: 'k' },
  );
  expect([frozen.calls, other.calls]).toEqual([[], ['/api/v1/jobs']]);
});

test('a call returns from a frozen manager to one that has restarted', async () => {
  let requests = 0;
  const port = await serve((request, response) => {
    requests += 1;
    if (requests === 1) request.socket.destroy();
    else response.end('{"clusters":[]}');
  });
  const url = `http://127.0.21.2:${port},${(await recordingManager(null)).url}`;
  expect(await new ManagerClient({ url }).clusters()).toEqual([]);
});

const urlOf = async (listener: RequestListener): Promise<string> =>
  `http://127.0.21.2:${await serve(listener)}`;

test('a read passes over a proxy that has lost its manager', async () => {
  const proxy = await urlOf((_request, response) => response.writeHead(502).end('Bad Gateway'));
  const url = [proxy, (await recordingManager(0)).url].join();
  expect(await new ManagerClient({ url }).clusters()).toEqual([]);
});

test('a read asks every manager before it gives up', async () => {
  const breaking = await urlOf(({ url, socket }, response) =>
    url === '/healthz' ? response.end('{}') : response.write('{"clus', () => socket.end()),
  );
  const url = [breaking, (await recordingManager(null)).url, (await recordingManager(0)).url].join();
  expect(await new ManagerClient({ url }).clusters()).toEqual([]);
});

test('a web page in place of an answer is an error of the catalogue', async () => {
  const url = await urlOf((_request, response) => response.end('<html></html>'));
  await expect(new ManagerClient({ url }).clusters()).rejects.toMatchObject({ kind: 'manager_unreachable' });
});
