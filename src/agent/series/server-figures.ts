import { cpus } from 'node:os';
import type { SerialQueue } from '../../core/serial-queue.ts';
import type { RecordedFigures } from '../../engines/engine.ts';
import { FigureMeter } from '../../engines/figure-meter.ts';
import type { Instance } from '../instances/instance.ts';
import { askMetrics } from './ask-metrics.ts';
import { DirectorySize } from './directory-size.ts';
import { processUse, type ProcessUse } from './process-use.ts';
import type { RecordedValues } from './ring-file.ts';

/** In ms; the next reading comes after ten seconds. */
const deadlineMs = 5000;
const mebibyte = 1024 * 1024;

/** Reads the figures of one server. */
export class ServerFigures {
  readonly #meter: FigureMeter<string>;
  readonly #size: DirectorySize;
  #cpu: { readonly seconds: number; readonly at: number } | null = null;

  constructor({ sources }: RecordedFigures, sizes: SerialQueue) {
    this.#meter = new FigureMeter<string>(sources);
    this.#size = new DirectorySize(sizes);
  }

  async read(instance: Instance, signal: AbortSignal): Promise<RecordedValues> {
    const { pid, disk } = instance.view();
    const [metrics, use] = await Promise.all([
      askMetrics(instance, deadlineMs, signal),
      pid === null ? null : processUse(pid),
    ]);
    const now = performance.now();
    return {
      ...(metrics !== null && this.#meter.read(metrics, now)),
      up: Number(metrics !== null),
      cpu: this.#cpuPercent(use, now),
      memory: use?.memoryBytes ?? null,
      size: this.#size.current(instance.engine.directories),
      disk_free: typeof disk?.availableMb === 'number' ? disk.availableMb * mebibyte : null,
    };
  }

  #cpuPercent(use: ProcessUse | null, now: number): number | null {
    const before = this.#cpu;
    this.#cpu = use === null ? null : { seconds: use.cpuSeconds, at: now };
    // After a restart of the server its time begins again.
    if (use === null || before === null || use.cpuSeconds < before.seconds) return null;
    return ((use.cpuSeconds - before.seconds) / ((now - before.at) / 1000) / cpus().length) * 100;
  }
}
