import type { Logger } from 'pino';
import { withDeadline } from '../../../base/core/abort.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { pause, whenAborted } from '../../../base/core/timing.ts';
import type { Topology } from '../../../base/core/api/replay-topology.ts';
import type { EventLog } from './event-log.ts';
import { changedClusters, topologyChanges } from './topology-changes.ts';

interface TopologyWatchOptions {
  readonly log: Pick<EventLog, 'add' | 'mapChanged'>;
  readonly logger: Logger;
  readonly read: (signal: AbortSignal) => Promise<Topology>;
  /** Stores the state, so that it can be shown later. */
  readonly keep: (topology: Topology, signal: AbortSignal) => Promise<void>;
}

/** In ms, between checks while there are changes. */
const busyMs = 250;
/**
 * In ms; how long frequent checks continue after a report, because changes may be recorded a little later.
 */
const afterglowMs = 2000;
/** In ms; interval without reports. */
const idleMs = 5000;
/**
 * Pause after a check, as a multiple of its duration, up to `idleMs`. Large or busy installations are checked less
 * often.
 */
const pausePerCheck = 5;
const deadlineMs = 10_000;
/** In ms; without a new cluster. Between snapshots the events are enough. */
const snapshotMs = 3_600_000;
/** In ms; how long a new leader waits for the agents of all machines. */
const hearingMs = 3000;
const hearingPauseMs = 200;

/** Compares the installation with its last state after every report, and logs the differences. */
export class TopologyWatch {
  readonly #options: TopologyWatchOptions;
  readonly #abort = new AbortController();
  /** Time of the last report on the monotonic clock. */
  #rungAt = Number.NEGATIVE_INFINITY;
  #picture: Topology | null = null;
  /** Time of the last snapshot on the monotonic clock. */
  #keptAt = Number.NEGATIVE_INFINITY;
  #settle: () => void = () => undefined;
  readonly #settled = new Promise<void>((resolve) => {
    this.#settle = resolve;
  });
  #wake: () => void = () => undefined;
  #loop: Promise<void> | null = null;

  constructor(options: TopologyWatchOptions) {
    this.#options = options;
  }

  /**
   * The last state; it includes everything that was published as events. Waits for the first check; null
   * after the end.
   */
  async latest(): Promise<Topology | null> {
    await this.#settled;
    return this.#abort.signal.aborted ? null : this.#picture;
  }

  start(): void {
    this.#loop ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#abort.abort(new Error('the watch of the topology was stopped'));
    this.#settle();
    await this.#loop;
  }

  /** Requests a check, because something may have changed. */
  ring(): void {
    this.#rungAt = performance.now();
    this.#wake();
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    await this.#hearMachines(signal);
    while (!signal.aborted) {
      const began = performance.now();
      await this.#check();
      if (this.#picture !== null) this.#settle();
      const pauseMs = (performance.now() - began) * pausePerCheck;
      await pause(Math.min(idleMs, Math.max(busyMs, pauseMs)), signal);
      // A report during a long check or pause may have come too late for that check.
      const isNoticed = this.#rungAt < began;
      if (isNoticed && performance.now() > this.#rungAt + afterglowMs) await this.#rung(signal);
    }
  }

  /** Waits for the agents after a start. Otherwise all machines would be reported as offline. */
  async #hearMachines(signal: AbortSignal): Promise<void> {
    const deadline = performance.now() + hearingMs;
    while (!signal.aborted && performance.now() < deadline) {
      const picture = await this.#read();
      if (picture?.machines.every(({ status }) => status === 'online') === true) return;
      await pause(hearingPauseMs, signal);
    }
  }

  async #check(): Promise<void> {
    const now = await this.#read();
    const before = this.#picture;
    if (now === null) return;
    this.#picture = now;
    const events = before === null ? [] : topologyChanges(before, now);
    if (before !== null) {
      const { log } = this.#options;
      log.add(events);
      log.mapChanged(changedClusters(before, now));
    }
    // Events of a new cluster lack most of its data.
    const isDue = events.length > 0 && performance.now() > this.#keptAt + snapshotMs;
    if (isDue || before === null || events.some(({ type }) => type === 'cluster')) await this.#keep(now);
  }

  async #keep(topology: Topology): Promise<void> {
    const { logger, keep } = this.#options;
    const { signal } = this.#abort;
    try {
      await withDeadline(deadlineMs, signal, (bounded) => keep(topology, bounded));
      this.#keptAt = performance.now();
    } catch (error) {
      if (!signal.aborted) logger.warn({ reason: errorText(error) }, 'the topology could not be stored');
    }
  }

  async #read(): Promise<Topology | null> {
    const { logger, read } = this.#options;
    const { signal } = this.#abort;
    try {
      return await withDeadline(deadlineMs, signal, read);
    } catch (error) {
      if (!signal.aborted)
        logger.warn({ reason: errorText(error) }, 'the topology could not be read; trying again');
      return null;
    }
  }

  async #rung(signal: AbortSignal): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(() => this.#wake(), idleMs);
      const stopListening = whenAborted(signal, () => this.#wake());
      this.#wake = () => {
        clearTimeout(timer);
        stopListening();
        resolve();
      };
      if (signal.aborted) this.#wake();
    });
  }
}
