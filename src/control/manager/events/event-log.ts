import type { Logger } from 'pino';
import type { Catalog } from '../../catalog/catalog.ts';
import type { EventBodyJson, EventJson } from '../../../base/core/api/event-json.ts';
import { errorText, type KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { linkedSignal } from '../../../base/core/abort.ts';
import { pause } from '../../../base/core/timing.ts';
import type { EventDirectory, EventNews } from '../../http/event-directory.ts';
import { isStaleEpoch } from '../../jobs/environment.ts';
import { EventFeed } from '../../jobs/event-feed.ts';

export interface EventLogOptions {
  readonly catalog: Catalog;
  readonly logger: Logger;
  onLostLeadership(error: KlusterError): void;
}

type WaitingEvent = EventBodyJson & { readonly at: string };

/** Maximum number of events per transaction and per query. */
const atOnce = 500;
/** Maximum number of unsaved events while the metadata database cannot be written. Older ones are lost. */
const mostWaiting = 20_000;
const retryMs = 1000;
/** In ms; time to write the remaining events when the manager ends. */
const lastWordsMs = 1000;
/** In ms; how often a manager that does not lead reads new events of the leader. */
const pollMs = 1000;

/**
 * The events of the installation, numbered and stored in order. Callers do not wait for the write. Only the
 * leader writes, so the numbers have no gaps.
 */
export class EventLog implements Omit<EventDirectory, 'topology' | 'topologyAt'> {
  readonly #options: EventLogOptions;
  readonly #abort = new AbortController();
  #feed: EventFeed<EventJson> | null = null;
  #newest = 0;
  #waiting: WaitingEvent[] = [];
  #writing: Promise<void> | null = null;
  /** Number of visible changes of each cluster, including unsaved ones. */
  readonly #changes = new Map<number, number>();
  #changeCount = 0;

  constructor(options: EventLogOptions) {
    this.#options = options;
  }

  /** Call it when this manager leads. Events that were added before are stored now. */
  async begin(signal: AbortSignal): Promise<void> {
    const { database, events } = this.#options.catalog;
    this.#newest = await database.read((sql) => events.newest(sql), signal);
    this.#feed = new EventFeed<EventJson>(this.#newest);
    this.#write();
  }

  async stop(): Promise<void> {
    const deadline = new AbortController();
    if (this.#writing !== null) await Promise.race([this.#writing, pause(lastWordsMs, deadline.signal)]);
    deadline.abort();
    this.#abort.abort(new Error('the log of events was closed'));
    await this.#writing;
    this.#feed?.close();
  }

  add(events: readonly EventBodyJson[]): void {
    const at = new Date().toISOString();
    this.#waiting.push(...events.map((event) => ({ ...event, at })));
    const lost = this.#waiting.splice(0, Math.max(0, this.#waiting.length - mostWaiting));
    if (lost.length > 0)
      this.#options.logger.warn({ lost: lost.length }, 'events could not be stored in time');
    this.#write();
  }

  /** Informs clients that the map of these clusters has changed. This is not stored. */
  mapChanged(clusters: readonly number[]): void {
    if (clusters.length === 0) return;
    this.#changeCount += 1;
    for (const cluster of clusters) this.#changes.set(cluster, this.#changeCount);
    this.#feed?.publish([]);
  }

  async newest(signal: AbortSignal): Promise<number> {
    if (this.#isOpen()) return this.#newest;
    const { database, events } = this.#options.catalog;
    return database.read((sql) => events.newest(sql), signal);
  }

  /** All events after the given one, then new events until the signal is aborted. */
  async *follow(after: number, signal: AbortSignal): AsyncGenerator<EventNews> {
    // After a restore of the metadata the numbers begin again at an earlier one.
    let sequence = Math.min(after, await this.newest(signal));
    let seen = this.#changeCount;
    while (!signal.aborted) {
      const feed = this.#isOpen() ? this.#feed : null;
      const page = feed?.after(sequence) ?? (await this.#read(sequence, signal));
      for (const event of page) {
        yield { kind: 'event', event };
        sequence = event.sequence;
      }
      const clusters = [...this.#changes].filter(([, count]) => count > seen).map(([cluster]) => cluster);
      seen = this.#changeCount;
      if (clusters.length > 0) yield { kind: 'look', clusters };
      if (page.length > 0 || clusters.length > 0) continue;
      if (feed === null) await pause(pollMs, signal);
      else await feed.changed(signal);
    }
  }

  async list(
    page: Parameters<EventDirectory['list']>[0],
    signal: AbortSignal,
  ): Promise<readonly EventJson[]> {
    const { database, events } = this.#options.catalog;
    return database.read((sql) => events.list(sql, page), signal);
  }

  #isOpen(): boolean {
    return this.#feed !== null && !this.#feed.closed;
  }

  #read(after: number, signal: AbortSignal): Promise<readonly EventJson[]> {
    const { database, events } = this.#options.catalog;
    return database.read((sql) => events.after(sql, { after, limit: atOnce }), signal);
  }

  #write(): void {
    if (this.#feed === null || this.#feed.closed || this.#abort.signal.aborted) return;
    this.#writing ??= this.#writeAll(this.#feed).finally(() => {
      this.#writing = null;
      if (this.#waiting.length > 0) this.#write();
    });
  }

  async #writeAll(feed: EventFeed<EventJson>): Promise<void> {
    const { catalog, logger } = this.#options;
    const stopping = linkedSignal(this.#abort.signal);
    let batch: WaitingEvent[] = [];
    try {
      while (this.#waiting.length > 0 && !stopping.signal.aborted) {
        batch = this.#waiting.splice(0, atOnce);
        const events = batch.map((event, index) => ({ ...event, sequence: this.#newest + index + 1 }));
        await catalog.database.write((sql) => catalog.events.add(sql, events), stopping.signal);
        batch = [];
        this.#newest += events.length;
        feed.publish(events);
      }
    } catch (error) {
      this.#waiting.unshift(...batch);
      if (stopping.signal.aborted) return;
      if (isStaleEpoch(error)) {
        feed.close();
        this.#options.onLostLeadership(error);
        return;
      }
      logger.warn({ reason: errorText(error) }, 'events could not be stored; trying again');
      await pause(retryMs, stopping.signal);
    } finally {
      stopping.release();
    }
  }
}
