import { withDeadline } from '../../base/core/abort.ts';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import { pause, within } from '../../base/core/timing.ts';
import type { EngineInstance } from '../../base/engines/engine.ts';
import type { ProcessIdentity } from '../../base/system/process-identity.ts';
import type { CgroupDriver } from '../cgroup/driver.ts';
import { engineProcesses, takeOver } from './engine-owner.ts';
import { EngineProcess, type ProcessExit } from '../../base/engines/engine-process.ts';
import { endsInOrder } from './shut-down.ts';
import { ownedBy, restoreTemporary, type OwnedDirectories } from './instance-directories.ts';
import type { InstanceOptions } from './instance-options.ts';
import { fileSize, logSince, errorLines } from './log-tail.ts';
import { assertPortsFree } from '../../base/system/ports.ts';
import { reportingFileWork, whileWorking } from '../../base/system/file-work.ts';
import { onProgress } from '../../base/core/progress.ts';

/** Binding to this address shows whether a port is free on all addresses. */
const everyAddress = '0.0.0.0';

export interface RunInput {
  readonly name: string;
  readonly owned: OwnedDirectories;
  readonly engine: EngineInstance;
  /** Null if the instance has no limit; its processes are not moved then. */
  readonly cgroup: CgroupDriver | null;
}

/** @param warnings of the instance, by their subjects */
export function runInputOf(options: InstanceOptions, warnings: ReadonlyMap<string, string>): RunInput {
  const { engine, cgroup, record } = options;
  const limited = record.cpuLimit !== null && !warnings.has('cgroup');
  return { name: record.instanceId, owned: ownedBy(options), engine, cgroup: limited ? cgroup : null };
}

const probeIntervalMs = 20;
const probeMs = 3_000;
const bootstrapMs = 30_000;
/** In ms; time for a process to end after SIGKILL. It takes longer only if the process waits for a disk. */
const killMs = 15_000;

/** One process of an instance, from its start or adoption to its end. */
export class EngineRun {
  readonly process: EngineProcess;
  /** On the monotonic clock. */
  readonly startedAt = performance.now();
  /** Resolves when the engine accepts sessions; rejects if the process ends before. */
  readonly ready: Promise<void>;
  readonly #input: RunInput;
  readonly #logStart: number;
  readonly #watching = new AbortController();
  #isReady = false;
  #advances = 0;
  #exit: ProcessExit | null = null;

  private constructor(input: RunInput, process: EngineProcess, start: { logStart: number; first: boolean }) {
    this.#input = input;
    this.process = process;
    this.#logStart = start.logStart;
    void process.exited.then((exit) => {
      this.#exit = exit;
      this.#watching.abort();
    });
    onProgress(this.#watching.signal, () => {
      this.#advances += 1;
    });
    this.ready = this.#untilReady(start.first);
    // Prevents an unhandled rejection; waiting callers still get the error.
    reportingFileWork(this.#watched(this.#watching.signal), this.ready).catch(() => undefined);
  }

  /**
   * Starts the process, unless it is already running. `first`: creates the accounts before the instance is
   * ready.
   * @throws KlusterError port_busy, engine_missing, instance_start_failed
   */
  static async start(input: RunInput, first: boolean): Promise<EngineRun> {
    const { owned, engine, cgroup, name } = input;
    const { user } = engine;
    const [running] = await engineProcesses(engine);
    if (running !== undefined) return EngineRun.adopt(input, running);
    await assertPortsFree(engine.hostaddr, engine.ports);
    await assertPortsFree(everyAddress, engine.wildcardPorts);
    await restoreTemporary(owned, user);
    await takeOver(engine);
    await engine.configure();
    const command = await engine.command();
    const logStart = await fileSize(engine.logFile);
    const { logFile, datadir } = engine;
    const process = await EngineProcess.launch({ command, user, cwd: datadir, logFile });
    cgroup?.join(name, process.pid);
    return new EngineRun(input, process, { logStart, first });
  }

