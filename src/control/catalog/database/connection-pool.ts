import { sameAddress, type HostPort } from '../../../base/core/model.ts';
import { pause } from '../../../base/core/timing.ts';
import { closeMysql, openMysql, type MysqlLink } from '../../../base/engines/mysql/session/connection.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlAddress } from '../../../base/engines/sql.ts';
import { MetadataError } from './metadata-error.ts';

interface PoolOptions {
  readonly address: SqlAddress;
  /** Maximum number of open connections. */
  readonly limit: number;
  /** In ms; time to wait for a free connection. */
  readonly waitMs: number;
  /** Prepares a new connection. */
  readonly prepare: (link: MysqlLink, signal: AbortSignal) => Promise<void>;
}

const fullPollMs = 5;

/** ER_CON_COUNT_ERROR: the server has reached its max_connections. */
const isFull = (error: unknown): boolean => error instanceof EngineSqlError && error.errno === 1040;

interface Lease {
  readonly link: MysqlLink;
  /** Whether the connection was used before; then the server may have closed it unnoticed. */
  readonly reused: boolean;
}

interface Waiter {
  /** Gives the waiting caller a connection slot. */
  readonly admit: () => void;
  readonly refuse: (error: Error) => void;
}

/**
 * A pool of connections to one server. The driver's pool is not used: its wait for a connection has no limit
 * and ignores abort signals, and it keeps the sockets of a hung server.
 */
export class ConnectionPool {
  private readonly options: PoolOptions;
  private readonly idle: MysqlLink[] = [];
  private readonly used = new Set<MysqlLink>();
  /** Connections from before the last `logInAs`. */
  private readonly outdated = new WeakSet<MysqlLink>();
  private readonly waiters: Waiter[] = [];
  /** Used slots: leased connections and connections that are being opened. */
  private slots = 0;
  private closed = false;
  private at: SqlAddress;
  private led = false;
  private onDrained: (() => void) | undefined;

  constructor(options: PoolOptions) {
    this.options = options;
    this.at = options.address;
  }

  get address(): SqlAddress {
    return this.at;
  }

  /** Whether `lead` was called, so that the address follows the primary. */
  get isLed(): boolean {
    return this.led;
  }

  /**
   * Sends new connections to this server and closes the connections to the former one, which must not answer
   * any more.
   */
  lead({ hostaddr, port }: HostPort): void {
    this.led = true;
    if (sameAddress(this.at, { hostaddr, port })) return;
    this.at = { ...this.at, hostaddr, port };
    for (const link of this.idle.splice(0)) closeMysql(link);
    for (const link of this.used) link.cut();
  }

  /** New connections use this account. The present ones are closed as soon as they are free. */
  logInAs({ user, password }: Pick<SqlAddress, 'user' | 'password'>): void {
    this.at = { ...this.at, user, password };
    for (const link of this.idle.splice(0)) closeMysql(link);
    for (const link of this.used) this.outdated.add(link);
  }

  /**
   * Leases a connection. The caller must end the lease with `release`, or with `discard` if the connection
   * may be broken.
   */
  async acquire(signal: AbortSignal): Promise<Lease> {
    signal.throwIfAborted();
    this.refuseWhenClosed();
    if (this.slots < this.options.limit) this.slots += 1;
    else await this.turn(signal);
    try {
      return this.reuse() ?? { link: await this.open(signal), reused: false };
    } catch (error) {
      const lease = isFull(error) ? await this.awaitOpenOne(signal) : undefined;
      if (lease !== undefined) return lease;
      this.freeSlot();
      throw error;
    }
  }

  /** Opens connections until there are `count`, or until the server accepts no more. */
  async keepOpen(count: number, signal: AbortSignal): Promise<void> {
    this.idle.push(...this.idle.splice(0).filter((link) => link.isOpen()));
    for (let missing = count - this.slots - this.idle.length; missing > 0; missing -= 1) {
      this.slots += 1;
      try {
        this.release(await this.open(signal));
      } catch (error) {
        this.freeSlot();
        if (isFull(error)) return;
        throw error;
      }
    }
  }

  release(link: MysqlLink): void {
    this.used.delete(link);
    if (this.closed || this.outdated.has(link)) closeMysql(link);
    else if (link.isOpen()) this.idle.push(link);
    this.freeSlot();
  }

  discard(link: MysqlLink): void {
    this.used.delete(link);
    link.cut();
    this.freeSlot();
  }

  /** Waits up to `graceMs` for running transactions, then closes all connections. */
  async close(graceMs: number): Promise<void> {
    this.closed = true;
    for (const waiter of this.waiters.splice(0)) waiter.refuse(closedError());
    for (const link of this.idle.splice(0)) closeMysql(link);
    if (this.slots === 0) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, graceMs);
      this.onDrained = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    for (const link of this.used) link.cut();
  }

  /** Undefined if no connection becomes free in time. */
  private async awaitOpenOne(signal: AbortSignal): Promise<Lease | undefined> {
    const deadline = performance.now() + this.options.waitMs;
    for (;;) {
      const lease = this.reuse();
      if (lease !== undefined || this.used.size === 0 || signal.aborted || performance.now() > deadline)
        return lease;
      await pause(fullPollMs, signal);
    }
  }

  private reuse(): Lease | undefined {
    // Reuses the newest connection, so that the server closes the idle ones and the pool shrinks.
    for (let link = this.idle.pop(); link !== undefined; link = this.idle.pop()) {
      if (!link.isOpen()) continue;
      this.used.add(link);
      return { link, reused: true };
    }
    return undefined;
  }

  private async open(signal: AbortSignal): Promise<MysqlLink> {
    const address = this.at;
    const link = await openMysql(address, signal);
    try {
      await this.options.prepare(link, signal);
      this.refuseWhenClosed();
      if (!sameAddress(address, this.at)) throw movedError();
    } catch (error) {
      link.cut();
      throw error;
    }
    this.used.add(link);
    return link;
  }

  /** Waits for a slot, in the order of the calls. */
  private turn(signal: AbortSignal): Promise<void> {
    const { limit, waitMs } = this.options;
    return new Promise<void>((resolve, reject) => {
      const leave = (): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', onAbort);
        const place = this.waiters.indexOf(waiter);
        if (place >= 0) this.waiters.splice(place, 1);
      };
      const refuse = (reason: unknown): void => {
        leave();
        // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- may be the caller's own abort reason
        reject(reason);
      };
      const onAbort = (): void => refuse(signal.reason);
      const waiter: Waiter = {
        admit: () => {
          leave();
          resolve();
        },
        refuse,
      };
      const timer = setTimeout(() => refuse(crowdedError(limit, waitMs)), waitMs);
      signal.addEventListener('abort', onAbort, { once: true });
      this.waiters.push(waiter);
    });
  }

  /** Gives the slot to the caller that has waited longest. */
  private freeSlot(): void {
    const [waiter] = this.waiters;
    if (waiter !== undefined) {
      waiter.admit();
      return;
    }
    this.slots -= 1;
    if (this.closed && this.slots === 0) this.onDrained?.();
  }

  private refuseWhenClosed(): void {
    if (this.closed) throw closedError();
  }
}

function closedError(): MetadataError {
  return new MetadataError('metadata database: this manager has closed its connections', {
    connectionLost: false,
  });
}

function movedError(): MetadataError {
  return new MetadataError('metadata database: another server is the primary now', {
    connectionLost: true,
  });
}

function crowdedError(limit: number, waitMs: number): MetadataError {
  return new MetadataError(
    `metadata database: all ${String(limit)} connections were in use for ${String(waitMs)} ms`,
    { connectionLost: false },
  );
}
