import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';

/** The code in the first message of a connection that only asks to cancel a statement. */
const cancelRequest = 80_877_102;

/**
 * PostgreSQL's tester connects all sessions to one address. For the time of `work`, that address hands them to the
 * compute nodes in turn. The tester's own connection and its first session get the first node. Clients must not use TLS.
 */
export async function withSpreadSessions<Result>(
  nodes: readonly [SqlAddress, ...SqlAddress[]],
  work: (address: SqlAddress) => Promise<Result>,
): Promise<Result> {
  const [first] = nodes;
  const sockets: Socket[] = [];
  let connections = 0;
  const forward = (client: Socket, { hostaddr: host, port }: SqlAddress, start: Buffer): void => {
    const server = connect({ host, port, noDelay: true }).on('error', () => client.destroy());
    sockets.push(server);
    server.write(start);
    client.pipe(server).pipe(client);
  };
  const listener = createServer({ noDelay: true }, (client) => {
    sockets.push(client.on('error', () => client.destroy()));
    client.once('data', (start: Buffer) => {
      // A node ignores the request if the session is not its own.
      if (start.readInt32BE(4) === cancelRequest) for (const node of nodes) forward(client, node, start);
      else forward(client, nodes[Math.max(connections++ - 1, 0) % nodes.length] ?? first, start);
    });
  }).listen(0, first.hostaddr);
  await once(listener, 'listening');
  try {
    const address = listener.address();
    if (address === null || typeof address === 'string') throw new Error('the listener has no port');
    return await work({ ...first, port: address.port });
  } finally {
    listener.close();
    for (const socket of sockets) socket.destroy();
  }
}