  /** Takes over a process that an earlier agent started. */
  static async adopt(input: RunInput, identity: ProcessIdentity): Promise<EngineRun> {
    input.cgroup?.join(input.name, identity.pid);
    const logStart = await fileSize(input.engine.logFile);
    return new EngineRun(input, EngineProcess.adopt(identity), { logStart, first: false });
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** See `InstanceView`. */
  get view(): { readonly program: string; readonly advances?: number } {
    return { program: this.process.program, ...(this.#advances !== 0 && { advances: this.#advances }) };
  }

  #watched(signal: AbortSignal) {
    return { identity: this.process.identity, logFile: this.#input.engine.logFile, signal };
  }

  /**
   * @param ms without progress: the recovery of a large server may take hours
   * @throws KlusterError instance_start_failed, or the reason of the signal
   */
  async readyWithin(ms: number, signal: AbortSignal): Promise<void> {
    const { name, engine } = this.#input;
    if (this.#isReady || (await whileWorking(ms, this.#watched(signal), this.ready)) !== 'late') return;
    throw new KlusterError(
      'instance_start_failed',
      `${name} is still starting, and has shown no progress for ${String(ms)} ms; see ${engine.logFile}`,
    );
  }

  async #untilReady(first: boolean): Promise<void> {
    const { signal } = this.#watching;
    const { engine } = this.#input;
    let refusal = await this.#probe();
    while (refusal !== null) {
      if (signal.aborted) throw await this.#failure(refusal);
      await pause(probeIntervalMs, signal);
      refusal = await this.#probe();
    }
    if (first) await withDeadline(bootstrapMs, signal, async (bounded) => engine.bootstrap?.(bounded));
    this.#isReady = true;
    this.#advances = 0;
  }

  /** Null if the engine accepts sessions, otherwise its error. */
  async #probe(): Promise<string | null> {
    return withDeadline(probeMs, this.#watching.signal, (signal) => this.#input.engine.probe(signal)).then(
      () => null,
      errorText,
    );
  }

  async #failure(said: string): Promise<KlusterError> {
    const { engine, name } = this.#input;
    if (this.#exit === null)
      return new KlusterError('instance_start_failed', `${name} is no longer supervised`);
    const log = await logSince(engine.logFile, this.#logStart);
    const kind = engine.diagnose(log) ?? 'instance_start_failed';
    const why = errorLines(log) || said;
    return new KlusterError(
      kind,
      `${engine.engine} ${name} on ${engine.hostaddr}:${engine.ports.join(',')} ended before it was ready ` +
        `(${this.#exit.reason}); log ${engine.logFile}: ${why}`,
    );
  }

  /**
   * Shuts down the process. Kills it if a shutdown is not safe or makes no progress for `patienceMs`.
   * @throws KlusterError agent_refused when the process survives SIGKILL
   */
  async end(mode: 'fast' | 'immediate', patienceMs: number): Promise<ProcessExit> {
    if (mode === 'fast' && (await endsInOrder(this.#input.engine))) {
      this.process.signal(this.#input.engine.stopSignal);
      const { signal } = new AbortController();
      onProgress(signal, () => {
        this.#advances += 1;
      });
      const exit = await whileWorking(patienceMs, this.#watched(signal), this.process.exited);
      if (exit !== 'late') return exit;
    }
    this.process.kill();
    const exit = await this.#exitWithin(killMs);
    if (exit !== null) return exit;
    const pid = String(this.process.pid);
    throw new KlusterError(
      'agent_refused',
      `Process ${pid} of ${this.#input.name} does not end after SIGKILL`,
    );
  }

  async #exitWithin(ms: number): Promise<ProcessExit | null> {
    const exit = await within(ms, this.process.exited);
    return exit === 'late' ? null : exit;
  }

  /** Ends the supervision; the process keeps running. */
  release(): void {
    this.process.release();
    this.#watching.abort();
  }
}
