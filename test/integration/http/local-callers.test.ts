import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { userInfo } from 'node:os';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SocketOwners } from '../../../src/control/http/socket-owner.ts';
import type { AccessConfig } from '../../../src/control/http/access.ts';
import { startTestServer, type TestServer } from '../../support/api/http-server.ts';
import { asStranger, isRoot, stranger } from '../../support/api/stranger.ts';

const token = 'correct-horse-battery';
const createSample = '{"job_type":"create_sample","paras":{"shards":1}}';

type Call = readonly [path: string, body?: string];

/** Status and text of each answer for a user without rights. */
async function answersToStranger(server: TestServer, calls: readonly Call[]): Promise<readonly string[]> {
  const program = `
    const [url, calls] = process.argv.slice(1);
    const answers = [];
    for (const [path, body] of JSON.parse(calls)) {
      const headers = body === undefined ? {} : { 'content-type': 'application/json' };
      const response = await fetch(url + path, { method: body === undefined ? 'GET' : 'POST', body, headers });
      answers.push(response.status + ' ' + (await response.text()));
    }
    console.log(JSON.stringify(answers));`;
  return JSON.parse(await asStranger(program, server.url, JSON.stringify(calls))) as readonly string[];
}

const openServer = (access: Partial<AccessConfig> = {}): Promise<TestServer> =>
  startTestServer({ config: { access: { bind: '127.0.5.1', ...access }, closeDeadlineMs: 500 } });

describe('an API without tokens', () => {
  let server: TestServer;
  beforeAll(async () => {
    server = await openServer();
  });
  afterAll(() => server.close());

  it('serves its owner, and records him', async () => {
    const reply = await fetch(`${server.url}/api/v1/jobs`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: createSample,
    });
    expect(reply.status).toBe(202);
    expect(await reply.json()).toMatchObject({ user_name: expect.stringMatching(/./) });
  });

  it.runIf(isRoot)('shows only health and metrics to other users of the machine', async () => {
    const before = server.jobs.submissions.length;
    const [health, metrics, emit, submit, ...others] = await answersToStranger(server, [
      ['/healthz'],
      ['/metrics'],
      ['/HttpService/Emit', createSample],
      ['/api/v1/jobs', createSample],
      ['/api/v1/status'],
      ['/api/v1/jobs/1/events'],
      ['/api/openapi.json'],
    ]);
    expect(health).toMatch(/^200 /);
    expect(metrics).toMatch(/^200 /);
    expect(emit).toMatch(/^200 .*"status":"failed"/);
    expect(submit).toMatch(/^401 .*only root may use the API without one.*user 1 .*KLUSTER_TOKEN/);
    for (const other of others) expect(other).toMatch(/^401 /);
    expect(server.jobs.submissions).toHaveLength(before);
  });

  it.runIf(isRoot)('does not treat a caller who disconnects at once as root', async () => {
    const before = server.jobs.submissions.length;
    const hangUp = `
      import { connect } from 'node:net';
      const [host, port, body] = process.argv.slice(1);
      const head = 'POST /HttpService/Emit HTTP/1.0\\r\\ncontent-length: ' + body.length + '\\r\\n\\r\\n';
      for (let i = 0; i < 100; i += 1) {
        const socket = connect(Number(port), host, () => socket.write(head + body, () => socket.destroy()));
        socket.on('error', () => undefined);
      }`;
    await asStranger(hangUp, '127.0.5.1', String(server.port), createSample);
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect((await fetch(`${server.url}/healthz`)).status).toBe(200);
    expect(server.jobs.submissions).toHaveLength(before);
  });

  it('identifies a caller with an IPv6 socket', async () => {
    const socket = connect({ host: '::ffff:127.0.5.1', port: server.port });
    socket.write('GET /api/v1/status HTTP/1.0\r\n\r\n');
    const [reply] = (await once(socket, 'data')) as [Buffer];
    socket.destroy();
    expect(String(reply)).toContain('200 OK');
  });
});

describe.runIf(isRoot)('local users in the configuration', () => {
  it('need no token, also if others do', async () => {
    const server = await openServer({ localUsers: [stranger.name], tokens: [{ name: 'ops', token }] });
    try {
      expect(await answersToStranger(server, [['/api/v1/status']])).toEqual([expect.stringMatching(/^200 /)]);
      expect((await fetch(`${server.url}/api/v1/status`)).status).toBe(401);
      const headers = { authorization: `Bearer ${token}` };
      expect((await fetch(`${server.url}/api/v1/status`, { headers })).status).toBe(200);
    } finally {
      await server.close();
    }
  });

  it('include everybody with auth "none"', async () => {
    const server = await openServer({ auth: 'none' });
    try {
      expect(await answersToStranger(server, [['/api/v1/status']])).toEqual([expect.stringMatching(/^200 /)]);
    } finally {
      await server.close();
    }
  });

  it('must exist', async () => {
    await expect(openServer({ localUsers: ['nobody-of-this-name'] })).rejects.toThrow(
      /localUsers\[0\].*nobody-of-this-name/,
    );
  });
});

it('does not treat a web page with a foreign name as the local user whose browser shows it', async () => {
  const { username } = userInfo();
  const server = await openServer({ localUsers: [username], tokens: [{ name: 'ops', token }] });
  const statusFor = async (headers: Readonly<Record<string, string>>): Promise<number | undefined> => {
    const sent = request(`${server.url}/api/v1/status`, { headers, agent: false }).end();
    const [reply] = (await once(sent, 'response')) as [IncomingMessage];
    reply.resume();
    return reply.statusCode;
  };
  try {
    expect(await statusFor({})).toBe(200);
    expect(await statusFor({ host: 'evil.example.com' })).toBe(403);
    expect(await statusFor({ host: 'db.example.com', authorization: `Bearer ${token}` })).toBe(200);
  } finally {
    await server.close();
  }
});

it('does not identify connections that were never accepted here', async () => {
  const server = await openServer();
  try {
    const socket = connect({ host: '127.0.5.1', port: server.port });
    await once(socket, 'connect');
    expect(await new SocketOwners().ownerOf(socket)).toBeUndefined();
    socket.destroy();
  } finally {
    await server.close();
  }
});
