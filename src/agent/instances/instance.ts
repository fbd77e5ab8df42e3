import type {
  FormerSetting,
  InstanceState,
  InstanceView,
  StopRequest,
} from '../../base/core/agent-protocol.ts';
import { linkedSignal } from '../../base/core/abort.ts';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import type { CpuLimit } from '../../base/core/model.ts';
import { SerialQueue } from '../../base/core/serial-queue.ts';
import type { DataCopies, EngineInstance } from '../../base/engines/engine.ts';
import { processTree } from '../../base/system/process-identity.ts';
import { whenNotBusy } from '../cgroup/files.ts';
import { endOrphans, engineProcesses, removeData } from './engine-owner.ts';
import { capabilityOf } from './engines.ts';
import type { ProcessExit } from '../../base/engines/engine-process.ts';
import { afterEnd } from './shut-down.ts';
import { EngineRun, runInputOf } from './engine-run.ts';
import { applyCpuLimit, changeCpuLimit } from '../cgroup/apply-limit.ts';
import { makeDirectories, ownedBy, type OwnedDirectories } from './instance-directories.ts';
import type { InstanceRecord } from '../instance-record.ts';
import type { InstanceOptions } from './instance-options.ts';
import { pin, pinToData, pinWithoutData, repin } from './instance-version.ts';
import { recordedView } from './instance-view.ts';
import { RecordKeeper } from './record-keeper.ts';
import { RestartTimer } from './restart-timer.ts';
import { VitalSigns } from './vital-signs.ts';

/** In ms; a shutdown without progress for this time is replaced by a kill. The engines recover from this. */
const orderlyStopMs = 90_000;
/** In ms; how long a call waits for a start without progress. The engine's recovery may continue after this. */
const readyWaitMs = 150_000;
const rememberedOperations = 32;

/**
 * One supervised instance. Operations run in sequence; stopping and removing interrupt a start. The desired
 * state is stored before it is applied, so that the next agent can continue.
 */
export class Instance {
  readonly #options: InstanceOptions;
  readonly #record: InstanceRecord;
  readonly #keeper: RecordKeeper;
  readonly #warnings = new Map<string, string>();
  #run: EngineRun | null = null;
  readonly #signs: VitalSigns;
  #stopping = false;
  /** The work of the engine after the end of its last process. */
  #afterEnd: Promise<void> = Promise.resolve();
  readonly #restarts = new RestartTimer((cancelled) => this.#restartNow(cancelled));
  #starting = new AbortController();
  readonly #turns = new SerialQueue();
  #creation: Promise<InstanceView> | null = null;
  #gone = false;

