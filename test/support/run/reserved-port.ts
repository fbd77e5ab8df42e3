import { randomInt } from 'node:crypto';
import { createServer, type ListenOptions, type Server } from 'node:net';

/** A port that no other test gets, also while its server has not started yet. */
export interface ReservedPort {
  readonly port: number;
  release(): void;
}

/** Below the ports that tests name themselves, and below those that Linux uses for outgoing connections. */
const ports = { first: 10_000, count: 5000 };
const attempts = 20;

function listening(place: ListenOptions): Promise<Server | undefined> {
  const server = createServer().unref();
  return new Promise((resolve) => {
    server.once('error', () => {
      resolve(undefined);
    });
    server.listen(place, () => {
      resolve(server);
    });
  });
}

async function isFree(host: string, port: number): Promise<boolean> {
  const server = await listening({ host, port });
  if (server === undefined) return false;
  await new Promise((resolve) => {
    server.close(resolve);
  });
  return true;
}

/** The reservation is an abstract socket: all processes see it, and it ends with this one. */
export async function reservePort(hostaddr: string): Promise<ReservedPort> {
  for (let attempt = 1; attempt <= attempts; attempt += 1) {
    const port = ports.first + randomInt(ports.count);
    const reservation = await listening({ path: `\0kluster-test-port-${String(port)}` });
    if (reservation === undefined) continue;
    if (await isFree(hostaddr, port)) return { port, release: () => void reservation.close() };
    reservation.close();
  }
  throw new Error(`no free port at ${hostaddr}`);
}
