import { withDeadline } from '../../base/core/abort.ts';
import { metricsText, gauge, type Metric, type MetricLabels } from '../../base/core/metrics.ts';
import type { EngineExporter } from '../../base/engines/engine.ts';

export interface MetricsOptions {
  readonly exporter: EngineExporter;
  readonly labels: MetricLabels;
  /** Whether the engine can answer. */
  isRunning(): boolean;
  /** Called when a running engine returns no metrics. */
  failed(error: unknown): void;
  readonly deadlineMs?: number;
}

export interface MetricsReading {
  readonly isUp: boolean;
  readonly text: string;
}

/** In ms; Prometheus waits ten seconds. */
const defaultDeadlineMs = 5000;
/** In ms; requests within this time get the same answer, which limits the load of the engine. */
const freshMs = 1000;

/** The metrics of one engine. Parallel requests share one query, so the load of the engine is limited. */
export class InstanceMetrics {
  readonly #options: MetricsOptions;
  #reading: Promise<MetricsReading> | null = null;

  constructor(options: MetricsOptions) {
    this.#options = options;
  }

  /** Also works while the engine is stopped. */
  read(): Promise<MetricsReading> {
    this.#reading ??= this.#readOnce();
    return this.#reading;
  }

  async #readOnce(): Promise<MetricsReading> {
    const { exporter, labels } = this.#options;
    const start = performance.now();
    const metrics = await this.#ask();
    const isUp = metrics !== null;
    setTimeout(() => {
      this.#reading = null;
    }, freshMs).unref();
    const seconds = (performance.now() - start) / 1000;
    const own = [
      gauge(exporter.upName, '1 while the server answers', Number(isUp)),
      gauge(
        'kluster_exporter_duration_seconds',
        'Time that the server needed to return its metrics',
        seconds,
      ),
    ];
    return { isUp, text: metricsText([...own, ...(metrics ?? [])], labels) };
  }

  /** Null if the engine returns none. */
  async #ask(): Promise<readonly Metric[] | null> {
    const { exporter, deadlineMs = defaultDeadlineMs } = this.#options;
    if (!this.#options.isRunning()) return null;
    try {
      return await withDeadline(deadlineMs, undefined, (signal) => exporter.read(signal, 'all'));
    } catch (error) {
      this.#options.failed(error);
      return null;
    }
  }
}
