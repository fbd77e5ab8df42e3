import type { Logger } from 'pino';
import { linkedSignal } from '../../../base/core/abort.ts';
import type { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { sharedAbort } from '../../../base/core/shared-abort.ts';
import { pause } from '../../../base/core/timing.ts';
import type { Bell } from '../../../base/system/bell.ts';
import { fallbackMs } from '../../../base/system/periodic.ts';
import { isStaleEpoch } from '../../jobs/environment.ts';
import { CheckQueue, type AdmittedCheck, type CheckLimits, type NextCheck } from './check-queue.ts';
import type { LoadLimit } from './load-limit.ts';
import { overdueMs, type WatchMetrics } from './watch-metrics.ts';

/** Common options of all watches. */
export interface WatchContext {
  readonly logger: Logger;
  readonly metrics: WatchMetrics;
  /** Rings when lists of objects may have changed. Without it they are read at every `refreshMs`. */
  readonly changes?: Bell;
  /** Default: no limit by load. */
  readonly loadLimit?: LoadLimit;
  /** Called when the catalog reports that another manager leads. */
  onLostLeadership(error: KlusterError): void;
}

/** Passed to each check. */
export interface CheckContext {
  readonly signal: AbortSignal;
  /** Call it when the check only repairs from now on, so that another check can start. */
  readonly freePlace: () => void;
}

/** What a watch checks, and how. */
export interface WatchDuty<Key> {
  /** What is checked, for messages and metrics, e.g. `shards`. */
  readonly subject: string;
  readonly limits: CheckLimits;
  /** In ms; the least time between two reads after changes. Default: `refresh` runs only once and after `refreshSoon`. */
  readonly refreshMs?: number;
  /** Reads the list of objects to check and updates the loop with `add` and `removeOthers`. */
  readonly refresh?: (signal: AbortSignal) => Promise<void>;
  /** Runs one check. Its errors are passed to `failed`. */
  check(key: Key, context: CheckContext): Promise<NextCheck>;
  /** Plans the next check after an error. Not called when the watch ends or another manager leads. */
  failed(key: Key, error: unknown): NextCheck;
}

/** In ms, while checks run: the limit by load may allow more of them. */
const busySleepMs = 250;
const afterFailureMs = 1000;
const soonMs = 500;
/** In ms; intervals from this length on are regular checks without a fault. */
const calmMs = 5000;
/**
 * Number of checks that start together. Then the loop pauses briefly, so that answers to earlier checks are
 * handled first.
 */
const atOnce = 8;
const breathMs = 4;

/**
 * Repeats the checks of many objects for as long as this manager leads. A `WatchDuty` defines the check; the
 * loop decides when checks run and how many run in parallel.
 */
export class WatchLoop<Key> {
  readonly #context: WatchContext;
  readonly #duty: WatchDuty<Key>;
  readonly #queue: CheckQueue<Key>;
  readonly #abort = sharedAbort();
  readonly #wakeUp = new WakeUp();
  readonly #running = new Set<Promise<void>>();
  /** Keys that have been checked at least once. */
  readonly #known = new Set<Key>();
  #refreshAt = 0;
  #refreshedAt = Number.NEGATIVE_INFINITY;
  #refreshing = false;
  #loop: Promise<void> | null = null;

  constructor(context: WatchContext, duty: WatchDuty<Key>) {
    this.#context = context;
    this.#duty = duty;
    this.#queue = new CheckQueue(duty.limits);
    context.metrics.countOverdue(duty.subject, () =>
      this.#abort.signal.aborted ? 0 : this.#queue.overdue(performance.now(), overdueMs),
    );
  }

  start(): void {
    this.#loop ??= this.#run();
  }

  /** Ends the loop and waits for running checks. */
  async stop(): Promise<void> {
    this.#end(new Error(`the watch of ${this.#duty.subject} was stopped`));
    await this.#loop;
    await Promise.all(this.#running);
  }

  /** Adds a key; its first check is due at once. */
  add(key: Key): void {
    this.#queue.add(key, performance.now());
    this.#wakeUp.now();
  }

  /**
   * Removes all keys that are not in `known`.
   * @returns the removed keys
   */
  removeOthers(known: ReadonlySet<Key>): readonly Key[] {
    const others = this.#queue.keys().filter((key) => !known.has(key));
    for (const key of others) {
      this.#queue.remove(key);
      this.#known.delete(key);
    }
    return others;
  }

  /** Requests an urgent check, also if a check is running already. */
  checkNow(key: Key): void {
    this.#queue.checkNow(key, performance.now());
    this.#wakeUp.now();
  }

  /** Requests a check without priority over others. */
  bringForward(key: Key): void {
    this.#queue.bringForward(key, performance.now());
    this.#wakeUp.now();
  }

  /** Reads the list of objects again soon. Several calls in a short time cause one read. */
  refreshSoon(): void {
    this.#refreshAt = Math.min(this.#refreshAt, this.#refreshedAt + soonMs);
    this.#wakeUp.now();
  }

  /** Reads the list again after `refreshMs` at the latest. Not at once: all loops together would delay a failover. */
  refreshAgain(): void {
    const { refreshMs } = this.#duty;
    if (refreshMs === undefined || this.#refreshAt <= performance.now() + refreshMs) return;
    this.#refreshAt = Math.max(
      this.#refreshedAt + refreshMs,
      performance.now() + (Math.random() * refreshMs) / 2,
    );
    this.#wakeUp.now();
  }

  /** Suspends the checks of a key while `work` runs, and requests one afterwards. */
  async without<T>(key: Key, work: () => Promise<T>): Promise<T> {
    this.#queue.hold(key);
    try {
      return await work();
    } finally {
      this.#queue.letGo(key);
      this.checkNow(key);
    }
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    const stopListening = this.#context.changes?.listen(() => this.refreshAgain());
    while (!signal.aborted) {
      if (!this.#refreshing && performance.now() >= this.#refreshAt) this.#track(this.#refresh(signal));
      this.#queue.share = this.#context.loadLimit?.share() ?? 1;
      const admitted = this.#queue.admit(performance.now(), atOnce);
      for (const check of admitted) this.#track(this.#check(check, signal));
      if (admitted.length === atOnce) await pause(breathMs, signal);
      else await this.#wakeUp.sleep(this.#untilDue(), signal);
    }
    stopListening?.();
  }

  #track(work: Promise<void>): void {
    this.#running.add(work);
    void work.finally(() => {
      this.#running.delete(work);
      this.#wakeUp.now();
    });
  }

  #untilDue(): number {
    const now = performance.now();
    const refreshAt = this.#refreshing ? Number.POSITIVE_INFINITY : this.#refreshAt;
    const longestMs = this.#running.size > 0 ? busySleepMs : fallbackMs;
    return Math.max(0, Math.min(longestMs, this.#queue.nextAt() - now, refreshAt - now));
  }

  async #refresh(signal: AbortSignal): Promise<void> {
    const { subject, refreshMs = Number.POSITIVE_INFINITY } = this.#duty;
    this.#refreshing = true;
    this.#refreshedAt = performance.now();
    const quietMs = this.#context.changes === undefined ? 0 : spread(fallbackMs).inMs;
    this.#refreshAt = this.#refreshedAt + Math.max(refreshMs, quietMs);
    try {
      await this.#duty.refresh?.(signal);
    } catch (error) {
      if (signal.aborted || this.#hasLostLeadership(error)) return;
      this.#context.logger.warn({ err: error }, `the ${subject} could not be read; trying again`);
      this.#refreshAt = performance.now() + afterFailureMs;
    } finally {
      this.#refreshing = false;
    }
  }

  async #check({ key, kind, lateMs }: AdmittedCheck<Key>, signal: AbortSignal): Promise<void> {
    this.#context.metrics.began(this.#duty.subject, kind, lateMs);
    const freePlace = (): void => {
      this.#queue.freePlace(key);
      this.#wakeUp.now();
    };
    const next = await this.#duty.check(key, { signal, freePlace }).catch((error: unknown) => {
      if (signal.aborted || this.#hasLostLeadership(error)) return { inMs: afterFailureMs };
      return this.#duty.failed(key, error);
    });
    this.#queue.done(key, performance.now(), this.#known.has(key) ? next : outOfStep(next));
    this.#known.add(key);
  }

  #hasLostLeadership(error: unknown): boolean {
    if (!isStaleEpoch(error)) return false;
    this.#end(error);
    this.#context.onLostLeadership(error);
    return true;
  }

  #end(reason: Error): void {
    this.#abort.abort(reason);
  }
}

/** All first checks are due at the same time, so the second ones are spread over the whole interval. */
const outOfStep = (next: NextCheck): NextCheck =>
  next.inMs < calmMs ? next : { ...next, inMs: next.inMs * Math.random() };

/** Varies an interval at random, so that checks do not stay synchronized. */
export function spread(intervalMs: number): NextCheck {
  return { inMs: intervalMs * (0.75 + 0.5 * Math.random()) };
}

/**
 * Lets a loop sleep until a time or until `now`. A `now` before the sleep makes the next sleep end at once.
 */
class WakeUp {
  #requested = false;
  #wake: (() => void) | null = null;

  now(): void {
    this.#requested = true;
    this.#wake?.();
  }

  /** Also returns early when the signal is aborted, without an error. */
  async sleep(ms: number, signal: AbortSignal): Promise<void> {
    if (!this.#requested) {
      const woken = linkedSignal(signal);
      this.#wake = () => woken.abort(null);
      await pause(ms, woken.signal);
      woken.release();
      this.#wake = null;
    }
    this.#requested = false;
  }
}
