import type { Catalog } from '../../catalog/catalog.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import type { ShardId } from '../../../base/core/ids.ts';
import type { HostPort } from '../../../base/core/model.ts';
import { serveProxies } from '../act/serve-proxies.ts';
import { AddressBook } from './address-book.ts';
import type { NextCheck } from './check-queue.ts';
import { spread, WatchLoop, type WatchContext } from './watch-loop.ts';

export interface ProxyWatchOptions extends WatchContext {
  readonly catalog: Catalog;
}

const limits = { routine: 8, urgent: 16 };
const refreshMs = 5000;
/** In ms; a new schema of a compute node is open to changes by applications for this time at most. */
const intervalMs = 3000;
const retryMs = 2000;
const deadlineMs = 30_000;

/**
 * Repeats `serveProxies` for every shard with proxies: after a failover, a restore, and when its nodes have
 * changed.
 */
export class ProxyWatch {
  readonly #options: ProxyWatchOptions;
  readonly #loop: WatchLoop<ShardId>;
  readonly #addresses = new AddressBook<ShardId>();
  readonly #failing = new Set<ShardId>();

  constructor(options: ProxyWatchOptions) {
    this.#options = options;
    this.#loop = new WatchLoop(options, {
      subject: 'proxies',
      limits,
      refreshMs,
      refresh: (signal) => this.#refresh(signal),
      check: (id, { signal }) => this.#serve(id, signal),
      failed: (id, error) => this.#failed(id, error),
    });
  }

  start(): void {
    this.#loop.start();
  }

  /** Ends the loop and waits for running checks. */
  stop(): Promise<void> {
    return this.#loop.stop();
  }

  /** Something happened to the instance at this address: its shard may have another primary. */
  suspect(at: HostPort): void {
    for (const id of this.#addresses.at(at)) this.#loop.bringForward(id);
  }

  async #refresh(signal: AbortSignal): Promise<void> {
    const { database, proxies } = this.#options.catalog;
    const shards = await database.peek((sql) => proxies.shards(sql), signal);
    for (const id of this.#loop.removeOthers(new Set(shards))) {
      this.#addresses.remove(id);
      this.#failing.delete(id);
    }
    for (const id of shards) this.#loop.add(id);
  }

  async #serve(id: ShardId, signal: AbortSignal): Promise<NextCheck> {
    const record = await this.#options.catalog.rememberedShards.get(id, signal);
    if (record === undefined) return { inMs: retryMs };
    this.#addresses.put(id, record.nodes);
    const isServed = await withDeadline(deadlineMs, signal, (bounded) => serveProxies(record, bounded));
    if (!isServed) return { inMs: retryMs };
    this.#failing.delete(id);
    return spread(intervalMs);
  }

  #failed(id: ShardId, error: unknown): NextCheck {
    // Logged only once: another check reports shards without a primary.
    if (!this.#failing.has(id)) {
      this.#options.logger.warn(
        { shard: id },
        `the directory for proxies is not up to date: ${errorText(error)}`,
      );
    }
    this.#failing.add(id);
    return { inMs: retryMs };
  }
}
