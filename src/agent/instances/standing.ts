import { withDeadline } from '../../base/core/abort.ts';
import type { InstanceStanding } from '../../base/core/agent-protocol.ts';
import { BranchAges } from '../../base/core/global-transaction.ts';
import type { StandingSample, StandingSession } from '../../base/engines/engine.ts';
import { startPeriodic, type Periodic } from '../../base/system/periodic.ts';

export interface StandingOptions {
  /** Opens a session; null if the engine refuses it. */
  open(signal: AbortSignal): Promise<StandingSession | null>;
  /** Called when the replication state changes or becomes unknown. */
  changed(): void;
  readonly intervalMs?: number;
  readonly deadlineMs?: number;
}

const defaultIntervalMs = 1000;
const defaultDeadlineMs = 2000;
/** Number of failures in a row after which the last state is no longer valid. */
const missesUntilUnknown = 3;
/**
 * Number of samples in a row without any finished commit. A single sample shows nothing, because commits
 * normally wait a moment for acknowledgements.
 */
const samplesUntilStalled = 3;
/** In ms; a branch is normally prepared only for a moment. */
const lingeringMs = 5000;

/**
 * Reads the replication state of a running storage node once a second. It has its own session, because a
 * hanging statement here must not look like a hung server.
 */
export class Standing {
  readonly #options: StandingOptions;
  readonly #ages = new BranchAges();
  readonly #loop: Periodic;
  #session: StandingSession | null = null;
  #misses = 0;
  #standstills = 0;
  #executed = '';
  #current: InstanceStanding | null = null;

  constructor(options: StandingOptions) {
    this.#options = options;
    const { intervalMs = defaultIntervalMs } = options;
    this.#loop = startPeriodic({ intervalMs, firstMs: 0, work: (signal) => this.#read(signal) });
  }

  /** Null while the state is unknown. */
  get current(): InstanceStanding | null {
    return this.#current;
  }

  async stop(): Promise<void> {
    await this.#loop.stop();
    this.#drop();
  }

  async #read(signal: AbortSignal): Promise<void> {
    const { deadlineMs = defaultDeadlineMs } = this.#options;
    try {
      const sample = await withDeadline(deadlineMs, signal, (bounded) => this.#ask(bounded));
      this.#misses = 0;
      this.#update(sample === null ? null : this.#judge(sample));
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      this.#drop();
      this.#misses += 1;
      if (this.#misses >= missesUntilUnknown && !signal.aborted) this.#update(null);
    }
  }

  async #ask(signal: AbortSignal): Promise<StandingSample | null> {
    if (this.#session === null) {
      const session = await this.#options.open(signal);
      // The session was opened after the deadline, so nobody uses it.
      if (signal.aborted) session?.close();
      else this.#session = session;
    }
    return (await this.#session?.read()) ?? null;
  }

  #drop(): void {
    this.#session?.close();
    this.#session = null;
  }

  #judge({ role, commitsWaiting, executed, prepared }: StandingSample): InstanceStanding {
    const stands = commitsWaiting > 0 && executed === this.#executed;
    this.#standstills = stands ? this.#standstills + 1 : 0;
    this.#executed = executed;
    const ages = [...this.#ages.see(prepared, performance.now()).values()];
    return {
      ...role,
      stalled: this.#standstills >= samplesUntilStalled,
      lingering: ages.filter((age) => age >= lingeringMs).length,
    };
  }

  #update(standing: InstanceStanding | null): void {
    const before = JSON.stringify(this.#current);
    this.#current = standing;
    if (JSON.stringify(standing) !== before) this.#options.changed();
  }
}
