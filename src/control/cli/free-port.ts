import { createServer, type Server } from 'node:net';
import { hasCode } from '../../base/core/errors/has-code.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { colonAddress, type HostPort, type PortRange } from '../../base/core/model.ts';

const lastPort = 65_535;
/**
 * Number of ports that `up` tests at the start of a range. Nodes use ports from the start, so the rest is
 * free too.
 */
const probedPorts = 24;
const rangeStep = 1001;

/**
 * A server on this port; null if the port is in use. An address that this machine does not have is an error.
 */
function listen(
  at: { readonly host: string; readonly port: number } | { readonly path: string },
): Promise<Server | null> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (error) => {
      if (hasCode(error, 'EADDRINUSE', 'EACCES')) resolve(null);
      else reject(error);
    });
    server.listen({ ...at, exclusive: true }, () => resolve(server));
  });
}

const close = (server: Server): Promise<void> => new Promise((resolve) => server.close(() => resolve()));

/** Whether a server could listen on this port now. */
async function isFree({ hostaddr, port }: HostPort): Promise<boolean> {
  const server = await listen({ host: hostaddr, port });
  if (server !== null) await close(server);
  return server !== null;
}

/**
 * Chooses free ports and reserves them against other `kluster up` commands on this machine until `release`;
 * by then servers must use them. A reservation is a Unix socket with the port in its name, in Linux's
 * abstract namespace. Like a port, such a name has one owner per network namespace. It needs no file and ends
 * with the process.
 */
export class FreePorts {
  /** By address and port. */
  readonly #claims = new Map<string, Server>();

  /** The first free port, starting at `first`. */
  async port(hostaddr: string, first: number): Promise<number> {
    for (let port = first; port <= lastPort; port += 1) {
      if (await this.#take({ hostaddr, port }, () => isFree({ hostaddr, port }))) return port;
    }
    throw new KlusterError('port_busy', `no port from ${String(first)} on is free at ${hostaddr}`);
  }

  /**
   * Moves the desired range until the ports at its start are free, because other installations on this
   * machine also use their ranges from the start.
   */
  async range(hostaddr: string, wanted: PortRange): Promise<PortRange> {
    for (const first of beginnings(wanted)) {
      const range = { first, last: first + wanted.last - wanted.first };
      if (await this.#take({ hostaddr, port: first }, () => beginningIsFree(hostaddr, range))) return range;
    }
    throw new KlusterError('port_busy', `no range of ports for nodes is free at ${hostaddr}`);
  }

  /** Whether this command has reserved the port before. */
  has(at: HostPort): boolean {
    return this.#claims.has(colonAddress(at));
  }

  /** Ends the reservations, because servers use the ports now. */
  async release(): Promise<void> {
    const claims = [...this.#claims.values()];
    this.#claims.clear();
    await Promise.all(claims.map(close));
  }

  /**
   * Reserves the port before testing it. Another `up` keeps its reservation until its server listens, so one
   * of the two is always detected.
   */
  async #take(at: HostPort, free: () => Promise<boolean>): Promise<boolean> {
    const claim = await listen({ path: `\0kluster-port-${at.hostaddr}:${String(at.port)}` });
    if (claim === null) return false;
    if (await free()) {
      this.#claims.set(colonAddress(at), claim);
      return true;
    }
    await close(claim);
    return false;
  }
}

/** Start ports to try: first upwards from the desired one, then downwards. */
function beginnings({ first, last }: PortRange): readonly number[] {
  const lowest = 20_000;
  const up = Math.floor((lastPort - last) / rangeStep);
  const down = Math.floor((first - lowest) / rangeStep);
  return [
    ...Array.from({ length: up + 1 }, (_, step) => first + step * rangeStep),
    ...Array.from({ length: Math.max(0, down) }, (_, step) => first - (step + 1) * rangeStep),
  ];
}

async function beginningIsFree(hostaddr: string, range: PortRange): Promise<boolean> {
  const last = Math.min(range.last, range.first + probedPorts);
  for (let port = range.first; port <= last; port += 1) {
    if (!(await isFree({ hostaddr, port }))) return false;
  }
  return true;
}
