import { withDeadline } from '../../base/core/abort.ts';
import type { InstanceHealth, InstanceView } from '../../base/core/agent-protocol.ts';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import { startPeriodic, type Periodic } from '../../base/system/periodic.ts';
import type { EngineCapabilities, HeartbeatSession } from '../../base/engines/engine.ts';
import { Standing } from './standing.ts';

export interface HeartbeatOptions {
  /** Opens a session; null if the engine refuses it, which also counts as an answer. */
  open(signal: AbortSignal): Promise<HeartbeatSession | null>;
  /** Called when the engine starts or stops answering, or its contact with its source changes. */
  changed(): void;
  readonly beatMs?: number;
  readonly deadlineMs?: number;
}

const defaultBeatMs = 500;
const defaultDeadlineMs = 400;
/** Number of missed heartbeats in a row after which the engine counts as not answering. */
const missesUntilSilent = 2;
/**
 * In ms; if a deadline is late by more than this, the agent itself was suspended, and the result is ignored.
 */
const stallMs = 250;

/**
 * Checks twice a second, over an open session, whether a running engine still executes statements. The
 * process of a hung engine looks like that of a working one.
 */
export class Heartbeat {
  readonly #options: HeartbeatOptions;
  readonly #loop: Periodic;
  #session: HeartbeatSession | null = null;
  #misses = 0;
  #health: InstanceHealth = { answers: true, reason: null, hearsSource: null };

  constructor(options: HeartbeatOptions) {
    this.#options = options;
    const { beatMs = defaultBeatMs } = options;
    const intervalMs = (tookMs: number): number => Math.max(0, beatMs - tookMs);
    this.#loop = startPeriodic({ intervalMs, firstMs: 0, work: (signal) => this.#beat(signal) });
  }

  get health(): InstanceHealth {
    return this.#health;
  }

  async stop(): Promise<void> {
    await this.#loop.stop();
    this.#drop();
  }

  async #beat(signal: AbortSignal): Promise<void> {
    const { deadlineMs = defaultDeadlineMs } = this.#options;
    const start = performance.now();
    try {
      const hearsSource = await withDeadline(deadlineMs, signal, (bounded) => this.#ask(bounded));
      this.#misses = 0;
      this.#update({ answers: true, reason: null, hearsSource });
    } catch (error) {
      this.#drop();
      if (signal.aborted || performance.now() - start > deadlineMs + stallMs) return;
      this.#misses += 1;
      if (this.#misses < missesUntilSilent) return;
      this.#update({ answers: false, reason: errorText(error), hearsSource: null });
    }
  }

  async #ask(signal: AbortSignal): Promise<boolean | null> {
    const session = this.#session ?? (await this.#open(signal));
    return (await session?.beat())?.hearsSource ?? null;
  }

  async #open(signal: AbortSignal): Promise<HeartbeatSession | null> {
    const session = await this.#options.open(signal);
    // The session was opened after the deadline, so nobody uses it.
    if (signal.aborted) session?.close();
    else this.#session = session;
    return session;
  }

  #drop(): void {
    this.#session?.close();
    this.#session = null;
  }

  #update(health: InstanceHealth): void {
    const { answers, hearsSource } = this.#health;
    this.#health = health;
    const hasLostSource = health.hearsSource === false;
    if (answers !== health.answers || hasLostSource !== (hearsSource === false)) this.#options.changed();
  }
}

type Opening = Pick<EngineCapabilities, 'openHeartbeat' | 'keepsNoData' | 'replication'>;

/** No failover waits for it, and no second check confirms it. */
const patientPace = { beatMs: 2000, deadlineMs: 3000 };

/** Heartbeat and replication state of the current process of an instance. */
export class HealthOfRuns {
  readonly #engine: Opening;
  readonly #changed: () => void;
  #heartbeat: Heartbeat | null = null;
  #standing: Standing | null = null;

  constructor(engine: Opening, changed: () => void) {
    this.#engine = engine;
    this.#changed = changed;
  }

  /** Empty while no process is ready. */
  get view(): Pick<InstanceView, 'health' | 'standing'> {
    const standing = this.#standing?.current ?? null;
    return {
      ...(this.#heartbeat !== null && { health: this.#heartbeat.health }),
      ...(standing !== null && { standing }),
    };
  }

  /** Called when a process is ready. */
  begin(): void {
    const { openHeartbeat, keepsNoData, replication } = this.#engine;
    const changed = this.#changed;
    if (openHeartbeat !== undefined)
      this.#heartbeat ??= new Heartbeat({ open: openHeartbeat, changed, ...(keepsNoData && patientPace) });
    if (replication !== undefined) {
      this.#standing ??= new Standing({ open: (signal) => replication.openStanding(signal), changed });
    }
  }

  /** Called when the process has ended or is no longer supervised. */
  async end(): Promise<void> {
    const [heartbeat, standing] = [this.#heartbeat, this.#standing];
    this.#heartbeat = null;
    this.#standing = null;
    await Promise.all([heartbeat?.stop(), standing?.stop()]);
  }
}
