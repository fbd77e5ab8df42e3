import { connect, type Socket } from 'node:net';
import type { HostPort } from '../../../src/base/core/model.ts';

/**
 * Sends bytes unchanged and returns the whole answer, until the server closes the connection or `until`
 * returns true. A single port belongs to the server in `http-server.ts`.
 */
export async function rawExchange(
  to: number | HostPort,
  bytes: string | Buffer,
  until: (received: string) => boolean = () => false,
): Promise<string> {
  const { hostaddr: host, port } = typeof to === 'number' ? { hostaddr: '127.0.5.1', port: to } : to;
  const socket: Socket = connect({ host, port });
  let received = '';
  try {
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`no end of the reply; received: ${received}`)), 10_000);
      const finish = (): void => {
        clearTimeout(timer);
        resolve();
      };
      socket.on('data', (chunk: Buffer) => {
        received += chunk.toString('latin1');
        if (until(received)) finish();
      });
      socket.on('end', finish);
      socket.on('error', reject);
      socket.write(bytes);
    });
  } finally {
    socket.destroy();
  }
  return received;
}

export const bodyOf = (response: string): string => response.slice(response.indexOf('\r\n\r\n') + 4);