  constructor(options: InstanceOptions) {
    this.#options = options;
    this.#record = options.record;
    this.#keeper = new RecordKeeper(options.record, options.store);
    this.#signs = new VitalSigns({
      ...options,
      changed: () => this.#changed(),
      writable: () => this.#restarts.hurry(),
    });
  }

  get record(): Readonly<InstanceRecord> {
    return this.#record;
  }

  get owned(): OwnedDirectories {
    return ownedBy(this.#options);
  }

  /** True when the instance is completely removed. */
  get removed(): boolean {
    return this.#gone;
  }

  view(): InstanceView {
    return {
      ...recordedView(this.#record, this.#options.engine),
      state: this.#state(),
      pid: this.#run?.process.pid ?? null,
      warnings: [...this.#warnings.values()],
      ...this.#signs.view,
      ...this.#run?.view,
    };
  }

  #state(): InstanceState {
    if (this.#record.phase === 'deleting' || this.#stopping) return 'stopping';
    if (this.#record.phase !== 'created') return 'creating';
    if (this.#run !== null) return this.#run.isReady ? 'running' : 'starting';
    if (this.#record.desired === 'stopped') return 'stopped';
    const startComes = this.#restarts.isPending || this.#turns.isTaken;
    return this.#restarts.isFailing || !startComes ? 'failed' : 'starting';
  }

  /**
   * Finds a process that an earlier agent started, by its command line. So it does not matter when the
   * earlier agent ended.
   */
  async adopt(): Promise<void> {
    const { record, engine, logger } = this.#options;
    await pinToData(this.#options);
    const [found, ...others] = await engineProcesses(engine);
    if (others.length > 0) logger.warn({ instance: record.instanceId, others }, 'more than one process');
    if (record.phase === 'created') this.#signs.watchDisks();
    if (found !== undefined)
      this.#watch(await EngineRun.adopt(runInputOf(this.#options, this.#warnings), found));
  }

  /**
   * Completes the work of the earlier agent after `adopt`: starts, stops, creates or removes the instance.
   */
  async resume(): Promise<void> {
    const { phase, desired } = this.#record;
    if (phase === 'deleting') await this.remove();
    else if (phase === 'creating') await this.#recreate();
    else if (phase === 'remaking') await this.#turns.take(() => this.#remakeNow());
    else if (desired === 'stopped') await this.#turns.take(() => this.#end('fast'));
    else if (this.#run === null) await this.start();
  }

  /**
   * Creates and starts the instance; removes everything after a failure.
   * @throws KlusterError port_busy, engine_missing, instance_conflict, instance_start_failed
   */
  async create(): Promise<InstanceView> {
    this.#creation ??= this.#createOnce({ cleanFirst: false });
    return this.#creation;
  }

  /** Removes an instance that an earlier agent may have created only partially, and creates it again. */
  async #recreate(): Promise<void> {
    this.#creation ??= this.#createOnce({ cleanFirst: true });
    await this.#creation;
  }

  async #createOnce({ cleanFirst }: { cleanFirst: boolean }): Promise<InstanceView> {
    const { signal } = this.#starting;
    return this.#turns.take(async () => {
      this.#assertThere();
      try {
        signal.throwIfAborted();
        await this.#keeper.save();
        if (cleanFirst) {
          await this.#end('immediate');
          await removeData(this.#options.engine, this.owned);
        }
        await this.#make(signal);
        return this.view();
      } catch (error) {
        await this.#takeAway();
        throw error;
      }
    });
  }

  /**
   * Deletes all data and creates the instance again from the template, once per key. After a failure the next
   * call or the next agent continues. `version`: of the new data; default: as before.
   */
  async remake(operationKey: string, version?: string): Promise<InstanceView> {
    this.#interruptStarting();
    return this.#turns.take(async () => {
      this.#assertThere();
      if (this.#record.remadeBy !== operationKey) {
        if (version !== undefined) await pinWithoutData(this.#options, version);
        this.#record.remadeBy = operationKey;
        this.#record.phase = 'remaking';
      }
      if (this.#record.phase === 'remaking') await this.#remakeNow();
      else await this.#startNow(this.#starting.signal);
      return this.view();
    });
  }

  /**
   * Deletes all data, lets `fill` write new data, and starts the server. After a failure or an interruption,
   * the next `remake` or the next agent creates the instance again from the template.
   */
  async refill(
    signal: AbortSignal,
    fill: (copies: DataCopies, signal: AbortSignal) => Promise<void>,
  ): Promise<InstanceView> {
    const copies = capabilityOf(this.#options.engine, 'copies');
    this.#interruptStarting();
    return this.#turns.take(async () => {
      this.#assertThere();
      this.#record.phase = 'remaking';
      await this.#remakeNow(async (started) => {
        const either = linkedSignal(started, signal);
        await fill(copies, either.signal).finally(() => {
          either.release();
        });
      });
      return this.view();
    });
  }

  async #remakeNow(fill?: (signal: AbortSignal) => Promise<void>): Promise<void> {
    this.#record.desired = 'running';
    this.#record.restarts = 0;
    this.#restarts.reset();
    await this.#keeper.save();
    await this.#end('immediate');
    this.#signs.leaveDisks();
    await removeData(this.#options.engine, this.owned);
    await this.#make(this.#starting.signal, fill);
  }

  async #make(signal: AbortSignal, fill?: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { engine } = this.#options;
    this.#changed();
    await makeDirectories(this.owned, engine.user);
    await (fill?.(signal) ?? engine.populate(signal));
    // Only the template's data needs new accounts.
    await this.#launch(fill === undefined, signal);
    this.#record.phase = 'created';
    await this.#keeper.save();
    this.#changed();
  }

  /** @throws KlusterError port_busy, engine_missing, instance_start_failed */
  async start(): Promise<InstanceView> {
    const { signal } = this.#starting;
    return this.#turns.take(async () => {
      signal.throwIfAborted();
      this.#assertThere();
      await this.#startNow(signal);
      return this.view();
    });
  }

  async #startNow(signal: AbortSignal): Promise<void> {
    if (this.#record.phase === 'remaking') {
      throw new KlusterError('agent_refused', `${this.#record.instanceId} is being replaced`);
    }
    this.#record.desired = 'running';
    this.#record.restarts = 0;
    this.#restarts.reset();
    await this.#keeper.save();
    this.#restarts.cancel();
    try {
      await this.#launch(false, signal);
      this.#saveLater();
    } catch (error) {
      // The desired state is still `running`, so further starts are attempted.
      if (this.#run === null) this.#restarts.scheduleAfter(0);
      throw error;
    }
  }

  async stop(mode: StopRequest['mode']): Promise<InstanceView> {
    if (this.#record.phase === 'created') this.#interruptStarting();
    // Killed at once, because fencing must not wait for a running shutdown.
    if (mode === 'immediate') this.#run?.process.kill();
    return this.#turns.take(async () => {
      this.#assertThere();
      this.#record.desired = 'stopped';
      await this.#keeper.save();
      await this.#end(mode);
      return this.view();
    });
  }

  /** Restarts the instance once per key. With a known key it only waits until the instance is ready. */
  async restart(operationKey: string, mode: StopRequest['mode']): Promise<InstanceView> {
    const { signal } = this.#starting;
    const isKnown = (): boolean => this.#record.operationKeys.includes(operationKey);
    // Killed at once, because fencing must not wait for other operations or for a hung disk.
    if (mode === 'immediate' && !isKnown()) this.#run?.process.kill();
    return this.#turns.take(async () => {
      signal.throwIfAborted();
      this.#assertThere();
      const { operationKeys } = this.#record;
      const repeated = isKnown();
      if (!repeated) {
        this.#record.operationKeys = [...operationKeys, operationKey].slice(-rememberedOperations);
        this.#record.desired = 'running';
        await this.#keeper.save();
        await this.#end(mode);
      }
      if (!repeated || this.#record.desired === 'running') await this.#startNow(signal);
      return this.view();
    });
  }

  /**
   * Direct access to the engine, for work on its data.
   * @throws KlusterError instance_not_found
   */
  get engine(): EngineInstance {
    this.#assertThere();
    return this.#options.engine;
  }

  /** @throws KlusterError agent_refused while the process runs */
  async restoreSetting(former: FormerSetting): Promise<void> {
    await this.#turns.take(async () => {
      this.#assertThere();
      if (this.#run !== null) throw new KlusterError('agent_refused', `${this.#record.instanceId} runs`);
      await capabilityOf(this.#options.engine, 'settings').restore(former);
    });
  }

  /**
   * Lets the next start open the data with another version. Can be repeated.
   * @throws KlusterError agent_refused unless the instance is stopped, engine_missing, version_mismatch
   */
  async setVersion(version: string): Promise<InstanceView> {
    return this.#turns.take(async () => {
      this.#assertThere();
      await repin(this.#options, version, this.#run !== null);
      await this.#keeper.save();
      this.#changed();
      return this.view();
    });
  }

  /** @throws KlusterError cgroup_unavailable */
  async setCpuLimit(limit: CpuLimit | null): Promise<CpuLimit | null> {
    const { cgroup, record } = this.#options;
    return this.#turns.take(async () => {
      this.#assertThere();
      const members = this.#run === null ? [] : processTree(this.#run.process.identity);
      const found = changeCpuLimit(cgroup, record.instanceId, limit, members);
      this.#record.cpuLimit = limit;
      this.#warnings.delete('cgroup');
      await this.#keeper.save();
      return found;
    });
  }

  /** Ends the process and removes everything that belongs to the instance. */
  async remove(): Promise<void> {
    this.#interruptStarting();
    await this.#turns.take(async () => {
      if (!this.#gone) await this.#takeAway();
    });
  }

  /** Ends the supervision; the process keeps running. */
  async release(): Promise<void> {
    this.#interruptStarting();
    await this.#turns.end();
    this.#gone = true;
    this.#restarts.cancel();
    this.#signs.leaveDisks();
    await this.#signs.endHeartbeat();
    await this.#afterEnd;
    this.#run?.release();
    await this.#keeper.close();
  }

  async #takeAway(): Promise<void> {
    const { record, cgroup, logger } = this.#options;
    this.#record.phase = 'deleting';
    this.#record.desired = 'stopped';
    await this.#keeper.save();
    await this.#end('immediate');
    if (cgroup !== null) await whenNotBusy(() => cgroup.remove(record.instanceId));
    this.#signs.leaveDisks();
    const foreign = await removeData(this.#options.engine, this.owned);
    if (foreign.length > 0)
      logger.warn(
        { instance: record.instanceId, foreign },
        'some files were not deleted, because the agent has not created them',
      );
    this.#gone = true;
    await this.#keeper.delete();
  }

  /** Starts the process if necessary and waits until it accepts sessions. */
  async #launch(first: boolean, signal: AbortSignal): Promise<void> {
    this.#signs.watchDisks();
    if (this.#run === null) {
      await this.#afterEnd;
      applyCpuLimit(this.#options.cgroup, this.#record, this.#warnings);
      const run = await EngineRun.start(runInputOf(this.#options, this.#warnings), first);
      // A package of the system may have been replaced by a newer patch release.
      pin(this.#record, this.#options.engine.version);
      this.#watch(run);
    }
    await this.#run?.readyWithin(readyWaitMs, signal);
  }

  #watch(run: EngineRun): void {
    this.#run = run;
    this.#changed();
    void run.process.exited.then((exit) => {
      this.#ended(run, exit);
    });
    run.ready.then(
      () => {
        if (this.#run === run) this.#signs.beginHeartbeat();
        this.#changed();
      },
      (error: unknown) => {
        const { instanceId: instance } = this.#record;
        this.#options.logger.warn({ instance, reason: errorText(error) }, 'not ready');
      },
    );
  }

  #ended(run: EngineRun, exit: ProcessExit): void {
    if (this.#run !== run || this.#gone) return;
    this.#run = null;
    if (this.#record.phase === 'created') this.#afterEnd = afterEnd(this.#options);
    void this.#signs.endHeartbeat();
    this.#record.lastExit = { at: exit.at.toISOString(), reason: exit.reason };
    const unexpected =
      this.#record.phase === 'created' && this.#record.desired === 'running' && !this.#stopping;
    if (unexpected) {
      const asked = exit.code !== null && exit.code === this.#options.engine.restartExitCode;
      this.#restarts.scheduleAfter(asked ? null : performance.now() - run.startedAt);
    }
    this.#changed();
    const { instanceId } = this.#record;
    this.#options.logger.info({ instance: instanceId, reason: exit.reason, unexpected }, 'process ended');
    this.#saveLater();
  }

  async #restartNow(cancelled: AbortSignal): Promise<void> {
    const { signal } = this.#starting;
    await this.#turns
      .take(async () => {
        if (cancelled.aborted || this.#gone || this.#run !== null) return;
        this.#restarts.begun();
        this.#record.restarts += 1;
        await this.#launch(false, signal);
        this.#saveLater();
      })
      .catch((error: unknown) => {
        const { instanceId } = this.#record;
        this.#options.logger.error({ instance: instanceId, reason: errorText(error) }, 'restart failed');
        const pending = this.#restarts.isPending || this.#run !== null || this.#gone || signal.aborted;
        if (!pending) this.#restarts.scheduleAfter(0);
        this.#changed();
      });
  }

  async #end(mode: StopRequest['mode']): Promise<void> {
    this.#restarts.cancel();
    const run = this.#run;
    if (run === null) {
      await this.#afterEnd;
      // The process may have ended while no agent ran.
      await endOrphans(this.#options.engine, this.owned);
      return this.#changed();
    }
    this.#stopping = true;
    this.#changed();
    try {
      this.#ended(run, await run.end(mode, orderlyStopMs));
      await this.#afterEnd;
    } finally {
      this.#stopping = false;
      this.#changed();
    }
  }

  #assertThere(): void {
    if (this.#gone)
      throw new KlusterError('instance_not_found', `Instance ${this.#record.instanceId} was removed`);
  }

  #interruptStarting(): void {
    const { instanceId } = this.#record;
    this.#starting.abort(new KlusterError('agent_refused', `${instanceId} was stopped while it started`));
    this.#starting = new AbortController();
  }

  #saveLater(): void {
    const { instanceId: instance } = this.#record;
    this.#keeper.save().catch((error: unknown) => {
      this.#options.logger.error({ instance, reason: errorText(error) }, 'record not saved');
    });
  }

  #changed(): void {
    if (!this.#gone) this.#options.changed(this.view());
  }
}
