import { createServer as createHttpServer, type RequestListener } from 'node:http';
import { createServer as createTcpServer, type Server } from 'node:net';
import { createSecureContext, TLSSocket } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { TlsServer } from '../../../src/base/system/tls-server.ts';
import { AgentClient } from '../../../src/base/client/agent.ts';
import { agentTls, tlsKeyOf } from '../../../src/base/core/trust/agent-tls.ts';
import { instanceId } from '../../../src/base/core/ids.ts';
import { machineKey } from '../../../src/base/core/trust/machine-keys.ts';
import { clockHeaders, verifyRequest } from '../../../src/base/core/trust/request-signature.ts';

const hostaddr = '127.0.21.3';
const secret = 'secret-of-this-test';
const id = instanceId('shop-1');

/** A manager as on another machine. */
const managerOf = (port: number): AgentClient =>
  new AgentClient({ hostaddr, port, secret, epoch: () => 1, usesTls: true });

/** @returns the port */
async function listening(server: Server, port = 0): Promise<number> {
  await new Promise<void>((resolve) => server.listen(port, hostaddr, resolve));
  onTestFinished(() => void server.close());
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  return address.port;
}

/** An agent without instances, and its requests. */
function agentWith(key: string): { readonly server: Server; readonly requests: string[] } {
  const requests: string[] = [];
  const listener: RequestListener = ({ url = '', socket }, response) => {
    requests.push(`${url} ${socket instanceof TLSSocket ? 'encrypted' : 'in clear text'}`);
    response.writeHead(socket instanceof TLSSocket ? 200 : 401).end('{"instances":[]}');
  };
  const secureContext = createSecureContext(agentTls);
  const pskCallback = (_socket: TLSSocket, identity: string): Uint8Array | null => tlsKeyOf([key], identity);
  return { server: new TlsServer({}, listener, () => ({ secureContext, pskCallback })), requests };
}

test.each([
  ['another machine', machineKey(secret, '127.0.2.99')],
  ['another installation', machineKey('another-secret-of-tests', hostaddr)],
])('an agent with the keys of %s gets no order', async (_whose, key) => {
  const { server, requests } = agentWith(key);
  const manager = managerOf(await listening(server));
  await expect(manager.stop(id, 'fast')).rejects.toMatchObject({
    kind: 'agent_unreachable',
    message: expect.stringMatching(/the agent has other keys, or .* too old$/),
  });
  // The request for the proof that the agent lacks TLS.
  expect(new Set(requests)).toEqual(new Set(['/v1/about in clear text']));
});

test('whoever answers in place of an agent reads no order', async () => {
  let heard = '';
  const impostor = createTcpServer((socket) => {
    socket.on('error', () => undefined);
    socket.on('data', (bytes) => {
      heard += bytes.toString('latin1');
      socket.end('HTTP/1.1 401 Unauthorized\r\ncontent-length: 2\r\n\r\n{}');
    });
  });
  const manager = managerOf(await listening(impostor));
  await expect(manager.stop(id, 'fast')).rejects.toMatchObject({ kind: 'agent_unreachable' });
  expect(heard).toContain('GET /v1/about');
  expect(heard).not.toContain(id);
});

test('an agent of an earlier version is reached in clear text, until it is updated', async () => {
  let inClear = 0;
  const earlier = createHttpServer((request, response) => {
    const { method = '', url = '', headers } = request;
    const signed = { method, path: url, target: `${hostaddr}:${String(port)}`, body: '' };
    const verified = verifyRequest(secret, signed, headers, Date.now());
    if (!verified.ok) {
      const clock = clockHeaders(secret, verified.lateNonce ?? '', Date.now());
      response.writeHead(401, { ...clock }).end();
    } else if (url === '/v1/events') response.write('{"type":"heartbeat"}\n');
    else {
      inClear += 1;
      response.end('{"instances":[]}');
    }
  });
  const port = await listening(earlier);
  const manager = managerOf(port);
  for (let asked = 0; asked < 3; asked += 1) expect(await manager.instances()).toEqual([]);
  expect(inClear).toBe(3);
  const events = manager.events(new AbortController().signal);
  expect(await events.next()).toMatchObject({ value: { type: 'heartbeat' } });
  // The update. Somebody on the network keeps the stream of the old agent open.
  earlier.close();
  const updated = agentWith(machineKey(secret, hostaddr));
  await listening(updated.server, port);
  expect(await manager.instances()).toEqual([]);
  expect(updated.requests.at(-1)).toBe('/v1/instances encrypted');
  await expect(events.next()).rejects.toMatchObject({ kind: 'agent_unreachable' });
  earlier.closeAllConnections();
});
