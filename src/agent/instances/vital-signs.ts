import type { InstanceView } from '../../base/core/agent-protocol.ts';
import type { EngineInstance } from '../../base/engines/engine.ts';
import { InstanceDisks } from '../disk/shared-watch.ts';
import { HealthOfRuns } from './heartbeat.ts';

export interface VitalSignsOptions {
  readonly engine: EngineInstance;
  /** Called when the state of the engine or its disks changes. */
  changed(): void;
  /** Called when the disks accept writes again. */
  writable(): void;
}

/** Health of an instance: whether its engine answers, and whether its disks accept writes. */
export class VitalSigns {
  readonly #options: VitalSignsOptions;
  readonly #heartbeat: HealthOfRuns;
  #disks: InstanceDisks | null = null;
  #wasWritable = true;

  constructor(options: VitalSignsOptions) {
    this.#options = options;
    this.#heartbeat = new HealthOfRuns(options.engine, () => {
      options.changed();
    });
  }

  get view(): Pick<InstanceView, 'health' | 'standing' | 'disk'> {
    const disk = this.#disks?.report ?? null;
    return { ...this.#heartbeat.view, ...(disk !== null && { disk }) };
  }

  /** Call it when the directories exist. Engines without a heartbeat check or without data are ignored. */
  watchDisks(): void {
    const { engine } = this.#options;
    if (engine.openHeartbeat === undefined || engine.keepsNoData === true) return;
    this.#disks ??= new InstanceDisks(engine.directories, engine.user, () => {
      this.#disksChanged();
    });
  }

  /** Call it before the directories are removed. */
  leaveDisks(): void {
    this.#disks?.stop();
    this.#disks = null;
  }

  /** Call it when a process is ready. */
  beginHeartbeat(): void {
    this.#heartbeat.begin();
  }

  /** Call it when the process has ended. */
  async endHeartbeat(): Promise<void> {
    await this.#heartbeat.end();
  }

  #disksChanged(): void {
    const state = this.#disks?.report?.state;
    const isWritable = state === 'room' || state === 'low';
    this.#options.changed();
    if (isWritable && !this.#wasWritable) this.#options.writable();
    this.#wasWritable = isWritable;
  }
}
