import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';

export interface MailServer {
  readonly url: string;
  /** Everything that clients have said, one text for each connection. */
  readonly said: readonly string[];
  stop(): Promise<void>;
}

/** Has no TLS. Accepts every mail, and all receivers but those whose names begin with `unknown`. */
export async function startMailServer(): Promise<MailServer> {
  const said: string[] = [];
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    const place = said.push('') - 1;
    let isContent = false;
    let rest = '';
    socket.write('220 test\r\n');
    socket.on('error', () => socket.destroy());
    socket.on('data', (chunk) => {
      said[place] += String(chunk);
      rest += String(chunk);
      const lines = rest.split('\r\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        if (isContent && line !== '.') continue;
        const isQuit = line === 'QUIT';
        isContent = line === 'DATA';
        if (line.startsWith('RCPT TO:<unknown')) socket.write('550 no such user\r\n');
        else if (line === 'STARTTLS') socket.write('502 no TLS here\r\n');
        else socket.write(isContent ? '354 go on\r\n' : isQuit ? '221 bye\r\n' : '250 ok\r\n');
        if (isQuit) socket.end();
      }
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return {
    url: `smtp://127.0.0.1:${String(port)}`,
    said,
    async stop() {
      for (const socket of sockets) socket.destroy();
      server.close();
      await once(server, 'close');
    },
  };
}
